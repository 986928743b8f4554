"""A workload for each feature, on PostgreSQL and ShardDB in turns, with the worst first. Linux only."""

import math
import re
import time
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from itertools import groupby, zip_longest
from statistics import geometric_mean

from compare.launch import Launcher, follower
from compare.report import Result, counted, print_table, progress
from compare.server import DATABASE, BenchmarkError, Server
from compare.wide.session import Session, StatementError
from compare.wide.workloads import SCHEMA, SIZES, Protocol, Size, Theme, Workload, read_themes

# A workload is repeated until the slower server has worked this long on it,
WORK_SECONDS = 0.1
# or until this much has passed with its preparations and checks.
ELAPSED_SECONDS = 0.3


@dataclass(frozen=True)
class Options:
    nodes: list[int]
    sizes: list[str]
    only: re.Pattern[str]
    by_processor: bool


@dataclass(frozen=True)
class Round:
    """Some runs of a workload on both servers."""

    runs: int
    wall: Result
    processor: Result

    @property
    def longest(self) -> float:
        return max(self.wall.postgres, self.wall.sharddb)

    def __add__(self, other: "Round") -> "Round":
        pairs = (self.wall, other.wall), (self.processor, other.processor)
        return Round(self.runs + other.runs, *(Result("ms", a.postgres + b.postgres, a.sharddb + b.sharddb) for a, b in pairs))


@dataclass(frozen=True)
class Measurement:
    workload: str
    protocol: Protocol
    size: str
    nodes: int
    total: Round

    def cells(self) -> list[str]:
        conditions = [self.workload, self.protocol, self.size, str(self.nodes), str(self.total.runs)]
        return [*conditions, *self.total.wall.cells(), f"{self.total.processor.ratio:.2f}"]


@dataclass
class Findings:
    measurements: list[Measurement] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    skipped: set[str] = field(default_factory=set)


class DifferentAnswers(Exception):
    """Has the first line that differs."""


def demand_equal(postgres: list[bytes], sharddb: list[bytes]) -> None:
    for expected, found in zip_longest(postgres, sharddb):
        if expected != found:
            raise DifferentAnswers(f"PostgreSQL answers {expected!r:.200}, ShardDB {found!r:.200}")


@dataclass(frozen=True)
class Comparison:
    """Both servers with the data of one size, PostgreSQL first."""

    sessions: tuple[Session, Session]
    size: Size
    nodes: int
    findings: Findings

    def prepare(self, statements: list[str]) -> None:
        for session in self.sessions:
            session.answers(statements)

    @contextmanager
    def schema(self, name: str, statements: list[str]) -> Iterator[None]:
        """Keeps what the statements make, and whatever follows them, apart from the next workload."""
        try:
            self.prepare([f"create schema {name}", *statements])
            yield
        finally:
            self.prepare(["rollback", "discard all", f"drop schema if exists {name} cascade"])

    def round(self, workload: Workload, protocol: Protocol, runs: int) -> Round:
        postgres = self.sessions[0]
        parameters = postgres.rows(workload.parameters[0]) if workload.parameters else [[]]
        data = postgres.copied(workload.input[0]) if workload.input else b""
        turns = [session.turn(workload.timed, protocol, parameters * runs, data) for session in self.sessions]

        demand_equal(*(turn.answers for turn in turns))
        demand_equal(*(session.answers(workload.check) for session in self.sessions))
        wall = Result("ms", *(1000 * turn.seconds for turn in turns))
        return Round(runs, wall, Result("ms", *(1000 * turn.processor for turn in turns)))

    def rounds(self, workload: Workload, protocol: Protocol) -> Generator[Round, None, None]:
        """Without end. What changes its data gets them anew for each round."""
        while True:
            with self.schema("work", workload.setup):
                first = self.round(workload, protocol, 1)
                yield first

                # One long turn is measured more exactly than many short ones.
                while workload.is_repeatable:
                    yield self.round(workload, protocol, math.ceil(1000 * WORK_SECONDS / first.longest))

    def measure(self, workload: Workload, protocol: Protocol) -> Measurement:
        deadline = time.monotonic() + ELAPSED_SECONDS
        with closing(self.rounds(workload, protocol)) as rounds:
            total = next(rounds)
            while total.longest < 1000 * WORK_SECONDS and time.monotonic() < deadline:
                total += next(rounds)
        return Measurement(workload.name, protocol, self.size.name, self.nodes, total)

    @contextmanager
    def noting_failure(self, name: str) -> Iterator[None]:
        try:
            yield
        except (StatementError, DifferentAnswers) as error:
            self.findings.failures.append(f"{name}, {self.size.name}, {counted(self.nodes, 'node')}: {error}")
            progress(self.findings.failures[-1])

    def run(self, theme: Theme) -> None:
        offered = {name for (name,) in self.sessions[0].rows("select name from pg_available_extensions")}
        if missing := theme.extensions - offered:
            self.findings.skipped.add(f"{theme.name}, since PostgreSQL lacks {', '.join(sorted(missing))}")
            return

        with self.noting_failure(theme.name), self.schema("theme", theme.setup):
            for workload in theme.workloads:
                for protocol in workload.protocols(self.size):
                    with self.noting_failure(f"{workload.name}, {protocol}"):
                        found = self.measure(workload, protocol)
                        self.findings.measurements.append(found)
                        wall, processor = found.total.wall, found.total.processor
                        progress(f"{workload.name}, {protocol}: {wall}, by processor time {processor.ratio:.2f}")


