#!/usr/bin/env python3
"""Makes a fixture with an old binary, and records that binary's answers: make.py FIXTURE BINARY."""

import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
# Node N has the address HOST.N. Directories remember it, and server/tests/cluster/kept_directory.rs knows it.
HOST = "127.83.2"
RPC, SQL, HTTP = 9433, 9434, 9435
# Jobs remember this too. It is the folder `backup` beside the directories, wherever they are unpacked.
BACKUP = "file:///proc/self/cwd/backup"
SPILL = "SET sharddb.transaction_spill_bytes = 1; BEGIN;"
PSQL = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-p", str(SQL), "-U", "postgres"]


class Cluster:
    """Processes of the old binary on directories n1, n2, … of a folder."""

    def __init__(self, binary, folder, size):
        self.binary, self.folder, self.nodes, self.sessions = binary, Path(folder), {}, []
        self.join = ",".join(f"{HOST}.{n}:{RPC}" for n in range(1, size + 1)) if size > 1 else None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill(*self.nodes)
        for session in self.sessions:
            session.kill()

    def start(self, *nodes, roles=None, failpoint=""):
        for n in nodes:
            command = [self.binary, "start", "--data-dir", f"n{n}"]
            for name, port in [("rpc", RPC), ("sql", SQL), ("http", HTTP)]:
                command += [f"--{name}-listen", f"{HOST}.{n}:{port}"]
            command += ["--join", self.join] if self.join else []
            command += ["--roles", roles] if roles else []
            env = {**os.environ, "SHARDDB_FAILPOINT": failpoint, "SHARDDB_LOG": "error"}
            self.nodes[n] = subprocess.Popen(command, cwd=self.folder, env=env, stdout=subprocess.PIPE)
        for n in nodes:
            assert self.nodes[n].stdout.readline().startswith(b"ready:")

    def kill(self, *nodes, how=signal.SIGKILL):
        for n in nodes:
            self.nodes[n].send_signal(how)
        for n in nodes:
            self.nodes.pop(n).wait()

    def run(self, sql, node=1, database="postgres", check=True):
        command = PSQL + ["-h", f"{HOST}.{node}", "-d", database]
        return subprocess.run(command, input=sql.encode(), stdout=subprocess.PIPE, check=check, cwd=HERE).stdout.decode()

    def session(self, sql):
        """Runs statements in a session of node 1 that stays open."""
        command = PSQL + ["-h", f"{HOST}.1"]
        session = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.sessions.append(session)
        session.stdin.write(f"{sql};\n\\echo done\n".encode())
        assert b"done\n" in iter(session.stdout.readline, b"")
        return session

    def wait_until(self, sql):
        while self.run(sql) != "t\n":
            time.sleep(0.2)

    def lead_all_on_node_1(self):
        for range_id in self.run("SELECT range_id FROM sharddb.ranges").split():
            self.run(f"SELECT sharddb.transfer_leader({range_id}, 1)")


def node(cluster):
    """Some data is in table files and some in the log alone. The node is killed in the middle of DDL."""
    cluster.start(1)
    cluster.run((HERE / "format-1-node.sql").read_text())
    cluster.kill(1, how=signal.SIGTERM)
    cluster.start(1)
    cluster.run("UPDATE rewritten SET v = 'late' WHERE id = 5; DELETE FROM rewritten WHERE id = 6")
    cluster.session("CREATE TEMP TABLE scratch (id serial); INSERT INTO scratch DEFAULT VALUES")
    cluster.session("BEGIN; CREATE INDEX half ON lax (amount); CREATE TABLE uncommitted (id int)")
    cluster.session("BEGIN; ALTER TABLE rewritten ALTER COLUMN v TYPE int USING 0")
    cluster.session("BEGIN; DELETE FROM numbers; INSERT INTO empty VALUES (1)")


def stopped_node(cluster: Cluster, script: str) -> None:
    """The node is stopped in order."""
    cluster.start(1)
    cluster.run((HERE / script).read_text())
    cluster.kill(1, how=signal.SIGTERM)


def regional_cluster(cluster: Cluster) -> None:
    """All nodes lie in the region of a tablespace."""
    os.environ["SHARDDB_REGION"] = "west"
    cluster.start(1, 2, 3)
    cluster.wait_until("SELECT count(*) = 3 FROM sharddb.nodes WHERE region = 'west'")
    cluster.run((HERE / "format-10-region.sql").read_text())


