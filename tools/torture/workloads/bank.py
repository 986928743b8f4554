"""Snapshots are consistent, and no update is lost."""

from torture.client import Client
from torture.run import Outcome
from torture.workloads.workload import Step, Workload


class Bank(Workload):
    """Transfers, half of them among four hot accounts. Every snapshot has the same sum."""

    schema = [
        "CREATE TABLE bank (id int PRIMARY KEY, v int, pad text)",
        "INSERT INTO bank SELECT g, 100, (SELECT string_agg(md5(g || '.' || h), '') FROM generate_series(1, 12) h)"
        " FROM generate_series(0, 399) g",
    ]

    def clients(self) -> list[tuple[Step, float]]:
        return [(self.transfer, 0.05)] * 3 + [(self.audit, 0.1)]

    def transfer(self, client: Client) -> Outcome:
        accounts = sorted(client.random.sample(range(client.random.choice([4, 400])), 2))
        amount, is_blind = client.random.randint(-9, 9), client.random.random() < 0.6

        def body() -> None:
            for account, change in zip(accounts, [amount, -amount], strict=True):
                if is_blind:
                    client.sql("UPDATE bank SET v = v + %s WHERE id = %s", change, account)
                else:
                    rows = client.sql("SELECT v FROM bank WHERE id = %s", account)
                    self.check(rows, f"account {account} is not found; the last index build: {self.run.last_build}")
                    for (old,) in rows:
                        client.sql("UPDATE bank SET v = %s WHERE id = %s", old + change, account)

        outcome = client.transact("READ COMMITTED" if is_blind or self.run.options.sabotage else "REPEATABLE READ", body)
        # Splits, merges and moves take no lock away.
        if is_blind and not self.run.options.faults and not self.run.options.upgrade_from:
            self.check(outcome == Outcome.OK, f"without a fault, a transfer at READ COMMITTED got {client.last_error}")
        return outcome

    def audit(self, client: Client) -> None:
        source = client.random.choice(["bank", *(f"(SELECT v FROM bank ORDER BY {by} LIMIT 999) b" for by in ("v", "id DESC"))])
        found = client.sql(f"SELECT count(*), sum(v) FROM {source}")
        self.check(found == [(400, 40_000)], f"{source} has {found}")

    def verify(self, client: Client) -> None:
        client.ask("UPDATE bank SET v = v")
        client.insist(lambda: self.audit(client))