def compare(postgres: Server, nodes: list[Server], size: Size, themes: list[Theme], findings: Findings) -> None:
    progress(f"{size.name} inputs, {counted(len(nodes), 'node')}")
    gateway = follower(nodes)
    for server in (postgres, gateway):
        # The order of bytes is PostgreSQL's fastest, and with this class of characters both know the same letters.
        create = f"create database {DATABASE} template template0 lc_collate 'C' lc_ctype 'C.UTF-8'"
        server.psql(create, database="postgres")

    with closing(Session(postgres, [postgres], size)) as theirs, closing(Session(gateway, nodes, size)) as ours:
        both = Comparison((theirs, ours), size, len(nodes), findings)
        both.prepare(SCHEMA)
        for theme in themes:
            both.run(theme)


def report(findings: Findings, *, by_processor: bool) -> None:
    ranked = sorted(findings.measurements, key=lambda found: (found.total.processor if by_processor else found.total.wall).ratio)
    header = ["workload", "through", "input", "nodes", "runs", "ShardDB", "PostgreSQL", "ratio", "by processor time"]
    print_table(header, (found.cells() for found in ranked))

    def summary(input_: str, nodes: str, group: list[Measurement]) -> list[str]:
        cells = [input_, nodes, str(len(group))]
        for ratios in ([found.total.wall.ratio for found in group], [found.total.processor.ratio for found in group]):
            cells += [f"**{geometric_mean(ratios):.2f}**", f"{min(ratios):.2f}", str(sum(ratio < 0.5 for ratio in ratios))]
        return cells

    groups = groupby(findings.measurements, lambda found: (found.size, found.nodes))
    rows = [summary(size, str(nodes), list(group)) for (size, nodes), group in groups]
    if len(rows) > 1:
        rows.append(summary("all", "all", findings.measurements))
    print()
    spread = ["lowest", "under 0.5"]
    print_table(["input", "nodes", "measurements", "geometric mean", *spread, "by processor time", *spread], rows)
    for theme in sorted(findings.skipped):
        print(f"\nLeft out: {theme}.")


def measure(launcher: Launcher, options: Options) -> None:
    themes, findings = read_themes(options.only), Findings()
    if not themes:
        raise BenchmarkError(f"no workload matches {options.only.pattern!r}")

    for count in options.nodes:
        for size in options.sizes:
            with launcher.postgres(replicated=False) as postgres, launcher.cluster(count) as nodes:
                compare(postgres, nodes, SIZES[size], themes, findings)

    report(findings, by_processor=options.by_processor)
    if findings.failures:
        raise BenchmarkError("\n".join(["the figures leave out these failures:", *findings.failures]))
