"""Starts throw-away servers on loopback, with fsync on."""

import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from compare.links import Links
from compare.server import HOST, BenchmarkError, Server

START_SECONDS_MAX = 120
# PostgreSQL refuses to run as root.
POSTGRES_USER = "postgres" if os.geteuid() == 0 else None
POSTGRES_SETTINGS = [
    f"--listen_addresses={HOST}",
    "--unix_socket_directories=",
    "--max_connections=300",
    "--max_prepared_transactions=2",
    "--max_wal_size=8GB",
]


class Process:
    """A child process with a log file."""

    def __init__(self, command: Sequence[object], log: Path, user: str | None = None) -> None:
        self.log = log
        with log.open("wb") as out:
            self.child = subprocess.Popen([str(word) for word in command], stdout=out, stderr=out, cwd=log.parent, user=user)

    def failure(self) -> BenchmarkError:
        return BenchmarkError(f"{self.log.name}:\n{self.log.read_text()[-2000:]}")

    def await_success(self) -> None:
        if self.child.wait():
            raise self.failure()

    def await_output(self, text: str) -> None:
        """Reads the log, because an answer on the port could come from somebody else's server."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while text not in self.log.read_text():
            if self.child.poll() is not None or time.monotonic() > deadline:
                raise self.failure()
            time.sleep(0.005)

    def stop(self, how: signal.Signals) -> None:
        self.child.send_signal(how)
        self.child.wait()


@dataclass(frozen=True)
class Launcher:
    binary: Path
    pg_bin: Path
    parent: Path
    port: int
    # The command under which nodes run.
    wrapper: tuple[str, ...] = ()
    shared_buffers: str = "2GB"

    @contextmanager
    def folder(self) -> Iterator[Path]:
        with tempfile.TemporaryDirectory(prefix="sharddb-perf-", dir=self.parent) as name:
            yield Path(name)

    def node(self, folder: Path, number: int, founders: int, links: Links | None = None) -> tuple[Server, Process]:
        """Starts a node, or starts it again. Numbers begin at 1. The caller stops it."""

        def advertised(node: int) -> str:
            return f"{HOST}:{self.port + 10 * node + (3 if links else 1)}"

        port = self.port + 10 * number
        data = folder / f"node-{port}"
        command = [*self.wrapper, self.binary, "start", "--data-dir", data, "--advertise-rpc", advertised(number)]
        for offset, kind in enumerate(["sql", "rpc", "http"]):
            command += [f"--{kind}-listen", f"{HOST}:{port + offset}"]
        if max(founders, number) > 1:
            command += ["--join", ",".join(map(advertised, range(1, founders + 1)))]
        if links:
            links.add(port + 3, port + 1)

        process = Process(command, data.with_suffix(".log"))
        return Server(port, process.child.pid, data), process

    @contextmanager
    def cluster(self, size: int, links: Links | None = None) -> Iterator[list[Server]]:
        """Nodes with default settings. With `links`, they reach each other through its relays."""
        with self.folder() as folder, ExitStack() as stack:
            nodes: dict[Server, Process] = {}
            for number in range(1, size + 1):
                server, process = self.node(folder, number, min(size, 3), links)
                stack.callback(process.stop, signal.SIGKILL)
                nodes[server] = process

            for process in nodes.values():
                process.await_output("ready: ")
            yield list(nodes)

    @contextmanager
    def postgres(self, *, replicated: bool) -> Iterator[Server]:
        """A primary. If `replicated`, each commit waits for one of two standbys, as it does among three Raft replicas."""
        with self.folder() as folder, ExitStack() as stack:
            if POSTGRES_USER:
                shutil.chown(folder, POSTGRES_USER)

            def spawn(program: str, data: str, *flags: object) -> Process:
                process = Process([self.pg_bin / program, "-D", data, *flags], folder / f"{data}.log", POSTGRES_USER)
                stack.callback(process.stop, signal.SIGQUIT)
                return process

            spawn("initdb", "primary", "-E", "UTF8", "--locale=C", "-U", "postgres").await_success()
            settings = [*POSTGRES_SETTINGS, f"--shared_buffers={self.shared_buffers}"]
            quorum = "--synchronous_standby_names=" + ("ANY 1 (*)" if replicated else "")
            primary = spawn("postgres", "primary", "-p", self.port, *settings, quorum)
            primary.await_output("ready to accept connections")
            server = Server(self.port, primary.child.pid, folder / "primary")

            for number in (1, 2) if replicated else ():
                data = f"standby-{number}"
                spawn("pg_basebackup", data, "-R", "--checkpoint=fast", "-d", server.url("postgres")).await_success()
                spawn("postgres", data, "-p", self.port + number, *settings).await_output("started streaming")
            yield server

    @contextmanager
    def pair(self, size: int) -> Iterator[tuple[Server, Server]]:
        """PostgreSQL, and one node of an equally durable cluster: a follower, which is what most clients connect to."""
        with self.postgres(replicated=size > 1) as postgres, self.cluster(size) as nodes:
            yield postgres, follower(nodes)


def follower(nodes: list[Server]) -> Server:
    """A node that leads no range, if there is one."""
    query = "select rpc_address from sharddb.nodes where node_id in (select leader from sharddb.ranges)"
    leaders = nodes[0].psql(query, database="postgres").split()
    return min(reversed(nodes), key=lambda node: f"{HOST}:{node.port + 1}" in leaders)
