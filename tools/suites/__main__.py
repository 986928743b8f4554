"""Runs the units that this commit has not passed. The exit status is 1 if one has ever failed on it, and 2 if some are left."""

import argparse
import math
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from suites.failures import Failures
from suites.plan import RELEASE_SUITES, SUITES, VARIABLES, Plan, Unit, interleave
from suites.results import Results
from suites.runner import Runner
from suites.snapshot import PROGRAMS, Snapshot

PORTS_PER_JOB = 50


def port_range(text: str) -> range:
    first, last = map(int, text.split("-"))
    return range(first, last + 1)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="suites", description=__doc__, epilog=f"It also reads {', '.join(VARIABLES)}.")
    parser.add_argument("suites", nargs="*", help=f"of {', '.join(SUITES)}; by default those of a release")
    parser.add_argument("--results", type=Path, required=True, help="gets a folder for each commit")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--build", help="a cargo command that builds the programs, with JSON messages")
    source.add_argument("--programs", type=Path, help=f"a file of such messages, or a folder with {', '.join(PROGRAMS)}")
    parser.add_argument("--old", type=Path, help="the binary of the previous release")
    parser.add_argument("--sample", action="store_true", help="only the part of each suite that a release needs")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of units")
    parser.add_argument("--minutes", type=float, default=math.inf, help="no unit starts later; 0 lists what is left")
    parser.add_argument("--again", action="store_true", help="also run the units that have passed")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="units with servers at a time")
    parser.add_argument("--ports", type=port_range, default="20000-31999", help="for their servers, on loopback")

    options = parser.parse_args()
    if unknown := set(options.suites) - set(SUITES):
        parser.error(f"no suite is called {', '.join(unknown)}")
    if not 0 < options.jobs <= len(options.ports) // PORTS_PER_JOB:
        parser.error(f"--jobs must be positive, with {PORTS_PER_JOB} ports for each")
    return options


def report(suites: dict[str, list[Unit]], results: Results) -> int:
    total: Counter[str] = Counter()
    print(f"\n{results.path}")
    for suite, units in suites.items():
        states = Counter(results.state(unit.name) for unit in units)
        total += states
        print(f"{suite:18}{', '.join(f'{count} {state}' for state, count in states.items())}")
        for unit in units:
            for attempt in [attempt for attempt in results.of(unit.name) if not attempt.passed][-1:]:
                print(f"  {results.state(unit.name).upper()} {unit.name}\n    {attempt.log}")
    return 1 if total["failed"] or total["flaky"] else 2 if total["not run"] else 0


def main() -> int:
    options = parse_options()
    snapshot = Snapshot(options.results, options.build, options.programs)
    variables = {name: os.environ[name] for name in VARIABLES if os.environ.get(name)}
    plan = Plan(snapshot, variables, options.sample, options.scale, options.old)
    suites = {name: SUITES[name](plan) for name in options.suites or RELEASE_SUITES}
    if not all(suites.values()):
        sys.exit("these options leave a suite without units")

    # A call that chooses its units by a variable runs only those.
    failures = Failures(options.results)
    for name, units in suites.items():
        units[:0] = [unit for unit in failures.of(name) if unit not in units and not variables]

    # Known failures come last, or they could use up every budget. The builds keep their order.
    results = Results(snapshot.folder)
    due = interleave(list(suites.values()))
    due = [unit for unit in due if options.again or results.state(unit.name) in ("not run", "failed")]
    due.sort(key=lambda unit: results.state(unit.name) == "failed" and not unit.is_build)
    print(f"{snapshot.folder.name}: {len(due)} of {sum(map(len, suites.values()))} units to run", flush=True)
    if options.minutes == 0:
        print("\n".join(unit.name for unit in due))

    def remember(unit: Unit) -> None:
        """At once, since the run may be killed. A planted bug is meant to fail, and every revision has the same builds."""
        for name, units in suites.items():
            if unit in units and "BUG" not in unit.env and not unit.is_build:
                failures.update(name, unit, results)

    runner = Runner(snapshot, results, time.monotonic() + 60 * options.minutes, remember)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: runner.interrupted.set())
    runner.run(due, options.jobs, options.ports)
    return report(suites, results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (subprocess.CalledProcessError, FileNotFoundError) as error:
        sys.exit(str(error))
