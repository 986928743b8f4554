"""What a cluster costs and what it buys, in figures that one small machine can give."""

from contextlib import suppress
from pathlib import Path
from statistics import mean, median

from compare.application import Application, Transaction
from compare.launch import Launcher
from compare.links import Links
from compare.report import Result, print_table, progress
from compare.shop import HOT_ROWS, Shop

ROUND_TRIP_MS = 40


def trips(launcher: Launcher, application: Application, transactions: int) -> None:
    """Counts round trips by how much longer a transaction takes when the links between nodes are slow."""
    links, rows = Links(), []
    with launcher.cluster(3, links) as nodes:

        def latencies(each: Transaction) -> list[float]:
            with application.writers(nodes, each):
                nodes[0].reset_statements()
                return application.latencies(nodes, each.script, "-t", transactions)

        application.spread(nodes)
        base = {name: median(latencies(each)) for name, each in application.transactions().items()}

        links.delay = ROUND_TRIP_MS / 2 / 1000
        for name, each in application.transactions().items():
            measured = max(0, mean(latencies(each)) - base[name]) / ROUND_TRIP_MS
            progress(f"{name}: {measured:.1f}")
            # PostgreSQL's commit waits for a standby, and two clients of three are outside the primary's zone.
            rows.append((name, measured, each.writes + each.client_trips * 2 / 3, nodes[0].local_queries()))

    rows.append(("**sum**", sum(row[1] for row in rows), sum(row[2] for row in rows), ""))
    cells = [[name, f"{sharddb:.1f}", f"{postgres:.1f}", local] for name, sharddb, postgres, local in rows]
    print_table(["transaction", "ShardDB", "PostgreSQL, calculated", "queries without a request"], cells)


def disk_bytes(folder: Path) -> int:
    total = 0
    for file in folder.rglob("*"):
        # Compactions delete files meanwhile.
        with suppress(FileNotFoundError):
            total += file.stat().st_blocks * 512
    return total


def endurance(launcher: Launcher, shop: Shop, rounds: int, seconds: int) -> None:
    """Shows whether old row versions slow a node down as they pile up."""
    rows = []
    with launcher.pair(1) as (primary, node):
        shop.load(primary, declare=False)
        shop.load(node, declare=True)
        node.settle()

        for number in range(1, rounds + 1):
            postgres, sharddb = (sorted(shop.latencies([server], HOT_ROWS, "-T", seconds, "-c", 8)) for server in (primary, node))
            result = Result("/s", len(postgres) / seconds, len(sharddb) / seconds)
            progress(f"round {number}: {result}")
            tails = [f"{latencies[len(latencies) * 99 // 100]:.1f} ms" for latencies in (sharddb, postgres)]
            rows.append([str(number), *result.cells(), *tails, f"{disk_bytes(node.folder) >> 20} MiB"])
    print_table(["round", "ShardDB", "PostgreSQL", "ratio", "ShardDB's p99", "PostgreSQL's p99", "ShardDB's disk"], rows)
