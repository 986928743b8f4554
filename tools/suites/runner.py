"""Runs units side by side. A failure stops no other unit."""

import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path

from suites.plan import VARIABLES, Unit
from suites.results import Attempt, Results
from suites.snapshot import ROOT, Snapshot, digest

# Seconds between SIGTERM and SIGKILL.
GRACE = 20
# These would change what a unit checks without changing its name.
WITHHELD = {*VARIABLES, "UPDATE", "PART", "SCHEDULE", "MAKEFLAGS"}
# A test program also succeeds when its filter matches nothing.
SUCCESS = re.compile(r"^test result: ok\. [1-9]|^torture seed \d+: held", re.MULTILINE)


class Runner:
    def __init__(self, snapshot: Snapshot, results: Results, deadline: float, on_result: Callable[[Unit], None]) -> None:
        self.snapshot, self.copies = snapshot, snapshot.copies
        self.results, self.deadline, self.on_result = results, deadline, on_result
        self.interrupted = threading.Event()

    def run(self, units: list[Unit], jobs: int, ports: range) -> None:
        """Units with servers often wait. The others use all cores, so one of them at a time fills the gaps."""
        with_servers = iter([unit for unit in units if unit.starts_servers])
        others = iter([unit for unit in units if not unit.starts_servers and not unit.is_build])
        share = len(ports) // jobs
        lanes = [(with_servers, ports[job * share : (job + 1) * share]) for job in range(jobs)] + [(others, ports)]
        if jobs > 1 and all(unit.program == "seeds" for unit in units):
            # The last seed of a unit runs on one core, so the next unit has to begin meanwhile.
            lanes.append((others, ports))
        self.run_lanes(lanes)

        # A compiler would starve the servers, so the builds follow them.
        self.run_lanes([(self.while_checked_out([unit for unit in units if unit.is_build]), ports)])

    def while_checked_out(self, units: list[Unit]) -> Iterator[Unit]:
        for unit in units:
            if not self.snapshot.is_checked_out():
                print(f"the working tree is no longer {self.snapshot.source}, so the builds are left", flush=True)
                return
            yield unit

    def run_lanes(self, lanes: list[tuple[Iterator[Unit], range]]) -> None:
        with ThreadPoolExecutor(len(lanes)) as pool:
            for lane in [pool.submit(self.work, *lane) for lane in lanes]:
                # Only this thread runs signal handlers, and a signal that reaches another one does not wake it.
                while not wait([lane], timeout=0.1).done:
                    pass
                lane.result()

    def work(self, units: Iterator[Unit], ports: range) -> None:
        while time.monotonic() < self.deadline and not self.interrupted.is_set() and (unit := next(units, None)):
            self.attempt(unit, ports)

    def attempt(self, unit: Unit, ports: range) -> None:
        log = self.results.path.with_name("logs") / f"{digest(unit.name.encode())}-{len(self.results.of(unit.name)) + 1}.log"
        log.parent.mkdir(exist_ok=True)
        if unit.is_build:
            print(f"started {unit.name}: {log}", flush=True)
        begun = time.monotonic()
        status, cpu_seconds = self.wait(self.start(unit, ports, log), begun + unit.timeout)
        if status != 0 and self.interrupted.is_set():
            return
        if unit.is_build and not self.snapshot.is_checked_out():
            print(f"the working tree has changed during {unit.name}, so it has no result", flush=True)
            return

        text, seconds = log.read_text(errors="replace"), time.monotonic() - begun
        passed = status == 0 and (unit.is_build or SUCCESS.search(text) is not None)
        self.results.record(Attempt(unit.name, passed, round(seconds), round(cpu_seconds), str(log)))
        self.on_result(unit)
        lines = [f"{'ok' if passed else 'TIMEOUT' if seconds > unit.timeout else 'FAILED'} {seconds:4.0f} s  {unit.name}"]
        if not passed:
            lines += [f"    {line[:300]}" for line in [*text.splitlines()[-20:], str(log)] if line]
        print("\n".join(lines), flush=True)

    def start(self, unit: Unit, ports: range, log: Path) -> subprocess.Popen[bytes]:
        env = {name: value for name, value in os.environ.items() if name not in WITHHELD} | unit.env
        env |= {"TEST_ROOT": str(self.copies), "TEST_BINARY": str(self.copies / "sharddb"), "RUST_BACKTRACE": "0"}
        env |= {"TEST_PORTS": f"{ports[0]}-{ports[-1]}", "PYTHONPATH": str(self.copies / "tools")}
        if unit.is_build:
            command = [unit.program]
        elif unit.program == "torture":
            command = [sys.executable, "-m", "torture", "./sharddb", "--port", str(ports[0])]
        else:
            # A server that is starved loses its leases.
            command = [*([] if unit.starts_servers else ["nice"]), f"./{unit.program}", "--nocapture"]

        with log.open("wb") as out:
            return subprocess.Popen(
                command + unit.arguments,
                cwd=ROOT if unit.is_build else self.copies,
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=out,
                process_group=0,
            )

    def wait(self, process: subprocess.Popen[bytes], deadline: float) -> tuple[int, float]:
        """Returns the exit status and processor time. The process is reaped last, so its group's id stays ours."""
        terminated = None
        while not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            if terminated is None and (self.interrupted.is_set() or time.monotonic() > deadline):
                os.killpg(process.pid, signal.SIGTERM)
                terminated = time.monotonic()
            elif terminated is not None and time.monotonic() > terminated + GRACE:
                break
            time.sleep(0.1)

        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        return process.returncode, usage.ru_utime + usage.ru_stime
