"""Ranges keep changing, and end with all their replicas."""

import time
from contextlib import suppress

import psycopg

from torture.client import Client
from torture.log import BEGUN, log
from torture.run import Run
from torture.workloads.workload import Step, Workload


class Placement(Workload):
    """Always runs. Swings the size of ranges, moves replicas and leaders, and ends abandoned prepared transactions."""

    SETTINGS = {"range.max_bytes": 65_536, "placement.window_ms": 500, "repair.after_ms": 8_000, "gc.retention_ms": 10_000}
    schema = [f"SELECT sharddb.set_setting('{name}', '{value}')" for name, value in SETTINGS.items()]

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.events: dict[int, str] = {}

    def clients(self) -> list[tuple[Step, float]]:
        return [(self.reshape, 2.0), (self.log_stalls, 5.0)]

    def reshape(self, client: Client) -> None:
        size = 64 << 20 if (time.monotonic() - BEGUN) % 60 > 20 else self.SETTINGS["range.max_bytes"]
        client.sql("SELECT sharddb.set_setting('range.max_bytes', %s)", str(size))
        # In every other minute, what commits together is cut too.
        most = size if (time.monotonic() - BEGUN) % 120 > 60 else 64 << 20
        client.sql("SELECT sharddb.set_setting('range.max_colocated_bytes', %s)", str(most))
        self.read_events(client)
        with suppress(psycopg.Error):  # The range may be gone or busy, and the node dead.
            number, replicas = client.random.choice(client.sql("SELECT range_id, replicas FROM sharddb.ranges"))
            [node] = client.random.choice(client.sql("SELECT node_id FROM sharddb.nodes"))
            client.sql(f"SELECT sharddb.{'transfer_leader' if node in replicas else 'move_range'}({number}, {node})")

    def log_stalls(self, client: Client) -> None:
        """Shows who waits for whom once a transaction has outlasted any single fault."""
        sessions = client.sql(
            "SELECT extract(epoch FROM now() - coalesce(xact_start, query_start))::int, pid, state, wait_event,"
            " pg_blocking_pids(pid), left(query, 100) FROM pg_stat_activity WHERE state <> 'idle'"
        )
        slow = [session for session in sessions if (session[0] or 0) > 2]
        if any(seconds > 20 for seconds, *_ in slow):
            log(f"stalled: {slow}")

    def read_events(self, client: Client) -> None:
        for number, action in client.sql("SELECT event_id, action FROM sharddb.events WHERE error IS NULL"):
            self.events[number] = action.split()[0]

    def roll_back_abandoned(self, client: Client) -> None:
        for (name,) in client.sql("SELECT gid FROM pg_prepared_xacts") if self.run.abandoned else []:
            if name in self.run.abandoned:
                client.end_prepared("ROLLBACK", name)

    def verify(self, client: Client) -> None:
        client.ask("DROP TABLE IF EXISTS alive; CREATE TABLE alive AS SELECT 1 AS one")
        client.insist(lambda: self.read_events(client))
        await_replicas(client)


def await_replicas(client: Client) -> None:
    """Waits until every range has three replicas on living nodes."""
    living = "SELECT count(*) FROM sharddb.nodes WHERE is_live AND node_id = ANY (r.replicas)"
    end = time.monotonic() + client.run.options.patience
    while short := client.ask(f"SELECT range_id, replicas FROM sharddb.ranges r WHERE ({living}) < 3"):
        if time.monotonic() > end:
            raise TimeoutError(f"these ranges are not repaired: {short}")
        time.sleep(1)
