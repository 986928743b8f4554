"""Latencies and failures of pgbench while nodes join and restart. Its clients stay on a node that keeps running."""

import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from threading import Event

from compare.launch import Launcher, Process
from compare.report import print_table, progress
from compare.server import BenchmarkError, Server, run

FOUNDERS = 3
GATEWAY = 3
RANGE_BYTES = 2 << 20
# Placement is at rest when nothing has changed for so long.
REST_SECONDS = 7
PLACEMENT_SECONDS_MAX = 120
# pgbench runs again and again for so long, until a phase is over.
SLICE_SECONDS = 3


@dataclass(frozen=True)
class Options:
    joining: int
    scale: int
    rate: int
    seconds: int
    kill: bool


def await_rest(server: Server) -> None:
    begun = changed = time.monotonic()
    known = ""
    while time.monotonic() < changed + REST_SECONDS:
        if time.monotonic() > begun + PLACEMENT_SECONDS_MAX:
            progress("warning: ranges are still moving; going on")
            return
        layout = server.psql("select range_id, leader, replicas from sharddb.ranges order by 1")
        if layout != known:
            known, changed = layout, time.monotonic()
        time.sleep(1)


def transactions(server: Server, folder: Path, rate: int, over: Event) -> list[str]:
    """The microseconds of each transaction from when it was due, or the kind of its failure."""
    found = []
    while not over.is_set():
        flags = ["-n", "-M", "prepared", "-c", 8, "-R", rate, "-T", SLICE_SECONDS, "--log", f"--log-prefix={folder}/pgbench"]
        run("pgbench", *flags, server.url())
        for log in folder.glob("pgbench.*"):
            found += [line.split()[2] for line in log.read_text().splitlines()]
            log.unlink()
    return found


def load_and_index(server: Server, over: Event) -> None:
    """COPY into a new table with ADD PRIMARY KEY, and an index on the table that pgbench writes."""
    while not over.is_set():
        run("pgbench", "-i", "-q", server.url("postgres"))
        server.psql("create index concurrently by_balance on pgbench_accounts (abalance)", "drop index concurrently by_balance")


def measure(launcher: Launcher, options: Options) -> None:
    with launcher.folder() as folder, ExitStack() as stack:
        nodes: dict[int, tuple[Server, Process]] = {}

        def start(*numbers: int) -> None:
            for number in numbers:
                nodes[number] = launcher.node(folder, number, FOUNDERS)
                stack.callback(nodes[number][1].stop, signal.SIGKILL)
            for number in numbers:
                nodes[number][1].await_output("ready: ")

        def join(count: int) -> None:
            start(*range(len(nodes) + 1, len(nodes) + count + 1))
            await_rest(gateway)

        def restart(how: signal.Signals) -> None:
            for number in sorted(nodes.keys() - {GATEWAY}):
                nodes[number][1].stop(how)
                start(number)
                time.sleep(SLICE_SECONDS)

        def phase(name: str, action: Callable[[], object], *, loading: bool = False) -> tuple[str, list[str]]:
            progress(name)
            over = Event()
            with ThreadPoolExecutor() as pool:
                clients = pool.submit(transactions, gateway, folder, options.rate, over)
                loads = pool.submit(load_and_index, gateway, over) if loading else None
                try:
                    action()
                finally:
                    over.set()
                if loads:
                    loads.result()
                return name, clients.result()

        start(*range(1, FOUNDERS + 1))
        gateway = nodes[GATEWAY][0]
        gateway.reset_database()
        gateway.psql(f"select sharddb.set_setting('range.max_bytes', '{RANGE_BYTES}')")
        run("pgbench", "-i", "-q", "-s", options.scale, gateway.url())

        phase("warm-up", lambda: await_rest(gateway))
        phases = [phase("quiet", lambda: time.sleep(options.seconds))]
        phases.append(phase("nodes join", lambda: join(options.joining)))
        moved = gateway.psql(f"select count(distinct range_id) from sharddb.ranges where {FOUNDERS} < any (replicas)")
        progress(f"{moved} ranges have a replica on a new node")
        phases.append(phase("nodes restart", lambda: restart(signal.SIGTERM)))
        phases.append(phase("nodes restart, beside loads and index builds", lambda: restart(signal.SIGTERM), loading=True))
        has_failed = any(not each.isdigit() for _, found in phases for each in found)
        if options.kill:
            phases.append(phase("nodes are killed", lambda: restart(signal.SIGKILL)))

    report(phases)
    if has_failed:
        raise BenchmarkError("transactions have failed although no node was killed")


def report(phases: list[tuple[str, list[str]]]) -> None:
    rows, quiet = [], 0.0
    for name, found in phases:
        times = sorted(int(each) / 1000 for each in found if each.isdigit())
        median, p99 = times[len(times) // 2], times[len(times) * 99 // 100]
        quiet = quiet or p99
        latencies = [f"{each:.1f} ms" for each in (median, p99, times[-1])]
        rows.append([name, str(len(times)), str(len(found) - len(times)), *latencies, f"{p99 / quiet:.1f}"])
    print_table(["phase", "transactions", "failed", "median", "p99", "longest", "p99 ÷ quiet"], rows)
