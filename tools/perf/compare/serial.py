"""The share of TPC-C's processor time that only one core can spend at a time, sampled by `perf`, and the ceiling that follows."""

import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from compare.instructions import node
from compare.launch import Launcher
from compare.report import print_table, progress
from compare.server import BenchmarkError, run

# What a sample belongs to: the first pattern that its thread's name or its stack matches. None: it runs in parallel.
ONCE_PER_NODE: list[tuple[str | None, str]] = [
    ("appends to the log", r"rocks::log::(Log|Tail)>?::(append|rotate)"),
    ("the syncer", r"\Async\b"),
    (None, r"MemTable|SkipList|WriteBatchInternal::InsertInto|AwaitState"),
    ("RocksDB's write groups", r"DBImpl::WriteImpl"),
    ("RocksDB's snapshots", r"DBImpl::(Get|Release)Snapshot"),
    ("the caches' logs of changes, as if for one table", r"cache::changes::|Writing>?::(announce|invalidate_key)"),
]
ONCE_PER_RANGE: list[tuple[str | None, str]] = [
    ("the applier", r"\Aapply\b|raft::apply::"),
    ("the Raft loop", r"\Araft\b"),
    ("the lock table", r"locks::table::"),
    ("latches and timestamp cache", r"shard::sequencer::"),
]
CORES = (8, 32, 64)


def shares(stacks: list[str], parts: list[tuple[str | None, str]]) -> dict[str, float]:
    counts = Counter(next((name for name, pattern in parts if re.search(pattern, stack)), None) for stack in stacks)
    return {name: counts[name] / len(stacks) for name, _ in parts if name}


def sample(launcher: Launcher, clients: int, seconds: int) -> list[str]:
    """With two partitions a node has the threads of a large machine."""
    with launcher.folder() as folder, node(replace(launcher, wrapper=("env", "SHARDDB_RAFT_PARTITIONS=2")), folder) as server:
        progress("loading")
        server.reset_database()
        bench = (launcher.binary, "bench", "--url", server.url(), "--workload=tpcc", "--shrink=10", "--warehouses=4")
        run(*bench, "--concurrency=1", "--duration=1")
        server.settle()

        # The client checks the data after its run, which is not sampled.
        progress("sampling")
        data = folder / "perf.data"
        record = ("perf", "record", "--freq=499", "--call-graph=dwarf,16384", f"--pid={server.pid}", f"--output={data}")
        with ThreadPoolExecutor() as pool:
            load = pool.submit(run, *bench, f"--concurrency={clients}", f"--duration={seconds + 2}")
            run(*record, "--delay=1000", "--", "sleep", seconds + 1)
            load.result()
        text = run("perf", "script", f"--input={data}", "--fields=comm,ip,sym", "--no-inline")
    return [stack.strip() for stack in text.split("\n\n") if stack.strip()]


def measure(launcher: Launcher, clients: int, seconds: int) -> None:
    stacks = sample(launcher, clients, seconds)
    if not any(re.search(ONCE_PER_NODE[0][1], stack) for stack in stacks):
        raise BenchmarkError("no sample shows an append to the log: the run is too short, or the binary has no symbols")

    per_node, per_range = shares(stacks, ONCE_PER_NODE), shares(stacks, ONCE_PER_RANGE)
    rows = [
        [name, scope, f"{share:.1%}"] for scope, own in (("node", per_node), ("range", per_range)) for name, share in own.items()
    ]
    print_table([f"of {len(stacks):,} samples", "exists once per", "share"], rows)

    # The parts run beside each other, so the largest one fills its core first. Amdahl's law takes them for one.
    print()
    cases = {"many ranges": per_node, "one range": shares(stacks, ONCE_PER_RANGE + ONCE_PER_NODE)}
    rows = []
    for name, own in cases.items():
        serial = sum(own.values())
        speedups = (f"{1 / (serial + (1 - serial) / cores):.1f}" for cores in CORES)
        rows.append([name, f"{serial:.1%}", f"{1 / max(own.values()):.0f}", *speedups])
    print_table(["model", "serial share", "ceiling in cores", *(f"Amdahl, {cores} cores" for cores in CORES)], rows)
    print("\nThe model leaves out waits for row locks and the disk, shared cache lines, and the larger batches of a busier node.")
