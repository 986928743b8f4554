"""One node stays sick for the whole run, and each kind of work has to go on through the others."""

import itertools
import random
import signal
import threading
import time
from collections import Counter
from functools import partial

import psycopg

from torture.client import Client
from torture.log import log
from torture.nemesis import Nemesis
from torture.node import Node
from torture.options import ROLES
from torture.run import Run
from torture.threads import await_threads, spawn

# Seconds before the fault. Afterwards one window may pass without progress, and no later one.
CALM = 5
WINDOW = 20

# The statements that take turns, and the pause after each. `{n}` is the client's node.
WORK = {
    "reads": (["SELECT v FROM progress WHERE id = {n}"], 0.1),
    "writes": (["INSERT INTO progress VALUES ({n}, 0) ON CONFLICT (id) DO UPDATE SET v = progress.v + 1"], 0.1),
    "sequences": (["SELECT nextval('progress_numbers')"], 0.1),
    "advisory locks": (["SELECT pg_advisory_xact_lock(7, {n})"], 0.1),
    "DDL": (["CREATE TABLE IF NOT EXISTS migrated_{n} ()", "ALTER TABLE migrated_{n} ADD c int", "DROP TABLE migrated_{n}"], 1),
}


class LastingFault(Nemesis):
    """Seeds take turns at the faults and roles."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        cases = list(itertools.product(ROLES, run.options.lasting))
        self.role, self.kind = cases[run.options.seed % len(cases)]
        run.nodes[-1].is_reader = self.role == "reader"
        self.done: Counter[tuple[str, Node]] = Counter()
        self.is_healed = threading.Event()

    def rage(self) -> None:
        client = Client(self.run, "lasting")
        client.ask("CREATE TABLE IF NOT EXISTS progress (id int PRIMARY KEY, v int)")
        client.ask("CREATE SEQUENCE IF NOT EXISTS progress_numbers")
        pairs = itertools.product(WORK, self.run.nodes)
        threads = [spawn(self.run, kind, partial(self.work, kind, node)) for kind, node in pairs]
        time.sleep(CALM)

        sick = self.choose(client)
        log(f"{sick.folder.name}, a {self.role}, stays {self.kind}")
        self.count = 1
        self.network.await_callers()
        fault = spawn(self.run, self.kind, partial(self.afflict, sick))
        healthy = [node for node in self.run.nodes if node != sick]
        for window in range(max(2, int(self.run.options.time / WINDOW))):
            self.done.clear()
            time.sleep(WINDOW)
            self.run.watch(healthy)
            log(f"done on the others: { {kind: [self.done[kind, node] for node in healthy] for kind in WORK} }")
            for kind, node in itertools.product(WORK, healthy if window else []):
                self.run.check(self.done[kind, node], "progress", f"no {kind} on {node.folder.name} for {WINDOW} s")

        self.is_healed.set()
        await_threads(self.run, [fault, *threads])

    def choose(self, client: Client) -> Node:
        if self.role == "reader":
            return self.run.nodes[-1]
        [(address,)] = client.ask("SELECT sql_address FROM sharddb.nodes WHERE leads_meta")
        leads = self.role == "leader"
        return random.Random(self.run.options.seed).choice(
            [node for node in self.run.nodes if address.endswith(f":{node.port}") == leads]
        )

    def work(self, kind: str, node: Node) -> None:
        client, (statements, pause) = Client(self.run, f"{kind} on {node.folder.name}", node), WORK[kind]
        turns = itertools.cycle(statements)
        while not self.is_healed.wait(pause):
            try:
                client.sql(next(turns).format(n=node.port))
                self.done[kind, node] += 1
            except (psycopg.errors.DuplicateColumn, psycopg.errors.UndefinedTable):
                pass  # The statement before it has failed.
            except psycopg.Error as error:
                client.note(error)
        client.close()

    def afflict(self, sick: Node) -> None:
        """Returns when the node is well again."""
        others = [node for node in self.run.nodes if node != sick]
        inward, outward = {(other, sick) for other in others}, {(sick, other) for other in others}
        if self.kind == "slow":
            self.network.latencies = dict.fromkeys(inward | outward, 0.05)
        elif self.kind in ("no-way-in", "no-way-out"):
            self.network.bar(inward if self.kind == "no-way-in" else outward)
        elif self.kind == "catching-up":
            sick.kill()
            time.sleep(CALM)
            self.network.bandwidths = dict.fromkeys(inward, 16 << 10)
            sick.start()

        while not self.is_healed.wait(0.25):
            if self.kind == "stuttering":
                sick.send(signal.SIGSTOP)
                time.sleep(0.15)
                sick.send(signal.SIGCONT)

        self.network.latencies, self.network.bandwidths = {}, {}
        self.network.bar(set())
