"""The threads of the clients. An exception or a standstill there is a violation."""

import threading
import time
from collections.abc import Callable

import psycopg

from torture.client import Client, PinnedClient
from torture.node import Node
from torture.run import Run
from torture.workloads.workload import Step, Workload


def spawn(run: Run, name: str, work: Callable[[], object]) -> threading.Thread:
    def guarded() -> None:
        try:
            work()
        except TimeoutError as error:
            run.check(False, "liveness", str(error))
        except Exception as error:  # For example, a row that has to be there is not.
            run.check(False, "error", f"{name}: {error!r}")

    thread = threading.Thread(target=guarded, name=name, daemon=True)
    thread.start()
    return thread


def repeat(
    workload: Workload, place: int, step: Step, pause: float, until: threading.Event, node: Node | None = None
) -> threading.Thread:
    run = workload.run
    name = f"{workload.name} {place}"
    client = PinnedClient(run, f"{name} on {node.folder.name}", node) if node else Client(run, name, None, workload.spill_bytes)
    client.can_deadlock = workload.can_deadlock

    def work() -> None:
        while not until.wait(client.random.uniform(0, 2 * pause) / run.options.pace):
            try:
                client.connection()
                if outcome := step(client):
                    run.outcomes[workload.name][outcome] += 1
            except psycopg.Error as error:
                client.note(error)
                time.sleep(0.2)
            if not node and client.random.random() < pause / 3:
                client.close()
        client.close()

    return spawn(run, client.name, work)


def await_threads(run: Run, threads: list[threading.Thread]) -> None:
    end = time.monotonic() + 2 * run.options.patience
    while (left := [thread.name for thread in threads if thread.is_alive()]) and time.monotonic() < end:
        run.watch(run.nodes)
        time.sleep(0.2)
    run.check(not left, "liveness", f"no answer for {left}")
