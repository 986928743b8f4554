"""Throw-away ShardDB nodes for tests and experiments."""

import atexit
import json
import os
import subprocess
from pathlib import Path

__all__ = ["BINARY", "Node", "StartError", "start"]

BINARY = Path(__file__).resolve().parent / "bin/sharddb"


class StartError(RuntimeError):
    """The message has the node's log."""


class Node:
    """A running node. Any PostgreSQL driver takes its `url`."""

    def __init__(self, url: str, supervisor: "subprocess.Popen[str]") -> None:
        self.url = url
        self._supervisor = supervisor
        self._owner = os.getpid()
        atexit.register(self.stop)

    def stop(self) -> None:
        """Ends the node and deletes its data. Does nothing in a forked child, or the second time."""
        atexit.unregister(self.stop)
        if os.getpid() == self._owner and self._supervisor.returncode is None:
            # Closing the pipe would not do while a forked child holds it.
            self._supervisor.communicate("\n")

    def __enter__(self) -> "Node":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def start(**settings: str | int) -> Node:
    """Starts an empty node on loopback with these server settings. It lives no longer than this process."""
    lines = [f"{name} = {json.dumps(value, ensure_ascii=False)}" for name, value in settings.items()]
    # In a session of its own, the node survives Ctrl-C at an interactive prompt.
    supervisor = subprocess.Popen(
        [BINARY.with_name("temporary-node"), *lines],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    assert supervisor.stdout is not None

    try:
        answer = supervisor.stdout.read().strip()
        if not answer.startswith("ready: postgresql:"):
            raise StartError(answer)
    except BaseException:
        supervisor.communicate("\n")
        raise
    return Node(answer.removeprefix("ready: "), supervisor)
