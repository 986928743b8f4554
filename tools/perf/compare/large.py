"""pgbench on one node, with ten times more data than its memory budget."""

from dataclasses import replace

from compare.launch import Launcher
from compare.report import Result, print_table, progress
from compare.server import run

# What a unit of pgbench's scale takes in PostgreSQL.
MEGABYTES_PER_SCALE = 15


def measure(launcher: Launcher, megabytes: int, seconds: int) -> None:
    limited = replace(launcher, wrapper=("env", f"SHARDDB_MEMORY_BYTES={megabytes << 20}"), shared_buffers=f"{megabytes}MB")
    with limited.pair(1) as servers:
        for server in servers:
            progress("loading")
            server.reset_database()
            run("pgbench", "-iq", "-s", 10 * megabytes // MEGABYTES_PER_SCALE + 1, server.url())
            server.settle()

        rows = []
        for script in ("select-only", "tpcb-like"):
            result = Result("/s", *(server.pgbench("-b", script, "-c", 16, "-T", seconds) for server in servers))
            rows.append([f"{script}, 16 clients", *result.cells()])
    print_table(["pgbench", "ShardDB", "PostgreSQL", "ratio"], rows)
