"""A cluster whose nodes start and stop one by one."""

import re
import signal
import time
from contextlib import closing, suppress
from dataclasses import replace
from http.client import HTTPConnection
from pathlib import Path

from compare.launch import Launcher, Process
from compare.server import HOST, Server

# A large replica may have much to catch up on.
READY_SECONDS_MAX = 600


def proc_field(pid: int, file: str, field: str) -> int:
    """0 for a process that has ended."""
    with suppress(FileNotFoundError, ProcessLookupError):
        if found := re.search(rf"^{field}:\s*(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE):
            return int(found[1])
    return 0


def file_sizes(folder: Path, pattern: str = "*") -> list[int]:
    """Files may vanish meanwhile."""
    while True:
        with suppress(FileNotFoundError):
            return [path.stat().st_size for path in folder.rglob(pattern)]


class Nodes:
    """Numbered from 1."""

    def __init__(self, launcher: Launcher, folder: Path, founders: int, **settings: object) -> None:
        variables = (f"SHARDDB_{name.upper()}={value}" for name, value in settings.items())
        self.launcher, self.folder, self.founders = replace(launcher, wrapper=("env", *variables)), folder, founders
        self.servers: dict[int, Server] = {}
        self.running: dict[int, Process] = {}

    def start(self, *numbers: int, open_files: int | None = None) -> None:
        """Returns when they are ready."""
        limit = ("prlimit", f"--nofile={open_files}") if open_files else ()
        launcher = replace(self.launcher, wrapper=self.launcher.wrapper + limit)
        for number in numbers:
            self.servers[number], self.running[number] = launcher.node(self.folder, number, self.founders)

        deadline = time.monotonic() + READY_SECONDS_MAX
        for number in numbers:
            self.running[number].await_output("ready: ")
            while not self.http(number, "/ready"):
                if time.monotonic() > deadline:
                    raise self.running[number].failure()
                time.sleep(0.2)

    def stop(self, number: int, how: signal.Signals = signal.SIGTERM) -> None:
        self.running[number].stop(how)
        log = self.running.pop(number).log

        # The next start overwrites it.
        with log.with_suffix(".earlier.log").open("ab") as earlier:
            earlier.write(log.read_bytes())

    def close(self) -> None:
        for number in list(self.running):
            self.stop(number, signal.SIGKILL)

    def pids(self) -> list[int]:
        return [process.child.pid for process in list(self.running.values())]

    def http(self, number: int, path: str) -> str:
        """Empty unless the status is 200."""
        with closing(HTTPConnection(HOST, self.servers[number].port + 2, timeout=60)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else ""
