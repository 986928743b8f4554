"""One run: set up, upgrade if asked to, strike, heal and verify."""

import itertools
import shutil
import signal
import sys
import threading
from collections import Counter
from functools import partial

from torture.client import Client
from torture.lasting import LastingFault
from torture.log import log
from torture.nemesis import Nemesis
from torture.options import parse_options
from torture.run import Outcome, Run
from torture.threads import await_threads, repeat, spawn
from torture.upgrade import upgrade
from torture.workloads import WORKLOADS
from torture.workloads.placement import Placement, await_replicas
from torture.workloads.workload import Workload


def set_up(run: Run, workloads: list[Workload]) -> None:
    client = Client(run, "setup")
    await_replicas(client)
    for workload in workloads:
        for statement in workload.schema:
            client.sql(statement)


def check_integrity(run: Run) -> None:
    """The cluster's own comparison of indexes, constraints and replicas."""
    findings = Client(run, "integrity").ask("SELECT * FROM sharddb.check()")
    run.check(not findings, "integrity", str(findings))


def verify(run: Run, workloads: list[Workload]) -> None:
    for workload in workloads if run.options.sabotage else []:
        workload.sabotage(Client(run, "saboteur"))
    for node in run.nodes:
        client = Client(run, f"check on {node.folder.name}", node)
        for workload in workloads:
            if not run.violations["liveness"]:
                await_threads(run, [spawn(run, f"check of {workload.name}", partial(workload.verify, client))])
    await_threads(run, [spawn(run, "sharddb.check", partial(check_integrity, run))])

    if run.options.sabotage:
        run.nodes[-1].send(signal.SIGSTOP)
        run.options.patience = 4
        paused = Client(run, "saboteur", run.nodes[-1])
        await_threads(run, [spawn(run, "a paused node", partial(paused.ask, "SELECT 1"))])
    for node in run.nodes:
        for line in node.log.read_text(errors="replace").splitlines():
            run.check("panicked" not in line and "decision was not kept" not in line, "process", line)


def torture(run: Run) -> int:
    placement, nemesis = Placement(run), LastingFault(run) if run.options.lasting else Nemesis(run)
    workloads = [*(WORKLOADS[name](run) for name in run.options.workloads), placement]
    log(f"folder {run.folder}")
    for node in run.nodes:
        node.start()
    await_threads(run, [spawn(run, "setup", lambda: set_up(run, workloads))])
    if run.violations:
        print(f"torture: could not be set up; see {run.folder}")
        return 2

    is_verified = threading.Event()
    repeat(placement, -1, placement.roll_back_abandoned, 0.5, is_verified)
    threads = [repeat(own, place, *client, run.is_over) for own in workloads for place, client in enumerate(own.clients())]
    for own, node in itertools.product(workloads, run.nodes):
        threads += [repeat(own, place, *client, run.is_over, node) for place, client in enumerate(own.clients_of_each_node())]
    if old := run.options.upgrade_from:
        spawn(run, "upgrade", partial(upgrade, run, old)).join()
    nemesis.rage()
    run.is_over.set()
    log("healed")
    await_threads(run, threads)
    verify(run, workloads)
    is_verified.set()
    return report(run, nemesis, placement)


def report(run: Run, nemesis: Nemesis, placement: Placement) -> int:
    """Prints the summary, and returns the exit status."""
    log(f"errors: {dict(run.errors)}; streams stalled by partitions: {nemesis.network.stalls}; reads: {dict(run.reads)}")
    done = ", ".join(f"{name} {'/'.join(str(run.outcomes[name][kind]) for kind in Outcome)}" for name in run.options.workloads)
    steps = ", ".join(f"{count} {action}" for action, count in sorted(Counter(placement.events.values()).items()))
    status = 1 if run.violations else 0 if all(run.outcomes[name][Outcome.OK] for name in run.options.workloads) else 2
    verdict = ["held", f"VIOLATED {dict(run.violations)}, see {run.folder}", "shows too little"][status]
    print(f"torture seed {run.options.seed}: {verdict}; {nemesis.count} faults; {steps or 'no steps'}; ok/failed/unknown: {done}")
    return status


def main() -> int:
    options = parse_options(list(WORKLOADS))
    sys.setswitchinterval(0.001)  # The relays share the interpreter with the checkers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    run = Run(options)
    try:
        return torture(run)
    finally:
        for node in run.nodes:
            node.kill()
        if not run.violations and not options.keep:
            shutil.rmtree(run.folder)


if __name__ == "__main__":
    sys.exit(main())
