"""An axis of growth, and the figures that it yields."""

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from compare.sizes.systems import System

NOISE = f"'\\x{random.Random(1).randbytes(66_000).hex()}'::bytea"


def noise(length: int) -> str:
    """An expression for bytes that do not compress, in row `g`."""
    return f"substr({NOISE}, (g * 1009::bigint % 64000)::int + 1, {length})"


@dataclass
class Figure:
    """Its bound at 10 N is `growth` times its value at N, or `allowed` if that is more."""

    name: str
    value: float
    growth: float = 3
    allowed: float = 1


def unbounded(name: str, value: float) -> Figure:
    return Figure(name, value, 0, float("inf"))


Figures = Iterator[Figure]


@dataclass
class Axis:
    measure: Callable[[Any, int], Figures]
    n: int
    nodes: int

    def runs_on_postgres(self) -> bool:
        return System in self.measure.__annotations__.values()


def axis(n: int, nodes: int = 1) -> Callable[[Callable[[Any, int], Figures]], Axis]:
    return lambda measure: Axis(measure, n, nodes)
