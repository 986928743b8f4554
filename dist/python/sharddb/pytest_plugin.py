"""Fixtures, which pytest finds through the wheel's entry point."""

from collections.abc import Iterator
from urllib.parse import urlsplit
from uuid import uuid4

import pytest

from sharddb import Node, start


@pytest.fixture(scope="session")
def sharddb_node() -> Iterator[Node]:
    """One node for all tests. Override this fixture to give it settings."""
    with start() as node:
        yield node


@pytest.fixture
def sharddb_url(sharddb_node: Node) -> Iterator[str]:
    """The URL of an empty database, which is dropped after the test. Needs psycopg."""
    # pytest also loads this module in projects without that driver.
    import psycopg

    name = f"test_{uuid4().hex}"
    with psycopg.connect(sharddb_node.url, autocommit=True) as admin:
        admin.execute(f"CREATE DATABASE {name}")
        yield urlsplit(sharddb_node.url)._replace(path=name).geturl()
        admin.execute(f"DROP DATABASE {name} WITH (FORCE)")
