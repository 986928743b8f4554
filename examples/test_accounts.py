"""Each test gets an empty database from the wheel's fixture `sharddb_url`."""

from collections.abc import Iterator
from pathlib import Path

import psycopg
import pytest


@pytest.fixture
def bank(sharddb_url: str) -> Iterator[psycopg.Connection]:
    with psycopg.connect(sharddb_url, autocommit=True) as connection:
        connection.execute(Path(__file__).with_name("schema.sql").read_bytes())
        yield connection


def test_a_deposit(bank: psycopg.Connection) -> None:
    bank.execute("UPDATE accounts SET balance = balance + 10 WHERE id = 2")
    assert bank.execute("SELECT balance FROM accounts WHERE id = 2").fetchone() == (10,)


def test_no_overdraft(bank: psycopg.Connection) -> None:
    with pytest.raises(psycopg.errors.CheckViolation):
        bank.execute("UPDATE accounts SET balance = balance - 10 WHERE id = 2")
