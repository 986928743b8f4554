"""Reads the workloads in `themes`.

A file begins with what all its workloads share. Each workload has a name, and up to five parts:

    -- workload: closing tickets
    create table queue as select * from ticket;      made before, and not timed
    -- parameters
    select generate_series(1, :calls);               the timed part runs once for each row, which gives $1, $2, …
    -- input
    copy ticket to stdout;                           what a timed COPY FROM STDIN receives
    -- timed
    update queue set state = 'closed' where id = $1;
    -- check
    select count(*) from queue where state = 'closed';

Without `-- timed` the first part is the timed one. Both servers must answer the timed part and the check alike, in the same
order. A workload without a check has to leave its data as it was, since it runs repeatedly after one preparation.

A statement begins in the first column, and its further lines are indented. `:rows` and `:calls` stand for the size, and
`:port` for the server's port. `schema.sql` has the tables that all themes read.
"""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from compare.server import BenchmarkError

HERE = Path(__file__).parent

Protocol = Literal["simple", "prepared", "COPY"]


@dataclass(frozen=True)
class Size:
    name: str
    rows: int
    calls: int


SIZES = {size.name: size for size in (Size("small", rows=1000, calls=40), Size("large", rows=100_000, calls=600))}


@dataclass(frozen=True)
class Workload:
    name: str
    setup: list[str]
    parameters: list[str]
    input: list[str]
    timed: list[str]
    check: list[str]

    @property
    def is_repeatable(self) -> bool:
        return not self.check

    def protocols(self, size: Size) -> list[Protocol]:
        """Preparing makes a difference only to short statements that are repeated."""
        if any(statement.startswith("copy") for statement in self.timed):
            return ["COPY"]
        is_short = self.parameters or (self.is_repeatable and size.name == "small")
        return ["simple", "prepared"] if is_short else ["simple"]


@dataclass(frozen=True)
class Theme:
    name: str
    setup: list[str]
    workloads: list[Workload]

    @property
    def extensions(self) -> set[str]:
        return set(re.findall(r'^create extension "?([\w-]+)', "\n".join(self.setup), re.MULTILINE))


def split_statements(text: str) -> list[str]:
    pieces = re.split(r"^(?=\S)", text, flags=re.MULTILINE)
    return [piece.strip().removesuffix(";") for piece in pieces if piece.strip() and not piece.startswith("--")]


def parse_workload(name: str, text: str) -> Workload:
    first, *rest = re.split(r"^-- (parameters|input|timed|check)\n", text, flags=re.MULTILINE)
    parts = {key: split_statements(body) for key, body in zip(rest[::2], rest[1::2], strict=True)}
    setup, timed = (split_statements(first), parts["timed"]) if "timed" in parts else ([], split_statements(first))
    if not timed:
        raise BenchmarkError(f"{name} has nothing to time")
    return Workload(name, setup, parts.get("parameters", []), parts.get("input", []), timed, parts.get("check", []))


def read_themes(only: re.Pattern[str]) -> list[Theme]:
    """Those with a workload whose name, such as `json: paths`, matches."""
    themes = []
    for path in sorted((HERE / "themes").glob("*.sql")):
        shared, *rest = re.split(r"^-- workload: (.*)\n", path.read_text(), flags=re.MULTILINE)
        workloads = [parse_workload(f"{path.stem}: {name}", text) for name, text in zip(rest[::2], rest[1::2], strict=True)]
        if chosen := [workload for workload in workloads if only.search(workload.name)]:
            themes.append(Theme(path.stem, split_statements(shared), chosen))
    return themes


SCHEMA = split_statements((HERE / "schema.sql").read_text())
