"""Makes small equal machines out of one: each server gets the same share of a core, by a control group of its own."""

import re
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import psutil

from compare.server import BenchmarkError, Server

# A short period keeps the pauses of a throttled server far below Raft's timeouts.
PERIOD_MICROS = 20_000
UNIFIED = Path("/sys/fs/cgroup")
# Version 1 of control groups has a hierarchy for each controller.
ROOT = UNIFIED / "cpu" if (UNIFIED / "cpu").is_dir() else UNIFIED


def group_of(pid: int) -> Path:
    controllers = "" if ROOT == UNIFIED else "cpu(?:,cpuacct)?"
    found = re.search(rf"^\d+:{controllers}:/(.*)$", Path(f"/proc/{pid}/cgroup").read_text(), re.MULTILINE)
    if not found:
        raise BenchmarkError("this machine has no control groups for processors")
    return ROOT / found[1]


def move(pids: list[int], group: Path) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            (group / "cgroup.procs").write_text(str(pid))


def dissolve(group: Path, home: Path) -> None:
    while members := (group / "cgroup.procs").read_text().split():
        move([int(pid) for pid in members], home)
        time.sleep(0.05)
    group.rmdir()


@contextmanager
def confined(servers: list[Server], share: float) -> Iterator[None]:
    quota = int(PERIOD_MICROS * share)
    with ExitStack() as stack:
        for server in servers:
            group = ROOT / f"sharddb-perf-{server.pid}"
            try:
                group.mkdir()
            except OSError as error:
                raise BenchmarkError(f"cannot create a control group, which needs root: {error}") from error
            stack.callback(dissolve, group, group_of(server.pid))

            if ROOT == UNIFIED:
                (group / "cpu.max").write_text(f"{quota} {PERIOD_MICROS}")
            else:
                (group / "cpu.cfs_period_us").write_text(str(PERIOD_MICROS))
                (group / "cpu.cfs_quota_us").write_text(str(quota))
            move([server.pid, *(child.pid for child in psutil.Process(server.pid).children())], group)
        yield
