//! The first copy of a subscription, while the publisher goes on with its work.

use crate::common::{Cluster, connect_to, eventually, value};
use crate::past::run;
use crate::postgres::{Postgres, programs};
use crate::replication::{are_copied, become_equal};
use tokio_postgres::Client;

const TABLES: [&str; 6] = ["t1", "t2", "t3", "t4", "t5", "t6"];

/// A publisher with the publication `p` of [`TABLES`], and a cluster that has them empty.
async fn ends(args: &[&str], nodes: usize) -> (Postgres, Client, Cluster, Client) {
    let server = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), args);
    let source = connect_to(&server.url()).await.expect("connects");
    let cluster = Cluster::start(nodes).await;
    let copy = cluster.client(0).await;

    for table in TABLES {
        let create = format!("CREATE TABLE {table} (id int, v int)");
        run(&copy, &create).await;
        run(&source, &format!("{create}; INSERT INTO {table} SELECT generate_series(1, 100)"))
            .await;
    }
    run(&source, &format!("CREATE PUBLICATION p FOR TABLE {}", TABLES.join(", "))).await;
    (server, source, cluster, copy)
}

async fn subscribe(copy: &Client, server: &Postgres, rest: &str) {
    run(copy, &format!("CREATE SUBSCRIPTION s CONNECTION '{}' PUBLICATION {rest}", server.url()))
        .await;
}

async fn assert_no_errors(copy: &Client) {
    let errors = "SELECT sync_error_count FROM pg_stat_subscription_stats";
    assert_eq!(value(copy, errors).await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_table_holds_up_neither_the_others_nor_the_publisher() {
    let (server, source, cluster, copy) = ends(&[], 3).await;
    let holder = cluster.client(1).await;
    run(&holder, "BEGIN; LOCK t1 IN SHARE MODE").await;
    subscribe(&copy, &server, "p").await;

    // Each row has to arrive once, whether it is before the snapshot of its table or behind it.
    let ready = "SELECT count(*) FROM pg_subscription_rel WHERE srsubstate = 'r'";
    let writes = TABLES.map(|table| format!("INSERT INTO {table} VALUES (0, 0)")).join("; ");
    eventually("the other tables", async || {
        run(&source, &writes).await;
        value(&copy, ready).await == "5"
    })
    .await;

    run(&source, "SET lock_timeout = '60s'; TRUNCATE t2; INSERT INTO t2 VALUES (1, 1)").await;
    run(&holder, "COMMIT").await;
    are_copied(&copy).await;
    become_equal(&source, &copy, &TABLES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_spare_slot_and_privileges_on_columns_are_enough() {
    let (server, source, _cluster, copy) = ends(&["-c", "max_replication_slots=2"], 1).await;
    let grant = format!("GRANT SELECT (id, v) ON {} TO reader", TABLES.join(", "));
    run(&source, &format!("CREATE ROLE reader LOGIN REPLICATION; {grant}")).await;

    let address = format!("host=127.0.0.1 port={} user=reader dbname=postgres", server.port);
    run(&copy, &format!("CREATE SUBSCRIPTION s CONNECTION '{address}' PUBLICATION p")).await;
    are_copied(&copy).await;
    become_equal(&source, &copy, &TABLES).await;
    assert_no_errors(&copy).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_time_limit_of_the_database_does_not_end_a_copy() {
    let (server, source, _cluster, copy) = ends(&[], 1).await;
    run(&source, "INSERT INTO t1 SELECT generate_series(101, 10000)").await;
    run(&copy, "ALTER DATABASE postgres SET transaction_timeout = 1").await;
    subscribe(&copy, &server, "p").await;
    are_copied(&copy).await;
    become_equal(&source, &copy, &TABLES).await;
    assert_no_errors(&copy).await;
}

/// A transaction at the publisher that has an id.
async fn writer(server: &Postgres, sql: &str) -> Client {
    let client = connect_to(&server.url()).await.expect("connects");
    run(&client, &format!("BEGIN; SELECT pg_current_xact_id(); {sql}")).await;
    client
}

/// Returns once somebody waits for this session.
async fn is_awaited(client: &Client, source: &Client) {
    let pid = value(client, "SELECT pg_backend_pid()").await;
    let waiters = format!(
        "SELECT count(*) FROM pg_locks WHERE NOT granted AND {pid} = ANY (pg_blocking_pids(pid))"
    );
    eventually("a waiter", async || value(source, &waiters).await != "0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_changes_between_snapshot_and_lock_arrives_whole() {
    let (server, source, _cluster, copy) = ends(&[], 1).await;
    let parted = "CREATE TABLE root (id int, v int) PARTITION BY LIST (id); CREATE TABLE leaf PARTITION OF root DEFAULT";
    run(&source, &format!("{parted}; INSERT INTO root TABLE t1")).await;
    run(&copy, parted).await;

    for (table, change) in [
        ("t1", "ALTER TABLE t1 ALTER v TYPE bigint"),
        ("t2", "CREATE TABLE new AS TABLE t2; DROP TABLE t2; ALTER TABLE new RENAME TO t2"),
        ("root", "ALTER TABLE root ALTER v TYPE bigint"),
    ] {
        let publish = format!("FOR TABLE {table} WITH (publish_via_partition_root)");
        run(&source, &format!("DROP PUBLICATION p; CREATE PUBLICATION p {publish}")).await;
        subscribe(&copy, &server, "p WITH (enabled = false)").await;

        // A new slot waits twice for the transactions that are open. One that begins later commits behind its snapshot.
        let first = writer(&server, "").await;
        run(&copy, "ALTER SUBSCRIPTION s ENABLE").await;
        is_awaited(&first, &source).await;
        let second = writer(&server, "").await;
        run(&first, "COMMIT").await;
        is_awaited(&second, &source).await;
        let changer = writer(&server, change).await;
        run(&second, "COMMIT").await;
        is_awaited(&changer, &source).await;
        run(&changer, "COMMIT").await;

        are_copied(&copy).await;
        assert_eq!(value(&copy, &format!("SELECT count(*) FROM {table}")).await, "100", "{change}");
        become_equal(&source, &copy, &[table]).await;
        assert_no_errors(&copy).await;
        run(&copy, "DROP SUBSCRIPTION s").await;
    }
}
