"""Measures how the rate grows with the nodes: each server gets the same share of a core, and clients saturate it."""

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from statistics import median

from compare.application import Application, Transaction
from compare.launch import Launcher
from compare.quota import confined
from compare.report import counted, print_table, progress
from compare.server import BenchmarkError, Server

CLIENTS = 24
WARM_UP_SECONDS = 6
COUNTERS = {"remote_requests": "requests between nodes", "raft_proposals": "Raft entries", "storage_writes": "keys written"}


@dataclass(frozen=True)
class Turn:
    """One saturated run."""

    transactions: int
    rate: float
    # The part of its share that each server has used.
    busy: list[float]


@dataclass(frozen=True)
class Plan:
    application: Application
    share: float
    seconds: int
    rounds: int

    def saturate(self, servers: list[Server], each: Transaction) -> Turn:
        """Looks at the middle of a run, when connections and caches are warm."""
        flags = ("-T", WARM_UP_SECONDS + self.seconds + 1, "-c", CLIENTS)
        with confined(servers, self.share), self.application.writers(servers, each), ThreadPoolExecutor(1) as pool:
            clients = pool.submit(self.application.run, servers, each.script, *flags)
            time.sleep(WARM_UP_SECONDS)
            start, before = time.time(), [server.cpu_seconds() for server in servers]
            time.sleep(self.seconds)
            end, after = time.time(), [server.cpu_seconds() for server in servers]
            log = clients.result()

        rate = sum(start <= done.time < end for done in log) / (end - start)
        if not rate:
            raise BenchmarkError("no transaction has ended in time: raise --seconds")
        busy = [(last - first) / (end - start) / self.share for first, last in zip(before, after, strict=True)]
        return Turn(len(log), rate, busy)

    def compare(self, primary: Server, nodes: list[Server], each: Transaction) -> list[str]:
        """The cells of one row. The cluster and PostgreSQL take turns."""
        before = totals(nodes)
        pairs = [(self.saturate([primary], each), self.saturate(nodes, each)) for _ in range(self.rounds)]
        after = totals(nodes)

        # PostgreSQL may wait for its disk, so it is credited with the part of its share that it has left unused.
        worth = median(ours.rate / peer.rate * min(1, *peer.busy) for peer, ours in pairs)
        turns = [ours for _, ours in pairs]
        busy = [median(bound(turn.busy) for turn in turns) for bound in (min, max)]
        transactions = sum(turn.transactions for turn in turns)
        counts = (f"{(after[name] - before[name]) / transactions:.1f}" for name in COUNTERS)
        return [f"{median(turn.rate for turn in turns):,.0f}/s", f"{worth:.2f}", "{:.0%} to {:.0%}".format(*busy), *counts]


def totals(nodes: list[Server]) -> dict[str, float]:
    counters = [node.counters() for node in nodes]
    return {name: sum(each.get(name, 0) for each in counters) for name in COUNTERS}


def measure(launcher: Launcher, plan: Plan, sizes: list[int], only: str) -> None:
    """`only` is how the names of the transactions to measure begin. With it, placement sees the first of them alone."""
    transactions = plan.application.transactions().items()
    measured = {name: each for name, each in transactions if each.in_growth and name.startswith(only)}
    if not measured:
        raise BenchmarkError(f"no transaction's name begins with {only!r}")

    rows = []
    with launcher.postgres(replicated=False) as primary:
        plan.application.load(primary, declare=False)
        for size in sizes:
            with launcher.cluster(size) as nodes:
                plan.application.spread(nodes, next(iter(measured.values())).script if only else None)
                for name, each in measured.items():
                    rows.append([name, counted(size, "node"), *plan.compare(primary, nodes, each)])
                    progress(", ".join(rows[-1]))
    print_table(
        ["transaction", "cluster", "rate", "in PostgreSQL servers", "nodes are busy", *COUNTERS.values()],
        sorted(rows, key=lambda row: row[0]),
    )
