"""Answers to COMMIT are true."""

from torture.client import Client
from torture.run import Outcome, Run
from torture.workloads.workload import Step, Workload


class Ledger(Workload):
    """Single inserts and increments: those that were acknowledged are there at once on any node, refused ones never."""

    schema = [
        "CREATE TABLE ledger (id int PRIMARY KEY, v int, code text UNIQUE)",
        "CREATE TABLE counter (id int PRIMARY KEY, n int)",
        "INSERT INTO counter VALUES (1, 0)",
    ]

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.inserts: dict[int, Outcome] = {}
        self.increments: dict[int, Outcome] = {}

    def clients(self) -> list[tuple[Step, float]]:
        return [(self.insert, 0.05), (self.increment, 0.05)] * 2 + [(self.audit, 0.4)]

    def insert(self, client: Client) -> Outcome:
        n = next(self.run.numbers)
        self.inserts[n] = client.commit("INSERT INTO ledger VALUES (%s, %s, md5(%s))", n, n % 97, str(n))
        return self.inserts[n]

    def increment(self, client: Client) -> Outcome:
        n = next(self.run.numbers)
        self.increments[n] = Outcome.UNKNOWN
        self.increments[n] = client.commit("UPDATE counter SET n = n + 1 WHERE id = 1")
        return self.increments[n]

    def audit(self, client: Client) -> None:
        before = self.inserts.copy()
        found = set(client.sql("SELECT array_agg(id) FROM ledger")[0][0] or [])
        wrong = {n: outcome for n, outcome in before.items() if outcome == (Outcome.FAILED if n in found else Outcome.OK)}
        self.check(not wrong, f"the table contradicts these answers to inserts: {wrong}")
        least = list(self.increments.values()).count(Outcome.OK)
        [(count,)] = client.sql("SELECT n FROM counter WHERE id = 1")
        most = sum(outcome != Outcome.FAILED for outcome in list(self.increments.values()))
        self.check(least <= count <= most, f"the counter is {count}, and not within {least} to {most}")

    def sabotage(self, client: Client) -> None:
        client.ask("DELETE FROM ledger WHERE id = (SELECT min(id) FROM ledger)")

    def verify(self, client: Client) -> None:
        client.insist(lambda: self.audit(client))
