#!/usr/bin/env python3
"""Moves a database in and back behind PgBouncer, as docs/moving.md describes it, while pgbench writes.

    tools/perf/move.py BINARY [--megabytes 2000] [--rate 200] [--port 5651]

Prints how long the first copy takes beside `pg_dump | psql` into PostgreSQL, each with its server's processor
time, and how long the writers are stopped each way. Fails if pgbench meets an error, or if the books do not balance at
the end. It starts its own PostgreSQL, node and PgBouncer, on five ports from --port on. `.ci/install perf` installs
what it needs.
"""

import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

MEGABYTES_PER_SCALE = 15
BALANCE = """SELECT (SELECT sum(abalance) FROM pgbench_accounts) = ALL (
    SELECT sum(delta) FROM pgbench_history UNION SELECT sum(bbalance) FROM pgbench_branches)"""
COPIED = "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"

# PostgreSQL and PgBouncer refuse to run as root.
OWNER = {"user": "postgres", "cwd": "/"} if os.getuid() == 0 else {}


def url(port, database="shop"):
    return f"postgres://postgres@127.0.0.1:{port}/{database}"


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout.strip()


def sql(address, statement):
    return run("psql", "-XAtq", address, "-c", statement)


def wait_for(address, statement, process):
    """Until the statement answers true, or the process has failed."""
    while subprocess.run(["psql", "-XAtq", address, "-c", statement], capture_output=True, text=True).stdout != "t\n":
        if process.poll():
            raise SystemExit(f"{process.args[0]} has failed")
        time.sleep(0.25)


def processor_seconds(server):
    """Of a process and its children that have ended. That leaves out PostgreSQL's sessions for the load."""
    fields = Path(f"/proc/{server.pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def start(stack, *command, stop=signal.SIGTERM, **options):
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, **options)
    stack.callback(process.wait)
    stack.callback(process.send_signal, stop)
    return process


def start_servers(stack, args, folder):
    """PostgreSQL on the first port, and a node on the next three."""
    programs, quiet = Path(run("pg_config", "--bindir")), {"stderr": subprocess.DEVNULL}
    run(programs / "initdb", "-N", "-Atrust", "-Upostgres", "--locale=C", "-EUTF8", folder / "old", **OWNER)
    settings = [f"port={args.port}", "listen_addresses=127.0.0.1", "unix_socket_directories=", "wal_level=logical"]
    settings += ["shared_buffers=2GB", "max_wal_size=8GB"]
    old = start(stack, programs / "postgres", "-D", folder / "old", *("--" + own for own in settings), stop=signal.SIGINT, **quiet, **OWNER)

    listeners = [f"--{kind}-listen=127.0.0.1:{args.port + at}" for at, kind in enumerate(["sql", "rpc", "http"], 1)]
    new = start(stack, args.binary, "start", "--data-dir", folder / "new", *listeners, **quiet)
    for port, process in [(args.port, old), (args.port + 1, new)]:
        wait_for(url(port, "postgres"), "SELECT true", process)
    return old, new


class Pooler:
    def __init__(self, stack, folder, port, server):
        self.folder, self.port = folder, port
        (folder / "users").write_text('"postgres" ""\n')
        self.point_to(server)
        program = shutil.which("pgbouncer", path=os.environ["PATH"] + ":/usr/sbin") or "pgbouncer"
        process = start(stack, program, "-q", folder / "pgbouncer.ini", **OWNER)
        wait_for(url(port), "SELECT true", process)

    def point_to(self, server):
        (self.folder / "pgbouncer.ini").write_text(
            f"[databases]\nshop = host=127.0.0.1 port={server}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.port}\n"
            f"unix_socket_dir =\nauth_type = trust\nauth_file = {self.folder}/users\npool_mode = transaction\nadmin_users = postgres\n"
        )

    def switch(self, command, server):
        """Returns the seconds for which the clients were held."""
        admin, began = url(self.port, "pgbouncer"), time.monotonic()
        sql(admin, "PAUSE shop")
        run(*command)
        self.point_to(server)
        sql(admin, "RELOAD")
        sql(admin, "RESUME shop")
        return time.monotonic() - began


def measure(stack, args, folder):
    old, new = args.port, args.port + 1
    postgres, node = start_servers(stack, args, folder)
    for database in ["shop", "dumped"]:
        sql(url(old, "postgres"), f"CREATE DATABASE {database}")
    run("pgbench", "-i", "-q", "-s", str(max(1, args.megabytes // MEGABYTES_PER_SCALE)), url(old), stderr=subprocess.DEVNULL)
    sql(url(old), "ALTER TABLE pgbench_history ADD id bigserial PRIMARY KEY")
    print("database:", sql(url(old), "SELECT pg_size_pretty(pg_database_size('shop'))"), flush=True)

    # Transactions that a pause has made late are skipped, so the rate is the same before and after it.
    pooler = Pooler(stack, folder, args.port + 4, old)
    load = start(stack, "pgbench", "-n", "-c", "4", "-R", str(args.rate), "-L", "1000", "-T", "86400", url(pooler.port), stderr=open(folder / "load", "w"))

    began, spent = time.monotonic(), processor_seconds(postgres)
    run("bash", "-c", f"set -o pipefail; pg_dump {url(old)} | psql -Xq -v ON_ERROR_STOP=1 {url(old, 'dumped')}")
    took = time.monotonic() - began
    sql(url(old, "postgres"), "DROP DATABASE dumped")
    print(f"pg_dump | psql: {took:.1f} s, PostgreSQL's sessions {processor_seconds(postgres) - spent:.1f} s", flush=True)

    move, began = [args.binary, "import", "--from", url(old), "--url", url(new)], time.monotonic()
    spent = processor_seconds(node)
    preparing = start(stack, *move, "--prepare", "--reverse")
    wait_for(url(new), COPIED, preparing)
    print(f"first copy: {time.monotonic() - began:.1f} s, the node {processor_seconds(node) - spent:.1f} s", flush=True)
    if preparing.wait():
        raise SystemExit("--prepare has failed")
    print(f"copied and compared: {time.monotonic() - began:.1f} s", flush=True)

    print(f"writers stopped for the cut-over: {pooler.switch([*move, '--cut-over', '--reverse'], new):.1f} s", flush=True)
    time.sleep(args.seconds)
    run(*move, "--prepare")
    print(f"writers stopped for the return: {pooler.switch([*move, '--return'], old):.1f} s", flush=True)

    time.sleep(1)
    errors = (folder / "load").read_text()
    if errors or load.poll() is not None or sql(url(old), BALANCE) != "t":
        raise SystemExit(f"pgbench has failed, or the books do not balance: {errors}")
    print("transactions:", sql(url(old), "SELECT count(*) FROM pgbench_history"))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--megabytes", type=int, default=2000, help="the size of the database in PostgreSQL")
    parser.add_argument("--rate", type=int, default=200, help="transactions per second")
    parser.add_argument("--seconds", type=int, default=10, help="of load on the cluster, before the return")
    parser.add_argument("--port", type=int, default=5651)
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        if OWNER:
            shutil.chown(folder, "postgres")
        measure(stack, args, Path(folder))


if __name__ == "__main__":
    main()
