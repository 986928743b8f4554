"""What the shop and the forum share: placing the data on a cluster, and running clients through all nodes."""

import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from threading import Event
from typing import NamedTuple

from compare.report import counted, progress
from compare.server import Server

# Low limits make a small database count as large, and a light load as heavy.
LIMITS = {"range.max_bytes": 1_000_000, "range.max_load": 50, "placement.window_ms": 3000}
LARGE_LIMITS = {"range.max_colocated_bytes": 1_000_000}
PLACEMENT_ROUNDS_MAX = 50
# A range that was just gathered needs three rounds of samples before it is cut for its load.
PLACEMENT_ROUNDS_AT_REST = 5
PLACEMENT_RATE = 20
WRITES_PER_SECOND = 10


@dataclass(frozen=True)
class Transaction:
    """A pgbench script."""

    script: str
    writes: bool = False
    client_trips: int = 1
    in_growth: bool = False


def without_queries(script: str) -> str:
    """For a script with one statement a line."""
    return "\n".join(line for line in script.splitlines() if not line.startswith("select"))


class Completion(NamedTuple):
    """A line of pgbench's log."""

    millis: float
    time: float

    @staticmethod
    def parse(line: str) -> "Completion":
        _, _, micros, _, seconds, fraction, *_ = map(int, line.split())
        return Completion(micros / 1e3, seconds + fraction / 1e6)


@dataclass(frozen=True)
class Application(ABC):
    declarations: str
    protocol: str
    large: bool

    @abstractmethod
    def schema(self) -> str: ...

    @abstractmethod
    def inserts(self) -> list[str]: ...

    @abstractmethod
    def transactions(self) -> dict[str, Transaction]: ...

    @abstractmethod
    def variables(self, node: int, nodes: int, /) -> str:
        """The pgbench commands that choose the keys for a client of one node."""

    @abstractmethod
    def placement_load(self) -> tuple[str, int]:
        """A script, and its rate on each node."""

    @abstractmethod
    def writer(self) -> str:
        """The writes of the application, without any query."""

    def load(self, server: Server, *, declare: bool) -> None:
        server.reset_database()
        server.psql(self.schema(), self.declarations if declare else "", *self.inserts(), "analyze")

    def spread(self, nodes: list[Server], script: str | None = None) -> None:
        """Loads the data, lets the cluster split and place it under a light load, and then freezes the placement."""
        first, limits = nodes[0], LIMITS | (LARGE_LIMITS if self.large else {})
        first.psql(*(f"select sharddb.set_setting('{name}', '{value}')" for name, value in limits.items()), database="postgres")
        self.load(first, declare=True)

        seen, (script, rate) = [], (script, PLACEMENT_RATE) if script else self.placement_load()
        for _ in range(PLACEMENT_ROUNDS_MAX):
            self.run(nodes, script, "-T", 3, "-R", rate)
            seen.append(first.psql("select range_id, leader, replicas, epoch from sharddb.ranges order by 1"))
            if seen[-PLACEMENT_ROUNDS_AT_REST:].count(seen[-1]) == PLACEMENT_ROUNDS_AT_REST:
                break
        else:
            progress("warning: ranges are still moving; measuring anyway")

        first.psql("select sharddb.set_setting('placement.mode', 'repair')")
        leaders = first.psql("select count(distinct range_id) from sharddb.ranges group by leader order by leader").split()
        progress(f"{counted(len(nodes), 'node')}, ranges per leader: {', '.join(leaders)}")

    def run(self, servers: list[Server], script: str, *flags: object) -> list[Completion]:
        """Runs pgbench through all servers at once."""

        def client(number: int) -> list[Completion]:
            with tempfile.TemporaryDirectory() as folder:
                file = Path(folder, "script.sql")
                file.write_text(f"{self.variables(number, len(servers))}{script}\n")
                servers[number].pgbench("-M", self.protocol, "-f", file, "--log", f"--log-prefix={folder}/log", *flags)
                return [Completion.parse(line) for log in Path(folder).glob("log*") for line in log.read_text().splitlines()]

        with ThreadPoolExecutor(len(servers)) as pool:
            return [done for log in pool.map(client, range(len(servers))) for done in log]

    def latencies(self, servers: list[Server], script: str, *flags: object) -> list[float]:
        return [done.millis for done in self.run(servers, script, *flags)]

    @contextmanager
    def writers(self, servers: list[Server], measured: Transaction) -> Iterator[None]:
        """Writes beside a transaction that only reads. Otherwise the nodes would simply cache its tables."""
        ended = Event()

        def write() -> None:
            while not measured.writes and not ended.is_set():
                self.run(servers, self.writer(), "-T", 2, "-R", WRITES_PER_SECOND / len(servers))

        with ThreadPoolExecutor(1) as pool:
            writing = pool.submit(write)
            try:
                yield
            finally:
                ended.set()
            writing.result()
