"""The 22 queries of TPC-H on one node: times, and a check of every answer against PostgreSQL's."""

import sys
import time
from collections import Counter
from functools import partial
from pathlib import Path
from statistics import geometric_mean

import psycopg

from compare.launch import Launcher
from compare.report import Result, milliseconds, print_table, progress
from compare.server import BenchmarkError, Server, run

HERE = Path(__file__).parent
TABLES = ["region", "nation", "part", "supplier", "partsupp", "customer", "orders", "lineitem"]
INDEXES = ["orders(o_custkey)", "lineitem(l_partkey, l_suppkey)", "partsupp(ps_suppkey)", "customer(c_nationkey)"]
WARM_RUNS = 2


class Query:
    """Every run must return the same rows as the first. Their order is not compared, because some queries have ties."""

    def __init__(self, number: int, text: str) -> None:
        self.name, self.text = f"Q{number}", text
        self.expected: Counter[tuple[object, ...]] | None = None

    def milliseconds(self, server: Server) -> float:
        with psycopg.connect(server.url(), autocommit=True) as connection:
            start = time.perf_counter()
            cursor = connection.execute(self.text)
            elapsed = time.perf_counter() - start
            rows = Counter(cursor.fetchall())

        if self.expected is None:
            self.expected = rows
        if rows != self.expected:
            missing, extra = list(self.expected - rows), list(rows - self.expected)
            raise BenchmarkError(f"{self.name} on port {server.port}: missing rows {missing[:3]}, extra rows {extra[:3]}")
        return elapsed * 1000


def read_queries(scale: float) -> list[Query]:
    texts = (HERE / "tpch_queries.sql").read_text().replace(":scale", str(scale)).split(";")[:-1]
    return [Query(number, text) for number, text in enumerate(texts, 1)]


def load_and_run(server: Server, data: Path, queries: list[Query]) -> dict[str, float]:
    """Milliseconds of each step. The queries start at once, while the load's background work still runs."""
    server.reset_database()
    server.psql((HERE / "tpch_schema.sql").read_text())
    steps = {
        "COPY": [f"\\copy {table} from '{data / table}.csv' csv header" for table in TABLES],
        "four indexes": [f"create index on {index}" for index in INDEXES],
    }
    times = {name: milliseconds(partial(server.psql, *statements)) for name, statements in steps.items()}
    server.psql("analyze")
    times["queries, cold"] = geometric_mean(query.milliseconds(server) for query in queries)

    # Without it, PostgreSQL's index-only scans would depend on when autovacuum comes by.
    server.psql("vacuum")
    server.settle()
    return times


def measure(launcher: Launcher, scale: float) -> None:
    queries, warm = read_queries(scale), {}
    with launcher.folder() as data, launcher.pair(1) as servers:
        progress("loading, and the cold runs")
        run(Path(sys.executable).with_name("tpchgen-cli"), "csv", "--scale-factor", scale, "--output-dir", data)
        postgres, sharddb = (load_and_run(server, data, queries) for server in servers)
        for query in queries:
            runs = [[query.milliseconds(server) for server in servers] for _ in range(WARM_RUNS)]
            warm[query.name] = Result("ms", *(min(times) for times in zip(*runs, strict=True)))
            progress(f"{query.name}: {warm[query.name]}")

    postgres["queries, warm"] = geometric_mean(result.postgres for result in warm.values())
    sharddb["queries, warm"] = geometric_mean(result.sharddb for result in warm.values())
    rows = [[name, *Result("ms", postgres[name], sharddb[name]).cells()] for name in postgres]
    worst = min(warm, key=lambda name: warm[name].ratio)
    rows.append([f"lowest warm ratio: {worst}", *warm[worst].cells()])
    print_table([f"scale {scale:g}", "ShardDB", "PostgreSQL", "ratio"], rows)
