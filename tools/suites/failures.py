"""Units that have failed on some revision. Each later one replays them, since it draws other samples."""

import json
from dataclasses import asdict
from pathlib import Path

from suites.plan import Unit
from suites.results import Results
from suites.snapshot import digest


class Failures:
    """A file for each unit, so that runs of several revisions need no lock."""

    def __init__(self, results: Path) -> None:
        self.folder = results / "failures"

    def of(self, suite: str) -> list[Unit]:
        return [Unit(**json.loads(path.read_text())) for path in sorted((self.folder / suite).glob("*.json"))]

    def update(self, suite: str, unit: Unit, results: Results) -> None:
        """Only a revision on which a unit has never failed clears it."""
        path = self.folder / suite / f"{digest(unit.name.encode())}.json"
        if results.state(unit.name) == "passed":
            path.unlink(missing_ok=True)
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            draft = path.with_suffix(".draft")
            draft.write_text(json.dumps(asdict(unit)))
            draft.rename(path)
