//! DDL on tables in use: interrupted, in each other's way, seen by a node that was cut off.

use crate::common::{Cluster, PATIENCE, eventually, rows, value};
use crate::http::ask;
use rustix::process::Signal;
use std::time::{Duration, Instant};
use tokio_postgres::Client;

async fn run(client: &Client, sql: &str) {
    let done = tokio::time::timeout(PATIENCE, client.batch_execute(sql)).await;
    done.unwrap_or_else(|_| panic!("{sql}: hangs")).unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

async fn failure(client: &Client, sql: &str) -> String {
    let done = tokio::time::timeout(PATIENCE, client.batch_execute(sql)).await;
    let error = done.unwrap_or_else(|_| panic!("{sql}: hangs")).expect_err(sql);
    error.code().map_or_else(|| format!("{error:?}"), |code| code.code().to_owned())
}

/// Keys of a table in the store, those of one index or all.
async fn keys(cluster: &Cluster, client: &Client, table: &str) -> usize {
    let oid = value(client, &format!("SELECT '{table}'::regclass::oid::int8")).await;
    let oid: u32 = oid.parse().expect("a number");
    let (start, end) = (format!("08{oid:08x}"), format!("08{:08x}", oid + 1));
    let head = format!("GET /debug/export?start={start}&end={end}");
    let (status, rows) = ask(cluster.nodes[0].http, &head, "");
    assert_eq!(status, 200);
    rows.lines().count() - 1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_dropped_or_rolled_back_is_deleted_even_after_a_crash() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "SELECT sharddb.set_setting('gc.retention_ms', '1000')").await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, a int, b int)").await;
    // Fewer entries would go with the transaction, and its rollback would leave none of them.
    run(&client, "INSERT INTO t SELECT g, g, g FROM generate_series(1, 5000) g").await;
    run(&client, "CREATE INDEX t_a ON t (a)").await;
    assert_eq!(keys(&cluster, &client, "t").await, 10_000);
    run(&client, "BEGIN; CREATE INDEX t_b ON t (b); ROLLBACK").await;
    assert_eq!(keys(&cluster, &client, "t").await, 15_000, "they are there for a while");
    run(&client, "DROP INDEX t_a").await;
    cluster.kill(0);
    cluster.restart(0);
    let client = cluster.client(0).await;
    let begun = Instant::now();
    while keys(&cluster, &client, "t").await > 5000 {
        assert!(begun.elapsed() < PATIENCE, "they are not deleted");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "5000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_build_that_is_killed_leaves_neither_fence_nor_entries() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, a int)").await;
    run(&client, "INSERT INTO t SELECT g, g FROM generate_series(1, 50000) g").await;
    let builder = cluster.client(0).await;
    // The build is done, its transaction is not.
    run(&builder, "BEGIN; CREATE UNIQUE INDEX t_a ON t (a)").await;
    cluster.kill(0);
    cluster.restart(0);
    let client = cluster.client(0).await;
    run(&client, "UPDATE t SET a = a + 100000 WHERE id <= 1000").await;
    run(&client, "CREATE UNIQUE INDEX t_a ON t (a)").await;
    run(&client, "INSERT INTO t VALUES (0, 500)").await;
    assert_eq!(value(&client, "SELECT count(*) FROM t WHERE a = 501").await, "0");
    assert_eq!(value(&client, "SELECT id FROM t WHERE a = 500").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_build_that_is_cancelled_lets_writers_go_on() {
    let cluster = Cluster::start(1).await;
    let writer = cluster.client(0).await;
    let builder = cluster.client(0).await;
    run(&writer, "CREATE TABLE t (id int PRIMARY KEY, a int)").await;
    run(&writer, "BEGIN; INSERT INTO t VALUES (1, 1)").await;
    run(&builder, "SET statement_timeout = '500ms'").await;
    assert_eq!(failure(&builder, "CREATE UNIQUE INDEX t_a ON t (a)").await, "57014");
    run(&builder, "SET statement_timeout = 0; SET lock_timeout = '500ms'").await;
    assert_eq!(failure(&builder, "CREATE UNIQUE INDEX t_a ON t (a)").await, "55P03");
    run(&writer, "INSERT INTO t VALUES (2, 1); COMMIT; INSERT INTO t VALUES (3, 3)").await;
    assert_eq!(failure(&builder, "CREATE UNIQUE INDEX t_a ON t (a)").await, "23505");
    run(&writer, "DELETE FROM t WHERE id = 2").await;
    run(&builder, "CREATE UNIQUE INDEX t_a ON t (a)").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn circles_of_ddl_and_writers_are_broken() {
    let cluster = Cluster::start(1).await;
    let (a, b) = (cluster.client(0).await, cluster.client(0).await);
    run(&a, "CREATE TABLE t (a int); CREATE TABLE u (a int)").await;
    // A writer that DDL waits for comes upon the DDL.
    run(&a, "BEGIN; INSERT INTO t VALUES (1)").await;
    run(&b, "BEGIN; CREATE INDEX ON u (a)").await;
    let ddl = tokio::spawn(async move {
        run(&b, "CREATE INDEX ON t (a)").await;
        b
    });
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(failure(&a, "INSERT INTO u VALUES (1)").await, "40P01");
    run(&a, "ROLLBACK").await;
    let b = ddl.await.expect("goes on");
    run(&b, "COMMIT").await;
    // DDL on both sides.
    run(&a, "BEGIN; CREATE INDEX ON t (a)").await;
    run(&b, "BEGIN; CREATE INDEX ON u (a)").await;
    let ddl = tokio::spawn(async move {
        run(&b, "CREATE INDEX ON t (a)").await;
        b
    });
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(failure(&a, "CREATE INDEX ON u (a)").await, "40P01");
    run(&a, "ROLLBACK").await;
    let b = ddl.await.expect("goes on");
    run(&b, "COMMIT; INSERT INTO t VALUES (1); INSERT INTO u VALUES (1)").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ddl_of_one_table_queues_up() {
    let cluster = Cluster::start(1).await;
    let (writer, a, b) =
        (cluster.client(0).await, cluster.client(0).await, cluster.client(0).await);
    run(&writer, "CREATE TABLE t (id int PRIMARY KEY, a int, b int UNIQUE)").await;
    run(&writer, "BEGIN; INSERT INTO t VALUES (1, 1, 1)").await;
    // The first waits for the writer, the second would lock the table before it takes the fence.
    let first = tokio::spawn(async move { run(&a, "CREATE INDEX ON t (a)").await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    let second = tokio::spawn(async move { run(&b, "ALTER TABLE t DROP COLUMN b").await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(!first.is_finished() && !second.is_finished(), "they wait for the writer");
    run(&writer, "COMMIT").await;
    first.await.expect("is built");
    second.await.expect("is dropped");
    assert_eq!(value(&writer, "SELECT * FROM t WHERE a = 1").await, "1");
    // A transaction that has changed the table may go on changing it, and others wait for its end.
    let (a, b) = (cluster.client(0).await, cluster.client(0).await);
    run(&a, "BEGIN; ALTER TABLE t ALTER COLUMN a SET DEFAULT 5").await;
    let first = tokio::spawn(async move { run(&b, "CREATE INDEX ON t (a)").await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    run(&a, "CREATE INDEX ON t (id, a)").await;
    assert!(!first.is_finished(), "it waits for the end of the transaction");
    run(&a, "ROLLBACK").await;
    first.await.expect("is built");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_cut_off_commits_nothing_under_the_old_schema() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (client, writer) = (cluster.client(0).await, cluster.client(proxy).await);
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1)").await;
    run(&writer, "BEGIN; INSERT INTO t VALUES (2, 2)").await;
    cluster.signal(proxy, Signal::STOP);
    let built = tokio::time::timeout(PATIENCE, client.batch_execute("CREATE INDEX t_a ON t (a)"));
    let built = built.await;
    cluster.signal(proxy, Signal::CONT);
    built.expect("does not wait for ever").expect("is built");
    assert_eq!(failure(&writer, "COMMIT").await, "40001");
    assert_eq!(value(&client, "SELECT count(*) FROM t WHERE a = 2").await, "0");
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "1");
}

#[tokio::test]
async fn a_driver_binds_the_parameters_of_create_table_as() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;

    let create = "CREATE TABLE a AS SELECT g FROM generate_series(1, 9) g WHERE g <= $1";
    assert_eq!(client.execute(create, &[&3]).await.expect(create), 3);
    let into = "SELECT g INTO b FROM a UNION SELECT $1";
    assert_eq!(client.execute(into, &[&10]).await.expect(into), 4);
    assert_eq!(value(&client, "SELECT sum(g) FROM b").await, "16");
}

#[tokio::test]
async fn views_that_read_each_other_can_be_locked_and_dropped() {
    let cluster = Cluster::start(1).await;
    let (a, b) = (cluster.client(0).await, cluster.client(0).await);
    run(&a, "CREATE VIEW v AS SELECT 1 AS n; CREATE VIEW w AS SELECT 1 AS n").await;
    run(&a, "CREATE VIEW over_v AS TABLE v; CREATE VIEW over_w AS TABLE w").await;
    run(&a, "BEGIN; CREATE OR REPLACE VIEW v AS TABLE over_w").await;
    run(&b, "CREATE OR REPLACE VIEW w AS TABLE over_v").await;
    run(&a, "COMMIT").await;

    run(&a, "BEGIN; LOCK v; DROP VIEW v CASCADE; COMMIT").await;
    assert_eq!(failure(&b, "TABLE w").await, "42P01");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reused_label_leaves_the_meaning_of_a_definition_that_another_node_is_making() {
    let cluster = Cluster::start(3).await;
    let (maker, changer) = (cluster.client(0).await, cluster.client(1).await);
    let view = "CREATE OR REPLACE VIEW v AS SELECT";
    let definitions = [
        (format!("{view} 'a'::e::text"), "TABLE v"),
        (format!("{view} greatest(c, 'a')::text FROM t"), "TABLE v"),
        (format!("{view} ('(a)'::t).c::text"), "TABLE v"),
        ("ALTER TABLE t ALTER c SET DEFAULT 'a'".into(), "UPDATE t SET c = DEFAULT RETURNING c"),
        ("CREATE FUNCTION f() RETURNS e RETURN 'a'::e".into(), "SELECT f()"),
    ];

    for (definition, query) in &definitions {
        for reuse in ["ALTER TYPE e ADD VALUE 'a'", "ALTER TYPE e RENAME VALUE 'z' TO 'a'"] {
            let schema = "CREATE TYPE e AS ENUM ('a', 'z'); CREATE TABLE t AS SELECT NULL::e AS c";
            run(&maker, schema).await;
            run(&maker, &format!("BEGIN; {definition}")).await;
            run(&changer, "ALTER TYPE e RENAME VALUE 'a' TO 'b'").await;

            let commit = async {
                until_it_waits(&maker).await;
                run(&maker, "COMMIT").await;
            };
            tokio::join!(run(&changer, reuse), commit);
            assert_eq!(value(&maker, query).await, "b", "{definition}; {reuse}");
            run(&maker, "DROP TABLE t CASCADE; DROP TYPE e CASCADE").await;
        }
    }

    // The reuse waits for the rename itself.
    run(&maker, &format!("CREATE TYPE e AS ENUM ('a', 'z'); {view} 'a'::e::text")).await;
    run(&maker, "BEGIN; ALTER TYPE e RENAME VALUE 'a' TO 'b'").await;
    let commit = async {
        until_it_waits(&maker).await;
        run(&maker, "COMMIT").await;
    };
    tokio::join!(run(&changer, "ALTER TYPE e RENAME VALUE 'z' TO 'a'"), commit);
    assert_eq!(value(&maker, "TABLE v").await, "b");
}

async fn until_it_waits(other: &Client) {
    let waits = "SELECT pg_stat_clear_snapshot(); SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
    eventually("a session waits", async || rows(other, waits).await.len() > 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_of_a_type_finds_the_column_that_another_node_is_adding() {
    let cluster = Cluster::start(3).await;
    let (maker, changer) = (cluster.client(0).await, cluster.client(1).await);
    let types = "CREATE DOMAIN d AS int; CREATE DOMAIN over_d AS d; CREATE TYPE c AS (a int)";
    run(&maker, types).await;

    for (ty, row, change, code) in [
        ("d", "-1", "ALTER DOMAIN d ADD CHECK (VALUE > 0)", "23514"),
        ("over_d", "NULL", "ALTER DOMAIN d SET NOT NULL", "23502"),
        ("c[]", "ARRAY[ROW(1)::c]", "ALTER TYPE c ALTER ATTRIBUTE a TYPE text", "0A000"),
    ] {
        run(&maker, &format!("BEGIN; CREATE TABLE t (x {ty}); INSERT INTO t VALUES ({row})")).await;
        let impatient = format!("SET lock_timeout = '200ms'; {change}");
        assert_eq!(failure(&changer, &impatient).await, "55P03", "{change}");

        run(&maker, "COMMIT").await;
        assert_eq!(failure(&changer, change).await, code, "{change}");
        run(&maker, "DROP TABLE t").await;
    }
}
