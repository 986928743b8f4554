"""Axes of more and larger ranges."""

import random
import signal

from compare.nodes import proc_field
from compare.sizes.axis import Figure, Figures, axis, noise, unbounded
from compare.sizes.systems import MB, Cluster, connect, query, wait_for


@axis(40, nodes=3)
def rolling(s: Cluster, n: int) -> Figures:
    """N MB in a range. A follower misses 20 MB of writes; once it is ready again, the next one stops."""
    s.set("placement.mode", "repair")
    s.sql("create table t(id int primary key, v int, pad text) with (autovacuum_enabled = false)")
    s.sql("select sharddb.transfer_leader(1, 1)")
    s.fill("insert into t select g, 0, repeat(md5(g::text), 125)", n * 250, 200)
    s.settle()
    s.nodes.stop(3)
    for _ in range(50):
        s.sql("update t set v = v + 1 where id <= 100")
    s.nodes.start(3)
    yield unbounded("ranges_under_replicated, once it is ready", s.metric("ranges_under_replicated"))

    s.nodes.stop(2)
    yield Figure("seconds without a commit", wait_for(lambda: s.sql("update t set v = 0 where id = 1 returning v")), 0, 3)
    yield Figure("failed statements", s.metric("sql_errors_total"), 0, 0)
    yield Figure("MB that the follower writes to catch up", proc_field(s.nodes.servers[3].pid, "io", "wchar") / MB, 2, 150)


@axis(300_000)
def files(s: Cluster, n: int) -> Figures:
    """N rows move to a node that keeps 20 table files open: a model of one with more files than it may open."""
    s.set("placement.mode", "off")
    s.sql("create table t(id int primary key, pad bytea) with (autovacuum_enabled = false, cached = off)")
    s.sql("select sharddb.split_table('t', 0)")
    s.fill(f"insert into t select g, {noise(100)}", n, 5000)
    s.nodes.start(2)
    with s.measure() as move:
        s.move_all("t", 2)
        s.settle()
    yield Figure("move, bytes written for a row", move.written / n)
    yield Figure("table files over 1 MB after the move", sum(size > MB for size in s.files(2)), 0, 12)

    s.sql("prepare q(int) as select length(pad) from t where id = $1")
    for name, limit in (("all", None), ("20", 128)):
        s.nodes.stop(2)
        s.nodes.start(2, open_files=limit)
        s.settle()
        before = proc_field(s.nodes.servers[2].pid, "io", "rchar")
        for _ in range(300):
            s.sql(f"execute q({random.randint(1, n)})")
        yield Figure(
            f"read by key, {name} files open, kB read",
            (proc_field(s.nodes.servers[2].pid, "io", "rchar") - before) / 300_000,
            3,
            50,
        )


@axis(200, nodes=3)
def ranges(s: Cluster, n: int) -> Figures:
    """N ranges of one row, on three nodes."""
    s.set("placement.mode", "repair")
    s.sql(
        f"create table t(id int primary key) with (cached = off); insert into t select generate_series(1, {n});"
        "select sharddb.transfer_leader(1, 2)"
    )
    with s.measure() as used:
        s.sql(f"select sharddb.split_table('t', g) from generate_series({n}, 1, -1) g")
    yield Figure("split, ms", used.ms / n)

    s.settle()
    yield Figure("idle, ms a second", s.idle(), 3, 150)
    yield Figure("memory, MB", s.memory(), 10)

    with s.measure() as used:
        s.sql("select count(*) from t")
    yield Figure("count(*), ms a range", used.ms / n)

    s.nodes.stop(2, signal.SIGKILL)
    with s.measure() as used:
        wait_for(lambda: s.sql("select count(*) from t"))
    yield Figure("failover, ms a range", used.ms / n)

    with s.measure() as used:
        s.nodes.start(2)
        s.settle()
    yield Figure("restart, ms a range", used.ms / n)

    before = s.metric("meta_requests_total[^ ]*lookup")
    query(connect(s.nodes.servers[2]), "select count(*) from t")
    yield Figure("lookups in meta for the first scan", s.metric("meta_requests_total[^ ]*lookup") - before, 0, 50)


@axis(30)
def spans(s: Cluster, n: int) -> Figures:
    """The same 40 MB in ranges of 1 MB, as part of a colocation group of N tables with two indexes."""
    s.set("placement.window_ms", 3000)
    s.sql("create table t(tenant int primary key, pad bytea)")
    for i in range(n):
        s.sql(f"create table t{i}(tenant int references t, id int, a int, primary key (tenant, id), unique (tenant, a))")
    s.fill(f"insert into t select g, {noise(1000)}", 40_000, 1000)
    with s.measure() as used:
        s.set("range.max_bytes", 1_000_000)
        events = s.settle_placement()
    count = s.number("select count(distinct range_id) from sharddb.ranges")
    yield unbounded("ranges", count)
    yield unbounded("spans", s.number("select count(*) from sharddb.ranges"))
    yield Figure("split, ms", used.ms / count)
    yield Figure("idle, ms a second", s.idle(10), 2, 50)
    yield Figure("/metrics, ms", s.each(lambda _: s.nodes.http(1, "/metrics"), 10).ms, 3, 5)
    yield Figure(
        "the console's count of ranges, ms",
        s.each("select replicas, count(distinct range_id) from sharddb.ranges group by 1", 3).ms,
    )

    with s.measure() as used:
        s.sql("create index on t1(tenant, id, a)")
        steps = s.settle_placement() - events
    yield Figure("index on an empty table, splits and merges", steps, 0, 5)
    yield Figure("index on an empty table, MB written", used.written / MB)

    events += steps
    with s.measure() as used:
        s.sql("create index on t(tenant desc)")
        s.settle_placement()
    regrouped = f"select count(*) from sharddb.events where event_id > {events} and reason like 'colocated%'"
    yield Figure("index with rows, splits and merges", s.number(regrouped), 0, 0)
    yield Figure("index with rows, ms a range", used.ms / count, 10)

    s.restart()
    s.settle()
    yield Figure("after a restart, MB of memory", s.memory(), 2)
