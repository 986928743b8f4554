"""Models of a cluster with a machine for each node, from processor time and counts on one machine."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from statistics import geometric_mean

from compare.application import Application, Transaction
from compare.launch import Launcher
from compare.report import counted, print_table, progress
from compare.server import BenchmarkError, Server

CLIENTS = 16
WARM_UP_SECONDS = 2
IDLE_SECONDS = 2
PROCESSOR = "processor_seconds"

# Reads of a cached table send no message, so N nodes should score N times one. What they lack is the method's error.
CONTROL_TABLE = """create table control(id int primary key, name text) with (cached = on);
insert into control select g, md5(g::text) from generate_series(1, 1000) g"""
CONTROL = "\\set k random(1, 1000)\nselect * from control where id = :k;"

Counters = dict[str, float]


@dataclass(frozen=True)
class Usage:
    """What each server spends for one transaction of any client."""

    servers: dict[Server, Counters]

    def micros(self, server: Server) -> float:
        return self.servers[server][PROCESSOR] * 1e6

    def busiest(self) -> float:
        micros = max(map(self.micros, self.servers))
        if not micros:
            raise BenchmarkError("the servers were as busy without the load")
        return micros

    def counts(self) -> list[str]:
        def cell(name: str, combine: Callable[[list[float]], float], form: str = ".1f") -> str:
            values = [counters[name] for counters in self.servers.values() if name in counters]
            return format(combine(values), form) if values else "-"

        share = cell("range_requests", lambda values: max(values) / (sum(values) or 1), ".0%")
        return [cell("remote_requests", sum), cell("raft_proposals", sum), cell("storage_writes", max), share]


@dataclass(frozen=True)
class Meter:
    application: Application
    servers: list[Server]
    read: Callable[[Server], Counters]
    seconds: int

    def rates(self, seconds: int) -> list[Counters]:
        """The growth of each server's counters per second."""

        def of(server: Server) -> Counters:
            before, start = self.read(server), time.monotonic()
            time.sleep(seconds)
            after, end = self.read(server), time.monotonic()
            return {name: (value - before.get(name, 0)) / (end - start) for name, value in after.items()}

        with ThreadPoolExecutor(len(self.servers)) as pool:
            return list(pool.map(of, self.servers))

    def measure(self, gateways: list[Server], script: str) -> Usage:
        """Looks at the middle of a run, when connections and caches are warm, and subtracts what the servers do without it."""
        idle = self.rates(IDLE_SECONDS)
        with ThreadPoolExecutor(1) as pool:
            clients = pool.submit(self.application.run, gateways, script, "-T", WARM_UP_SECONDS + self.seconds + 1, "-c", CLIENTS)
            time.sleep(WARM_UP_SECONDS)
            start, busy, end = time.time(), self.rates(self.seconds), time.time()
            rate = sum(start <= done.time < end for done in clients.result()) / (end - start)
        if not rate:
            raise BenchmarkError("no transaction has ended in time: raise --seconds")

        usage = {}
        for server, loaded, unloaded in zip(self.servers, busy, idle, strict=True):
            usage[server] = {name: max(0, value - unloaded.get(name, 0)) / rate for name, value in loaded.items()}
        return Usage(usage)

    def transaction(self, gateways: list[Server], name: str, each: Transaction) -> Usage:
        self.settle()
        with self.application.writers(self.servers, each):
            usage = self.measure(gateways, each.script)
        progress(f"{name}: {', '.join(f'{usage.micros(server):.0f}' for server in self.servers)} µs")
        return usage

    def control(self) -> float:
        self.settle()
        micros = self.measure(self.servers, CONTROL).busiest()
        progress(f"control: {micros:.0f} µs on the busiest node")
        return micros

    def settle(self) -> None:
        with ThreadPoolExecutor(len(self.servers)) as pool:
            list(pool.map(Server.settle, self.servers))


def assign_roles(nodes: list[Server]) -> list[Server]:
    """Lets meta's leader lead all ranges. It comes first."""
    address = nodes[0].psql("select sql_address from sharddb.nodes where leads_meta")
    nodes[0].psql(f"""select sharddb.transfer_leader(range_id, node_id)
        from (select distinct range_id, leader from sharddb.ranges) r, sharddb.nodes
        where sql_address = '{address}' and leader <> node_id""")
    return sorted(nodes, key=lambda node: not address.endswith(f":{node.port}"))


def measure(launcher: Launcher, application: Application, sizes: list[int], seconds: int, *, by_role: bool) -> None:
    """`by_role` adds the model of an application whose commits share one leader."""
    measured = {name: each for name, each in application.transactions().items() if each.in_growth}
    progress("PostgreSQL")
    with launcher.postgres(replicated=True) as primary:
        application.load(primary, declare=False)
        meter = Meter(application, [primary], lambda server: {PROCESSOR: server.cpu_seconds()}, seconds)
        postgres = {name: meter.transaction([primary], name, each).busiest() for name, each in measured.items()}

    # The control is relative to one node.
    sizes = sorted({1, *sizes})
    capacities, controls, counts, roles = {}, {}, [], []
    for size in sizes:
        with launcher.cluster(size) as nodes:
            application.spread(nodes)
            nodes[0].psql(CONTROL_TABLE)
            meter = Meter(application, nodes, Server.counters, seconds)
            for name, each in measured.items():
                nodes[0].reset_statements()
                usage = meter.transaction(nodes, name, each)
                capacities[name, size] = postgres[name] / usage.busiest()
                counts.append([name, str(size), *usage.counts(), nodes[0].local_queries()])
            controls[size] = meter.control()

            if by_role and size == 3:
                ordered = assign_roles(nodes)
                for name, each in measured.items():
                    leader, gateway, follower = map(meter.transaction([ordered[1]], name, each).micros, ordered)
                    # The gateway is a follower too.
                    gateway = max(0, gateway - follower)
                    prices = [f"{micros:,.0f} µs" for micros in (postgres[name], gateway, leader, follower)]
                    roles.append([name, *prices, *(f"{postgres[name] / (gateway / n + leader):.2f}" for n in (3, 9))])

    rows = [[name, *(f"{capacities[name, size]:.2f}" for size in sizes)] for name in measured]
    rows.append(
        ["**geometric mean**", *(f"**{geometric_mean(capacities[name, size] for name in measured):.2f}**" for size in sizes)]
    )
    rows.append(["control, in single nodes", *(f"{controls[1] / controls[size]:.1f} of {size}" for size in sizes)])
    print_table(["capacity, in PostgreSQL servers", *(counted(size, "node") for size in sizes)], rows)
    print()
    titles = ["remote requests", "Raft entries", "store writes", "busiest node's range requests", "queries without a request"]
    print_table(["per transaction", "nodes", *titles], counts)
    if roles:
        print()
        print_table(["by role", "PostgreSQL", "gateway", "leader", "follower", "capacity of 3 nodes", "of 9"], roles)
