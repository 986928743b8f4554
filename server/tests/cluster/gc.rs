//! Superseded versions are collected, but for those that an open snapshot still reads.

use crate::common::{Cluster, eventually, value};
use std::time::{Duration, Instant};
use tokio_postgres::Client;

const UPDATES: u64 = 300;

/// Versions of all rows of all ranges on a node.
async fn versions(client: &Client, node: usize) -> u64 {
    let sql = format!("SELECT sharddb.count_versions(range_id, {node}) FROM sharddb.ranges");
    let rows = client.query(&sql, &[]).await.expect("counts");
    rows.iter().map(|row| row.get::<_, i64>(0) as u64).sum()
}

async fn update(client: &Client, times: u64) {
    for _ in 0..times {
        client.simple_query("UPDATE t SET n = n + 1 WHERE id = 1").await.expect("update");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn versions_go_once_no_snapshot_reads_them() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE t (id int8 PRIMARY KEY, n int8 NOT NULL)",
        "INSERT INTO t VALUES (1, 0), (2, 0)",
        "SELECT sharddb.set_setting('gc.retention_ms', '1000')",
    ] {
        client.simple_query(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
    }
    update(&client, UPDATES).await;
    eventually("versions that are not read go, on every node", async || {
        // The last versions are collected once time has advanced.
        update(&client, 1).await;
        let mut most = 0;
        for node in 1..=3 {
            most = most.max(versions(&client, node).await);
        }
        most < UPDATES
    })
    .await;

    let reader = cluster.client(1).await;
    reader.simple_query("BEGIN ISOLATION LEVEL REPEATABLE READ").await.expect("begin");
    let read = "SELECT n FROM t WHERE id = 1";
    let old = value(&reader, read).await;
    let begun = Instant::now();
    let (mut highest, mut written) = (0, 0);
    while begun.elapsed() < Duration::from_secs(8) || written <= UPDATES {
        written += UPDATES / 10;
        update(&client, UPDATES / 10).await;
        highest = highest.max(versions(&client, 1).await);
        assert_eq!(value(&reader, read).await, old, "the snapshot has lost what it reads");
    }
    assert!(highest > UPDATES, "the snapshot holds back nothing: {highest} versions");
    let sum = value(&reader, "SELECT sum(n) FROM t").await;
    assert_eq!(sum, old, "a scan of the old snapshot");
    reader.simple_query("COMMIT").await.expect("commit");
    eventually("versions go once the snapshot is not read any more", async || {
        update(&client, 1).await;
        versions(&client, 1).await < UPDATES
    })
    .await;
    let newest = value(&client, read).await;
    assert_ne!(newest, old);
    assert_eq!(value(&cluster.client(2).await, read).await, newest);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_are_validated() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for (sql, code) in [
        ("SELECT sharddb.set_setting('catalog.version', '1')", "42704"),
        ("SELECT sharddb.set_setting('gc.retention_ms', 'soon')", "22023"),
        ("SELECT sharddb.set_setting('gc.retention_ms', '-1')", "22023"),
    ] {
        let error = client.simple_query(sql).await.expect_err(sql);
        assert_eq!(error.code().map(|c| c.code()), Some(code), "{sql}");
    }
    let shown = "SELECT value FROM sharddb.settings WHERE name = 'gc.retention_ms'";
    client
        .simple_query("SELECT sharddb.set_setting('gc.retention_ms', '1.5min')")
        .await
        .expect("set");
    assert_eq!(value(&client, shown).await, "90000");
    client
        .simple_query("SELECT sharddb.set_setting('gc.retention_ms', 'default')")
        .await
        .expect("reset");
    assert_eq!(value(&client, &format!("{shown} AND NOT is_set")).await, "3600000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_table_is_collected_by_probes_by_keys_and_by_vacuum() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE t (id int PRIMARY KEY, pad bytea) WITH (autovacuum_enabled = false)",
        "INSERT INTO t SELECT g, substr(noise, g * 201 % 60000 + 1, 200)
         FROM generate_series(1, 60000) g, (SELECT string_agg(sha256(int4send(i)), '') noise FROM generate_series(1, 2000) i) n",
        "DELETE FROM t WHERE id % 2 = 0",
    ] {
        crate::past::run(&client, sql).await;
    }

    // The new leader has no notes.
    cluster.roll(0, &[]).await;
    let client = cluster.client(0).await;
    for (change, repeated, rows) in [
        ("SELECT sharddb.set_setting('gc.retention_ms', '0')", "SELECT", 30_000),
        ("DELETE FROM t WHERE id % 200 = 1", "SELECT", 29_700),
        ("DELETE FROM t WHERE id % 200 BETWEEN 2 AND 31", "VACUUM t", 25_200),
    ] {
        crate::past::run(&client, change).await;
        eventually(change, async || {
            crate::past::run(&client, repeated).await;
            tokio::time::sleep(Duration::from_millis(500)).await;

            // The catalog has some rows too.
            (rows..rows + 200).contains(&versions(&client, 1).await)
        })
        .await;
    }
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "25200");
}

