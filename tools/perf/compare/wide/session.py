"""A connection that times statements. It calls libpq directly, since a driver's own work would hide the servers' differences."""

import re
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from psycopg import pq
from psycopg.conninfo import make_conninfo
from psycopg.pq.abc import PGresult

from compare.server import BenchmarkError, Server
from compare.wide.workloads import Protocol, Size

SETTINGS = {
    "search_path": "work,theme,public",
    "TimeZone": "UTC",
    "client_min_messages": "error",
    "statement_timeout": "60s",
    "sharddb.postgres_version": "18",
}
# Servers that use less than this share of a core, over this long, have finished what a statement left to the background.
QUIET_SHARE, QUIET_SECONDS = 0.25, 0.01
SETTLE_SECONDS_MAX = 10
COPY_CHUNK_BYTES = 1 << 16
PARAMETER = re.compile(r"\$(\d+)")

Request = Callable[[], PGresult]


class StatementError(BenchmarkError):
    """A server's error, after which the session goes on."""


@dataclass(frozen=True)
class Turn:
    seconds: float
    processor: float
    answers: list[bytes]


def cells(result: PGresult) -> list[list[bytes | None]]:
    return [[result.get_value(row, column) for column in range(result.nfields)] for row in range(result.ntuples)]


def lines(results: Sequence[PGresult]) -> list[bytes]:
    """The rows and the tag of each."""
    found = []
    for result in results:
        found += [b"|".join(b"NULL" if cell is None else cell for cell in row) for row in cells(result)]
        found.append(result.command_status or b"")
    return found


def literal(value: str) -> str:
    return value if value.isdigit() else "'" + value.replace("'", "''") + "'"


class Session:
    """`processes` are all whose processor time counts."""

    def __init__(self, server: Server, processes: list[Server], size: Size) -> None:
        options = " ".join(f"-c{name}={value}" for name, value in SETTINGS.items())
        self.connection = pq.PGconn.connect(make_conninfo(server.url(), options=options).encode())
        if self.connection.status != pq.ConnStatus.OK:
            raise BenchmarkError(self.connection.get_error_message())
        self.port, self.processes = server.port, processes
        self.variables = {"rows": size.rows, "calls": size.calls, "port": server.port}
        self.received: list[bytes] = []

    def close(self) -> None:
        self.connection.finish()

    def expand(self, statement: str) -> str:
        return re.sub(r"(?<!:):(rows|calls|port)\b", lambda found: str(self.variables[found[1]]), statement)

    def complete(self, result: PGresult, data: bytes = b"") -> PGresult:
        """Carries a COPY through, and raises errors."""
        if result.status == pq.ExecStatus.COPY_IN:
            for start in range(0, len(data), COPY_CHUNK_BYTES):
                self.connection.put_copy_data(data[start : start + COPY_CHUNK_BYTES])
            self.connection.put_copy_end()
        elif result.status == pq.ExecStatus.COPY_OUT:
            while (row := self.connection.get_copy_data(0))[0] > 0:
                self.received.append(bytes(row[1]))

        while last := self.connection.get_result():
            result = last
        if result.status == pq.ExecStatus.FATAL_ERROR:
            kind = StatementError if self.connection.status == pq.ConnStatus.OK else BenchmarkError
            raise kind(f"port {self.port}: {result.get_error_message()}")
        return result

    def execute(self, statement: str) -> PGresult:
        return self.complete(self.connection.exec_(self.expand(statement).encode()))

    def answers(self, statements: list[str]) -> list[bytes]:
        return lines([self.execute(statement) for statement in statements])

    def rows(self, query: str) -> list[list[str]]:
        return [[(cell or b"").decode() for cell in row] for row in cells(self.execute(query))]

    def copied(self, statement: str) -> bytes:
        self.received = []
        self.execute(statement)
        return b"".join(self.received)

    def simple(self, statement: str, row: list[str]) -> Request:
        text = PARAMETER.sub(lambda found: literal(row[int(found[1]) - 1]), statement) if row else statement
        return partial(self.connection.exec_, text.encode())

    def prepare(self, name: bytes, statement: str) -> Callable[[list[str]], Request]:
        """A server refuses parameters that a statement does not use, so those that it uses are numbered anew."""
        used = sorted({int(number) for number in PARAMETER.findall(statement)})
        text = PARAMETER.sub(lambda found: f"${used.index(int(found[1])) + 1}", statement)
        self.complete(self.connection.prepare(name, text.encode()))
        return lambda row: partial(self.connection.exec_prepared, name, [row[number - 1].encode() for number in used])

    def settle(self) -> float:
        """Waits until the servers are quiet, and returns their processor time up to then."""
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        before = self.processor_seconds()
        while True:
            time.sleep(QUIET_SECONDS)
            now = self.processor_seconds()
            if now - before < QUIET_SHARE * QUIET_SECONDS or time.monotonic() > deadline:
                return before
            before = now

    def processor_seconds(self) -> float:
        return sum(process.cpu_seconds() for process in self.processes)

    def turn(self, statements: list[str], protocol: Protocol, parameters: list[list[str]], data: bytes) -> Turn:
        """Runs the statements once for each row of parameters."""
        self.execute("deallocate all")
        builders = [
            self.prepare(b"s%d" % number, text) if protocol == "prepared" else partial(self.simple, text)
            for number, text in enumerate(map(self.expand, statements))
        ]
        requests = [build(row) for row in parameters for build in builders]
        self.received = []
        self.settle()

        processor, start = self.processor_seconds(), time.perf_counter()
        results = [self.complete(request(), data) for request in requests]
        seconds = time.perf_counter() - start
        return Turn(seconds, self.settle() - processor, lines(results) + self.received)