def compact(cluster: Cluster) -> None:
    """Only a compaction writes the last level. The rows of a dropped table cause one."""
    cluster.run("CREATE TABLE junk AS SELECT md5(g::text) FROM generate_series(1, 200000) g")
    cluster.kill(1, how=signal.SIGTERM)
    cluster.start(1)
    cluster.run("SELECT sharddb.set_setting('gc.retention_ms', '1000'); DROP TABLE junk")
    while not any(b"ZSTD" in file.read_bytes() for file in cluster.folder.glob("n1/store/*.sst")):
        time.sleep(2)
    cluster.run("SELECT sharddb.set_setting('gc.retention_ms', '3600000')")


def featured_node(cluster: Cluster, *scripts: str, compacts: bool = False) -> None:
    """The changes of the slot and the prepared transactions are in the log alone. The node is killed beside a spill."""
    before, after = (HERE / "format-6.sql").read_text().split("-- restart\n")
    cluster.start(1)
    cluster.run(before + "".join((HERE / script).read_text() for script in scripts))
    cluster.kill(1, how=signal.SIGTERM)
    cluster.start(1)
    if compacts:
        compact(cluster)
    with tempfile.TemporaryDirectory(dir="/tmp") as place:
        cluster.run(f"\\set place file://{place}\n{after}")
    cluster.session(f"{SPILL} DELETE FROM accounts WHERE id > 150")


def standby(cluster: Cluster, *scripts: str) -> None:
    """Node 1 follows the continuous backup of node 2. Each wait ends a step, and the steps are merged into one layer."""
    place = (cluster.folder / "backup").as_uri()
    cluster.start(1, 2)
    cluster.run("".join((HERE / script).read_text() for script in scripts), node=2)
    cluster.run(f"SELECT sharddb.backup('{place}', continuous => true)", node=2)
    cluster.run(f"SELECT sharddb.follow_backup('{place}')")

    for change in ("UPDATE books SET body = body || '!'", "DELETE FROM books WHERE id = 3", "ALTER TABLE holds ADD note text"):
        moment = cluster.run(f"{change}; SELECT now()", node=2, database="library").strip()
        cluster.wait_until(f"SELECT pg_last_xact_replay_timestamp() > '{moment}'")


def damaged(cluster: Cluster) -> None:
    """The second statement of each race begins before the first one commits, and may wait for that."""
    script, races = (HERE / "format-8-damaged.sql").read_text().split("-- races\n")
    cluster.start(1)
    cluster.run(script)
    for race in races.splitlines():
        first, second = race.split("; ")
        session = cluster.session(f"BEGIN; {first}")
        later = subprocess.Popen(PSQL + ["-h", f"{HOST}.1", "-c", second])
        time.sleep(2)
        session.communicate(b"COMMIT;\n")
        assert (session.returncode, later.wait()) == (0, 0), race
    cluster.kill(1, how=signal.SIGTERM)


def transfer(source, target):
    return (
        f"BEGIN; UPDATE accounts SET balance = balance - 7 WHERE id = {source};"
        f"UPDATE accounts SET balance = balance + 7 WHERE id = {target};"
    )


def begin_work(cluster: Cluster, builds_index: bool) -> None:
    """Leaves an index build under way, a paused backup, and two transactions with spills: one prepared and one open."""
    cluster.run((HERE / "unfinished.sql").read_text())
    cluster.run(f"SELECT sharddb.backup('{BACKUP}')")
    cluster.run(f"SELECT sharddb.pause_job(sharddb.backup('{BACKUP}', continuous => true))")
    if builds_index:
        cluster.session("SELECT pg_advisory_lock(1)")
        cluster.session("").stdin.write(b"CREATE INDEX CONCURRENTLY half_built ON stock (held(id));\n")
        cluster.wait_until("SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")

    cluster.run(
        f"{SPILL} INSERT INTO ledger SELECT i, 'first' FROM generate_series(21, 60) i;"
        "UPDATE ledger SET note = 'prepared' WHERE id > 15; DELETE FROM ledger WHERE id = 1;"
        "SAVEPOINT s; UPDATE ledger SET note = 'undone' WHERE id > 40; ROLLBACK TO s;"
        "UPDATE accounts SET owner = 'prepared' WHERE id IN (80, 180, 275); PREPARE TRANSACTION 'spilled'"
    )
    cluster.session(f"{SPILL} INSERT INTO ledger SELECT i, 'open' FROM generate_series(101, 140) i; DELETE FROM ledger WHERE id = 2")


