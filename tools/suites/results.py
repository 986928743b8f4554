"""The attempts of one revision: a line of JSON and a log for each."""

import json
import threading
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path


@dataclass
class Attempt:
    unit: str
    passed: bool
    seconds: int
    cpu_seconds: int
    log: str


class Results:
    def __init__(self, folder: Path) -> None:
        self.path, self.lock = folder / "results.jsonl", threading.Lock()
        self.attempts: list[Attempt] = []
        text = self.path.read_text() if self.path.exists() else ""
        for line in text.splitlines():
            with suppress(json.JSONDecodeError):  # A crash has torn the line, and its unit runs again.
                self.attempts.append(Attempt(**json.loads(line)))
        if text and not text.endswith("\n"):
            self.path.write_text(text + "\n")

    def of(self, unit: str) -> list[Attempt]:
        return [attempt for attempt in self.attempts if attempt.unit == unit]

    def state(self, unit: str) -> str:
        """A race that has shown once is still there when its unit passes. A build can fail for a download or a full disk."""
        passed = [attempt.passed for attempt in self.of(unit)]
        if unit.startswith("make "):
            passed = passed[-1:]
        return "not run" if not passed else "passed" if all(passed) else "flaky" if passed[-1] else "failed"

    def record(self, attempt: Attempt) -> None:
        with self.lock, self.path.open("a") as out:
            print(json.dumps(asdict(attempt)), file=out)
            self.attempts.append(attempt)
