"""A rolling upgrade beside the workloads, by the steps of docs/operations.md."""

import signal
import subprocess
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from torture.client import Client
from torture.log import log
from torture.node import Node
from torture.run import Outcome, Run


def upgrade(run: Run, old: Path) -> None:
    """Every node gets the new program, the first one goes back once, and then the version rises to its latest."""
    await_progress(run)
    new, first, before = run.options.binary, run.nodes[0], format_of(run.nodes[0].folder)
    for node, binary in [*((node, new) for node in run.nodes), (first, old), (first, new)]:
        restart(run, node, binary)
        await_progress(run)
        run.check(format_of(node.folder) == before, "upgrade", f"{node.folder.name} has left format {before} too early")

    command = [str(new), "cluster", "--join", f"127.0.0.1:{first.rpc_port}", "upgrade"]
    log(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip())
    latest = latest_format(new)
    await_condition(run, f"format {latest}", lambda: all(format_of(node.folder) == latest for node in run.nodes))
    await_progress(run)


def format_of(folder: Path) -> int:
    return int((folder / "FORMAT").read_text().splitlines()[1].removeprefix("format "))


def latest_format(binary: Path) -> int:
    """That of a new cluster. It is the last release's until a new form is added."""
    addresses = [f"--{kind}-listen=127.0.0.1:0" for kind in ("sql", "rpc", "http")]
    with TemporaryDirectory() as folder:
        command = [str(binary), "start", "--data-dir", folder, *addresses]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as node:
            is_ready = node.stdout is not None and node.stdout.readline().startswith(b"ready:")
            node.kill()
        if not is_ready:
            raise RuntimeError(f"{binary} starts no new cluster")
        return format_of(Path(folder))


def restart(run: Run, node: Node, binary: Path) -> None:
    log(f"{node.folder.name} restarts with {binary}")
    node.send(signal.SIGTERM)
    await_condition(run, f"the end of {node.folder.name}", node.has_exited)
    node.binary = binary
    node.start()

    client = Client(run, "upgrade", node)
    await_condition(run, f"an answer of {node.folder.name}", lambda: client.commit("SELECT 1") == Outcome.OK)
    client.close()


def await_progress(run: Run) -> None:
    """Waits until each workload has begun and committed a transaction."""
    goals = {name: run.outcomes[name][Outcome.OK] + 2 for name in run.options.workloads}

    def has_reached_goal(name: str) -> bool:
        return run.outcomes[name][Outcome.OK] >= goals[name]

    for name in goals:
        await_condition(run, f"commits of {name}", partial(has_reached_goal, name))


def await_condition(run: Run, what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + run.options.patience
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"the upgrade waits in vain for {what}")
        time.sleep(0.2)
