"""A multi-tenant shop with indexes and foreign keys, split into many ranges as a large database is."""

import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from compare.report import counted, progress
from compare.server import Server

TENANTS = 90
# Low limits make a small database count as large, and a light load as heavy.
LIMITS = {"range.max_bytes": 1_000_000, "range.max_load": 50, "placement.window_ms": 3000}
PLACEMENT_ROUNDS_MAX = 30


@dataclass(frozen=True)
class Transaction:
    """A pgbench script over a random tenant `:t`, customer `:c` and product `:p`."""

    script: str
    writes: bool = False
    client_trips: int = 1


JOIN = """select o.id, p.name
from orders o join line l on (l.tenant, l.order_id) = (o.tenant, o.id) join product p on p.id = l.product
where o.tenant = :t and o.customer = :c order by o.placed desc limit 10;"""

CHECKOUT = """begin;
select price from product where id = :p;
insert into orders(tenant, customer) values (:t, :c);
insert into line values (:t, currval('orders_id_seq'), 1, :p, 1);
insert into line values (:t, currval('orders_id_seq'), 2, :p + 1, 1);
update customer set balance = balance - 1 where tenant = :t and id = :c;
commit;"""

TRANSACTIONS = {
    "read by key": Transaction("select * from customer where tenant = :t and id = :c;"),
    "read by index": Transaction("select * from customer where tenant = :t and email = :c || '@example.org';"),
    "join of three tables": Transaction(JOIN),
    "update by key": Transaction("update customer set balance = balance + 1 where tenant = :t and id = :c;", writes=True),
    "insert": Transaction("insert into orders(tenant, customer) values (:t, :c);", writes=True),
    "checkout": Transaction(CHECKOUT, writes=True, client_trips=7),
    "checkout, pipelined": Transaction(f"\\startpipeline\n{CHECKOUT}\n\\endpipeline", writes=True),
    "checkout, function": Transaction("select checkout(:t, :c, :p);", writes=True),
}

# A few rows change again and again, as counters and stock do, and short scans read them.
HOT_ROWS = """\\set h random(1, 50)
update customer set balance = balance + 1, email = id || '@' || balance where tenant = 1 and id = :h;
select sum(balance) from customer where tenant = 1 and id <= 50;
select id from customer where tenant = 1 order by email limit 20;"""


@dataclass(frozen=True)
class Shop:
    customers: int
    affinity: bool
    declarations: str

    def load(self, server: Server, *, declare: bool) -> None:
        server.reset_database()
        server.psql(
            Path(__file__).with_suffix(".sql").read_text(),
            self.declarations if declare else "",
            "insert into product select g, md5(g::text), g % 50 + 1 from generate_series(1, 1000) g",
            f"""insert into customer select t, c, c || '@example.org', 0,
                  md5(t || ' ' || c) || md5(c || '-' || t) || md5(c || '+' || t) || md5(c || '/' || t)
                from generate_series(1, {TENANTS}) t, generate_series(1, {self.customers}) c""",
            "insert into orders(tenant, customer, note) select tenant, id, note from customer",
            """insert into line select tenant, id, n, 1 + (id * n) % 1000, 1, md5(note || n) || md5(n || note)
               from orders, generate_series(1, 2) n""",
            "analyze",
        )

    def spread(self, nodes: list[Server]) -> None:
        """Loads the shop, lets the cluster split and place it under a light load, and then freezes the placement."""
        first = nodes[0]
        first.psql(*(f"select sharddb.set_setting('{name}', '{value}')" for name, value in LIMITS.items()), database="postgres")
        self.load(first, declare=True)

        seen = []
        for _ in range(PLACEMENT_ROUNDS_MAX):
            self.run(nodes, CHECKOUT, "-T", 3, "-R", 20)
            seen.append(first.psql("select range_id, leader, replicas from sharddb.ranges order by 1"))
            if len(seen) > 3 and len(set(seen[-3:])) == 1:
                break
        else:
            progress("warning: ranges are still moving; measuring anyway")

        first.psql("select sharddb.set_setting('placement.mode', 'repair')")
        leaders = first.psql("select count(distinct range_id) from sharddb.ranges group by leader order by leader").split()
        progress(f"{counted(len(nodes), 'node')}, ranges per leader: {', '.join(leaders)}")

    def run(self, servers: list[Server], script: str, *flags: object) -> list[float]:
        """Runs pgbench through all servers at once. Returns the milliseconds of each transaction."""
        share = TENANTS // len(servers)

        def client(number: int) -> list[float]:
            tenants = (number * share + 1, (number + 1) * share) if self.affinity else (1, TENANTS)
            bounds = {"t": tenants, "c": (1, self.customers), "p": (1, 999)}
            variables = "".join(f"\\set {name} random({low}, {high})\n" for name, (low, high) in bounds.items())
            with tempfile.TemporaryDirectory() as folder:
                file = Path(folder, "script.sql")
                file.write_text(f"{variables}{script}\n")
                servers[number].pgbench("-f", file, "--log", f"--log-prefix={folder}/log", *flags)
                return [int(line.split()[2]) / 1000 for log in Path(folder).glob("log*") for line in log.read_text().splitlines()]

        with ThreadPoolExecutor(len(servers)) as pool:
            return [latency for latencies in pool.map(client, range(len(servers))) for latency in latencies]
