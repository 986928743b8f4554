"""Sessions that tell failed transactions from those of unknown outcome."""

import random
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar

import psycopg

from torture.log import BEGUN
from torture.node import Node
from torture.run import Outcome, Run

T = TypeVar("T")
Row = tuple[Any, ...]

# After these errors of a COMMIT the transaction may have committed. None is a lost connection.
AMBIGUOUS = {None, "40003", "57P01"}
# Faults and conflicts may explain these (Client.has_cause). Any other error is a violation.
EXPECTED = AMBIGUOUS | {"40001", "40P01", "55P03", "57014", "57P03", "72000"}
# Seconds after which a pinned client tries something else.
PINNED_TIMEOUT = 1


class Client:
    """A session on any node, or on the given one. After an error it connects anew."""

    def __init__(self, run: Run, name: str, node: Node | None = None, spill_bytes: int = 65_536) -> None:
        self.run, self.name, self.node, self.spill_bytes = run, name, node, spill_bytes
        self.random = random.Random(f"{run.options.seed} {name}")
        self.open: psycopg.Connection[Row] | None = None
        self.server = node  # Of the open or the last session.
        self.last_error = ""
        self.can_deadlock = False
        # Of the running or the last transaction.
        self.begun, self.keeps_snapshot = 0.0, False

    def settings(self) -> str:
        settings = f"-c statement_timeout={self.run.options.patience // 2}s"
        if self.random.random() < 0.3:
            settings += f" -c sharddb.transaction_spill_bytes={self.spill_bytes}"
        if self.node or self.random.random() < 0.3:
            settings += " -c sharddb.follower_reads=on"
        return settings

    def connection(self) -> psycopg.Connection[Row]:
        if self.open is None:
            settings = self.settings()
            self.server = self.node or self.random.choice(self.run.nodes)
            self.begun, port = time.monotonic(), self.server.port
            self.open = psycopg.connect(
                host="127.0.0.1", port=port, user="postgres", autocommit=True, connect_timeout=3, options=settings
            )
        return self.open

    def close(self) -> None:
        if self.open:
            self.open.close()
        self.open = None

    def sql(self, text: str, *values: object) -> list[Row]:
        if self.connection().info.transaction_status == psycopg.pq.TransactionStatus.IDLE:
            self.begun, self.keeps_snapshot = time.monotonic(), text.endswith(("REPEATABLE READ", "SERIALIZABLE"))
        cursor = self.connection().execute(text, values or None)
        return cursor.fetchall() if cursor.description else []

    def note(self, error: psycopg.Error) -> None:
        self.run.errors[error.sqlstate or "connection"] += 1
        self.last_error = f"{error.sqlstate} {error}"
        with (self.run.folder / "errors.txt").open("a") as out:
            print(f"{time.monotonic() - BEGUN:.1f} {self.name}: {self.last_error!r}", file=out)
        self.run.check(error.sqlstate in EXPECTED, "error", f"{self.name}: {self.last_error}")
        self.run.check(self.has_cause(error.sqlstate), "cause", f"{self.name}, without a fault: {self.last_error}")
        self.reset()

    def reset(self) -> None:
        self.close()

    def has_cause(self, sqlstate: str | None) -> bool:
        """Splits, merges and moves are no cause of an error, nor is the kill of one other node."""
        without_fault = {"40P01": self.can_deadlock, "40001": self.keeps_snapshot, "40003": False}
        if self.run.options.lone_kills:
            without_fault["57P03"] = False
        rejoined = self.run.rejoined.get(self.server, 0.0) if self.server else 0.0
        return self.begun < max(self.run.calm_from, rejoined) or without_fault.get(sqlstate or "", True)

    def insist(self, action: Callable[[], T]) -> T:
        """Repeats an action until it succeeds. Once the faults are over, only for a while."""
        end = time.monotonic() + self.run.options.patience
        while True:
            try:
                return action()
            except psycopg.Error as error:
                self.note(error)
                if not self.run.is_over.is_set():
                    end = time.monotonic() + self.run.options.patience
                if time.monotonic() > end:
                    raise TimeoutError(f"{self.name}: {error}") from error
                time.sleep(0.3)

    def ask(self, text: str, *values: object) -> list[Row]:
        return self.insist(lambda: self.sql(text, *values))

    def commit(self, text: str, *values: object) -> Outcome:
        """Runs a statement that commits."""
        try:
            self.sql(text, *values)
            return Outcome.OK
        except psycopg.Error as error:
            was_sent = self.open is not None
            self.note(error)
            return Outcome.UNKNOWN if was_sent and error.sqlstate in AMBIGUOUS else Outcome.FAILED

    def transact(self, isolation: str, body: Callable[[], object]) -> Outcome:
        try:
            self.sql(f"BEGIN ISOLATION LEVEL {isolation}")
            body()
        except psycopg.Error as error:
            self.note(error)
            return Outcome.FAILED
        return self.commit_in_two_phases() if self.random.random() < 0.05 else self.commit("COMMIT")

    def commit_in_two_phases(self) -> Outcome:
        name = f"t{next(self.run.numbers)}"
        if self.commit(f"PREPARE TRANSACTION '{name}'") != Outcome.OK:
            self.run.abandoned.add(name)
            return Outcome.FAILED
        self.close()
        self.insist(lambda: self.end_prepared("COMMIT", name))
        return Outcome.OK

    def end_prepared(self, verb: str, name: str) -> None:
        with suppress(psycopg.errors.UndefinedObject):  # An earlier attempt has ended it.
            self.sql(f"{verb} PREPARED '{name}'")


class PinnedClient(Client):
    """Keeps asking one node, with its defaults for reads. It keeps its session: a cut-off node may open no new one."""

    def settings(self) -> str:
        return f"-c statement_timeout={PINNED_TIMEOUT}s"

    def has_cause(self, sqlstate: str | None) -> bool:
        has_timed_out = sqlstate == "40003" and time.monotonic() - self.begun >= PINNED_TIMEOUT
        return has_timed_out or super().has_cause(sqlstate)

    def reset(self) -> None:
        try:
            if self.open:
                self.open.rollback()
        except psycopg.Error:
            self.close()
