"""A multi-tenant shop with indexes and foreign keys, split into many ranges as a large database is."""

from dataclasses import dataclass
from pathlib import Path

from compare.application import Application, Transaction, without_queries

TENANTS = 90

# Scripts use a random tenant `:t`, customer `:c` and product `:p`.
JOIN = """select o.id, p.name
from orders o join line l on (l.tenant, l.order_id) = (o.tenant, o.id) join product p on p.id = l.product
where o.tenant = :t and o.customer = :c order by o.placed desc limit 10;"""

CHECKOUT = """begin;
select price from product where id = :p;
insert into orders(tenant, customer) values (:t, :c);
insert into line values (:t, currval('orders_id_seq'), 1, :p, 1);
insert into line values (:t, currval('orders_id_seq'), 2, :p + 1, 1);
update customer set balance = balance - 1 where tenant = :t and id = :c;
commit;"""

TRANSACTIONS = {
    "read by key": Transaction("select * from customer where tenant = :t and id = :c;"),
    "read by index": Transaction("select * from customer where tenant = :t and email = :c || '@example.org';", in_growth=True),
    "join of three tables": Transaction(JOIN, in_growth=True),
    "update by key": Transaction("update customer set balance = balance + 1 where tenant = :t and id = :c;", writes=True),
    "insert": Transaction("insert into orders(tenant, customer) values (:t, :c);", writes=True, in_growth=True),
    "checkout": Transaction(CHECKOUT, writes=True, client_trips=7, in_growth=True),
    "checkout, pipelined": Transaction(f"\\startpipeline\n{CHECKOUT}\n\\endpipeline", writes=True),
    "checkout, function": Transaction("select checkout(:t, :c, :p);", writes=True, in_growth=True),
}

# A few rows change again and again, as counters and stock do, and short scans read them.
HOT_ROWS = """\\set h random(1, 50)
update customer set balance = balance + 1, email = id || '@' || balance where tenant = 1 and id = :h;
select sum(balance) from customer where tenant = 1 and id <= 50;
select id from customer where tenant = 1 order by email limit 20;"""


@dataclass(frozen=True)
class Shop(Application):
    customers: int
    affinity: bool

    def schema(self) -> str:
        return Path(__file__).with_suffix(".sql").read_text()

    def inserts(self) -> list[str]:
        return [
            "insert into product select g, md5(g::text), g % 50 + 1 from generate_series(1, 1000) g",
            f"""insert into customer select t, c, c || '@example.org', 0,
                  md5(t || ' ' || c) || md5(c || '-' || t) || md5(c || '+' || t) || md5(c || '/' || t)
                from generate_series(1, {TENANTS}) t, generate_series(1, {self.customers}) c""",
            "insert into orders(tenant, customer, note) select tenant, id, note from customer",
            """insert into line select tenant, id, n, 1 + (id * n) % 1000, 1, md5(note || n) || md5(n || note)
               from orders, generate_series(1, 2) n""",
        ]

    def transactions(self) -> dict[str, Transaction]:
        return TRANSACTIONS

    def variables(self, node: int, nodes: int) -> str:
        share = TENANTS // nodes
        tenants = (node * share + 1, (node + 1) * share) if self.affinity else (1, TENANTS)
        bounds = {"t": tenants, "c": (1, self.customers), "p": (1, 999)}
        return "".join(f"\\set {name} random({low}, {high})\n" for name, (low, high) in bounds.items())

    def placement_load(self) -> tuple[str, int]:
        return CHECKOUT, 20

    def writer(self) -> str:
        return without_queries(CHECKOUT)
