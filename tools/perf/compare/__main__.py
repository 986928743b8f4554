"""Compares ShardDB with PostgreSQL 18 on this machine. Tables go to standard output, progress to standard error."""

import argparse
import math
import os
import re
import signal
import sys
from pathlib import Path

import psycopg

from compare import growth, idle, instructions, large, rolling, scale, serial, sizes, soak, speed, tpcc, tpch, wide
from compare.application import Application
from compare.forum import Forum
from compare.launch import Launcher
from compare.server import BenchmarkError
from compare.shop import Shop
from compare.wide.workloads import SIZES


def count(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def factor(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError(text)
    return float(text)


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise ValueError(text) from error


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="compare", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    pg_bin = os.environ.get("PG18_BIN", "/usr/lib/postgresql/18/bin")

    def add(name: str, summary: str, nodes: list[int] | None = None, seconds: int | None = None) -> argparse.ArgumentParser:
        formatter = argparse.ArgumentDefaultsHelpFormatter
        command = commands.add_parser(name, help=summary, description=summary, formatter_class=formatter)
        command.add_argument("binary", type=Path, help="of ShardDB")
        command.add_argument("--port", type=count, default=27100, help="the first port; PostgreSQL and each node take ten")
        command.add_argument("--dir", type=Path, default="/var/tmp", help="a folder on the disk to measure")
        command.add_argument("--pg-bin", type=Path, default=pg_bin, help="PostgreSQL's programs")
        if nodes:
            command.add_argument("--nodes", type=count, nargs="+", default=nodes, help="cluster sizes")
        if seconds:
            command.add_argument("--seconds", type=count, default=seconds, help="length of one run")
        return command

    command = add("speed", "29 everyday workloads", nodes=[1, 3], seconds=2)
    command.add_argument("--rounds", type=count, default=1, help="runs of each workload; the median counts")
    command.add_argument("--scale", type=count, default=4, help="size of the data, in 100,000 rows")
    command.add_argument("--parts", nargs="+", choices=speed.PARTS, default=list(speed.PARTS), help="what to run")

    command = add("wide", "a workload for each feature, with the worst first", nodes=[1, 3])
    command.add_argument("--sizes", nargs="+", choices=SIZES, default=list(SIZES), help="of the inputs")
    command.add_argument("--only", type=pattern, default="", help="a regular expression for names such as 'json: paths'")
    command.add_argument("--by-processor", action="store_true", help="rank by processor time, which suits a busy machine")

    command = add("tpcc", "the transactions of TPC-C", nodes=[1], seconds=8)
    command.add_argument("--warehouses", type=count, default=2, help="about 70 MB each")
    command.add_argument("--clients", type=count, default=8, help="connections")

    command = add("tpch", "the queries of TPC-H on one node, cold and warm")
    command.add_argument("--scale", type=factor, default=0.2, help="scale factor")

    command = add("instructions", "instructions, allocations and system calls of prepared statements on one node")
    command.add_argument("--scripts", nargs="+", default=[], help="names in testdata/statements; all if none")
    command.add_argument("--top", type=count, default=0, help="also list so many functions and callers of the allocator")

    command = add("serial", "the serial share of a transaction's time, and the ceiling on many cores", seconds=8)
    command.add_argument("--clients", type=count, default=16, help="connections")

    command = add("large", "pgbench with ten times more data than the memory budget", seconds=5)
    command.add_argument("--megabytes", type=count, default=256, help="the budget, and PostgreSQL's shared buffers")

    add("idle", "start time, and what an idle node uses", seconds=5)

    command = add("rolling", "pgbench's p99 and failures while nodes join and restart", seconds=15)
    command.add_argument("--joining", type=count, default=2, help="nodes that join the first three")
    command.add_argument("--scale", type=count, default=4, help="size of the data, in 100,000 rows")
    command.add_argument("--rate", type=count, default=100, help="transactions a second")
    command.add_argument("--kill", action="store_true", help="also kill nodes, which may fail the holders of row locks")

    command = add("sizes", "costs that must not grow with ten times the rows, objects or ranges")
    command.add_argument("--axes", nargs="+", choices=sizes.AXES, default=list(sizes.AXES), help="what to run")
    command.add_argument("-n", type=count, help="the smaller size; each axis has its own default")
    command.add_argument("--postgres", action="store_true", help="PostgreSQL runs the larger size too")

    command = add("soak", "a large forum under load, through maintenance and a restore; it resumes in DIR/sharddb-soak")
    command.add_argument("--megabytes", type=count, default=10_000, help="size of one copy of the data")
    command.add_argument("--minutes", type=factor, default=30, help="least time under load")
    command.add_argument("--memory", type=count, default=1024, help="each node's budget, in MiB")
    command.add_argument("--rate", type=count, default=50, help="transactions a second")

    trips = add("trips", "network round trips per transaction on three nodes")
    trips.add_argument("--transactions", type=count, default=25, help="of each kind, through each node")
    capacity = add("growth", "rates by cluster size, with the same share of a core for each server", nodes=[3, 9], seconds=5)
    capacity.add_argument(
        "--share", type=factor, default=0.16, help="of a core; all servers together must leave some for clients"
    )
    capacity.add_argument("--rounds", type=count, default=3, help="runs on each server; the median counts")
    capacity.add_argument("--only", default="", help="the beginning of a transaction's name, such as 'reply'")
    endurance = add("endurance", "rate, p99 and disk use of one node under constant updates", seconds=5)
    endurance.add_argument("--rounds", type=count, default=12, help="runs on each server")
    for command in (trips, capacity, endurance):
        command.add_argument("--customers", type=count, default=400, help="per tenant")
        command.add_argument("--declare", type=Path, help="a file of SQL that only ShardDB runs, before the load")
        command.add_argument("--affinity", action="store_true", help="each node's clients keep to their own tenants")
        command.add_argument("--protocol", choices=["prepared", "extended", "simple"], default="prepared", help="pgbench's")
    endurance.set_defaults(large=False)
    for command in (trips, capacity):
        command.add_argument(
            "--schema", choices=["shop", "forum"], default="shop", help="with a tenant in each key, or plain ids"
        )
        command.add_argument("--large", action="store_true", help="the data exceeds range.max_colocated_bytes")
        command.add_argument("--topics", type=count, default=10_000, help="of the forum")
        command.add_argument("--uuid", action="store_true", help="the forum has UUID keys")
        command.add_argument("--skewed", action="store_true", help="the forum's clients choose rows by Zipf's law")

    args = parser.parse_args()
    if "schema" in args:
        for option in {"shop": ["topics", "uuid", "skewed"], "forum": ["customers", "affinity"]}[args.schema]:
            if getattr(args, option) != trips.get_default(option):
                parser.error(f"--{option} does not apply to the {args.schema}")
    return args


def run(args: argparse.Namespace) -> None:
    launcher = Launcher(args.binary.absolute(), args.pg_bin.absolute(), args.dir.absolute(), args.port)

    def common() -> tuple[str, str, bool]:
        return args.declare.read_text() if args.declare else "", args.protocol, args.large

    def shop() -> Shop:
        return Shop(*common(), args.customers, args.affinity)

    def application() -> Application:
        return Forum(*common(), args.topics, args.uuid, args.skewed) if args.schema == "forum" else shop()

    match args.command:
        case "speed":
            speed.measure(launcher, args.nodes, args.parts, speed.Options(args.scale, args.seconds, args.rounds))
        case "wide":
            wide.measure(launcher, wide.Options(args.nodes, args.sizes, args.only, args.by_processor))
        case "tpcc":
            tpcc.measure(launcher, args.nodes, args.warehouses, args.clients, args.seconds)
        case "tpch":
            tpch.measure(launcher, args.scale)
        case "instructions":
            instructions.measure(launcher, args.scripts, args.top)
        case "serial":
            serial.measure(launcher, args.clients, args.seconds)
        case "large":
            large.measure(launcher, args.megabytes, args.seconds)
        case "idle":
            idle.measure(launcher, args.seconds)
        case "rolling":
            rolling.measure(launcher, rolling.Options(args.joining, args.scale, args.rate, args.seconds, args.kill))
        case "sizes":
            sizes.measure(launcher, args.axes, args.n, with_postgres=args.postgres)
        case "soak":
            soak.measure(launcher, soak.Options(args.megabytes, args.minutes, args.memory, args.rate))
        case "trips":
            scale.trips(launcher, application(), args.transactions)
        case "growth":
            growth.measure(launcher, growth.Plan(application(), args.share, args.seconds, args.rounds), args.nodes, args.only)
        case "endurance":
            scale.endurance(launcher, shop(), args.rounds, args.seconds)


def terminate(number: int, _frame: object) -> None:
    """Unwinds, which stops the servers and removes their data. `make` repeats the signal, and must not interrupt that."""
    signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + number)


if __name__ == "__main__":
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, terminate)
    try:
        run(parse_arguments())
    except (BenchmarkError, OSError, psycopg.Error) as error:
        sys.exit(f"error: {error}")
