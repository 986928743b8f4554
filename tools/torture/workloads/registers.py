"""Reads are linearizable on every node, whether it leads, follows or is cut off."""

import bisect
import itertools
import threading
import time

from torture.client import Client
from torture.run import Outcome, Run
from torture.workloads.workload import Step, Workload

# The rows of each register, which are written together. Every row has its own range.
REGISTERS = [(0,), (1,), (2, 3)]
ROWS = [row for rows in REGISTERS for row in rows]
# Writes rest for a part of each period, since a follower may serve only ranges that are mostly read.
PERIOD_SECONDS, QUIET_SECONDS = 7, 3


class Registers(Workload):
    """Values only grow. So a read is stale if it is below one that was acknowledged or read before it began."""

    schema = [
        "CREATE TABLE registers (id int PRIMARY KEY, v int)",
        *(f"INSERT INTO registers VALUES ({row}, 0)" for row in ROWS),
        *(f"SELECT sharddb.split_table('registers', {row})" for row in range(len(ROWS) + 1)),
    ]

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.lock = threading.Lock()
        self.floor = dict.fromkeys(ROWS, 0)
        self.refused: set[int] = set()
        self.seen: set[int] = set()
        self.snapshots: list[list[int]] = []  # Distinct, and sorted.

    def clients(self) -> list[tuple[Step, float]]:
        return []

    def clients_of_each_node(self) -> list[tuple[Step, float]]:
        # The slow reader's query reaches a paused node after later writes, and is among the first when it resumes.
        readers = [(self.read_row, 0.05), (self.read_row, 4.0), (self.read_all, 0.1), (self.read_in_block, 0.2)]
        return [(self.write, 0.4), *readers]

    def write(self, client: Client) -> Outcome | None:
        if time.monotonic() % PERIOD_SECONDS < QUIET_SECONDS:
            return None
        rows, value = client.random.choice(REGISTERS), next(self.run.numbers)
        updates = [f"UPDATE registers SET v = greatest(v, {value}) WHERE id = {row}" for row in rows]
        if client.random.random() < 0.6:
            outcome = client.commit("; ".join(updates))
        else:
            outcome = client.transact("READ COMMITTED", lambda: [client.sql(update) for update in updates])

        if outcome == Outcome.OK:
            self.raise_floor(rows[0], value)
        elif outcome == Outcome.FAILED:
            self.refused.add(value)
        return outcome

    def raise_floor(self, row: int, value: int) -> None:
        with self.lock:
            for twin in next(rows for rows in REGISTERS if row in rows):
                self.floor[twin] = max(self.floor[twin], value)

    def read(self, client: Client, floor: dict[int, int], condition: str, *values: object) -> dict[int, int]:
        place = "cut off" if client.node in self.run.isolated else "connected"
        self.run.reads[f"{place}, sent"] += 1
        found = {row: value for row, value in client.sql(f"SELECT id, v FROM registers WHERE {condition}", *values)}
        self.run.reads["cut off, answered" if client.node in self.run.isolated else "connected, answered"] += 1

        self.check(found, f"{client.name} finds no row with {condition} {values}")
        for row, value in found.items():
            self.check(value >= floor[row], f"stale read: {client.name} finds {value} in row {row} after {floor[row]}")
            self.seen.add(value)
            self.raise_floor(row, value)
        return found

    def read_row(self, client: Client) -> None:
        self.read(client, self.floor.copy(), "id = %s", client.random.choice(ROWS))

    def read_all(self, client: Client) -> None:
        condition = client.random.choice(["true", "true ORDER BY id DESC", f"id IN {tuple(ROWS)}"])
        self.check_snapshot(client, self.read(client, self.floor.copy(), condition))

    def read_in_block(self, client: Client) -> None:
        isolation = client.random.choice(["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
        has_one_snapshot = isolation != "READ COMMITTED"
        client.sql(f"BEGIN {client.random.choice(['', 'READ ONLY,'])} ISOLATION LEVEL {isolation}")
        floor, found = self.floor.copy(), {}
        for row in client.random.sample(ROWS, len(ROWS)):
            found.update(self.read(client, floor if has_one_snapshot else self.floor.copy(), "id = %s", row))
            time.sleep(client.random.choice([0, 0, 0.05]))
        client.sql("COMMIT")
        if has_one_snapshot:
            self.check_snapshot(client, found)

    def check_snapshot(self, client: Client, found: dict[int, int]) -> None:
        for rows in REGISTERS:
            self.check(len({found[row] for row in rows}) == 1, f"read skew: {client.name} finds {found}")

        # All snapshots form one chain if each is, row by row, at most its successor.
        snapshot = [found[row] for row in ROWS]
        with self.lock:
            place = bisect.bisect_left(self.snapshots, snapshot)
            if self.snapshots[place : place + 1] == [snapshot]:
                return
            self.snapshots.insert(place, snapshot)
            for earlier, later in itertools.pairwise(self.snapshots[max(place - 1, 0) : place + 2]):
                is_ordered = all(old <= new for old, new in zip(earlier, later, strict=True))
                self.check(is_ordered, f"long fork: {earlier} and {later}, one of them read by {client.name}")

    def sabotage(self, client: Client) -> None:
        client.ask("UPDATE registers SET v = CASE id WHEN 0 THEN -1 ELSE v + 1 END WHERE id IN (0, 2)")

    def verify(self, client: Client) -> None:
        client.insist(lambda: self.read_all(client))
        self.check(not self.seen & self.refused, f"refused writes were read: {self.seen & self.refused}")
