#!/usr/bin/env python3
"""Measures how fast one row is updated while 50 or 500 connections wait for it, on ShardDB or on PostgreSQL.

    tools/perf/hot_row.py PORT [ROUNDS, default 4]

pgbench looks at all its sockets for each answer, so with 500 connections on few cores it measures
itself too. This client uses epoll. The script replaces the table `hot_row`.
"""

import selectors
import statistics
import sys
import time

from client import Client

UPDATE = "UPDATE hot_row SET v = v + 1 WHERE id = 1"
SECONDS = 3


def measure(port, connections):
    """Returns the updates per second, and the seconds that the slowest one took."""
    selector, sent = selectors.DefaultSelector(), {}
    for client in [Client(port) for _ in range(connections)]:
        selector.register(client.socket, selectors.EVENT_READ, client)
        sent[client] = time.monotonic()
        client.send(UPDATE)

    begun, count, longest = min(sent.values()), 0, 0
    while sent:
        for key, _ in selector.select():
            client, answer = key.data, key.fileobj.recv(4096)
            if b"UPDATE 1" not in answer or answer[-6:-1] != b"Z\0\0\0\5":
                raise SystemExit(f"unexpected answer: {answer}")
            now = time.monotonic()
            count, longest = count + 1, max(longest, now - sent.pop(client))

            if now < begun + SECONDS:
                sent[client] = now
                client.send(UPDATE)
            else:
                selector.unregister(client.socket)
                client.close()
    return count / (time.monotonic() - begun), longest


def main():
    port, rounds = int(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else 4
    Client(port).query("DROP TABLE IF EXISTS hot_row; CREATE TABLE hot_row (id int PRIMARY KEY, v int); INSERT INTO hot_row VALUES (1, 0)")

    # The disk's speed drifts, so only neighbours are compared, and they take turns at going first.
    ratios = []
    for number in range(rounds):
        rates = {}
        for connections in [500, 50] if number % 2 else [50, 500]:
            rates[connections], longest = measure(port, connections)
            print(f"{connections:3} connections: {rates[connections]:5.0f} updates/s, longest {longest:.2f} s", flush=True)
        ratios.append(rates[500] / rates[50])
    print(f"500 against 50: median {statistics.median(ratios):.2f}, from {min(ratios):.2f} to {max(ratios):.2f}")


if __name__ == "__main__":
    main()
