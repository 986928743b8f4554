"""Copies of the programs and test data of one commit, which later builds and edits leave alone."""

import fcntl
import hashlib
import json
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import IO

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ["sharddb", "cluster", "seeds", "fuzz"]
# What the suites read while they run.
SOURCES = ["testdata", "docs", "tools/torture"]
# All but the docs. `make test` checks what the suites quote of those.
CODE = ["--", ".", ":(exclude)*.md"]


def output(*command: str | Path) -> bytes:
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:8]


def revision() -> str:
    """The last commit of code, with a digest of the changes since. Results of an edited tree do not count for its commit."""
    commit = output("git", "rev-list", "-1", "HEAD", *CODE).decode()[:8]
    changes = output("git", "diff", "--binary", "HEAD", *CODE)
    for name in output("git", "ls-files", "-z", "--others", "--exclude-standard", *CODE).split(b"\0"):
        if (path := ROOT / name.decode()).is_file():
            changes += name + digest(path.read_bytes()).encode()
    return f"{commit}-edited-{digest(changes)}" if changes else commit


def has_code_of(commit: str, version: bytes) -> bool:
    """Whether `sharddb --version` names the commit, or one of docs that follows it."""
    later = output("git", "rev-list", f"{commit}..HEAD").split()
    return any(name[:8] in version for name in [commit.encode(), *later])


def artifacts(messages: bytes) -> dict[str, Path]:
    """The executables in cargo's JSON messages, without the unit tests of binaries, which have their names."""
    built = [message for message in map(json.loads, messages.splitlines()) if message.get("executable")]
    wanted = [own for own in built if own["target"]["kind"] == ["test"] or not own["profile"]["test"]]
    return {own["target"]["name"]: Path(own["executable"]) for own in wanted}


def prebuilt(path: Path) -> dict[str, Path]:
    found = {file.name.split(".")[-1]: file for file in path.glob("[!.]*")} if path.is_dir() else artifacts(path.read_bytes())
    if missing := [name for name in PROGRAMS if name not in found]:
        sys.exit(f"{path} lacks {', '.join(missing)}")
    return found


def try_lock(file: IO[str]) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


class Snapshot:
    """The folder of one revision, locked for as long as this process lives."""

    def __init__(self, results: Path, build: str, programs: Path | None) -> None:
        self.source = name = revision()
        self.commit = name[:8]
        given = prebuilt(programs.absolute()) if programs else None
        if given and not has_code_of(self.commit, version := output(given["sharddb"], "--version")):
            print(f"the programs are not of {self.commit}, so their results are kept apart: {version.decode().strip()}")
            name += f"-programs-{digest(version)}"

        self.folder = results.absolute() / name
        self.copies = self.folder / "copies"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.lock = (self.folder / "suites.lock").open("w")
        if not try_lock(self.lock):
            sys.exit(f"another run is using {self.folder}")

        if not self.copies.exists():
            self.prune()
            self.copy(given or artifacts(output(*shlex.split(build))))

    def copy(self, programs: dict[str, Path]) -> None:
        draft = self.folder / "draft"
        shutil.rmtree(draft, ignore_errors=True)
        for name in SOURCES:
            shutil.copytree(ROOT / name, draft / name)
        for name in PROGRAMS:
            shutil.copy(programs[name], draft / name)
        if not self.is_checked_out():
            sys.exit("the working tree has changed during the build")
        draft.rename(self.copies)

    def is_checked_out(self) -> bool:
        return revision() == self.source

    def prune(self) -> None:
        """Removes the copies of other revisions that no run is using. Their results stay."""
        for path in self.folder.parent.glob("*/suites.lock"):
            with path.open() as file:
                if try_lock(file):
                    shutil.rmtree(path.with_name("copies"), ignore_errors=True)

    def add(self, program: Path) -> str:
        """Copies another program. Its name there tells different ones apart."""
        name = f"old-{digest(program.read_bytes())}"
        shutil.copy(program, self.copies / name)
        return name

    def tests(self, program: str, *filters: str) -> list[str]:
        lines = output(self.copies / program, "--list", *filters).decode().splitlines()
        names = [line.removesuffix(": test") for line in lines if line.endswith(": test")]
        return names or sys.exit(f"{program} has no test for {' '.join(filters)}")
