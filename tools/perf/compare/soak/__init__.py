"""A large forum under steady load, through the events of a cluster's life. An interrupted run repeats its last step."""

import fcntl
import shutil
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext
from dataclasses import dataclass
from pathlib import Path
from threading import Event

from compare.launch import Launcher
from compare.nodes import Nodes, file_sizes, proc_field
from compare.report import print_table, progress
from compare.rolling import await_rest
from compare.server import BenchmarkError, Server, run
from compare.soak import plot
from compare.soak.clients import Clients
from compare.soak.data import Data
from compare.soak.state import Phase, State

FOUNDERS = 3
# Up to four replicas and a backup, and room for logs and compactions.
DISK_FACTOR = 5.5
SAMPLE_SECONDS = 0.5
RETENTION_SECONDS_MAX = 60
# At most this share of the table files may be left once a third of the rows has gone.
SPACE_LEFT_MAX = 0.75


@dataclass(frozen=True)
class Options:
    megabytes: int
    minutes: float
    memory_mib: int
    rate: int


class Soak:
    def __init__(self, launcher: Launcher, folder: Path, options: Options, state: State) -> None:
        self.launcher, self.folder, self.options, self.state = launcher, folder, options, state
        self.data = Data.of_size(options.megabytes)
        self.clients = Clients(self.data.topics, options.rate, state.failures)
        self.nodes = self.cluster("cluster", FOUNDERS)
        self.place = (folder / "backup").as_uri()

    def cluster(self, name: str, founders: int) -> Nodes:
        (self.folder / name).mkdir(exist_ok=True)
        return Nodes(self.launcher, self.folder / name, founders, memory_bytes=self.options.memory_mib << 20)

    @property
    def first(self) -> Server:
        return self.nodes.servers[1]

    def run(self) -> None:
        if "space" not in self.state.done:
            with closing(self.nodes):
                self.nodes.start(*range(1, self.state.nodes + 1))
                self.await_jobs()
                self.exercise()
        self.remove_data()

        # On one node, which spares the disk.
        self.nodes = self.cluster("restored", 1)
        if "check" not in self.state.done:
            if "restore" not in self.state.done:
                self.remove_data()
            with closing(self.nodes):
                self.nodes.start(1)
                self.step("restore", lambda: self.first.psql(f"select sharddb.restore('{self.place}')", database="postgres"))
                self.step("check", self.check)
        self.remove_data()
        shutil.rmtree(self.folder / "backup", ignore_errors=True)

    def exercise(self) -> None:
        events: dict[str, Callable[[], object]] = {
            "quiet": lambda: None,
            "index build": self.build_index,
            "backup": lambda: self.first.psql(f"select sharddb.backup('{self.place}')"),
            "rolling restart": self.restart_nodes,
            "fourth node": self.add_node,
            "deletion": lambda: self.data.delete_a_third(self.first),
            "collection": lambda: None,
        }
        seconds = 60 * self.options.minutes / len(events)
        retention = round(1000 * min(RETENTION_SECONDS_MAX, seconds / 4))
        self.first.psql(f"select sharddb.set_setting('gc.retention_ms', '{retention}')", database="postgres")

        self.step("schema", lambda: self.data.create(self.first))
        self.step("load", self.load)
        self.clients.route(list(self.nodes.servers.values()))
        for name, event in events.items():
            self.step(name, event, seconds)
        self.step("replies", lambda: self.check_replies("replies"))
        self.step("space", self.await_space)

    def step(self, name: str, action: Callable[[], object], seconds: float = 0) -> None:
        """With `seconds`, clients run meanwhile and for at least so long."""
        if name in self.state.done:
            return
        progress(name)
        phase, begun, over = Phase(name), time.monotonic(), Event()
        with ThreadPoolExecutor(1) as pool:
            sampler = pool.submit(self.sample, phase, begun, over)
            try:
                with self.clients.running(phase) if seconds else nullcontext():
                    action()
                    phase.event_seconds = time.monotonic() - begun
                    time.sleep(max(0, seconds - phase.event_seconds))
            except Exception as error:
                # A run that resumes must not pass. An interrupt is no `Exception`, and loses only this step.
                self.state.failures.append(f"{name}: {error}")
                self.save()
                raise
            finally:
                over.set()
            sampler.result()

        phase.seconds = time.monotonic() - begun
        self.state.phases += [phase] if seconds else []
        self.state.peak_memory[name] = max(memory for _, memory, _ in phase.samples)
        self.state.done.append(name)
        self.save()

    def save(self) -> None:
        self.state.save(self.folder / "state.json")

    def sample(self, phase: Phase, begun: float, over: Event) -> None:
        while not phase.samples or not over.wait(SAMPLE_SECONDS):
            memory = max(proc_field(pid, "status", "RssAnon") for pid in self.nodes.pids()) << 10
            phase.samples.append((round(time.monotonic() - begun, 1), memory, sum(file_sizes(self.nodes.folder))))

    def wait(self, what: str, holds: Callable[[], bool]) -> None:
        """Allows two minutes, and a second for every 5 MB."""
        deadline = time.monotonic() + 120 + self.options.megabytes / 5
        while not holds():
            if time.monotonic() > deadline:
                self.state.failures.append(f"timed out: {what}")
                return
            time.sleep(1)

    def await_jobs(self) -> None:
        running = "select from sharddb.jobs where state = 'running'"
        self.wait(
            "the jobs of an interrupted step end",
            lambda: self.first.psql(f"select exists ({running})", database="postgres") == "f",
        )

    def load(self) -> None:
        self.data.load(self.first)
        self.state.digest = self.data.digest(self.first)
        for server in self.nodes.servers.values():
            server.settle()

    def build_index(self) -> None:
        self.first.psql(
            "drop index concurrently if exists by_change", "create index concurrently by_change on post (updated_at, account_id)"
        )

    def restart_nodes(self) -> None:
        for number in range(1, FOUNDERS + 1):
            self.clients.route([server for other, server in self.nodes.servers.items() if other != number])
            self.nodes.stop(number)
            self.nodes.start(number)
        self.clients.route(list(self.nodes.servers.values()))

    def add_node(self) -> None:
        if self.state.nodes == FOUNDERS:
            # Later, the files of a replica that has just moved would count too.
            self.state.bytes_before_deletion = self.table_bytes()
            self.state.nodes += 1
            self.save()
            self.nodes.start(self.state.nodes)
        self.clients.route(list(self.nodes.servers.values()))

        # Placement may see no gain in moving the one range of an affinity set.
        def has_largest_range() -> bool:
            found = "select range_id from sharddb.ranges group by 1 order by sum(bytes) desc limit 1"
            voters = f"select distinct range_id, {FOUNDERS + 1} = any (replicas) from sharddb.ranges where range_id = ({found})"
            largest, has_it = self.first.psql(voters).split("|")
            if has_it == "f":
                try:
                    self.first.psql(f"select sharddb.move_range({largest}, {FOUNDERS + 1})")
                except BenchmarkError as error:
                    progress(f"warning: placement may be at the same range: {error}")
            return has_it == "t"

        self.wait("the fourth node gets a replica", has_largest_range)
        await_rest(self.first)

    def table_bytes(self) -> int:
        """For one copy of the data, at the worst node: its files, and the ranges that it lacks. A mean would hide it."""
        lacking = "select coalesce(sum(bytes), 0) from sharddb.ranges where {} <> all (replicas || non_voters)"
        return max(
            sum(file_sizes(server.folder, "*.sst")) + int(self.first.psql(lacking.format(number)))
            for number, server in self.nodes.servers.items()
        )

    def await_space(self) -> None:
        self.wait("the space returns", lambda: self.table_bytes() <= SPACE_LEFT_MAX * self.state.bytes_before_deletion)
        self.state.bytes_after_deletion = self.table_bytes()

    def check_replies(self, step: str) -> None:
        if len(counts := self.data.replies(self.first)) != 1:
            self.state.failures.append(f"{step}: the tables disagree on the number of replies: {counts}")

    def check(self) -> None:
        run(self.launcher.binary, "check", "--url", self.first.url())
        self.check_replies("check")
        if self.data.digest(self.first) != self.state.digest:
            self.state.failures.append("check: the restored rows differ from the loaded ones")

    def remove_data(self) -> None:
        """The logs stay."""
        for data in filter(Path.is_dir, list(self.nodes.folder.glob("node-*"))):
            shutil.rmtree(data)


