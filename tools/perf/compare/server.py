"""A running ShardDB node or PostgreSQL server, and the client programs that talk to it."""

import ctypes
import os
import re
import subprocess
import time
from collections import defaultdict
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path

import psutil

from compare.report import progress

HOST = "127.0.0.1"
DATABASE = "perf"
# A server that uses less of a core than this has no background work left.
IDLE_SHARE = 0.1
SETTLE_SECONDS_MAX = 120
LIBC = ctypes.CDLL(None)


class BenchmarkError(Exception):
    """Ends a benchmark: a figure that leaves out failures would mislead."""


def run(*command: object) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True)
    if done.returncode:
        raise BenchmarkError(f"{' '.join(words)}\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def number_after(pattern: str, output: str) -> float:
    found = re.search(pattern + r" *([0-9.]+)", output)
    if not found:
        raise BenchmarkError(f"no {pattern!r} in:\n{output}")
    return float(found[1])


def own_cpu_seconds(pid: int) -> float:
    """Of all threads of a process. Its clock counts nanoseconds, where /proc has hundredths of a second."""
    clock = ctypes.c_int()
    if error := LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


@dataclass(frozen=True)
class Server:
    port: int
    pid: int
    folder: Path

    def url(self, database: str = DATABASE) -> str:
        return f"postgresql://postgres@{HOST}:{self.port}/{database}"

    def psql(self, *statements: str, database: str = DATABASE) -> str:
        commands = [f"--command={statement}" for statement in statements]
        return run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", *commands, self.url(database)).strip()

    def reset_database(self) -> None:
        self.psql(f"drop database if exists {DATABASE}", f"create database {DATABASE}", database="postgres")

    def pgbench(self, *flags: object) -> float:
        """Transactions per second."""
        output = run("pgbench", "-n", "-M", "prepared", *flags, self.url())
        if number_after("failed transactions:", output):
            raise BenchmarkError(output)
        # A short run at a low rate may schedule no transaction.
        if "-R" in flags and not number_after("actually processed:", output):
            return 0
        return number_after("tps =", output)

    def counters(self) -> dict[str, float]:
        """The counters of a ShardDB node, each summed over its labels."""
        with closing(HTTPConnection(HOST, self.port + 2)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        sums: dict[str, float] = defaultdict(float)
        for name, value in re.findall(r"^sharddb_(\w+)_total\{.*\} (\S+)$", text, re.MULTILINE):
            sums[name] += float(value)
        return dict(sums)

    def reset_statements(self) -> None:
        self.psql("select sharddb.reset_statements(0, 0, 0)")

    def local_queries(self) -> str:
        """The share of the cluster's queries since `reset_statements` that sent no request. Older releases do not tell."""
        return self.psql("""select coalesce(round(100 * sum((to_jsonb(s) ->> 'local_calls')::int8) / sum(calls)) || '%', '-')
            from sharddb.statements s where query ~* '^select.*\\sfrom ' and query !~ 'sharddb'""")

    def cpu_seconds(self) -> float:
        """Of the process and its children, running or ended."""
        times = psutil.Process(self.pid).cpu_times()
        total = times.children_user + times.children_system

        # psutil would find the children by reading the state of every process on the machine.
        for pid in [self.pid, *map(int, Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split())]:
            with suppress(OSError):
                total += own_cpu_seconds(pid)
        return total

    def cpu_share(self, seconds: float) -> float:
        """The share of a core that it uses over the next `seconds`."""
        before = self.cpu_seconds()
        time.sleep(seconds)
        return (self.cpu_seconds() - before) / seconds

    def settle(self) -> None:
        """Waits for the background work after a load, which would also slow the other server's turn."""
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        while self.cpu_share(0.5) > IDLE_SHARE:
            if time.monotonic() > deadline:
                progress(f"warning: the server on port {self.port} is still busy; measuring anyway")
                return
