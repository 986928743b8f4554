"""29 everyday workloads, on PostgreSQL and ShardDB in turns."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import geometric_mean, median

from compare.launch import Launcher
from compare.report import Result, counted, milliseconds, print_table, progress
from compare.server import DATABASE, HOST, Server, number_after, run


@dataclass(frozen=True)
class Options:
    scale: int
    seconds: int
    rounds: int


@dataclass
class Comparison:
    """Runs each step on both servers, PostgreSQL first, and collects the results."""

    servers: tuple[Server, Server]
    options: Options
    folder: Path
    results: dict[str, Result] = field(default_factory=dict)

    def prepare(self, *statements: str) -> None:
        for server in self.servers:
            server.psql(*statements)
        self.settle()

    def settle(self) -> None:
        for server in self.servers:
            server.settle()

    def record(self, name: str, result: Result) -> None:
        self.results[name] = result
        progress(f"{name}: {result}")

    def time(self, name: str, action: Callable[[Server], object]) -> None:
        self.record(name, Result("ms", *(milliseconds(partial(action, server)) for server in self.servers)))

    def rate(self, name: str, action: Callable[[Server], float]) -> None:
        rounds = [[action(server) for server in self.servers] for _ in range(self.options.rounds)]
        self.record(name, Result("/s", *(median(rates) for rates in zip(*rounds, strict=True))))

    def statement(self, name: str, sql: str) -> None:
        self.time(name, lambda server: server.psql(sql))

    def script(self, name: str, flag: str, clients: int) -> None:
        flags = [flag, "-c", clients, "-j", min(2, clients), "-T", self.options.seconds]
        self.rate(f"{name}, {counted(clients, 'client')}", lambda server: server.pgbench(*flags))


def pgbench(both: Comparison) -> None:
    both.time("pgbench -i", lambda server: run("pgbench", "-i", "-q", "-s", both.options.scale, server.url()))
    both.settle()
    for script in ("select-only", "simple-update", "tpcb-like"):
        for clients in (1, 16, 64):
            both.script(f"pgbench {script}", f"--builtin={script}", clients)


def sysbench(both: Comparison) -> None:
    common = ["--db-driver=pgsql", f"--pgsql-host={HOST}", "--pgsql-user=postgres", f"--pgsql-db={DATABASE}"]
    common += ["--tables=2", f"--table-size={both.options.scale * 10_000}", f"--time={both.options.seconds}"]

    def call(test: str, verb: str, threads: int, server: Server) -> str:
        return run("sysbench", test, *common, f"--pgsql-port={server.port}", f"--threads={threads}", verb)

    def rate(test: str, server: Server) -> float:
        return number_after(r"transactions: +\d+ +\(", call(test, "run", 16, server))

    both.time("sysbench prepare", partial(call, "oltp_read_write", "prepare", 2))
    both.prepare("analyze")
    for test in ("oltp_read_only", "oltp_read_write", "oltp_update_index", "oltp_insert"):
        both.rate(f"sysbench {test}, 16 clients", partial(rate, test))


def bulk(both: Comparison) -> None:
    both.prepare(
        "create table owner(id int primary key)",
        "insert into owner select generate_series(0, 999)",
        "create table item(id bigint primary key, owner int not null, price numeric(10,2), note text)",
    )
    rows = f"select g, g % 1000, g % 9973 / 7.0, md5(g::text) from generate_series(1, {both.options.scale * 100_000}) g"
    file = both.folder / "item.csv"

    both.statement("INSERT … SELECT", f"insert into item {rows}")
    both.statement("CREATE INDEX", "create index on item(note)")
    both.statement("ADD FOREIGN KEY", "alter table item add foreign key (owner) references owner")
    both.statement("ANALYZE", "analyze item")
    both.statement("GROUP BY", "select count(*) from (select owner, sum(price) from item group by 1) g")
    both.statement("COPY TO", f"\\copy item to '{file}' csv")
    both.statement("UPDATE of all rows", "update item set price = price + 1")
    both.statement("ALTER COLUMN TYPE", "alter table item alter price type numeric(14,3)")
    both.statement("DELETE of all rows", "delete from item")
    both.statement("first read after the DELETE", "select min(id) from item")
    both.statement("COPY FROM, with index and foreign key", f"\\copy item from '{file}' csv")


def queue(both: Comparison) -> None:
    """Each run leaves more dead rows in front of the first live one."""
    both.prepare(
        "create table job(id bigserial primary key, due timestamptz not null default now(), body jsonb)",
        "create index on job(due)",
        "insert into job(body) select '{}' from generate_series(1, 1000)",
        "analyze job",
    )
    script = both.folder / "queue.sql"
    script.write_text("""
        insert into job(body) values ('{"kind": "mail"}');
        delete from job where id = (select id from job order by due for update skip locked limit 1) returning body;
    """)

    for stage in ("first", "second", "third"):
        both.script(f"job queue, {stage} run", f"--file={script}", 8)


# `bulk` is last, so that nothing has to wait for its cleanup.
PARTS = {"pgbench": pgbench, "sysbench": sysbench, "queue": queue, "bulk": bulk}


def measure(launcher: Launcher, sizes: list[int], parts: list[str], options: Options) -> None:
    header, means, columns = ["workload"], ["**geometric mean**"], []
    for size in sizes:
        progress(counted(size, "node"))
        with launcher.pair(size) as servers, launcher.folder() as folder:
            both = Comparison(servers, options, folder)
            for part in parts:
                for server in servers:
                    server.reset_database()
                PARTS[part](both)

        header += [counted(size, "node"), "PostgreSQL" if size == 1 else "with standbys", "ratio"]
        means += ["", "", f"**{geometric_mean(result.ratio for result in both.results.values()):.2f}**"]
        columns.append(both.results)

    rows = [[name, *(cell for column in columns for cell in column[name].cells())] for name in columns[0]]
    print_table(header, [*rows, means])
