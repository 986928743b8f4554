//! Transactions that spill, on three nodes. A low `sharddb.transaction_spill_bytes` makes small tables large, and a low
//! `sharddb.transaction_bytes_max` fails whatever is held in memory all the same.

use crate::common::{Cluster, eventually, value};
use futures::SinkExt;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_postgres::Client;

const LIMITS: &str =
    "SET sharddb.transaction_spill_bytes = '100kB'; SET sharddb.transaction_bytes_max = '1MB'";

/// The number of rows and their sum, by the table and by the index.
const SUMS: &str = "SELECT count(*) || ' ' || sum(n) || ' ' || (SELECT sum(n) FROM (SELECT n FROM t ORDER BY n LIMIT 99999) i) FROM t";

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// The SQLSTATE of a statement that fails.
async fn failure(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.expect_err(sql);
    error.code().map(|code| code.code().to_owned()).unwrap_or_default()
}

/// A table of 20,000 rows in two ranges, all with `n = 1`; and a client with the limits.
async fn filled(cluster: &Cluster) -> Client {
    let client = cluster.client(1).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, n int); CREATE INDEX ON t (n)").await;
    run(&client, "SELECT sharddb.split_table('t', 10000)").await;
    run(&client, LIMITS).await;
    run(&client, "INSERT INTO t SELECT g, 1 FROM generate_series(1, 20000) g").await;
    client
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_cursor_does_not_limit_a_copy() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (-2), (-1)").await;
    run(&client, LIMITS).await;
    run(&client, "BEGIN; DECLARE c CURSOR FOR SELECT id FROM t ORDER BY id FOR UPDATE; FETCH c")
        .await;

    let mut sink = Box::pin(client.copy_in("COPY t FROM STDIN").await.expect("begins"));
    let lines: String = (1..=30_000).map(|id| format!("{id}\n")).collect();
    sink.send(bytes::Bytes::from(lines)).await.expect("sends");
    assert_eq!(sink.as_mut().finish().await.expect("copies"), 30_000);
    assert_eq!(client.execute("MOVE ALL c", &[]).await.expect("moves"), 1);
    run(&client, "COMMIT").await;
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "30002");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_statement_sees_those_before_it_and_changes_a_row_once() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (filled(&cluster).await, cluster.client(2).await);

    run(&client, "BEGIN").await;
    for (sql, rows, sum) in [
        ("UPDATE t SET n = n + 1", 20_000, 40_000),
        ("UPDATE t SET n = n + 1 WHERE n >= 2", 20_000, 60_000),
        (
            "UPDATE t SET n = t.n + o.n FROM t o, generate_series(1, 2) WHERE o.id = 20001 - t.id",
            20_000,
            120_000,
        ),
        ("DELETE FROM t WHERE id % 2 = 0", 10_000, 60_000),
        ("INSERT INTO t SELECT id + 1, 1 FROM t", 20_000, 70_000),
        (
            "DO $$ BEGIN FOR i IN 1..8000 LOOP UPDATE t SET n = n + 1 WHERE id = i; END LOOP; END $$",
            20_000,
            78_000,
        ),
    ] {
        run(&client, sql).await;
        assert_eq!(value(&client, SUMS).await, format!("{rows} {sum} {sum}"), "{sql}");
        assert_eq!(value(&other, SUMS).await, "20000 20000 20000", "{sql}");
    }

    // What is written under a savepoint can be taken back.
    run(&client, "SAVEPOINT s; UPDATE t SET n = 0").await;
    run(&client, "ROLLBACK TO s; DELETE FROM t WHERE id < 100").await;
    assert_eq!(failure(&client, "INSERT INTO t VALUES (20000, 0)").await, "23505");
    run(&client, "ROLLBACK TO s; COMMIT").await;
    assert_eq!(value(&other, SUMS).await, "20000 78000 78000");

    assert_eq!(failure(&client, "UPDATE t SET n = 1 / (20000 - id)").await, "22012");
    let twice = "INSERT INTO t SELECT 30000 + g % 19999, 1 FROM generate_series(1, 20000) g";
    assert_eq!(failure(&client, twice).await, "23505");
    assert_eq!(other.execute("UPDATE t SET n = n - 1", &[]).await.expect("updates"), 20_000);
    assert_eq!(value(&client, SUMS).await, "20000 58000 58000");

    for sql in [
        "UPDATE t SET n = 1 RETURNING 7",
        "UPDATE t SET n = 2 RETURNING id",
        "INSERT INTO t SELECT -id, n FROM t RETURNING 7",
        "DELETE FROM t WHERE id < 0 RETURNING 7",
    ] {
        assert_eq!(client.query(sql, &[]).await.expect(sql).len(), 20_000, "{sql}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_partitions_and_triggers_spill_too() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(
        &client,
        "CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY HASH (id);
         CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
         CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1);
         CREATE TABLE plain (id int PRIMARY KEY, n int);
         CREATE FUNCTION twice() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.n := NEW.n * 2; RETURN NEW; END $$;
         CREATE TRIGGER twice BEFORE UPDATE ON plain FOR EACH ROW EXECUTE FUNCTION twice()",
    )
    .await;
    run(&client, LIMITS).await;

    run(&client, "BEGIN").await;
    let mut sink = Box::pin(client.copy_in("COPY plain FROM STDIN").await.expect("begins"));
    let lines: String = (1..=20_000).map(|id| format!("{id}\t1\n")).collect();
    sink.send(bytes::Bytes::from(lines)).await.expect("sends");
    assert_eq!(sink.as_mut().finish().await.expect("copies"), 20_000);
    for sql in [
        "UPDATE plain SET n = n + 1",
        "INSERT INTO t SELECT * FROM plain",
        "UPDATE t SET n = n + 1",
        "UPDATE t0 SET n = n + (SELECT n FROM plain WHERE id = t0.id)",
        "UPDATE t1 SET n = n + 4",
    ] {
        run(&client, sql).await;
    }
    run(&client, "COMMIT").await;
    assert_eq!(value(&cluster.client(0).await, SUMS).await, "20000 180000 180000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_writers_and_readers_lose_nothing_and_starve_no_commit() {
    let cluster = Cluster::start(3).await;
    let (client, writer, reader) =
        (filled(&cluster).await, cluster.client(0).await, cluster.client(2).await);
    run(&client, "CREATE TABLE wide (id int PRIMARY KEY, n int); INSERT INTO wide VALUES (1, 0)")
        .await;
    let is_done = AtomicBool::new(false);

    let large = async {
        run(&client, "BEGIN; UPDATE t SET n = n + 1; COMMIT").await;
        run(
            &client,
            "BEGIN; UPDATE t SET n = t.n + 1 FROM generate_series(1, 20000) g WHERE id = g; COMMIT",
        )
        .await;
        let rows =
            "INSERT INTO wide SELECT g, (SELECT count(*) FROM t0) FROM generate_series(2, 20000) g";
        run(&client, "CREATE TABLE t0 (a int)").await;
        run(&client, &format!("BEGIN ISOLATION LEVEL SERIALIZABLE; {rows}; COMMIT")).await;
        is_done.store(true, Ordering::Relaxed);
    };
    let small = async {
        let mut count = 0;
        while !is_done.load(Ordering::Relaxed) {
            run(
                &writer,
                &format!("UPDATE t SET n = n + 10 WHERE id = {}", count * 7919 % 20_000 + 1),
            )
            .await;
            count += 1;
        }
        count
    };
    let reads = async {
        while !is_done.load(Ordering::Relaxed) {
            let ends = "SELECT count(DISTINCT n % 10) FROM t WHERE id IN (1, 9999, 20000)";
            assert_eq!(value(&reader, ends).await, "1");
            assert_ne!(
                value(&reader, "SELECT count(*) FROM wide WHERE id IN (2, 20000)").await,
                "1"
            );
        }
    };
    let ((), count, ()) = tokio::join!(large, small, reads);

    let sum = 60_000 + 10 * count;
    assert_eq!(value(&reader, SUMS).await, format!("20000 {sum} {sum}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_coordinator_leaves_all_of_a_transaction_or_nothing() {
    let mut cluster = Cluster::start(3).await;
    let (client, other) = (filled(&cluster).await, cluster.client(0).await);

    // The first one is committed but not resolved, the second is open.
    run(&client, "UPDATE t SET n = 2").await;
    run(&client, "BEGIN; UPDATE t SET n = 5 WHERE id > 15000").await;
    cluster.kill(1);

    let update = async || other.execute("UPDATE t SET n = n + 1", &[]).await.is_ok();
    eventually("the others have a leader", async || {
        other.batch_execute("SELECT max(id), min(id) FROM t").await.is_ok()
    })
    .await;
    assert!(update().await);
    assert_eq!(value(&other, SUMS).await, "20000 60000 60000");
}

/// A node that does not lead draws beside the check of the parents, which is before the last rows spill.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_spilled_insert_with_a_foreign_key_keeps_its_last_rows() {
    let cluster = Cluster::start(3).await;
    for node in 0..3 {
        let client = cluster.client(node).await;
        for statement in [
            "SET sharddb.transaction_spill_bytes = 1",
            "DROP TABLE IF EXISTS line, t",
            "CREATE TABLE t (id int PRIMARY KEY)",
            "INSERT INTO t SELECT generate_series(1, 600)",
            "CREATE TABLE line (t bigint REFERENCES t, n int, code text, PRIMARY KEY (t, n))",
            "INSERT INTO line SELECT 1 + g / 4, g, 'c0' || 300 + g % 9 FROM generate_series(1, 80) g",
        ] {
            client.batch_execute(statement).await.expect(statement);
        }
        assert_eq!(value(&client, "SELECT count(*) FROM line").await, "80");
    }
}

/// Upserts so many rows under a savepoint, of which half are there. Then it updates them all in many statements, and
/// takes that back.
async fn upsert_under_a_savepoint(client: &Client, rows: u64) {
    let upsert = |from: u64, to: u64| {
        format!(
            "INSERT INTO t SELECT g, 1, md5(g::text) FROM generate_series({from}, {to}) g
             ON CONFLICT (id) DO UPDATE SET n = t.n + 1"
        )
    };
    let half = rows / 2;
    run(client, "CREATE TABLE t (id int PRIMARY KEY, n int, note text); CREATE INDEX ON t (n)")
        .await;
    run(
        client,
        &format!("INSERT INTO t SELECT 2 * g, 1, md5(g::text) FROM generate_series(1, {half}) g"),
    )
    .await;

    run(client, "BEGIN; SAVEPOINT kept").await;
    assert_eq!(client.execute(&upsert(1, rows), &[]).await.expect("upserts"), rows);
    run(client, "SAVEPOINT undone").await;
    for first in (1..rows).step_by(1_000) {
        run(client, &format!("SAVEPOINT one; {}; RELEASE one", upsert(first, first + 999))).await;
    }
    assert_eq!(value(client, "SELECT sum(n) FROM t").await, (5 * half).to_string());
    run(client, "ROLLBACK TO undone; COMMIT").await;

    let by_table = value(client, "SELECT count(note) || ' ' || sum(n) FROM t").await;
    assert_eq!(by_table, format!("{rows} {}", 3 * half));
    run(client, "SET enable_seqscan = off").await;
    for (n, count) in [(1, half), (2, half), (3, 0)] {
        assert_eq!(
            value(client, &format!("SELECT count(*) FROM t WHERE n = {n}")).await,
            count.to_string()
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upserts_spill_under_a_savepoint() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(&client, LIMITS).await;
    upsert_under_a_savepoint(&client, 8_000).await;
}

#[tokio::test]
#[ignore = "takes minutes: make large-upsert"]
async fn millions_of_upserts_fit_a_small_node() {
    const BUDGET: u64 = 750_000_000;
    let rows = std::env::var("ROWS").map_or(5_000_000, |rows| rows.parse().expect("a number"));
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_MEMORY_BYTES", &BUDGET.to_string())]);
    upsert_under_a_savepoint(&cluster.client(0).await, u64::next_multiple_of(rows, 1_000)).await;

    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.nodes[0].pid()))
        .expect("a status");
    let peak =
        status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next());
    let peak = peak.and_then(|kib| kib.parse::<u64>().ok()).expect("a peak") << 10;
    println!("{rows} rows: at most {} MB were resident", peak / 1_000_000);
    assert!(peak <= BUDGET);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_that_has_spilled_runs_again_and_is_prepared() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(1).await, cluster.client(2).await);
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, n int); CREATE INDEX ON t (n); INSERT INTO t VALUES (0, 0)").await;
    run(&client, LIMITS).await;
    let pid = value(&client, "SELECT pg_backend_pid()").await;
    run(&other, "BEGIN; UPDATE t SET n = 10").await;

    // The join finds row 0 changed when the inserts have spilled.
    let large = "BEGIN; INSERT INTO t VALUES (1, 100); SAVEPOINT s;
        WITH new AS (INSERT INTO t SELECT g, 1 FROM generate_series(1, 3000) g ON CONFLICT (id) DO UPDATE SET n = t.n + 1 RETURNING id)
        UPDATE t SET n = n + 1 FROM (SELECT min(id) FROM new) m WHERE id < min";
    let commit = async {
        let blockers = format!("SELECT cardinality(pg_blocking_pids({pid}))");
        eventually("it waits", async || value(&other, &blockers).await == "1").await;
        run(&other, "COMMIT").await;
    };
    tokio::join!(run(&client, large), commit);

    run(&client, "SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; PREPARE TRANSACTION 'p'").await;
    run(&other, "COMMIT PREPARED 'p'").await;
    assert_eq!(value(&other, SUMS).await, "3001 3111 3111");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_updates_and_deletes_run_at_the_shards() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (filled(&cluster).await, cluster.client(2).await);
    run(&client, "ALTER TABLE t ADD CHECK (n < 10)").await;
    assert_eq!(failure(&client, "UPDATE t SET n = n + id / 20000 * 9").await, "23514");

    for (sql, written, sums) in [
        ("UPDATE t SET n = n + 1", Some("20000"), "20000 40000 40000"),
        ("UPDATE t SET n = n + 1 WHERE id % 2000 = 0", None, "20000 40010 40010"),
        ("DELETE FROM t WHERE id > 500", Some("19500"), "500 1000 1000"),
        ("UPDATE t SET n = n + 1 + (random() * 0)::int", None, "500 1500 1500"),
    ] {
        let lines = client.query(&format!("EXPLAIN ANALYZE {sql}"), &[]).await.expect(sql);
        let mut lines = lines.iter().map(|line| line.get::<_, &str>(0).trim());
        assert_eq!(
            lines.find_map(|line| line.strip_prefix("Rows Written on Shards: ")),
            written,
            "{sql}"
        );
        assert_eq!(value(&other, SUMS).await, sums, "{sql}");
    }
}
