"""Axes of more, wider and older rows."""

import random
import time

from compare.sizes.axis import Figure, Figures, axis, noise, unbounded
from compare.sizes.systems import MB, Cluster, System, query, wait_for


@axis(100_000)
def rows(s: System, n: int) -> Figures:
    """N rows of 300 bytes with a random UUID as key and two more indexes."""
    s.sql("""create table t(id uuid primary key, owner uuid, at timestamptz, pad bytea) with (autovacuum_enabled = false);
             create index on t(owner); create index on t(at)""")
    with s.measure() as used:
        s.fill(f"insert into t select md5(g::text)::uuid, md5((g % 50000)::text)::uuid, clock_timestamp(), {noise(260)}", n, 2000)
        s.settle()
    yield Figure("insert, ms for 1,000 rows", used.ms * 1000 / n, 5)
    yield Figure("insert, bytes written a row", used.written / n, 5)
    yield Figure("bytes on disk a row", s.disk() / n)
    yield Figure("memory, MB", s.memory(), 0, 1074)
    yield Figure("read by key, ms", s.each("select at from t where id = md5('#')::uuid", 1000).ms)

    for name, text in (
        ("ANALYZE", "analyze t"),
        ("TABLESAMPLE SYSTEM, 1,000 rows", f"select max(at) from t tablesample system ({1e5 / n})"),
    ):
        used = s.each(text, 1, 0)
        yield Figure(f"{name}, ms", used.ms, 3, 20)
        yield unbounded(f"{name}, MB read", used.read / MB)

    if isinstance(s, Cluster):
        yield Figure("restart, ms", s.restart().ms, 3, 3000)
        s.set("gc.retention_ms", 1000)
    else:
        s.sql("vacuum t")
    s.settle()
    s.sql("update t set at = now() where id in (md5('1')::uuid, md5('2')::uuid)")
    with s.measure() as used:
        s.sql("vacuum t")
        wait_for(lambda: s.each(lambda _: time.sleep(2), 1, 0).read < MB, 60)
    yield Figure("VACUUM after two updates, MB read", used.read / MB, 3, 10)
    yield unbounded("VACUUM after two updates, ms", used.ms)


@axis(20)
def wide(s: System, n: int) -> Figures:
    """1,000 rows with a counter beside a jsonb of N kB."""
    s.sql("create table t(id int primary key, hits int, doc jsonb) with (autovacuum_enabled = false)")
    s.fill(
        f"insert into t select g, 0, (select jsonb_agg(encode({noise(750)}, 'base64')) from generate_series(1, {n}) g)", 1000, 20
    )
    s.sql("analyze t")
    s.settle()
    yield Figure("sum(hits), ms", s.each("select sum(hits) from t", 10, 2).ms)
    yield Figure("read hits by key, ms", s.each("select hits from t where id = #", 500).ms, 3, 0.3)

    size = s.number("select pg_total_relation_size('t')")
    with s.measure() as used:
        for i in range(1000):
            s.sql(f"update t set hits = hits + 1 where id = {i + 1}")
        s.settle()
    yield Figure("update hits, ms", used.ms / 1000)
    yield Figure("update hits, kB written", used.written / MB, 2, 20)
    yield Figure("update hits, kB kept", (s.number("select pg_total_relation_size('t')") - size) / MB, 2, 5)


