"""What every workload has."""

from collections.abc import Callable

from torture.client import Client
from torture.run import Outcome, Run

Step = Callable[[Client], Outcome | None]


class Workload:
    schema: list[str] = []
    spill_bytes = 1  # For some of its sessions.
    can_deadlock = False  # True if its locks can form a cycle on PostgreSQL too.

    def __init__(self, run: Run) -> None:
        self.run, self.name = run, type(self).__name__.lower()

    def check(self, holds: object, text: str) -> None:
        self.run.check(holds, self.name, text)

    def clients(self) -> list[tuple[Step, float]]:
        """What each client repeats, and its mean pause in seconds."""
        raise NotImplementedError

    def clients_of_each_node(self) -> list[tuple[Step, float]]:
        """The same for clients that stay with one node through its faults."""
        return []

    def sabotage(self, client: Client) -> None:
        """Does behind the checker's back what a defect would do."""

    def verify(self, client: Client) -> None:
        """Runs on each node, after all is healed."""
