"""Axes of more objects and sessions."""

import contextlib
import time

import psycopg

from compare.server import DATABASE
from compare.sizes.axis import Figure, Figures, axis, unbounded
from compare.sizes.systems import MB, Cluster, Postgres, System, query


def create_partitions(s: System, n: int) -> None:
    s.sql(
        "create table t(day int, id int, a int, b text, c timestamptz, d numeric, primary key (day, id)) "
        "partition by range (day); create index on t(a)"
    )
    for first in range(0, n, 20):
        s.sql(
            ";".join(
                f"create table t{i} partition of t for values from ({i}) to ({i + 1})" for i in range(first, min(n, first + 20))
            )
        )


@axis(200)
def partitions(s: System, n: int) -> Figures:
    """N range partitions. Each statement needs one of them."""
    with s.measure() as used:
        create_partitions(s, n)
    yield Figure("create a partition, ms", used.ms / n)

    s.sql(f"insert into t select g % {n}, g, g from generate_series(1, {10 * n}) g; analyze t")
    s.settle()
    statements = {
        "SELECT": "select a from t where day = $1 and id = $1",
        "INSERT": "insert into t values ($1, (random() * -2e9)::int)",
        "UPDATE": "update t set a = a + 1 where day = $1 and id = $1",
        "upsert": "insert into t values ($1, $1) on conflict (day, id) do update set a = 0",
    }
    for name, text in statements.items():
        yield Figure(f"{name} with constants, ms", s.each(text.replace("$1", "#"), 40, 3).ms)
        s.sql(f"deallocate all; prepare q(int) as {text}")
        yield Figure(f"{name} prepared, ms", s.each("execute q(#)", 40, 7).ms)
    yield Figure("a new SELECT, ms", s.each("select a as a# from t where day = 1 and id = 1", 10).ms)


@axis(200)
def plans(s: Cluster, n: int) -> Figures:
    """100 sessions, one after the other, each send one SELECT twice to a table of N partitions. The budget is 1 GB."""

    def fails(text: str) -> bool:
        with s.connect() as session, contextlib.suppress(psycopg.Error):
            for _ in range(2):
                query(session, text)
            return False
        return True

    create_partitions(s, n)
    s.sql("create table other as select g, md5(g::text) from generate_series(1, 50000) g")
    yield Figure("sessions that fail", sum(fails(f"select a as a{i} from t where day = 1 and id = 1") for i in range(100)), 0, 0)

    time.sleep(10)
    yield Figure("MB charged 10 s after the last", s.metric("memory_charged_bytes") / MB, 0, 250)

    later = [
        "select cardinality(array_agg(md5)) from other",
        "update other set g = g + 1",
        "create index on other(md5)",
        "analyze other",
    ]
    yield Figure("of four statements on another table fail", sum(map(fails, later)), 0, 0)


def tenant_tables() -> str:
    """Ten tables, each with a sequence, three indexes and a foreign key."""
    return "".join(
        f"""create table t{i}(id bigserial primary key, up bigint references t0, name text not null unique,
        at timestamptz default now(), a int check (a > 0), b jsonb); create index on t{i}(up);"""
        for i in range(10)
    )


