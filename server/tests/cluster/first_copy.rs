//! The first copy of a subscription, while the publisher goes on with its work.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::http::metric;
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

/// Two tables that refer to each other, and the publication `large` of 20,000 rows in each. No index gets its keys in order.
async fn large_tables(source: &Client, copy: &Client) {
    let tables = "CREATE TABLE a (id int PRIMARY KEY, other int, v text UNIQUE);
        CREATE TABLE b (id int PRIMARY KEY, other int REFERENCES a, v text UNIQUE)";
    let fill = "INSERT INTO a SELECT g * 7919 % 20011, g * 7919 % 20011, repeat(md5(g::text), 4) FROM generate_series(1, 20000) g;
        INSERT INTO b TABLE a; CREATE PUBLICATION large FOR TABLE a, b";
    let key = "ALTER TABLE a ADD FOREIGN KEY (other) REFERENCES b";
    run(source, &format!("{tables}; {fill}; {key}")).await;
    run(copy, &format!("{tables}; {key}")).await;
}

/// The subscription that `sharddb import` would make.
async fn import(copy: &Client, server: &Postgres) {
    let name = "sharddb_import_1";
    run(
        copy,
        &format!("CREATE SUBSCRIPTION {name} CONNECTION '{}' PUBLICATION large", server.url()),
    )
    .await;
}

const READY: &str = "SELECT string_agg(srrelid::regclass::text, '') FROM pg_subscription_rel WHERE srsubstate = 'r'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_ingests_its_rows_beside_a_reader_and_may_be_stopped() {
    let (server, source, cluster, copy) = ends(&[], 1).await;
    large_tables(&source, &copy).await;
    let ingested = || metric(cluster.nodes[0].http, "sharddb_storage_ingested_keys_total") as u64;
    let reader = cluster.client(0).await;
    run(&reader, "BEGIN; TABLE a").await;
    import(&copy, &server).await;

    // Only the commit waits for the reader. The last block of an index may be too short for a file.
    is_awaited(&reader, &copy).await;
    eventually("the other table", async || rows(&copy, READY).await == [["b"]]).await;
    assert!((72_000..=80_000).contains(&ingested()), "{}", ingested());
    assert_eq!(value(&reader, "SELECT count(*) FROM a").await, "0");

    run(&copy, "ALTER SUBSCRIPTION sharddb_import_1 DISABLE").await;
    let locks = "SELECT count(*) FROM pg_locks WHERE relation = 'a'::regclass AND mode LIKE '%ExclusiveLock'";
    eventually("the end of the copy", async || value(&copy, locks).await == "0").await;
    run(&reader, "COMMIT").await;
    assert_eq!(value(&copy, "SELECT count(*) FROM a").await, "0");
    assert_eq!(value(&copy, READY).await, "b");

    run(&source, "UPDATE a SET v = id WHERE id < 100; UPDATE b SET v = id WHERE id < 100").await;
    run(&copy, "ALTER SUBSCRIPTION sharddb_import_1 ENABLE").await;
    are_copied(&copy).await;
    become_equal(&source, &copy, &["a", "b"]).await;
    assert_no_errors(&copy).await;
    assert_eq!(value(&copy, "SELECT count(*) FROM sharddb.check()").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_keeps_the_rows_that_a_table_has_and_feeds_a_slot() {
    let (server, source, _cluster, copy) = ends(&[], 3).await;
    large_tables(&source, &copy).await;
    run(&copy, "INSERT INTO a VALUES (-1, NULL, 'own')").await;
    run(&copy, "SELECT pg_create_logical_replication_slot('onward', 'test_decoding')").await;
    import(&copy, &server).await;

    are_copied(&copy).await;
    become_equal(&source, &copy, &["b"]).await;
    assert_eq!(rows(&copy, "SELECT count(*), min(id) FROM a").await, [["20001", "-1"]]);
    assert_no_errors(&copy).await;

    let changes = "SELECT left(data, 22), count(*) FROM pg_logical_slot_peek_changes('onward', NULL, NULL) \
        WHERE data LIKE 'table %' GROUP BY 1 ORDER BY 1";
    assert_eq!(
        rows(&copy, changes).await,
        [["table public.a: INSERT", "20000"], ["table public.b: INSERT", "20000"]]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_subscription_does_not_wait_for_readers_or_writers() {
    let (server, source, cluster, copy) = ends(&[], 1).await;
    large_tables(&source, &copy).await;
    let writer = cluster.client(0).await;
    run(&writer, "BEGIN; TABLE b; INSERT INTO a VALUES (-1, NULL, 'own')").await;
    subscribe(&copy, &server, "large").await;

    are_copied(&copy).await;
    run(&writer, "COMMIT").await;
    assert_eq!(value(&copy, "SELECT count(*) FROM a").await, "20001");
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
