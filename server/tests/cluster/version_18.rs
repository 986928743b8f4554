//! `sharddb.postgres_version`: sessions of both versions share a database.

mod replication;
mod roles;
pub(crate) mod tools;

use crate::backup::in_database;
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::{failure, run};
use tokio_postgres::Client;

const MAJOR: &str = "SELECT current_setting('server_version_num')::int / 10000";

/// The URL of a session that asks for a version.
fn in_version(url: &str, version: u32) -> String {
    format!("{url}?options=-csharddb.postgres_version%3D{version}")
}

async fn open(url: &str) -> Client {
    connect_to(url).await.expect("connects")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_version_is_chosen_at_login() {
    let cluster = Cluster::start(1).await;
    let (url, first) = (cluster.url(0), cluster.client(0).await);
    assert_eq!(failure(&first, "SET sharddb.postgres_version = 18").await, "55P02");
    assert_eq!(failure(&first, "ALTER SYSTEM SET sharddb.postgres_version = 17").await, "22023");

    run(&first, "ALTER SYSTEM SET sharddb.postgres_version = 18").await;
    assert_eq!(value(&first, "SELECT pg_reload_conf()").await, "t");
    assert_eq!(
        failure(&first, "SET LOCAL ROLE pg_monitor; SELECT pg_reload_conf()").await,
        "42501"
    );
    let second = open(&url).await;
    run(&first, "ALTER DATABASE postgres SET sharddb.postgres_version = 15").await;
    run(&second, "DISCARD ALL").await;
    let (third, fourth) = (open(&url).await, open(&in_version(&url, 18)).await);
    for (client, major) in [(&first, "15"), (&second, "18"), (&third, "15"), (&fourth, "18")] {
        assert_eq!(value(client, MAJOR).await, major);
    }

    // Only the scanned index has a time.
    run(&second, "CREATE TABLE t (a int PRIMARY KEY, b int UNIQUE); INSERT INTO t VALUES (1, 1)")
        .await;
    let then = value(&second, "SELECT now() FROM t WHERE a = 1").await;
    let scanned = "SELECT indexrelname, last_idx_scan FROM pg_stat_user_indexes WHERE last_idx_scan IS NOT NULL";
    assert_eq!(rows(&second, scanned).await, [["t_pkey", then.as_str()]]);
}

/// Stored queries and rows that rest on a column which only one version has.
fn definitions(column: &str) -> String {
    format!(
        "CREATE SCHEMA \"Of {column}\"; SET search_path = \"Of {column}\";
         CREATE VIEW v AS SELECT * FROM pg_database WHERE oid = 5;
         CREATE MATERIALIZED VIEW m AS SELECT {column}, datname FROM pg_database WHERE oid = 5;
         CREATE FUNCTION f() RETURNS name BEGIN ATOMIC SELECT 1; SELECT datname FROM pg_database WHERE {column} IS NULL AND oid = 5; END;
         CREATE TABLE t AS SELECT c FROM pg_class c WHERE oid = 1259"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stored_queries_keep_their_version_and_plans_are_not_shared() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let url = |node: usize, database: &str| in_database(&cluster.url(node), database);
    let admin = cluster.client(0).await;
    run(&admin, "CREATE DATABASE shop").await;
    run(&open(&url(0, "shop")).await, &definitions("daticulocale")).await;
    run(&admin, "ALTER DATABASE shop SET sharddb.postgres_version = 18").await;
    run(&open(&url(1, "shop")).await, &definitions("datlocale")).await;

    let place = format!("file://{}/backup", dir.path().display());
    run(&admin, &format!("SELECT sharddb.backup('{place}')")).await;
    run(
        &admin,
        &format!("SELECT sharddb.restore('{place}', database => 'shop', new_name => 'copy')"),
    )
    .await;
    assert_eq!(value(&open(&url(2, "copy")).await, MAJOR).await, "18");

    for (version, width) in [(15, 33), (18, 34), (15, 33)] {
        let client = open(&in_version(&url(2, "copy"), version)).await;
        run(&client, "SET sharddb.delegation = always").await;
        for column in ["daticulocale", "datlocale"] {
            run(
                &client,
                &format!("SET search_path = \"Of {column}\"; REFRESH MATERIALIZED VIEW m"),
            )
            .await;
            let query = format!(
                "SELECT v.datconnlimit, m.datname, f(), (c).relnatts > 30 FROM v, m, t WHERE v.{column} IS NULL"
            );
            assert_eq!(rows(&client, &query).await, [["-1", "postgres", "postgres", "t"]]);
            assert!(value(&client, "SELECT pg_get_viewdef('v')").await.contains(column));

            let all =
                client.query("SELECT * FROM pg_class WHERE oid = 1259", &[]).await.expect("reads");
            assert_eq!(all[0].len(), width);
            assert_eq!(
                value(&client, "SELECT substr(version(), 12, 2) FROM m").await,
                version.to_string()
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_definition_keeps_the_answers_of_its_version() {
    let cluster = Cluster::start(1).await;
    let (old, new) = (cluster.client(0).await, open(&in_version(&cluster.url(0), 18)).await);
    let column = "bool GENERATED ALWAYS AS (a ^ 20 > 0) STORED";
    run(
        &old,
        &format!(
            "CREATE TABLE t (a numeric, of_15 {column}); CREATE INDEX ON t (a) WHERE a ^ 20 > 0"
        ),
    )
    .await;
    run(&new, &format!("ALTER TABLE t ADD of_18 {column}; CREATE INDEX ON t ((a ^ 20))")).await;
    run(&new, "CREATE VIEW v AS SELECT of_15, of_18, a ^ 20 > 0 FROM t").await;

    for (client, count) in [(&old, "0"), (&new, "2")] {
        run(client, "INSERT INTO t VALUES (0.1); SET enable_seqscan = off").await;
        assert_eq!(rows(client, "SELECT DISTINCT * FROM v").await, [["f", "t", "t"]]);
        assert_eq!(value(client, "SELECT count(*) FROM t WHERE a ^ 20 > 0").await, count);
        assert_eq!(value(client, "SELECT count(*) FROM sharddb.check('t')").await, "0");
    }
}
