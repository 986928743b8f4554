//! DDL that leaves the rows of a table alone. `proven_bounds.slt` and `widened_integers.slt` have its semantics.

use crate::backup::in_database;
use crate::check::{error_of, export, ingest, problems, run, storage_of};
use crate::common::{Cluster, connect_to, rows, value};
use crate::upgrade::cluster_of_the_previous_release;
use base::layout::PRIMARY_INDEX;
use serde_json::json;
use tokio_postgres::error::SqlState;

/// The key of a table, the constraints of one that joins it, and what they prove.
const PROVEN: &[(&str, &str, &str)] = &[
    ("RANGE (a)", "ALTER a SET NOT NULL, ADD CHECK (a < 10)", "FOR VALUES FROM (MINVALUE) TO (10)"),
    (
        "RANGE (a)",
        "ADD CHECK (a BETWEEN 1 AND 5 AND a IS NOT NULL AND own(b))",
        "FOR VALUES FROM (0) TO (6)",
    ),
    (
        "RANGE (a, b)",
        "ALTER b SET NOT NULL, ADD CHECK (a = 1), ADD CHECK (a IS NOT NULL)",
        "FOR VALUES FROM (0, 'x') TO (2, 'y')",
    ),
    (
        "RANGE (at)",
        "ALTER at SET NOT NULL, ADD CHECK (at >= '2024-01-01' AND at < '2025-01-01')",
        "FOR VALUES FROM ('2024-01-01') TO ('2025-01-01')",
    ),
    (
        "LIST (b)",
        "ALTER b SET NOT NULL, ADD CHECK (b IN ('x', 'y'))",
        "FOR VALUES IN ('x', 'y', 'z')",
    ),
    ("LIST (b)", "ADD CHECK (b = 'x')", "FOR VALUES IN ('x', NULL)"),
];

/// A damaged row shows who reads it.
#[tokio::test]
async fn what_constraints_prove_is_not_checked_row_by_row() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let own = "CREATE FUNCTION own(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END'";
    run(&client, own).await;
    let damaged = async |key: &str, constraints: &str| {
        let tables = format!(
            "DROP TABLE IF EXISTS whole, part;
             CREATE TABLE whole (a int, b varchar(5), at timestamptz) PARTITION BY {key};
             CREATE TABLE part (LIKE whole); INSERT INTO part VALUES (1, 'x', '2024-02-02');
             ALTER TABLE part {constraints}"
        );
        run(&client, &tables).await;
        let stored = export(&cluster, storage_of(&client, "part").await, PRIMARY_INDEX);
        ingest(&cluster, &stored[0], &json!({ "value": "00" }));
        assert_eq!(error_of(&client, "TABLE part").await, SqlState::DATA_CORRUPTED);
    };

    for (key, constraints, bound) in PROVEN {
        damaged(key, constraints).await;
        run(&client, &format!("ALTER TABLE whole ATTACH PARTITION part {bound}")).await;
    }

    damaged("RANGE (a)", "ADD CHECK (a < 10), ADD CHECK (b IS NOT NULL AND own(b))").await;
    let beside = |low: i32| {
        format!("CREATE TABLE from_{low} PARTITION OF whole FOR VALUES FROM ({low}) TO ({low} + 1)")
    };
    let default = "ALTER TABLE whole ATTACH PARTITION part DEFAULT";
    run(&client, &format!("{}; {default}; {}", beside(20), beside(10))).await;
    run(&client, "ALTER TABLE part ALTER b SET NOT NULL").await;
    assert_eq!(error_of(&client, &beside(9)).await, SqlState::DATA_CORRUPTED);
}

/// A restore gives a table with a key of OIDs new storage.
const NUMBERS: &str =
    "CREATE TABLE t (id int, about regclass DEFAULT 't', small int2, usual int, PRIMARY KEY (id, about));
     INSERT INTO t (id, small, usual) SELECT g, -g, g * 1000 FROM generate_series(1, 9000) g;
     CREATE INDEX ON t (usual) INCLUDE (small)";

const WIDEN: &str = "ALTER TABLE t ALTER small TYPE int, ALTER usual TYPE bigint";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_readers_widen_the_integers_of_old_rows() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let (client, early) = (cluster.client(0).await, cluster.client(1).await);
    run(&client, NUMBERS).await;
    run(&client, "SELECT sharddb.split_table('t', 4000); CREATE PUBLICATION p FOR TABLE t").await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await;

    // The sums leave blocks with the narrow columns.
    let sums = "SELECT sum(small), sum(usual) FROM t WHERE id <= 9000";
    let expected = rows(&client, sums).await;
    assert_eq!(rows(&early, sums).await, expected);
    run(&early, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;

    let storage = storage_of(&client, "t").await;
    let stored = export(&cluster, storage, PRIMARY_INDEX);
    run(&client, WIDEN).await;
    assert_eq!(storage_of(&client, "t").await, storage);
    assert_eq!(export(&cluster, storage, PRIMARY_INDEX), stored);

    // A slot sends the binary form of the new type, also for a row that was deleted as it was stored.
    run(&client, "ALTER TABLE t REPLICA IDENTITY FULL").await;
    run(&client, "DELETE FROM t WHERE id = 1").await;
    run(&client, "INSERT INTO t VALUES (1, 't', -1, 1000), (9001, 't', 70000, 5000000000)").await;
    let deleted = "SELECT position(int4send(8) || int8send(1000) IN data) > 0
        FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p', 'binary', 'true')
        WHERE get_byte(data, 0) = ascii('D')";
    assert_eq!(rows(&client, deleted).await, [["t"]]);

    let place = format!("file://{}", dir.path().display());
    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;
    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')");
    run(&client, &restore).await;
    let copy = connect_to(&in_database(&cluster.url(2), "copy")).await.expect("connects");
    run(&copy, "CREATE DATABASE twin TEMPLATE copy").await;
    let twin = connect_to(&in_database(&cluster.url(1), "twin")).await.expect("connects");

    for reader in [&client, &early, &copy, &twin] {
        assert_eq!(rows(reader, sums).await, expected);
        for condition in ["usual = 7000", "id = 7 AND about = 't'::regclass", "small + 0 = -7"] {
            let sql = format!("SELECT small, usual FROM t WHERE {condition}");
            let row = reader.query_one(&sql, &[]).await.expect("a row");
            assert_eq!((row.get::<_, i32>(0), row.get::<_, i64>(1)), (-7, 7000));
        }
    }
    for reader in [&client, &copy, &twin] {
        assert!(problems(reader, "t").await.is_empty());
    }
}

#[tokio::test]
async fn nodes_of_the_last_release_get_rewritten_integers() {
    let cluster = cluster_of_the_previous_release(1).await;
    let client = cluster.client(0).await;
    run(&client, NUMBERS).await;

    let storage = storage_of(&client, "t").await;
    run(&client, WIDEN).await;
    assert_ne!(storage_of(&client, "t").await, storage);
    assert_eq!(value(&client, "SELECT small FROM t WHERE usual = 7000").await, "-7");
}
