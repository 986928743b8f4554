"""Moves money between two accounts, exactly once for each transfer, while nodes fail."""

import os
import random
import time
from uuid import UUID, uuid4

import psycopg

NODES = "127.0.0.1:5433,127.0.0.1:5434,127.0.0.1:5435"
URL = os.environ.get("DATABASE_URL", f"postgresql://postgres@{NODES}/postgres")
TRANSFERS = 100
ATTEMPTS = 30

# Serialization failure, deadlock, unknown outcome, shutdown, no majority.
RETRYABLE = {"40001", "40P01", "40003", "57P01", "57P03"}


def is_retryable(error: psycopg.OperationalError) -> bool:
    # A lost connection has no SQLSTATE.
    return error.sqlstate is None or error.sqlstate in RETRYABLE


class Bank:
    def __init__(self) -> None:
        self.connection: psycopg.Connection | None = None

    def transfer(self, source: int, target: int, amount: int) -> None:
        # One key for all attempts: after 40003 or a lost connection, one may have committed.
        key = uuid4()
        for attempt in range(1, ATTEMPTS + 1):
            try:
                return self.attempt(key, source, target, amount)
            except psycopg.OperationalError as error:
                if attempt == ATTEMPTS or not is_retryable(error):
                    raise
                print("retrying after", error.sqlstate or "a lost connection", flush=True)
                time.sleep(random.uniform(0, min(2, 0.01 * 2**attempt)))

    def attempt(self, key: UUID, source: int, target: int, amount: int) -> None:
        if self.connection is None or self.connection.closed:
            # The driver takes the first node that answers.
            self.connection = psycopg.connect(URL, connect_timeout=5)
            self.connection.isolation_level = psycopg.IsolationLevel.SERIALIZABLE

        insert = "INSERT INTO transfers VALUES (%s, %s, %s, %s) ON CONFLICT (id) DO NOTHING"
        update = "UPDATE accounts SET balance = balance + %s WHERE id = %s"
        with self.connection.transaction():
            if self.connection.execute(insert, (key, source, target, amount)).rowcount == 1:
                self.connection.execute(update, (-amount, source))
                self.connection.execute(update, (amount, target))


bank = Bank()
for number in range(1, TRANSFERS + 1):
    bank.transfer(source=1, target=2, amount=10)
    print("transfer", number, "is done", flush=True)
    # Leaves time to kill a node.
    time.sleep(0.15)