@axis(15)
def space(s: Cluster, n: int) -> Figures:
    """N MB are deleted, and as many dropped, with a retention of a second."""

    def held(work: str) -> float:
        s.sql(work)
        versions = "select sum(sharddb.count_versions(r, 1)) from (select distinct range_id r from sharddb.ranges) x"
        time.sleep(12)
        wait_for(lambda: s.sql("vacuum full") or s.number(versions) < 1000, pause=5)
        s.settle()
        return s.disk() / MB

    s.set("gc.retention_ms", 1000)
    s.sql("create table t(id int primary key, pad bytea)")
    s.fill(f"insert into t select g, {noise(1000)}", n * 1000, 1000)
    yield Figure("MB on disk after DELETE and VACUUM FULL", held("delete from t"), 0, 100)
    yield Figure("MB on disk after DROP TABLE", held("drop table t"), 0, 100)

    s.sql("create schema many")
    for i in range(n // 3):
        s.sql(f"create table many.t{i} as select g, {noise(1000)} from generate_series(1, 3000) g")
    yield Figure("MB on disk after DROP of tables of 3 MB", held("drop schema many cascade"), 0, 100)


@axis(10_000)
def age(s: System, n: int) -> Figures:
    """N jobs have passed a queue, and 100 rows share N versions, beside an open snapshot."""
    s.sql("""create table q(id bigserial primary key, at timestamptz default clock_timestamp()); create index on q(at);
             create table hot(id int primary key, v int); create index on hot(v);
             insert into hot select g, 0 from generate_series(1, 100) g""")
    old = s.connect()
    query(old, "begin isolation level repeatable read; select count(*) from hot")
    with s.measure() as used:
        for _ in range(n // 100):
            s.sql("delete from q; insert into q select from generate_series(1, 100); update hot set v = v + 1")
    yield Figure("a round of 100, ms", used.ms * 100 / n)
    yield Figure(
        "claim a job, ms", s.each("delete from q where id = (select id from q order by at limit 1 for update skip locked)", 50).ms
    )
    yield Figure("scan the hot rows, ms", s.each("select sum(v + id) from hot").ms)
    yield Figure("the same in the old snapshot, ms", s.each(lambda _: query(old, "select sum(v + id) from hot")).ms)
    yield Figure("min by index, ms", s.each("select min(v) from hot").ms)


@axis(1)
def statistics(s: Cluster, n: int) -> Figures:
    """A table grows by 9 % of its first size between each of N orderly restarts."""
    s.sql("create table t(id serial primary key); insert into t select from generate_series(1, 10000); analyze t")
    for _ in range(n):
        s.restart()
        s.sql("insert into t select from generate_series(1, 900)")
        time.sleep(2.5)
    yield Figure(
        "rows over reltuples", s.number("select (select count(*) from t) / reltuples from pg_class where relname = 't'"), 0, 1.25
    )


@axis(10_000)
def vectors(s: System, n: int) -> Figures:
    """N vectors of 128 dimensions around 100 centres, under an hnsw index."""

    def variants() -> list[str]:
        centre = [random.gauss(0, 1) for _ in range(16)]
        return [",".join(f"{random.gauss(x, 0.7):.2f}" for x in centre) for _ in range(16)]

    def vector() -> str:
        return f"[{','.join(map(random.choice, random.choice(centres)))}]"

    centres = [[variants() for _ in range(8)] for _ in range(100)]
    s.sql("create extension vector; create table t(id int primary key, v vector(128)); set maintenance_work_mem = '256MB'")
    with s.session.cursor().copy("copy t from stdin") as copy:
        copy.write("".join(f"{i}\t{vector()}\n" for i in range(n)))
    s.settle()
    yield Figure(
        "build, ms for 1,000 rows", s.each("create index on t using hnsw (v vector_l2_ops); analyze t", 1, 0).ms * 1000 / n
    )

    s.settle()
    yield Figure(
        "the nearest ten, ms", s.each(lambda _: s.sql(f"select id from t order by v <-> '{vector()}' limit 10"), 100, 50).ms
    )
    yield Figure("insert, ms", s.each(lambda i: s.sql(f"insert into t values (-{i}, '{vector()}')")).ms)


@axis(5000)
def gin(s: System, n: int) -> Figures:
    """N rows with a UUID as key and 20 tags, under a GIN index."""
    tags = ", ".join(f"{i * 10**6} + g % {2 + i**4}" for i in range(20))
    s.sql("create table t(id uuid primary key, hits int, tags int[]); create index i on t using gin (tags)")
    with s.measure() as used:
        s.fill(f"insert into t select md5(g::text)::uuid, 0, array[{tags}]", n, 500)
        s.sql("vacuum analyze t")
        s.settle()
    yield Figure("insert, ms for 1,000 rows", used.ms * 1000 / n)
    yield Figure("bytes of index a row", s.number("select pg_relation_size('i')") / n)
    yield Figure("a rare and a frequent tag, ms", s.each("select count(*) from t where tags @> array[1, 19000001]").ms)
    yield Figure("three frequent tags, ms", s.each("select count(*) from t where tags @> array[1, 1000001, 2000001]", 10).ms, 15)
