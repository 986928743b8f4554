#!/usr/bin/env python3
"""Recall and rate of nearest-neighbour queries by an hnsw index, on servers that have the extension vector.

    tools/perf/vectors.py PORT [PORT …] [--rows 100000] [--dimensions 128]

Needs numpy, psycopg and pgvector from PyPI. The vectors are made up: 200 overlapping clusters in 24 dimensions, mapped
into the others with a little noise. One client asks for the ten nearest by Euclidean distance.

Times are the processor time of the process that serves the connection, so each server is one node on this Linux machine.
The last lines compare the first server with the others at its own recall, interpolating between their settings.
"""

import argparse
import re
import socket
import subprocess
import time

import numpy as np
import psycopg
from pgvector.psycopg import register_vector

QUERIES = 500
NEAREST = 10
BREADTHS = [10, 20, 40, 80, 160]


def vectors(count: int, dimensions: int) -> np.ndarray:
    random = np.random.default_rng(1)
    centres = random.normal(size=(200, 24))
    latent = centres[random.integers(len(centres), size=count)] + random.normal(size=(count, 24))
    noise = random.normal(size=(count, dimensions))
    return (latent @ random.normal(size=(24, dimensions)) + noise).astype(np.float32)


def processor_seconds(server: psycopg.Connection) -> float:
    with socket.fromfd(server.fileno(), socket.AF_INET, socket.SOCK_STREAM) as own:
        peer = f"sport = :{server.info.port} and dport = :{own.getsockname()[1]}"
    pid = int(re.findall(r"pid=(\d+)", subprocess.check_output(["ss", "-tnp", peer], text=True))[0])
    # What clock_getcpuclockid(3) returns.
    return time.clock_gettime(~pid << 3 | 2)


def load(port: int, rows: np.ndarray) -> psycopg.Connection:
    server = psycopg.connect(host="127.0.0.1", port=port, user="postgres", autocommit=True)
    server.execute("CREATE EXTENSION IF NOT EXISTS vector; DROP TABLE IF EXISTS perf_vectors")
    server.execute(f"CREATE TABLE perf_vectors (id int PRIMARY KEY, v vector({rows.shape[1]}))")
    register_vector(server)
    with server.cursor().copy("COPY perf_vectors FROM STDIN (FORMAT binary)") as copy:
        copy.set_types(["int4", "vector"])
        for row in enumerate(rows):
            copy.write_row(row)

    server.execute("SET maintenance_work_mem = '512MB'; SET max_parallel_maintenance_workers = 0")
    start = processor_seconds(server)
    server.execute("CREATE INDEX ON perf_vectors USING hnsw (v vector_l2_ops)")
    print(f"{port}: index in {processor_seconds(server) - start:.1f} s")
    server.execute("ANALYZE perf_vectors")
    return server


def measure(server: psycopg.Connection, queries: np.ndarray, truth: list[set[int]]) -> tuple[float, float]:
    """The recall, and microseconds a query."""
    sql = f"SELECT id FROM perf_vectors ORDER BY v <-> %b LIMIT {NEAREST}"
    start = processor_seconds(server)
    found = [server.execute(sql, [query], prepare=True).fetchall() for query in queries]
    micros = (processor_seconds(server) - start) * 1e6 / len(queries)

    hits = sum(row[0] in right for rows, right in zip(found, truth) for row in rows)
    return hits / (len(queries) * NEAREST), micros


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ports", type=int, nargs="+")
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--dimensions", type=int, default=128)
    args = parser.parse_args()

    queries, rows = np.split(vectors(QUERIES + args.rows, args.dimensions), [QUERIES])
    squares = (rows**2).sum(axis=1)
    truth = [set(np.argpartition(squares - 2 * rows @ query, NEAREST)[:NEAREST].tolist()) for query in queries]

    servers = {port: load(port, rows) for port in args.ports}
    curves: dict[int, list[tuple[float, float]]] = {port: [] for port in servers}
    for breadth in BREADTHS:
        for port, server in servers.items():
            server.execute(f"SET hnsw.ef_search = {breadth}")
            recall, micros = min(measure(server, queries, truth) for _ in range(3))
            curves[port].append((recall, micros))
            print(f"{port}: ef_search {breadth}: recall {recall:.3f} in {micros:.0f} µs")

    for port in args.ports[1:]:
        recalls, times = zip(*curves[port])
        for recall, micros in curves[args.ports[0]]:
            if recalls[0] <= recall <= recalls[-1]:
                print(f"recall {recall:.3f}: {np.interp(recall, recalls, times) / micros:.2f} times the rate of {port}")


if __name__ == "__main__":
    main()