def resume_work(cluster: Cluster) -> None:
    """The backup would resolve the abandoned intents, so it runs only now. The restore has saved a checkpoint."""
    cluster.run(f"SELECT sharddb.restore('{BACKUP}', database => 'postgres', new_name => 'restored', detached => true)")
    cluster.wait_until("SELECT progress > 0 FROM sharddb.jobs WHERE kind = 'restore'")
    cluster.run("SELECT sharddb.resume_job(job_id) FROM sharddb.jobs WHERE state = 'paused'")
    assert cluster.run("SELECT state FROM sharddb.jobs WHERE kind = 'restore'") == "running\n"


def killed_cluster(cluster, moves=False, works=False, builds_index=False, buffers=False):
    cluster.start(1, 2, 3)
    last = cluster.run((HERE / "cluster.sql").read_text()).split()[-1]
    cluster.lead_all_on_node_1()
    if moves:
        cluster.start(4)

    # Node 3 misses all that follows: writes, a split, and that its replica of the last range is moved to node 4.
    cluster.kill(3)
    cluster.run("SELECT sharddb.split_table('accounts', 200)")
    cluster.run("".join(transfer(i, 300 - i) + "COMMIT;" for i in range(1, 20)))
    if moves:
        cluster.run(f"SELECT sharddb.move_range({last}, 3, 4)")
    cluster.run("DELETE FROM events WHERE id % 30 = 0; UPDATE events SET what = 'late' WHERE id % 20 = 0")
    cluster.lead_all_on_node_1()
    if works:
        begin_work(cluster, builds_index)

    # After many small batches of intents, a store puts them into a journal. A follower applies many commits in one batch.
    if buffers:
        cluster.run("".join(transfer(i, 300 - i) + "COMMIT;" + transfer(300 - i, i) + "COMMIT;" for i in range(1, 20)) * 60)
        time.sleep(3)

    # Proxies die in the middle of commits, and leave intents. Only the last transaction has committed.
    for n, moment in [(5, "staging-only"), (6, "intents-only"), (7, "before-decision")]:
        cluster.start(n, roles="proxy", failpoint=f"commit-{moment}")
        writes = f"DELETE FROM events WHERE id = {n * 10 + 200}; INSERT INTO events VALUES ({n}, 0, '{moment}');"
        cluster.run(transfer(50 + n, 150 + n) + writes + "COMMIT", node=n, check=False)
        assert cluster.nodes.pop(n).wait() == -signal.SIGABRT
    cluster.session(transfer(60, 160) + "INSERT INTO events VALUES (8, 0, 'open')")

    # Node 2 sleeps while node 1 appends these commits, and stores them when node 1 is dead. So they are in
    # the logs of a majority, and no node knows that or has applied them.
    writes = [transfer(70, 71), transfer(170, 171), transfer(72, 272), "BEGIN; DELETE FROM events WHERE id = 10"]
    sessions = [cluster.session(sql) for sql in writes]
    if works:
        resume_work(cluster)
    cluster.nodes[2].send_signal(signal.SIGSTOP)
    for session in sessions:
        session.stdin.write(b"COMMIT;\n")
    time.sleep(0.5)
    cluster.kill(1)
    cluster.nodes[2].send_signal(signal.SIGCONT)
    time.sleep(0.5)


