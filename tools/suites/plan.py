"""The units of each suite. The commit chooses seeds and samples, and a larger scale only adds units."""

import math
import random
import shlex
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from suites.snapshot import Snapshot

# They choose what runs. A unit gets only those that are part of its name.
VARIABLES = ["SEED", "SEEDS", "FILES", "VARIANTS", "HISTORY", "HISTORIES", "RANGES", "ROWS", "TIME", "ARGS", "FUZZ_MS", "BUG"]


@dataclass
class Unit:
    """One process. It is short, unless it is a build."""

    program: str
    arguments: list[str]
    env: dict[str, str] = field(default_factory=dict)
    timeout: float = 1800

    @property
    def name(self) -> str:
        return shlex.join([*(f"{name}={value}" for name, value in self.env.items()), self.program, *self.arguments])

    @property
    def starts_servers(self) -> bool:
        return self.program in ("cluster", "torture")

    @property
    def is_build(self) -> bool:
        """A target of the Makefile. It runs in the working tree, and resumes from the outputs that it keeps."""
        return self.program == "make"


@dataclass
class Plan:
    snapshot: Snapshot
    variables: dict[str, str]
    is_sample: bool
    scale: float
    old: Path | None

    @property
    def seed(self) -> int:
        return int(self.variables.get("SEED", int(self.snapshot.commit, 16)))

    def count(self, sample: int, whole: int) -> int:
        return math.ceil(self.scale * (sample if self.is_sample else whole))

    def given(self, *names: str) -> dict[str, str]:
        return {name: self.variables[name] for name in names if name in self.variables}

    def seed_ranges(self, size: int, sample: int, whole: int) -> Iterator[dict[str, str]]:
        """SEED alone replays one."""
        usual = 1 if "SEED" in self.variables else size * self.count(sample // size, whole // size)
        count = int(self.variables.get("SEEDS", usual))
        for start in range(0, count, size):
            yield {"SEED": str(self.seed + start), "SEEDS": str(min(size, count - start))}

    def scripts(self, test: str, size: int, sample: int) -> Iterator[Unit]:
        names = sorted(path.stem for path in self.snapshot.copies.glob("testdata/sql/**/*.slt"))
        random.Random(f"{self.seed} {test}").shuffle(names)
        names = names[: size * self.count(sample // size, math.ceil(len(names) / size))]
        if "FILES" in self.variables:
            names = self.variables["FILES"].split(",")
        for start in range(0, len(names), size):
            yield cluster_test(test, {"FILES": ",".join(names[start : start + size])})

    def fault_runs(self, arguments: str, seconds: int, sample: int, whole: int) -> Iterator[Unit]:
        """SEED or TIME asks for a single run."""
        time = self.variables.get("TIME", seconds)
        for number in range(1 if self.given("SEED", "TIME") else self.count(sample, whole)):
            line = f"--seed {self.seed + number} --time {time} {arguments} {self.variables.get('ARGS', '')}"
            yield Unit("torture", shlex.split(line), timeout=float(time) + 1200)


def cluster_test(name: str, env: dict[str, str], timeout: float = 1800) -> Unit:
    return Unit("cluster", ["--include-ignored", "--exact", name], env, timeout)


def interleave(groups: list[list[Unit]]) -> list[Unit]:
    """All groups begin at once and advance evenly, so a run that is cut short has some of each."""
    placed = [(place / len(group), unit) for group in groups for place, unit in enumerate(group)]
    return [unit for _, unit in sorted(placed, key=lambda pair: pair[0])]


def simulate(plan: Plan) -> list[Unit]:
    ranges = {"seeds": plan.seed_ranges(25, sample=300, whole=5000)}
    ranges |= {test: plan.seed_ranges(10, sample=20, whole=500) for test in plan.snapshot.tests("seeds", "seeds_with")}
    bug = plan.given("BUG")
    return interleave([[Unit("seeds", ["--exact", test], env | bug) for env in own] for test, own in ranges.items()])


def fuzz(plan: Plan) -> list[Unit]:
    limit = {"FUZZ_MS": "3000"} | plan.given("FUZZ_MS")
    return [Unit("fuzz", [], env | limit, timeout=900) for env in plan.seed_ranges(10, sample=30, whole=100)]


def crossed(plan: Plan) -> list[Unit]:
    modes = [*plan.snapshot.tests("cluster", "--ignored", "slt::crossed"), "slt::on_three_nodes", "slt::with_spills"]
    sessions = [] if plan.given("FILES") else plan.snapshot.tests("cluster", "--ignored", "interleaved::")
    scripts = interleave([list(plan.scripts(test, 8, sample=96)) for test in modes])
    return scripts + [cluster_test(test, {}) for test in sessions]


def differential(plan: Plan) -> list[Unit]:
    return list(plan.scripts("slt::differential::all_scripts", 12, sample=72))


def as_owner(plan: Plan) -> list[Unit]:
    units = list(plan.scripts("slt::differential::owner::all_scripts", 6, sample=36))
    for unit in units:
        unit.env |= plan.given("VARIANTS")
    return units


def concurrent(plan: Plan) -> list[Unit]:
    env = {"SEED": str(plan.seed)} | plan.given("HISTORY", "HISTORIES", "RANGES")
    parts = 1 if "HISTORY" in env else math.ceil(int(env["HISTORIES"]) / 25) if "HISTORIES" in env else 251
    test, chosen = "concurrent::all_histories_go_as_in_postgresql", range(min(parts, plan.count(5, parts)))
    timeout = 86_400 if "HISTORY" in env else 1800  # A pattern may match any number of them.
    return [cluster_test(test, env | {"PART": f"{part}/{parts}"}, timeout) for part in chosen]


def expression_pairs(plan: Plan) -> list[Unit]:
    return [cluster_test("compare::pairs::all_on_three_nodes", {"PART": f"{part}/3"}) for part in range(3)]


def rights(plan: Plan) -> list[Unit]:
    parts = 23  # Prime, so that each part has all kinds of rights and roles.
    chosen = [(plan.seed + part) % parts for part in range(min(parts, plan.count(3, parts)))]
    return [cluster_test("compare::rights::all_on_three_nodes", {"PART": f"{part}/{parts}"}) for part in chosen]


def alterations(plan: Plan) -> list[Unit]:
    parts = 31
    chosen = [(plan.seed + part) % parts for part in range(min(parts, plan.count(3, parts)))]
    return [cluster_test("compare::alters::all_on_three_nodes", {"PART": f"{part}/{parts}"}) for part in chosen]


def torture(plan: Plan) -> list[Unit]:
    """A single run has other than overlapping faults only with `ARGS=--lasting` or `ARGS=--lone-kills`."""
    lasting = plan.fault_runs("--lasting", 60, sample=1, whole=15)
    lone_kills = plan.fault_runs("--lone-kills --gap 3", 150, sample=1, whole=4)
    others = [] if plan.given("SEED", "TIME") else [*lasting, *lone_kills]
    return [*plan.fault_runs("", 150, sample=2, whole=12), *others]


def replica_reads(plan: Plan) -> list[Unit]:
    return list(
        plan.fault_runs("--workloads registers --faults isolate,pause,partition --gap 7 --pace 2", 90, sample=2, whole=10)
    )


def upgrade(plan: Plan) -> list[Unit]:
    old = plan.snapshot.add(plan.old or sys.exit("upgrade needs --old"))
    return list(plan.fault_runs(f"--upgrade-from ./{old} --nodes 3 --faults kill,power", 30, sample=1, whole=3))


def builds(*targets: str) -> Callable[[Plan], list[Unit]]:
    return lambda _: [Unit("make", [target], timeout=6 * 3600) for target in targets]


def large_tests(module: str) -> Callable[[Plan], list[Unit]]:
    return lambda plan: [
        cluster_test(test, plan.given("ROWS"), 7200) for test in plan.snapshot.tests("cluster", "--ignored", module)
    ]


RELEASE_SUITES: dict[str, Callable[[Plan], list[Unit]]] = {
    "fuzz": fuzz,
    "simulate": simulate,
    "replica-reads": replica_reads,
    "crossed": crossed,
    "concurrent": concurrent,
    "torture": torture,
    "differential": differential,
    "as-owner": as_owner,
    "expression-pairs": expression_pairs,
    "rights": rights,
    "alterations": alterations,
    "delegated": lambda plan: list(plan.scripts("slt::with_delegation", 24, sample=72)),
    "upgrade": upgrade,
    # The packages get the binary of the image. `cargo install` has to compile its own, so it comes last.
    "installation": builds("image", "release-packages", "containers", "install-check"),
}
SUITES = RELEASE_SUITES | {
    "joins": large_tests("parallel_joins::"),
    "memory": large_tests("memory::"),
    "rolling-restart": large_tests("restarts::"),
}
