"""Results as Markdown, and progress."""

import sys
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal

STARTED = time.monotonic()


@dataclass(frozen=True)
class Result:
    """One measurement on both systems: a time, or a rate."""

    unit: Literal["ms", "/s", "/min"]
    postgres: float
    sharddb: float

    @property
    def ratio(self) -> float:
        """Above 1, ShardDB is faster."""
        return self.postgres / self.sharddb if self.unit == "ms" else self.sharddb / self.postgres

    def cells(self) -> list[str]:
        """ShardDB, PostgreSQL and the ratio."""
        unit = " ms" if self.unit == "ms" else self.unit
        return [f"{self.sharddb:,.0f}{unit}", f"{self.postgres:,.0f}{unit}", f"{self.ratio:.2f}"]

    def __str__(self) -> str:
        return "ShardDB {}, PostgreSQL {}, ratio {}".format(*self.cells())


def milliseconds(action: Callable[[], object]) -> float:
    start = time.perf_counter()
    action()
    return (time.perf_counter() - start) * 1000


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def progress(text: str) -> None:
    print(f"{time.monotonic() - STARTED:4.0f} s  {text}", file=sys.stderr, flush=True)


def print_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    print(f"| {' | '.join(header)} |\n{'|---' * len(header)}|")
    for row in rows:
        print(f"| {' | '.join(row)} |", flush=True)
