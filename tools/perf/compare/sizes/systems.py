"""What statements cost on ShardDB and on PostgreSQL, by the counters of their processes."""

import contextlib
import re
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import psutil
import psycopg
from psycopg.rows import TupleRow

from compare.nodes import Nodes, file_sizes, proc_field
from compare.server import Server, run

MB = 1e6

Session = psycopg.Connection[TupleRow]


@dataclass
class Usage:
    ms: float = 0
    read: float = 0
    written: float = 0


def query(session: Session, text: str) -> list[TupleRow]:
    """The rows of the last statement."""
    cursor = session.execute(text.encode())
    while cursor.nextset():
        pass
    return cursor.fetchall() if cursor.description else []


def connect(server: Server, user: str = "postgres") -> Session:
    return psycopg.connect(server.url(), user=user, sslmode="disable", autocommit=True, prepare_threshold=None)


def wait_for(is_done: Callable[[], object], seconds: float = 300, pause: float = 0.2) -> float:
    """Gives the seconds that it has waited. An error counts as not done."""
    begun = time.monotonic()
    while time.monotonic() - begun < seconds:
        with contextlib.suppress(OSError, psycopg.Error):
            if is_done():
                break
        time.sleep(pause)
    return time.monotonic() - begun


class System(ABC):
    """What is measured in the same way on both."""

    def __init__(self, server: Server) -> None:
        server.reset_database()
        self.server, self.session = server, connect(server)

    @abstractmethod
    def pids(self) -> list[int]: ...

    @abstractmethod
    def disk(self) -> int: ...

    @abstractmethod
    def settle(self) -> None: ...

    def connect(self, user: str = "postgres") -> Session:
        return connect(self.server, user)

    def sql(self, text: str) -> list[TupleRow]:
        return query(self.session, text)

    def number(self, text: str) -> float:
        return float(self.sql(text)[0][0])

    def fill(self, insert: str, rows: int, step: int) -> None:
        """Runs `INSERT … SELECT` for g from 1 to `rows`, in several transactions."""
        self.sql(f"prepare fill(int, int) as {insert} from generate_series($1, $2) g")
        for first in range(1, rows + 1, step):
            self.sql(f"execute fill({first}, {min(rows, first + step - 1)})")
        self.sql("deallocate fill")

    def client(self, program: str, *flags: str) -> None:
        run(program, *flags, self.server.url())

    def usage(self) -> Usage:
        total = Usage()
        for pid in self.pids():
            with contextlib.suppress(OSError):
                ended_children = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rsplit(")")[-1].split()[13:15]))
                total.ms += 1000 * time.clock_gettime(~pid << 3 | 2) + 10 * ended_children  # the clock of another process
                total.read += proc_field(pid, "io", "rchar")
                total.written += proc_field(pid, "io", "wchar")
        return total

    def memory(self) -> float:
        return sum(proc_field(pid, "status", "RssAnon") for pid in self.pids()) * 1024 / MB

    @contextlib.contextmanager
    def measure(self) -> Iterator[Usage]:
        used, before = Usage(), self.usage()
        yield used
        after = self.usage()
        used.ms, used.read, used.written = after.ms - before.ms, after.read - before.read, after.written - before.written

    def each(self, work: str | Callable[[int], object], runs: int = 100, warm: int = 1) -> Usage:
        """The mean cost over `runs` or three seconds. In a text, # stands for the number of the run."""
        step = (lambda i: self.sql(work.replace("#", str(i)))) if isinstance(work, str) else work
        for i in range(warm):
            step(i + 1)
        done, end = 0, time.monotonic() + 3
        with self.measure() as used:
            while done < runs and time.monotonic() < end:
                done += 1
                step(warm + done)
        return Usage(used.ms / done, used.read / done, used.written / done)

    def idle(self, seconds: float = 5) -> float:
        """Milliseconds a second."""
        with self.measure() as used:
            time.sleep(seconds)
        return used.ms / seconds


class Postgres(System):
    def pids(self) -> list[int]:
        return [self.server.pid, *(child.pid for child in psutil.Process(self.server.pid).children())]

    def disk(self) -> int:
        return int(self.number("select pg_database_size(current_database())"))

    def settle(self) -> None:
        self.sql("checkpoint")


class Cluster(System):
    """The session is on the first node."""

    def __init__(self, nodes: Nodes) -> None:
        super().__init__(nodes.servers[1])
        self.nodes = nodes

    def restart(self) -> Usage:
        """Of a single node."""
        self.session.close()
        self.nodes.stop(1)
        self.nodes.start(1)
        self.session = self.connect()
        return self.usage()

    def metric(self, name: str) -> float:
        texts = "".join(self.nodes.http(node, "/metrics") for node in self.nodes.running)
        return sum(map(float, re.findall(rf"^sharddb_{name}\S* (\S+)$", texts, re.M)))

    def set(self, name: str, value: object) -> None:
        self.sql(f"select sharddb.set_setting('{name}', '{value}')")

    def pids(self) -> list[int]:
        return self.nodes.pids()

    def usage(self) -> Usage:
        """Without the memory monitor, whose pace follows the budget and not the work."""
        total = super().usage()
        for thread in (thread for pid in self.pids() for thread in Path(f"/proc/{pid}/task").iterdir()):
            with contextlib.suppress(OSError):
                if (thread / "comm").read_text() == "memory\n":
                    total.ms -= int((thread / "schedstat").read_text().split()[0]) / 1e6
        return total

    def files(self, node: int) -> list[int]:
        """The sizes of a node's table files."""
        return file_sizes(self.nodes.servers[node].folder, "*.sst")

    def disk(self) -> int:
        return sum(self.files(1))

    def settle(self) -> None:
        def is_quiet() -> bool:
            with self.measure() as used:
                time.sleep(3)
            return used.written < 0.1 * MB

        wait_for(is_quiet, 120)

    def settle_placement(self) -> float:
        """Waits until placement rests. Gives the number of events so far."""
        seen: list[float] = []
        while len(seen) < 100 and (len(seen) < 5 or seen[-1] != seen[-5]):
            seen.append(self.number("select max(event_id) from sharddb.events"))
            time.sleep(2)
        return seen[-1]

    def move_all(self, table: str, node: int) -> None:
        for (number,) in self.sql(f"select distinct range_id from sharddb.ranges where table_name = '{table}'"):
            self.sql(f"select sharddb.move_range({number}, {node})")