# What makes each, the size of its --join list, the nodes that are kept, and its queries.
FIXTURES = {
    "format-1-node": (node, 1, [1], "format-1-node"),
    "format-1-refused": (lambda cluster: stopped_node(cluster, "format-1-refused.sql"), 1, [1], "format-1-refused"),
    "format-1-cluster": (lambda cluster: killed_cluster(cluster, moves=True), 3, [1, 2, 3, 4], "cluster"),
    "format-2-cluster": (killed_cluster, 3, [1, 2, 3], "cluster"),
    "format-6": (featured_node, 1, [1], "format-6"),
    "format-6-cluster": (lambda cluster: killed_cluster(cluster, works=True), 3, [1, 2, 3], "cluster unfinished"),
    "format-6-definitions": (lambda cluster: stopped_node(cluster, "format-6-definitions.sql"), 1, [1], "format-6-definitions"),
    "format-7": (lambda cluster: featured_node(cluster, "format-7.sql"), 1, [1], "format-6 format-7"),
    "format-7-cluster": (lambda cluster: killed_cluster(cluster, works=True, builds_index=True), 3, [1, 2, 3], "cluster unfinished"),
    "format-7-definitions": (lambda cluster: stopped_node(cluster, "format-7-definitions.sql"), 1, [1], "format-7-definitions"),
    "format-8": (lambda cluster: featured_node(cluster, "format-7.sql", "format-8.sql"), 1, [1], "format-6 format-7 format-8"),
    "format-8-cluster": (lambda cluster: killed_cluster(cluster, works=True, builds_index=True), 3, [1, 2, 3], "cluster unfinished"),
    "format-8-definitions": (lambda cluster: stopped_node(cluster, "format-8-definitions.sql"), 1, [1], "format-8-definitions"),
    "format-8-standby": (lambda cluster: standby(cluster, "format-8.sql"), 1, [1], "format-8"),
    "format-8-damaged": (damaged, 1, [1], "format-8-damaged"),
    "format-9": (
        lambda cluster: featured_node(cluster, "format-7.sql", "format-8.sql", "format-9.sql", compacts=True),
        1,
        [1],
        "format-6 format-7 format-8 format-9",
    ),
    "format-9-standby": (lambda cluster: standby(cluster, "format-8.sql", "format-9.sql"), 1, [1], "format-8 format-9"),
    "format-9-constraints": (lambda cluster: stopped_node(cluster, "format-9-constraints.sql"), 1, [1], "format-9-constraints"),
    "format-9-cluster": (killed_cluster, 3, [1, 2, 3], "cluster"),
    "format-10": (
        lambda cluster: featured_node(cluster, "format-7.sql", "format-8.sql", "format-9.sql", "format-10.sql"),
        1,
        [1],
        "format-6 format-7 format-8 format-9 format-10",
    ),
    "format-10-region": (regional_cluster, 3, [1, 2, 3], "format-10-region"),
    "format-10-standby": (lambda cluster: standby(cluster, "format-8.sql", "format-9.sql"), 1, [1], "format-8 format-9"),
    "format-10-cluster": (lambda cluster: killed_cluster(cluster, works=True, builds_index=True), 3, [1, 2, 3], "cluster unfinished"),
    "format-10-journal": (lambda cluster: killed_cluster(cluster, buffers=True), 3, [1, 2, 3], "cluster"),
}


def anonymous(entry):
    """RocksDB's own log and its options name the machine. Nothing reads them."""
    if Path(entry.name).name.startswith(("LOG", "OPTIONS")):
        return None
    entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", 0
    return entry


def main(name, binary):
    make, size, kept, queries = FIXTURES[name]
    with tempfile.TemporaryDirectory() as folder:
        with Cluster(binary, folder, size) as cluster:
            make(cluster)
        with tarfile.open(HERE / f"{name}.tar.gz", "w:gz") as archive:
            for n in kept:
                archive.add(Path(folder) / f"n{n}", f"n{n}", filter=anonymous)
            if (backup := Path(folder) / "backup").exists():
                archive.add(backup, backup.name, filter=anonymous)

        with Cluster(binary, folder, size) as cluster, open(HERE / f"{name}.answers", "w") as answers:
            cluster.start(*kept)
            for line in "".join((HERE / f"{part}.queries").read_text() for part in queries.split()).splitlines():
                database, query = line.split(": ", 1)
                # Since format 10, readers wait for the prepared transaction that has altered this table.
                is_locked_out = "FROM bookings" in query and int(name.split("-")[1]) >= 10
                rows = "" if is_locked_out else cluster.run(f"COPY ({query}) TO STDOUT", database=database)
                answers.write(f"> {line}\n{rows}")


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in FIXTURES:
        sys.exit(f"usage: make.py {'|'.join(FIXTURES)} BINARY")
    main(sys.argv[1], os.path.abspath(sys.argv[2]))
