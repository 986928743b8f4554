//! Snapshots that are older than the storage of a table. `testdata/sessions/abandoned_storage.txt` has the rest.

use crate::common::{Cluster, value};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const TABLES: &str = "
    DROP SCHEMA public CASCADE; CREATE SCHEMA public;
    CREATE TABLE t (id int PRIMARY KEY, v int, w text);
    INSERT INTO t SELECT g, g, 'x' FROM generate_series(1, 300) g;
    CREATE INDEX t_w ON t (w);
    CREATE TABLE heap AS TABLE t;
    CREATE TABLE whole (LIKE t) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF whole FOR VALUES FROM (0) TO (100);
    CREATE TABLE high PARTITION OF whole DEFAULT;
    INSERT INTO whole TABLE t";

/// DDL that moves the rows of a table.
const MOVES: [(&str, &str); 4] = [
    ("t", "CREATE INDEX ON t ((v::float8::text))"),
    ("t", "ALTER TABLE t ALTER v TYPE bigint USING v + 1"),
    ("heap", "ALTER TABLE heap ADD PRIMARY KEY (id)"),
    ("whole", "CREATE INDEX ON low ((v::float8::text))"),
];

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

async fn cannot_serialize(client: &Client, sql: &str, beside: &str) {
    let error = client.batch_execute(sql).await.expect_err(beside);
    assert_eq!(error.code(), Some(&SqlState::T_R_SERIALIZATION_FAILURE), "{beside}: {error:?}");
    run(client, "ROLLBACK").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_snapshot_neither_reads_nor_writes_a_rewritten_table() {
    let cluster = Cluster::start(3).await;
    let (reader, other) = (cluster.client(0).await, cluster.client(1).await);
    for (table, ddl) in MOVES {
        for sql in [format!("TABLE {table}"), format!("INSERT INTO {table} VALUES (0)")] {
            run(&other, TABLES).await;
            run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
            run(&other, ddl).await;
            cannot_serialize(&reader, &sql, ddl).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_is_imported_on_a_node_that_has_started_after_the_ddl() {
    let mut cluster = Cluster::start(1).await;
    let (exporter, other) = (cluster.client(0).await, cluster.client(0).await);
    run(&other, TABLES).await;
    run(&exporter, "BEGIN ISOLATION LEVEL REPEATABLE READ").await;
    let snapshot = value(&exporter, "SELECT pg_export_snapshot()").await;
    run(&other, "CREATE INDEX ON t (v); ALTER TABLE heap ADD PRIMARY KEY (id)").await;

    let late = cluster.add(Some("proxy")).await;
    for (node, mode) in [(0, ""), (late, ""), (late, "READ ONLY")] {
        let importer = cluster.client(node).await;
        run(&importer, &format!("BEGIN ISOLATION LEVEL REPEATABLE READ {mode}")).await;
        run(
            &importer,
            &format!("SET TRANSACTION SNAPSHOT '{snapshot}'; LOCK heap IN ACCESS SHARE MODE"),
        )
        .await;
        run(&importer, "DECLARE c CURSOR FOR SELECT count(*) FROM t WHERE v = 7").await;
        assert_eq!(value(&importer, "FETCH c").await, "1");
        cannot_serialize(&importer, "SELECT v FROM heap WHERE id = 7", "a new key").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn serializable_does_not_commit_on_reads_of_abandoned_storage() {
    let cluster = Cluster::start(1).await;
    let (writer, other) = (cluster.client(0).await, cluster.client(0).await);

    // The return to the savepoint unlocks the table, but what was read still counts.
    let begin =
        "BEGIN ISOLATION LEVEL SERIALIZABLE; SAVEPOINT s; SELECT count(*) FROM t WHERE w = 'y';
        ROLLBACK TO s; INSERT INTO heap VALUES (0)";
    for end in ["COMMIT", "PREPARE TRANSACTION 'p'"] {
        for ddl in [
            "DROP INDEX t_w",
            "ALTER TABLE t DROP CONSTRAINT t_pkey",
            "CREATE INDEX ON t ((v::float8::text))",
        ] {
            run(&other, TABLES).await;
            run(&writer, begin).await;
            run(&other, ddl).await;
            cannot_serialize(&writer, end, ddl).await;
        }
    }

    // DDL that abandons nothing is no conflict, nor is DDL that is still under way.
    for ddl in ["ALTER TABLE t ADD n int; CREATE INDEX ON t (v, lower(w))", "BEGIN; DROP INDEX t_w"]
    {
        run(&writer, begin).await;
        run(&other, ddl).await;
        run(&writer, "COMMIT").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_never_shows_a_part_of_a_load() {
    let cluster = Cluster::start(1).await;
    let (reader, loader) = (cluster.client(0).await, cluster.client(0).await);
    run(&loader, "BEGIN; CREATE TABLE t AS SELECT repeat('x', 200) FROM generate_series(1, 2000)")
        .await;
    run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    run(&loader, "INSERT INTO t VALUES ('last'); COMMIT").await;
    cannot_serialize(&reader, "SELECT count(*) FROM t", "a load").await;
}
