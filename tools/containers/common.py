"""Commands, waits and checks."""

import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

Json = dict[str, Any]

REPOSITORY = Path(__file__).resolve().parents[2]
PATIENCE_S = 600


class Failure(Exception):
    """Ends the run."""


def log(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, flush=True)


def run(*command: str | Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{command[0]} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def spawn(output: Path, *command: str | Path) -> subprocess.Popen[bytes]:
    with output.open("ab") as file:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def eventually(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting until {what}")
        time.sleep(1)


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise Failure(f"{what}: expected {expected}, found {found}")


def expect_refusal(reason: str, action: Callable[[], object]) -> None:
    try:
        action()
    except Failure as failure:
        if reason not in str(failure):
            raise
    else:
        raise Failure(f"expected a refusal: {reason}")
