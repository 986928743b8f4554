#!/usr/bin/env python3
"""Measures how long updates of single rows wait while another range is loaded, catches up and moves.

    tools/perf/small_writes.py PATH_OF_SHARDDB [MEGABYTES, default 1000]

Starts four nodes on ports 15410 to 15442, with their data in a temporary folder. A further process writes and syncs a
small file there: no commit can be quicker than that.
"""

import base64
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time

from client import Client

ROWS_OF_A_COPY = 40_000


def port(node):
    return 15400 + 10 * node


def start(binary, folder, node):
    founders = ",".join(f"127.0.0.1:{port(founder) + 1}" for founder in (1, 2, 3))
    command = [binary, "start", "--data-dir", f"{folder}/{node}", "--join", founders]
    for offset, service in enumerate(["sql", "rpc", "http"]):
        command += [f"--{service}-listen", f"127.0.0.1:{port(node) + offset}"]
    with open(f"{folder}/{node}.log", "ab") as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def connect(node):
    for _ in range(600):
        try:
            return Client(port(node))
        except (OSError, RuntimeError):
            time.sleep(0.1)
    sys.exit(f"node {node} is not ready after a minute")


def repeat(step, longest):
    """Keeps the longest time of a step in a number that processes share."""
    while True:
        begun = time.monotonic()
        step()
        with longest.get_lock():
            longest.value = max(longest.value, time.monotonic() - begun)
        time.sleep(0.05)


def update(node, longest):
    client = connect(node)
    repeat(lambda: client.query(f"UPDATE small SET v = v + 1 WHERE id = {node}"), longest)


def sync(folder, longest):
    file = os.open(f"{folder}/synced", os.O_CREAT | os.O_WRONLY)
    repeat(lambda: (os.write(file, b"x" * 100), os.fdatasync(file)), longest)


def load(client, megabytes):
    texts = [base64.b64encode(os.urandom(720)).decode() for _ in range(ROWS_OF_A_COPY)]
    for first in range(0, megabytes * 1000, ROWS_OF_A_COPY):
        client.copy("COPY wide FROM STDIN", [f"{first + at}\t{text}\n" for at, text in enumerate(texts)])


def wait_for_replica(client, node, megabytes):
    while int(client.query(f"SELECT bytes FROM sharddb.nodes WHERE node_id = {node}")[0][0]) < megabytes * 900_000:
        time.sleep(1)


def move(client):
    """Moves a replica of the last range to the node that has none."""
    last, replicas = client.query("SELECT range_id, replicas FROM sharddb.ranges ORDER BY 1 DESC LIMIT 1")[0]
    target = next(node for node in "1234" if node not in replicas)
    client.query(f"SELECT sharddb.move_range({last}, {target})")


def measure(binary, megabytes, folder, nodes):
    client = connect(1)

    # A node that is stopped before it has joined would be missing from the list later.
    while len(client.query("SELECT node_id FROM sharddb.nodes")) < len(nodes):
        time.sleep(0.1)

    client.query("CREATE TABLE small (id int PRIMARY KEY, v int); INSERT INTO small VALUES (1, 0), (2, 0), (4, 0)")
    client.query("CREATE TABLE wide (id int PRIMARY KEY, v text)")
    client.query("SELECT sharddb.split_table('wide', 0)")

    # Node 3 misses the load.
    nodes[3].terminate()
    nodes[3].wait()

    # Each client is a process, so that it never waits for the interpreter of another one.
    updates, syncs = multiprocessing.Value("d"), multiprocessing.Value("d")
    jobs = [(update, (node, updates)) for node in (1, 2, 4)] + [(sync, (folder, syncs))]
    others = [multiprocessing.Process(target=job, args=args, daemon=True) for job, args in jobs]
    for other in others:
        other.start()
    time.sleep(2)

    def catch_up():
        nodes[3] = start(binary, folder, 3)
        wait_for_replica(client, 3, megabytes)

    phases = [("COPY", lambda: load(client, megabytes)), ("catching up", catch_up)]
    for name, phase in phases + [("move", lambda: move(client))] * 2:
        updates.value, syncs.value, begun = 0, 0, time.monotonic()
        phase()
        if not all(other.is_alive() for other in others):
            sys.exit("an update has failed")
        seconds = time.monotonic() - begun
        print(f"{name:12} {seconds:4.0f} s, longest update {updates.value:.2f} s, longest sync {syncs.value:.2f} s", flush=True)

    for other in others:
        other.kill()


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    binary, megabytes = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 1000

    with tempfile.TemporaryDirectory() as folder:
        nodes = {node: start(binary, folder, node) for node in (1, 2, 3, 4)}
        try:
            measure(binary, megabytes, folder, nodes)
        finally:
            for process in nodes.values():
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
