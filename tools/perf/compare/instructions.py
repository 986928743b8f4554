"""Instructions, allocations and system calls of the transactions in `testdata/statements`, counted by callgrind."""

import re
import signal
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from compare.launch import Launcher
from compare.report import print_table
from compare.server import Server, run

FOLDER = Path(__file__).parents[3] / "testdata" / "statements"
# A run of this length shows what connecting and planning cost.
WARM_UP = 10
ROUNDS = 5
QUIET = ("SHARDDB_ANALYZE_EVERY_S=0", "SHARDDB_PLACEMENT_EVERY_MS=0")
# Every read then seeks in RocksDB, whose blocks stay cached.
UNCACHED = ("SHARDDB_ROW_CACHE_BYTES=0", "SHARDDB_SCAN_CACHE_BYTES=0")
ALLOCATOR = re.compile(r"(_rjem_)?(mallocx?|calloc|realloc|rallocx|posix_memalign|aligned_alloc)")
# Only under valgrind do these enter the kernel.
CLOCK = re.compile(r"clock_gettime|gettimeofday|sched_getcpu")
# Frames that do not tell who allocates.
LIBRARY = re.compile(
    r"<*&?(mut )?(alloc|core|std|hashbrown|__rustc)::|<[A-Z\[]\w*\]? as |operator new|.*memory::allocator|.*jemalloc|\d+$"
)
# This thread works by the clock, which valgrind does not slow.
MONITOR = "memory::system::"


@dataclass
class Profile:
    # By function, without its callees.
    instructions: Counter[str] = field(default_factory=Counter)
    system_calls: Counter[str] = field(default_factory=Counter)
    # By the innermost callers.
    allocations: Counter[str] = field(default_factory=Counter)

    def add(self, text: str, weight: int) -> None:
        """Reads one thread's dump. A name is a function and its callers, with apostrophes between them."""
        if MONITOR in text:
            return

        names: dict[str, list[str]] = {}
        current: dict[str, list[str]] = {}
        lines = iter(text.splitlines())
        for line in lines:
            kind, _, rest = line.partition("=")
            if kind in ("fn", "cfn"):
                number, _, name = rest.partition(" ")
                current[kind] = names.setdefault(number, name.split("'"))
            elif kind == "calls":
                next(lines)
                if ALLOCATOR.fullmatch(current["cfn"][0]):
                    callers = [frame for frame in current["fn"] if not LIBRARY.match(frame)] or current["fn"][-3:]
                    self.allocations[" < ".join(callers[:3])] += weight * int(rest.split()[0])
            elif line and line[0] in "0123456789+-*" and " " in line:
                # Zeroes at the end of a line are left out.
                _, instructions, system_calls, *_ = (*line.split(), "0")
                self.instructions[current["fn"][0]] += weight * int(instructions)
                if not CLOCK.search(current["fn"][0]):
                    self.system_calls[current["fn"][0]] += weight * int(system_calls)


@contextmanager
def node(launcher: Launcher, folder: Path) -> Iterator[Server]:
    server, process = launcher.node(folder, 1, 1)
    try:
        process.await_output("ready: ")
        yield server
    finally:
        process.stop(signal.SIGKILL)


def count(server: Server, script: Path, transactions: int) -> Profile:
    profile = Profile()
    for length, weight in ((WARM_UP + transactions, 1), (WARM_UP, -1)):
        run("vgdb", f"--pid={server.pid}", "zero")
        server.pgbench("--random-seed=1", "-f", script, "-t", length)
        run("vgdb", f"--pid={server.pid}", "dump")
        for dump in server.folder.parent.glob("callgrind.out.*.*"):
            profile.add(dump.read_text(), weight)
            dump.unlink()
    return profile


def median_count(server: Server, script: Path, transactions: int) -> Profile:
    """A compaction of the loaded rows, or a periodic task, may fall into any one run."""
    profiles = [count(server, script, transactions) for _ in range(ROUNDS)]
    return sorted(profiles, key=lambda profile: profile.instructions.total())[ROUNDS // 2]


def count_all(launcher: Launcher, folder: Path, lengths: dict[Path, int]) -> dict[Path, Profile]:
    with node(launcher, folder) as server:
        # The same seed later reads the same rows.
        for path, length in lengths.items():
            server.pgbench("--random-seed=1", "-f", path, "-t", WARM_UP + length)
        run("vgdb", f"--pid={server.pid}", "instrumentation", "on")
        return {path: median_count(server, path, length) for path, length in lengths.items()}


def measure(launcher: Launcher, scripts: list[str], top: int) -> None:
    callers = f"--separate-callers={7 if top else 1}"
    callgrind: tuple[str, ...] = ("valgrind", "--tool=callgrind", "--instr-atstart=no", "--separate-threads=yes", callers)
    callgrind += ("--collect-systime=yes",)
    paths = [FOLDER / f"{name}.pgbench" for name in scripts] or sorted(FOLDER.glob("*.pgbench"))
    lengths = {path: 20 if "order" in path.stem else 200 for path in paths}

    with launcher.folder() as folder:
        with node(launcher, folder) as server:
            server.reset_database()
            run(
                launcher.binary,
                "bench",
                "--url",
                server.url(),
                "--workload=tpcc",
                "--shrink=100",
                "--concurrency=1",
                "--duration=1",
            )
            server.psql((FOLDER / "setup.sql").read_text())

        profiles = count_all(replace(launcher, wrapper=("env", *QUIET, *callgrind)), folder, lengths)
        uncached = count_all(replace(launcher, wrapper=("env", *QUIET, *UNCACHED, *callgrind)), folder, lengths)

    rows = []
    for path, profile in profiles.items():
        counts = {
            "allocations": profile.allocations,
            "system calls": profile.system_calls,
            "instructions": profile.instructions,
            "the same, rows not cached": uncached[path].instructions,
        }
        rows.append([path.stem, *(f"{counter.total() / lengths[path]:,.0f}" for counter in counts.values())])
        for title, counter in counts.items() if top else ():
            largest = [(name, number / lengths[path]) for name, number in counter.most_common(top)]
            print_table([title, path.stem], ([f"{each:,.1f}", name] for name, each in largest if each >= 0.3))
            print()
    print_table(["transaction", *counts], rows)
