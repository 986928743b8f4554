"""A client that inserts numbered rows, each on a new connection, and remembers those that were acknowledged."""

import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import psycopg
from psycopg.conninfo import make_conninfo

from containers.common import expect, log

FIRST_ROWS = 6000


class Ledger:
    def __init__(self, host: str, endpoints: Callable[[], list[tuple[str, int]]], authority: Path, password: str) -> None:
        self.options = make_conninfo(
            host=host, user="postgres", password=password, sslmode="verify-full", sslrootcert=str(authority), connect_timeout=30
        )
        self.endpoints, self.turns = endpoints, itertools.count()
        self.acknowledged, self.ids = set(range(FIRST_ROWS)), itertools.count(FIRST_ROWS)

        self.sql("CREATE TABLE ledger (id int PRIMARY KEY)")
        self.sql(f"INSERT INTO ledger SELECT generate_series(0, {FIRST_ROWS - 1})")
        for key in range(500, FIRST_ROWS, 500):
            self.sql(f"SELECT sharddb.split_table('ledger', {key})")

    def sql(self, statement: str) -> list[object]:
        """Returns the first column."""
        endpoints = self.endpoints()
        if not endpoints:
            raise psycopg.OperationalError("no endpoint is ready")
        address, port = endpoints[next(self.turns) % len(endpoints)]
        with psycopg.connect(self.options, hostaddr=address, port=port, autocommit=True) as connection:
            cursor = connection.execute(statement)
            return [row[0] for row in cursor] if cursor.description else []

    def insert(self) -> None:
        key = next(self.ids)
        self.sql(f"INSERT INTO ledger VALUES ({key})")
        self.acknowledged.add(key)

    def write_until(self, is_over: threading.Event) -> list[str]:
        errors = []
        while not is_over.wait(0.25):
            try:
                self.insert()
            except psycopg.OperationalError as error:
                errors.append(str(error))
        return errors

    @contextmanager
    def during(self, step: str, is_outage: bool = False) -> Iterator[None]:
        """Writes during a step. No row may be lost, and only in an outage may a write fail."""
        before, is_over = len(self.acknowledged), threading.Event()
        with ThreadPoolExecutor() as threads:
            writer = threads.submit(self.write_until, is_over)
            try:
                yield
            finally:
                is_over.set()

        errors = writer.result()
        self.insert()
        expect(f"{step}: lost rows", self.acknowledged.difference(self.sql("TABLE ledger")), set())
        if not is_outage:
            expect(f"{step}: failed writes", errors, [])
        log(f"{step}: {len(self.acknowledged) - before} writes acknowledged, {len(errors)} failed, no row lost")
