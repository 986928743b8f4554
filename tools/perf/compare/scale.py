"""What a cluster costs and what it buys, in figures that one small machine can give."""

import time
from contextlib import suppress
from pathlib import Path
from statistics import geometric_mean, mean, median

from compare.launch import Launcher
from compare.links import Links
from compare.report import Result, counted, print_table, progress
from compare.server import Server
from compare.shop import HOT_ROWS, TRANSACTIONS, Shop

ROUND_TRIP_MS = 40
GROWTH_TRANSACTIONS = ["read by index", "join of three tables", "insert", "checkout", "checkout, function"]


def trips(launcher: Launcher, shop: Shop, transactions: int) -> None:
    """Counts round trips by how much longer a transaction takes when the links between nodes are slow."""
    links, rows = Links(), []
    with launcher.cluster(3, links) as nodes:
        shop.spread(nodes)
        base = {name: median(shop.run(nodes, each.script, "-t", transactions)) for name, each in TRANSACTIONS.items()}

        links.delay = ROUND_TRIP_MS / 2 / 1000
        for name, each in TRANSACTIONS.items():
            measured = max(0, mean(shop.run(nodes, each.script, "-t", transactions)) - base[name]) / ROUND_TRIP_MS
            progress(f"{name}: {measured:.1f}")
            # PostgreSQL's commit waits for a standby, and two clients of three are outside the primary's zone.
            rows.append((name, measured, each.writes + each.client_trips * 2 / 3))

    rows.append(("**sum**", sum(row[1] for row in rows), sum(row[2] for row in rows)))
    cells = [[name, f"{sharddb:.1f}", f"{postgres:.1f}"] for name, sharddb, postgres in rows]
    print_table(["transaction", "ShardDB", "PostgreSQL, calculated"], cells)


def busiest_costs(shop: Shop, servers: list[Server], seconds: int) -> dict[str, float]:
    """For each kind of transaction: the busiest server's processor time in µs, divided by the transactions of all servers."""
    busiest = {}
    for name in GROWTH_TRANSACTIONS:
        before = {server: server.cpu_seconds() for server in servers}
        done = len(shop.run(servers, TRANSACTIONS[name].script, "-T", seconds, "-c", 16))
        # The cleanup after the last commits counts too.
        time.sleep(1)
        costs = [(server.cpu_seconds() - before[server]) * 1e6 / done for server in servers]
        progress(f"{name}: {max(costs):.0f} µs on the busiest server, {sum(costs):.0f} µs on all")
        busiest[name] = max(costs)
    return busiest


def growth(launcher: Launcher, shop: Shop, sizes: list[int], seconds: int) -> None:
    """A model: with a machine for each node, the busiest node would limit the rate, as PostgreSQL's primary does."""
    progress("PostgreSQL")
    with launcher.postgres(replicated=True) as primary:
        shop.load(primary, declare=False)
        postgres = busiest_costs(shop, [primary], seconds)

    columns = []
    for size in sizes:
        with launcher.cluster(size) as nodes:
            shop.spread(nodes)
            columns.append({name: postgres[name] / cost for name, cost in busiest_costs(shop, nodes, seconds).items()})

    rows = [[name, *(f"{column[name]:.2f}" for column in columns)] for name in GROWTH_TRANSACTIONS]
    rows.append(["**geometric mean**", *(f"**{geometric_mean(column.values()):.2f}**" for column in columns)])
    print_table(["capacity, in PostgreSQL servers", *(counted(size, "node") for size in sizes)], rows)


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
            postgres, sharddb = (sorted(shop.run([server], HOT_ROWS, "-T", seconds, "-c", 8)) for server in (primary, node))
            result = Result("/s", len(postgres) / seconds, len(sharddb) / seconds)
            progress(f"round {number}: {result}")
            tails = [f"{latencies[len(latencies) * 99 // 100]:.1f} ms" for latencies in (sharddb, postgres)]
            rows.append([str(number), *result.cells(), *tails, f"{disk_bytes(node.folder) >> 20} MiB"])
    print_table(["round", "ShardDB", "PostgreSQL", "ratio", "ShardDB's p99", "PostgreSQL's p99", "ShardDB's disk"], rows)
