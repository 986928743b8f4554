"""What a run has done so far. It is saved after each step."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path


@dataclass
class Phase:
    """Times are seconds from its start."""

    name: str
    seconds: float = 0
    # How long its event took.
    event_seconds: float = 0
    # The end of each transaction, and its milliseconds from when it was due.
    transactions: list[tuple[float, float]] = field(default_factory=list)
    # The time, the bytes of memory of the largest node, and the bytes on all disks.
    samples: list[tuple[float, int, int]] = field(default_factory=list)


@dataclass
class State:
    megabytes: int
    nodes: int
    # The steps that are complete.
    done: list[str] = field(default_factory=list)
    phases: list[Phase] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    # The most memory of a node in each step.
    peak_memory: dict[str, int] = field(default_factory=dict)
    digest: str = ""
    bytes_before_deletion: int = 0
    bytes_after_deletion: int = 0

    @staticmethod
    def load(file: Path) -> "State":
        fields = json.loads(file.read_text())
        return State(**fields | {"phases": [Phase(**phase) for phase in fields["phases"]]})

    def save(self, file: Path) -> None:
        draft = file.with_suffix(".new")
        draft.write_text(json.dumps(asdict(self)))
        draft.replace(file)