/// Across ranges a key takes an intent and a tombstone, and its collection no write of its own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_key_is_written_twice() {
    const KEYS: f64 = 2.0 * 20_000.0;
    let cluster = Cluster::start(1).await;
    let (client, http) = (cluster.client(0).await, cluster.nodes[0].http);
    for sql in [
        "SELECT sharddb.set_setting('placement.mode', 'off')",
        "CREATE TABLE t (id int PRIMARY KEY, n int) WITH (autovacuum_enabled = false)",
        "INSERT INTO t SELECT g, -g FROM generate_series(1, 20001) g",
        "CREATE INDEX ON t (n)",
        "SELECT sharddb.split_table('t', 10000)",
    ] {
        crate::past::run(&client, sql).await;
    }
    let written = || crate::http::metric(http, "sharddb_storage_writes_total");
    let is_resolved = async || {
        let sql = "SELECT sum(sharddb.count_intents(range_id, 1)) FROM sharddb.ranges";
        value(&client, sql).await == "0"
    };
    eventually("the rows are resolved", is_resolved).await;

    let before = written();
    for last in 1..=10 {
        let delete = format!("DELETE FROM t WHERE id <= {}", last * 2000);
        crate::past::run(&client, &delete).await;
    }
    eventually("the deletions are resolved", is_resolved).await;
    let deleted = written();
    assert!(deleted - before < 2.3 * KEYS, "{} writes", deleted - before);

    crate::past::run(&client, "SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    eventually("the versions are collected", async || {
        crate::past::run(&client, "BEGIN; SELECT min(id) FROM t; COMMIT").await;
        tokio::time::sleep(Duration::from_millis(500)).await;
        versions(&client, 1).await < 1_000
    })
    .await;
    assert!(written() - deleted < 0.3 * KEYS, "{} writes", written() - deleted);
    assert_eq!(value(&client, "SELECT sum(n) FROM t").await, "-20001");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_commit_is_cut_only_beside_short_ones() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (cluster.client(0).await, cluster.client(0).await);
    let setup = "SELECT sharddb.set_setting('placement.mode', 'off'); CREATE TABLE t (n int)";
    crate::past::run(&client, setup).await;
    crate::past::run(&client, "INSERT INTO t VALUES (0)").await;

    let prewrites_beside = async |beside: &str| {
        let count = async || {
            let (name, label) = ("sharddb_range_requests_total", "operation=\"prewrite\"");
            counter(cluster.nodes[0].http, name, label).await
        };
        crate::past::run(&client, "BEGIN; INSERT INTO t SELECT generate_series(1, 5000)").await;
        let before = count().await;
        crate::past::run(&other, beside).await;
        crate::past::run(&client, "COMMIT").await;
        count().await - before
    };

    // The leader expects another short commit for a second. On a busy machine the large one may come later.
    assert_eq!(prewrites_beside("SELECT pg_sleep(1.1)").await, 0);
    let is_cut = async || prewrites_beside("INSERT INTO t VALUES (0)").await == 10;
    eventually("a commit beside a short one is cut", is_cut).await;
}

/// A range without writes is not collected again: that would keep idle ranges awake.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_range_is_not_collected_again_and_again() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE t (id int8 PRIMARY KEY, n int8 NOT NULL)",
        "SELECT sharddb.set_setting('gc.retention_ms', '0')",
        "INSERT INTO t VALUES (1, 0)",
    ] {
        client.simple_query(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
    }
    let http = cluster.nodes[0].http;
    let collections = async || {
        // The oracle's time advances only when timestamps are drawn.
        client.simple_query("BEGIN; SELECT n FROM t; COMMIT").await.expect("read");
        counter(http, "sharddb_range_requests_total", "operation=\"gc\"").await
    };
    eventually("the last write is followed by a collection", async || collections().await > 0)
        .await;
    let mut last = collections().await;
    eventually("collections cease", async || {
        tokio::time::sleep(Duration::from_secs(4)).await;
        let now = collections().await;
        std::mem::replace(&mut last, now) == now
    })
    .await;
}

/// A counter of `/metrics`, by name and one label.
pub(crate) async fn counter(port: u16, name: &str, label: &str) -> u64 {
    let text = crate::http::ask(port, "GET /metrics", "").1;
    let line = text.lines().find(|line| line.starts_with(name) && line.contains(label));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).unwrap_or(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_and_a_slot_hold_back_their_own_databases() {
    use crate::past::{failure, moment, run};

    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    let connect = async |name: &str| {
        let url = cluster.url(0);
        let url = format!("{}/{name}", url.rsplit_once('/').expect("a database").0);
        crate::common::connect_to(&url).await.expect("connects")
    };

    let mut sessions = Vec::new();
    for name in ["held", "fed", "free"] {
        run(&admin, &format!("CREATE DATABASE {name}")).await;
        let session = connect(name).await;
        run(&session, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
            .await;
        run(&session, "CREATE PUBLICATION p FOR TABLE t").await;
        sessions.push(session);
    }

    let [read, fed, free] = &sessions[..] else { unreachable!() };
    run(read, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t").await;
    run(fed, "SELECT pg_create_logical_replication_slot('unused', 'pgoutput')").await;
    let then = moment(&admin).await;
    update(&connect("held").await, 3).await;
    update(fed, 3).await;
    update(free, UPDATES).await;
    let before = versions(&admin, 1).await;

    run(&admin, "SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    eventually("the third database is collected", async || {
        versions(&admin, 1).await < before - UPDATES / 2
    })
    .await;

    let past = format!("SELECT n FROM sharddb.as_of(NULL::t, '{then}')");
    assert_eq!(failure(free, &past).await, "72000");
    assert_eq!([value(fed, &past).await, value(read, "SELECT n FROM t").await], ["0", "0"]);
    let changes = "SELECT count(*) FROM pg_logical_slot_peek_binary_changes('unused', NULL, NULL,
        'proto_version', '1', 'publication_names', 'p') WHERE get_byte(data, 0) = ascii('U')";
    assert_eq!(value(fed, changes).await, "3");
}
