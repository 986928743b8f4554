"""The forum's pages and replies at a steady rate. Clients leave a node before it stops, as behind a load balancer."""

import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event

import psycopg
from psycopg.rows import TupleRow

from compare.forum import PAGE, REPLY
from compare.report import progress
from compare.server import Server
from compare.soak.state import Phase

CLIENTS = 12
PAGES_PER_REPLY = 8
OPTIONS = "-c statement_timeout=60s"
PLACEHOLDERS = {name: f"%({name})s::int8" for name in ("a", "b", "t", "post")}


def transact(session: psycopg.Connection[TupleRow], script: str, topics: int) -> None:
    values = {name: random.randint(1, rows * topics) for name, rows in {"a": 2, "b": 2, "t": 1}.items()}
    for line in script.format(**PLACEHOLDERS).splitlines():
        cursor = session.execute(line.removesuffix("\\gset"), values)
        if line.endswith("\\gset"):
            values["post"] = cursor.fetchall()[0][0]


class Clients:
    def __init__(self, topics: int, rate: int, failures: list[str]) -> None:
        self.topics, self.rate, self.failures = topics, rate, failures
        self.gateways: list[Server] = []
        self.connected: dict[int, Server] = {}

    def route(self, gateways: list[Server]) -> None:
        """Returns when no client is on another node."""
        self.gateways = gateways
        while not set(self.connected.copy().values()) <= set(gateways):
            time.sleep(0.05)

    @contextmanager
    def running(self, phase: Phase) -> Iterator[None]:
        begun, over = time.monotonic(), Event()
        with ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.run, number, phase, begun, over) for number in range(CLIENTS)]
            try:
                yield
            finally:
                over.set()
            for client in clients:
                client.result()

    def gateway(self, number: int) -> Server:
        gateways = self.gateways
        return gateways[number % len(gateways)]

    def run(self, number: int, phase: Phase, begun: float, over: Event) -> None:
        due = begun + (CLIENTS + number) / self.rate
        while not over.is_set():
            server = self.connected[number] = self.gateway(number)
            try:
                with psycopg.connect(server.url(), autocommit=True, options=OPTIONS) as session:
                    while not over.wait(due - time.monotonic()) and self.gateway(number) == server:
                        transact(session, PAGE if random.randint(0, PAGES_PER_REPLY) else REPLY, self.topics)
                        phase.transactions.append((round(time.monotonic() - begun, 3), round(1000 * (time.monotonic() - due), 2)))
                        due += CLIENTS / self.rate
            except psycopg.Error as error:
                self.failures.append(f"{phase.name}: {error.sqlstate} {error}")
                progress(f"failure in {self.failures[-1]}")
                over.wait(1)
            finally:
                del self.connected[number]