@axis(1000)
def tables(s: System, n: int) -> Figures:
    """N tables, ten in the schema of each tenant."""
    with s.measure() as used:
        for i in range(n // 10):
            s.sql(f"create schema s{i}; set search_path = s{i}; {tenant_tables()}")
    yield Figure("create a table, ms", used.ms / n)

    s.sql(
        "set search_path = s1; analyze pg_class, pg_attribute, pg_namespace, pg_constraint"
        if isinstance(s, Postgres)
        else "set search_path = s1"
    )
    s.settle()
    yield Figure("memory, MB", s.memory(), 10)
    yield Figure("idle, ms a second", s.idle(), 3, 100)
    yield Figure("connect, ms", s.each(lambda _: s.connect().close()).ms)

    other = s.connect()
    s.sql("prepare q as select * from t1 join t0 on t0.id = t1.up where t1.id = 1")
    yield Figure(
        "another's DDL, then a query, ms",
        s.each(lambda i: (query(other, f"create temp table y{i}(a int)"), s.sql("execute q")), 30).ms,
    )

    for name, text in {
        "ADD COLUMN": "alter table s#.t2 add c int",
        "pg_total_relation_size of one table": "select pg_total_relation_size('t1')",
        "pg_stat_user_tables of one table": "select * from pg_stat_user_tables where relid = 't1'::regclass",
        "the tables of a schema": "select table_name from information_schema.tables where table_schema = 's1'",
        "the columns of a schema": "select column_name from information_schema.columns where table_schema = 's1'",
        "the columns of a table": "select column_name from information_schema.columns "
        "where table_schema = 's1' and table_name = 't1'",
        "DROP SCHEMA": "drop schema s5# cascade",
    }.items():
        yield Figure(f"{name}, ms", s.each(text, 8).ms, 3, 10)
    yield Figure("psql's \\d, ms", s.each(lambda _: s.client("psql", "-Xc", r"\d s1.t1"), 2, 0).ms, 3, 100)

    if isinstance(s, Cluster):
        yield Figure("pg_dump of a schema, ms", s.each(lambda _: s.client("pg_dump", "-s", "-n", "s1"), 1, 0).ms, 20)
        yield Figure("pg_dump of all, ms", s.each(lambda _: s.client("pg_dump", "-s"), 1, 0).ms, 20)
        yield Figure("restart, ms", s.restart().ms, 15)


@axis(30)
def databases(s: System, n: int) -> Figures:
    """N databases of ten tables. The statements concern one."""
    s.sql(tenant_tables())
    with s.measure() as used:
        for i in range(n):
            s.sql(f"create database sizes_{i + 1} template {DATABASE}")
    yield Figure("CREATE DATABASE, ms", used.ms / n)
    yield Figure("connect, ms", s.each(lambda _: s.connect().close()).ms)
    yield Figure("pg_class, ms", s.each("select count(*) from pg_class", 20).ms)
    yield Figure("pg_database_size, ms", s.each("select pg_database_size(current_database())", 10).ms, 3, 10)
    yield Figure("DROP DATABASE, ms", s.each("drop database sizes_#", 5).ms)


@axis(500)
def roles(s: System, n: int) -> Figures:
    """N roles, one a tenant. The application logs in as a member of all, and uses SET ROLE."""
    s.sql("create role sizes_0 login; create table t(id int primary key); grant select on t to public")
    with s.measure() as used:
        for i in range(1, n + 1, 10):
            s.sql("".join(f"create role sizes_{j}; grant sizes_{j} to sizes_0;" for j in range(i, i + 10)))
    yield Figure("CREATE ROLE and GRANT, ms", used.ms / n, 5)
    yield Figure("connect, ms", s.each(lambda _: s.connect(user="sizes_0").close(), 20).ms, 10)

    s.session = s.connect(user="sizes_0")
    yield Figure("a query, ms", s.each("select * from t where id = #").ms)
    yield Figure(
        "the same under SET LOCAL ROLE, ms", s.each("begin; set local role sizes_#; select * from t where id = 1; commit").ms
    )


@axis(300)
def connections(s: Cluster, n: int) -> Figures:
    """N sessions with ten prepared statements each."""
    s.sql(tenant_tables())
    before, sessions = s.memory(), []
    with s.measure() as used:
        for _ in range(n):
            sessions.append(s.connect())
            query(
                sessions[-1],
                "".join(f"prepare q{i}(int) as select * from t{i} where id = $1; execute q{i}(1);" for i in range(10)),
            )
    yield Figure("connect and prepare, ms", used.ms / n)
    yield Figure("kB a session", (s.memory() - before) * 1000 / n, 2)
    yield Figure("idle, ms a second", s.idle(), 3, 100)
    yield Figure("a query, ms", s.each(lambda i: query(sessions[i % n], "execute q1(1)"), 1000).ms)
    yield Figure("ADD COLUMN, ms", s.each("alter table t2 add c# int", 10).ms)
    yield Figure("pg_stat_activity, ms", s.each("select count(*) from pg_stat_activity", 5).ms, 20)

    s.sql("create table hot as select 1 as id")
    advisory = "select pg_advisory_xact_lock_shared(1)"
    for name, holder, waiter in (
        ("a table", "lock t1", "execute q1(1)"),
        ("a row", "select from hot for update", "select from hot for update"),
        ("an advisory lock", advisory.replace("_shared", ""), advisory),
    ):
        s.sql(f"begin; {holder}")
        for session in sessions[: n // 3]:
            session.pgconn.send_query(waiter.encode())
        time.sleep(2)
        yield Figure(f"a third waits for {name}, ms a second", s.idle(), 0, 150)
        s.sql("commit")
        for session in sessions[: n // 3]:
            while session.pgconn.get_result():
                pass


@axis(400)
def churn(s: Cluster, n: int) -> Figures:
    """N temporary tables come and go. Each has a row, which is read as a whole."""

    def next_oid() -> float:
        return s.number("create temp table o(a int) on commit drop; select 'o'::regclass::oid")

    s.set("gc.retention_ms", 1000)
    first, before, begun = next_oid(), s.memory(), time.monotonic()
    with s.measure() as used:
        for _ in range(n // 20):
            s.sql(
                "".join(
                    f"create temp table x{i}(id serial primary key, a text);"
                    f"insert into x{i} values (1); select to_json(x{i}) from x{i};"
                    for i in range(20)
                )
            )
            s.sql("discard temp")
    yield Figure("a table, ms", used.ms / n)
    yield unbounded("tables made a second", n / (time.monotonic() - begun))
    yield unbounded("OIDs a table", (next_oid() - first) / n)
    yield unbounded("more memory, MB", s.memory() - before)

    time.sleep(25)
    proposals = s.metric("raft_proposals_total")
    time.sleep(5)
    yield Figure("commits a second, 25 s after the last DROP", (s.metric("raft_proposals_total") - proposals) / 5, 0, 5)
