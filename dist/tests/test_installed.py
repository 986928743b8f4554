"""The installed packages, as dist/check has set them up."""

import os
import shutil
import socket
import subprocess
import sys
import time
from importlib.metadata import distribution
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
import pytest
import sharddb

# Each starts a node, prints its URL, and ends with its input without stopping the node.
CALLERS = {
    "python": [sys.executable, "-uc", "import sharddb, sys; print(sharddb.start().url); sys.stdin.read()"],
    "node": ["node", "-e", "import('sharddb').then(s => s.start()).then(n => { console.log(n.url); process.stdin.resume() })"],
}


@pytest.fixture
def scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = tmp_path / "with a blank"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    return folder


def listens(url: str) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", urlsplit(url).port)) == 0


def test_nodes_are_independent(scratch: Path) -> None:
    with sharddb.start() as first, sharddb.start() as second:
        first.stop()
        assert not listens(first.url) and listens(second.url)
    assert not any(scratch.iterdir())


def test_settings_come_from_arguments_only(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHARDDB_MAX_CONNECTIONS", "50")
    with sharddb.start(max_connections=20, memory_bytes="1GB") as node, psycopg.connect(node.url) as connection:
        assert connection.execute("SHOW max_connections").fetchone() == ("20",)


@pytest.mark.parametrize("name", ["misspelt", "data_dir"])
def test_a_failed_start_says_why(scratch: Path, name: str) -> None:
    with pytest.raises(sharddb.StartError, match=name):
        sharddb.start(**{name: "x"})

    script = f"import('sharddb').then(s => s.start({{ {name}: 'x' }})).catch(e => console.log(e.message))"
    assert name in subprocess.check_output(["node", "-e", script], text=True)
    assert not any(scratch.iterdir())


@pytest.mark.parametrize("killed", [False, True])
@pytest.mark.parametrize("language", CALLERS)
def test_a_node_ends_with_its_caller(scratch: Path, language: str, killed: bool) -> None:
    with subprocess.Popen(CALLERS[language], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as caller:
        assert caller.stdout is not None
        url = caller.stdout.readline().strip()
        assert listens(url) and any(scratch.iterdir())
        if killed:
            caller.kill()

    deadline = time.monotonic() + 120
    while any(scratch.iterdir()) and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not any(scratch.iterdir()) and not listens(url)


def test_a_database_is_dropped_despite_open_connections(request: pytest.FixtureRequest) -> None:
    def check() -> None:
        with connection, pytest.raises(psycopg.OperationalError):
            connection.execute("SELECT 1")

    # Finalizers run in reverse, so this one follows the fixture's.
    request.addfinalizer(check)
    connection = psycopg.connect(request.getfixturevalue("sharddb_url"))
    connection.execute("CREATE TABLE uncommitted (id int)")


def test_every_package_has_the_notices() -> None:
    notices = Path("node_modules/sharddb/LICENSE").read_text()
    for holder in ("PostgreSQL Global Development Group", "The LevelDB Authors", "jemalloc/COPYING", "Tokio", "preact"):
        assert holder in notices
    assert distribution("sharddb").read_text("licenses/LICENSE") == notices

    for unpack in ("zcat *.tar.gz", "dpkg-deb --fsys-tarfile *.deb"):
        command = f"{unpack} | tar -xO --wildcards '*/doc/sharddb/copyright'"
        assert subprocess.check_output(command, shell=True, cwd=os.environ["PACKAGES"], text=True) == notices


def test_the_tarball_has_a_node_that_serves(tmp_path: Path) -> None:
    [tarball] = Path(os.environ["PACKAGES"]).glob("*.tar.gz")
    subprocess.run(["tar", "-xf", tarball, "-C", tmp_path, "--strip-components=1"], check=True)
    assert (tmp_path / "share/man/man1/sharddb.1.gz").exists()

    # The script starts the binary that lies beside it.
    script = shutil.copy("node_modules/sharddb/bin/temporary-node", tmp_path / "bin")
    with subprocess.Popen([script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as node:
        assert node.stdout is not None
        with psycopg.connect(node.stdout.readline().removeprefix("ready: ").strip()) as connection:
            assert connection.execute("SELECT 1").fetchone() == (1,)
