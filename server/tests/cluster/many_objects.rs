//! What is cached, shared or deferred among many ranges, tables, roles and waiters.

use crate::common::{Cluster, eventually, http, rows, value};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// Runs a statement for each number up to `count`, which it names as `%1$s`.
async fn repeat(client: &Client, count: u32, statement: &str) {
    run(client, &format!("DO $$ BEGIN FOR i IN 1..{count} LOOP EXECUTE format('{statement}', i); END LOOP; END $$")).await;
}

async fn ranges_of(client: &Client, index: &str) -> u32 {
    let sql =
        format!("SELECT count(DISTINCT range_id) FROM sharddb.ranges WHERE index_name = '{index}'");
    value(client, &sql).await.parse().expect("a number")
}

#[tokio::test]
async fn an_index_is_aligned_once_it_has_rows() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[crate::placement::PLACES]);
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE TABLE tenants (id int PRIMARY KEY, pad bytea) WITH (cached = off);
         CREATE TABLE notes (tenant int REFERENCES tenants, id int, PRIMARY KEY (tenant, id));
         INSERT INTO tenants SELECT g, (SELECT string_agg(sha256((g || ' ' || i)::bytea), '') FROM generate_series(1, 30) i)
           FROM generate_series(1, 1500) g",
    )
    .await;
    run(&client, "SELECT sharddb.set_setting('range.max_bytes', '300000')").await;
    eventually("the group is split", async || ranges_of(&client, "tenants_pkey").await >= 4).await;
    run(&client, "SELECT sharddb.set_setting('range.max_bytes', '3000000')").await;

    // Placement has seen both indexes by the time that it has aligned one.
    run(&client, "CREATE INDEX empty ON notes (tenant); CREATE INDEX filled ON tenants (id)").await;
    eventually("one index is aligned", async || ranges_of(&client, "filled").await >= 4).await;
    assert!(ranges_of(&client, "empty").await <= 1);
    run(&client, "INSERT INTO notes SELECT id, 1 FROM tenants").await;
    eventually("the other follows", async || ranges_of(&client, "empty").await >= 4).await;

    // Only a query that ignores duplicates gets one row for each range.
    let counts =
        "SELECT (SELECT count(DISTINCT range_id) FROM sharddb.ranges) = count(DISTINCT range_id)
                         AND count(range_id) > count(DISTINCT range_id) FROM sharddb.ranges";
    eventually("the counts agree", async || value(&client, counts).await == "t").await;
}

#[tokio::test]
async fn listings_have_pages_and_scans_prefetch() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "SELECT sharddb.set_setting('placement.mode', 'off')").await;
    run(&client, "CREATE TABLE t (k text PRIMARY KEY) WITH (cached = off)").await;

    // The bounds take more than two pages.
    run(
        &client,
        "SELECT sharddb.split_table('t', g || repeat('x', 20000)) FROM generate_series(10, 69) g",
    )
    .await;
    run(&client, "INSERT INTO t SELECT generate_series(10, 69)").await;
    assert_eq!(
        rows(&client, "SELECT count(*), count(DISTINCT range_id) FROM sharddb.ranges").await,
        [["61", "61"]]
    );

    let proxy = cluster.add(Some("proxy")).await;
    assert_eq!(value(&cluster.client(proxy).await, "SELECT count(*) FROM t").await, "60");
    let mut lookups = 0;
    for node in &cluster.nodes {
        let (_, text) = http(node.http, "GET /metrics", "").expect("metrics");
        let lines = text.lines().filter(|line| {
            line.starts_with("sharddb_meta_requests_total") && line.contains("lookup")
        });
        lookups +=
            lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok()).sum::<u32>();
    }
    assert!((1..45).contains(&lookups), "{lookups} lookups");
}

#[tokio::test]
async fn sizes_agree_however_they_are_asked() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    repeat(
        &client,
        150,
        "CREATE TABLE t%1$s WITH (autovacuum_enabled = off) AS SELECT 1 WHERE %1$s %% 50 = 0",
    )
    .await;

    let filled = "SELECT relname FROM pg_class WHERE relname ~ '^t[0-9]+$' AND pg_table_size(oid) > 0 ORDER BY oid";
    eventually("all are measured", async || {
        rows(&client, filled).await == [["t50"], ["t100"], ["t150"]]
    })
    .await;
    let both = "SELECT pg_table_size('t150'), pg_database_size(current_database())";
    assert_eq!(rows(&client, both).await, [["8192", "24576"]]);
}

#[tokio::test]
async fn many_memberships_follow_grants_and_rollbacks() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (cluster.client(0).await, cluster.client(0).await);
    run(&client, "CREATE ROLE app; CREATE ROLE far").await;
    repeat(&client, 20, "CREATE ROLE r%1$s; GRANT r%1$s TO app").await;
    run(&other, "SET SESSION AUTHORIZATION app").await;

    for (change, here, there) in [
        ("BEGIN; GRANT far TO r7", "t", false),
        ("ROLLBACK", "f", false),
        ("GRANT far TO r7", "t", true),
        ("DROP ROLE r7", "f", false),
    ] {
        run(&client, change).await;
        assert_eq!(
            value(&client, "SELECT pg_has_role('app', 'far', 'USAGE')").await,
            here,
            "{change}"
        );
        assert_eq!(
            other.batch_execute("SET ROLE far; RESET ROLE").await.is_ok(),
            there,
            "{change}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deadlock_is_found_among_many_waiters_and_all_wake() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (holder, rival) = (cluster.client(0).await, cluster.client(proxy).await);
    run(&holder, "CREATE TABLE t ()").await;
    run(&holder, "BEGIN; LOCK t; SELECT pg_advisory_xact_lock(1)").await;

    let mut waiters = Vec::new();
    for at in 0..60 {
        let client = cluster.client([0, proxy][at % 2]).await;
        let sql = [
            "TABLE t",
            "SELECT pg_advisory_xact_lock(1)",
            "SELECT pg_advisory_xact_lock_shared(1)",
        ][at % 3];
        waiters.push(tokio::spawn(async move { run(&client, sql).await }));
    }
    let waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted";
    eventually("all wait", async || value(&rival, waiting).await == "60").await;

    run(&rival, "BEGIN; SELECT pg_advisory_xact_lock(2)").await;
    let (one, other) = tokio::join!(
        holder.batch_execute("SELECT pg_advisory_xact_lock(2); COMMIT"),
        rival.batch_execute("SELECT pg_advisory_xact_lock(1); COMMIT"),
    );
    let codes: Vec<_> =
        [one, other].into_iter().filter_map(|own| own.err()?.code().cloned()).collect();
    assert_eq!(codes, [SqlState::T_R_DEADLOCK_DETECTED]);
    for waiter in waiters {
        waiter.await.expect("it gets its lock");
    }
}
