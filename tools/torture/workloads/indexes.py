"""Indexes agree with their tables."""

from functools import partial

from torture.client import Client
from torture.run import Outcome, Run
from torture.workloads.workload import Step, Workload


class Indexes(Workload):
    """Builds and drops indexes on the tables of the other workloads, and compares each with its table."""

    can_deadlock = True  # With the TRUNCATE of `cold`.
    spill_bytes = 128  # Also the rows of a batch. With fewer, a build on `cold` can outlast its timeout.
    schema = ["CREATE FUNCTION is_even(v int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN v % 2 = 0; END'"]
    # By the end of the index's name: its key and its predicate. The last one comes with the ledger.
    KINDS = {"plain": ("v", "true"), "computed": ("(v + id)", "true"), "partial": ("v", "is_even(v)"), "key": ("code", "true")}

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.tables = [name for name in ("bank", "ledger", "cold") if name in run.options.workloads]

    def clients(self) -> list[tuple[Step, float]]:
        return [(self.rebuild, 3.0)]

    def rebuild(self, client: Client) -> Outcome:
        table, kind = client.random.choice(self.tables), client.random.choice(["plain", "computed", "partial"])
        self.compare(client, table)
        is_concurrent = client.random.random() < 0.5
        return self.build(client, table, kind, "CONCURRENTLY" if is_concurrent else "")

    def build(self, client: Client, table: str, kind: str, how: str) -> Outcome:
        for old in ("plain", "computed", "partial"):
            client.sql(f"DROP INDEX {how} IF EXISTS {table}_{old}")
        key, predicate = self.KINDS[kind]
        rest = {"plain": "", "computed": "INCLUDE (v)", "partial": f"WHERE {predicate}"}[kind]  # Each covers its comparison.
        self.run.last_build = f"CREATE INDEX {how} IF NOT EXISTS {table}_{kind} ON {table} ({key}) {rest}"
        return client.commit(self.run.last_build)

    def compare(self, client: Client, table: str) -> None:
        client.sql("BEGIN; SET LOCAL enable_seqscan = off; SET LOCAL enable_sort = off")
        valid = (
            "SELECT indexrelid::regclass::text FROM pg_index WHERE indrelid = %s::regclass AND indisvalid AND NOT indisprimary"
        )
        for (index,) in client.sql(valid, table):
            key, predicate = self.KINDS[index.rsplit("_", 1)[1]]
            by_index = f"SELECT id || ' ' || {key} FROM {table} WHERE {predicate} ORDER BY {key} LIMIT 999999"
            by_table = f"SELECT id || ' ' || {key} FROM (SELECT * FROM {table} ORDER BY id LIMIT 999999) t WHERE {predicate}"
            self.check(index in str(client.sql(f"EXPLAIN {by_index}")), f"the comparison does not read {index}")
            [(entries, rows)] = client.sql(f"SELECT ARRAY({by_index}), ARRAY({by_table})")
            text = f"{index} has {len(entries)} entries for {len(rows)} rows: {sorted(set(entries) ^ set(rows))[:5]}"
            self.check(sorted(entries) == sorted(rows), text)
        client.sql("COMMIT")

    def sabotage(self, client: Client) -> None:
        self.build(client, self.tables[0], "partial", "")
        client.ask(self.schema[0].replace("CREATE", "CREATE OR REPLACE").replace("= 0", "= 1"))

    def verify(self, client: Client) -> None:
        for table in self.tables:
            client.insist(partial(self.compare, client, table))