def report(state: State, picture: Path) -> None:
    rows, quiet = [], 0.0
    for phase in state.phases:
        p99 = plot.p99([millis for _, millis in phase.transactions])
        quiet = quiet or p99
        load = [f"{len(phase.transactions) / phase.seconds:.0f}/s", f"{p99:,.0f} ms", f"{p99 / quiet:.1f}"]
        sizes = [f"{each / 1e6:,.0f} MB" for each in (state.peak_memory[phase.name], phase.samples[-1][2])]
        rows.append([phase.name, f"{phase.seconds:,.0f} s", f"{phase.event_seconds:,.0f} s", *load, *sizes])
    print_table(
        ["phase", "length", "its event", "rate", "p99", "p99 ÷ quiet", "most memory of a node", "all disks at its end"], rows
    )

    picture.write_text(plot.draw(state.phases))
    print(
        f"\nTable files of one copy: {state.bytes_before_deletion / 1e6:,.0f} MB before the deletion, "
        f"{state.bytes_after_deletion / 1e6:,.0f} MB after."
    )
    print(f"Most memory of a node, load and restore included: {max(state.peak_memory.values()) / 1e6:,.0f} MB. Plot: {picture}")


def measure(launcher: Launcher, options: Options) -> None:
    folder = launcher.parent / "sharddb-soak"
    folder.mkdir(exist_ok=True)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BenchmarkError(f"another run is using {folder}") from None

        state = State.load(folder / "state.json") if (folder / "state.json").exists() else State(options.megabytes, FOUNDERS)
        fitting = int(shutil.disk_usage(folder).free / 1e6 / DISK_FACTOR)
        if state.megabytes != options.megabytes:
            raise BenchmarkError(f"{folder} has a run of {state.megabytes} MB: remove it to begin another")
        if not state.done and options.megabytes > fitting:
            raise BenchmarkError(f"the disk of {folder} has room for a run of {fitting} MB")
        Soak(launcher, folder, options, state).run()

    report(state, folder / "soak.svg")
    over = [
        f"{step}: a node took {peak >> 20} MiB" for step, peak in state.peak_memory.items() if peak > options.memory_mib << 20
    ]
    if failures := over + state.failures:
        raise BenchmarkError("\n".join([f"{len(failures)} failures:", *list(dict.fromkeys(failures))[:20]]))
