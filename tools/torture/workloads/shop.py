"""Delegated transactions take effect once, and cached tables are never stale."""

from functools import partial

from torture.client import Client
from torture.run import Outcome, Run
from torture.workloads.workload import Step, Workload

TENANTS = 24


class Shop(Workload):
    """Tenants buy by a function, at a price that only rises. An index comes and goes, so that their ranges regroup."""

    schema = [
        "CREATE TABLE product (id int PRIMARY KEY, price int)",
        "CREATE TABLE tenant (id int PRIMARY KEY, spent bigint)",
        "CREATE TABLE sale (tenant int REFERENCES tenant, id bigserial, n int, product int REFERENCES product, price int,"
        " PRIMARY KEY (tenant, id))",
        "INSERT INTO product VALUES (1, 1)",
        f"INSERT INTO tenant SELECT generate_series(1, {TENANTS}), 0",
        """CREATE FUNCTION buy(t int, n int) RETURNS void LANGUAGE plpgsql AS $$
            DECLARE due int := (SELECT price FROM product WHERE id = 1);
            BEGIN
                INSERT INTO sale VALUES (t, DEFAULT, n, 1, due);
                UPDATE tenant SET spent = spent + due WHERE id = t;
            END $$""",
    ]

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.least_price = 1
        # For each tenant and sale: the answer, and the price that was acknowledged before it began.
        self.sales: dict[int, dict[int, tuple[Outcome, int]]] = {tenant: {} for tenant in range(1, TENANTS + 1)}

    def clients(self) -> list[tuple[Step, float]]:
        return [(self.buy, 0.05)] * 2 + [(self.raise_price, 3.0), (self.alter, 8.0), (self.audit_one, 0.3)]

    def buy(self, client: Client) -> Outcome:
        tenant, n, least = client.random.randint(1, TENANTS), next(self.run.numbers), self.least_price
        outcome = client.commit("SELECT buy(%s, %s)", tenant, n)
        self.sales[tenant][n] = (outcome, least)
        return outcome

    def raise_price(self, client: Client) -> None:
        [(self.least_price,)] = client.sql("UPDATE product SET price = price + 1 RETURNING price")

    def alter(self, client: Client) -> None:
        client.sql("ALTER TABLE product SET (cached = on)")
        client.sql("DROP INDEX IF EXISTS sale_n")
        client.sql("CREATE INDEX IF NOT EXISTS sale_n ON sale (tenant, n)")

    def audit_one(self, client: Client) -> None:
        self.audit(client, client.random.randint(1, TENANTS))

    def audit(self, client: Client, tenant: int) -> None:
        before = self.sales[tenant].copy()
        [(spent, rows)] = client.sql(
            "SELECT spent, ARRAY(SELECT ARRAY[n, price] FROM sale WHERE tenant = t.id) FROM tenant t WHERE id = %s", tenant
        )
        prices = dict(rows)

        self.check(len(prices) == len(rows), f"tenant {tenant} has a sale twice")
        self.check(spent == sum(prices.values()), f"tenant {tenant} has spent {spent} on sales of {sum(prices.values())}")
        wrong = [n for n, (outcome, _) in before.items() if outcome == (Outcome.FAILED if n in prices else Outcome.OK)]
        self.check(not wrong, f"the table contradicts the answers to sales {wrong}")
        stale = [n for n, (_, least) in before.items() if prices.get(n, least) < least]
        self.check(not stale, f"sales {stale} have a stale price")

    def sabotage(self, client: Client) -> None:
        client.ask("UPDATE sale SET price = 0")

    def verify(self, client: Client) -> None:
        for tenant in self.sales:
            client.insist(partial(self.audit, client, tenant))
