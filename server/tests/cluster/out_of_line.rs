//! What only ShardDB shows of large values. `out_of_line.slt` has their semantics.

use crate::check::{error_of, export, ingest, problems, run, storage_of};
use crate::common::{Cluster, eventually, value};
use crate::http::metric;
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX};
use serde_json::json;
use tokio_postgres::error::SqlState;

const TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY, hits int, body text)";

/// A damaged chunk shows who reads it and who writes it again.
#[tokio::test]
async fn only_statements_that_name_a_value_touch_it() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(
        &client,
        &format!(
            "{TABLE}; INSERT INTO t VALUES (1, 0, repeat('a', 9000)), (2, 5, repeat('b', 9000))"
        ),
    )
    .await;
    let storage = storage_of(&client, "t").await;
    let (rows, chunks) =
        (export(&cluster, storage, PRIMARY_INDEX), export(&cluster, storage, CHUNK_INDEX));
    ingest(&cluster, &chunks[0], &json!({ "value": "00" }));

    run(&client, "UPDATE t SET hits = 1 WHERE id = 1 RETURNING hits; UPDATE t SET hits = hits + 1; CREATE INDEX i ON t (hits); DROP INDEX i; ANALYZE t").await;
    assert_eq!(value(&client, "SELECT sum(hits) FROM t").await, "8");
    assert_eq!(value(&client, "SELECT length(body) FROM t WHERE hits = 6").await, "9000");
    for sql in ["SELECT body FROM t", "SELECT body FROM t WHERE id = 1"] {
        assert_eq!(error_of(&client, sql).await, SqlState::DATA_CORRUPTED);
    }

    // Another value of the same length, a missing chunk, and one without a row.
    let problem = async || problems(&client, "t").await.concat();
    ingest(&cluster, &chunks[0], &chunks[1]);
    assert!(problem().await.starts_with("unreadable_row"));
    run(&client, "DELETE FROM t WHERE id = 1").await;
    assert_eq!(problem().await, "");

    ingest(&cluster, &rows[0], &rows[0]);
    assert!(problem().await.starts_with("unreadable_row"));
    assert_eq!(error_of(&client, "TABLE t").await, SqlState::DATA_CORRUPTED);
    run(&client, "UPDATE t SET body = NULL").await;
    ingest(&cluster, &chunks[1], &chunks[1]);
    assert!(problem().await.starts_with("dangling_chunk"));
}

#[tokio::test]
async fn a_value_is_fetched_only_for_the_rows_that_use_it() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    let rows = "INSERT INTO t SELECT g, g, repeat('a', 9000) FROM generate_series(1, 200) g";
    let others = "CREATE TABLE u AS SELECT g n, g = 7 is_it FROM generate_series(1, 200) g";
    run(&client, &format!("{TABLE}; {rows}; {others}; ANALYZE t, u")).await;
    let same = "CREATE FUNCTION same(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n; END'";
    run(&client, &format!("{same}; CREATE TABLE v (a text)")).await;
    let chunks = export(&cluster, storage_of(&client, "t").await, CHUNK_INDEX);
    ingest(&cluster, &chunks[0], &json!({ "value": "00" }));

    for (sql, expected) in [
        ("SELECT length(body) FROM (SELECT * FROM t ORDER BY hits DESC LIMIT 1) p", "9000"),
        ("SELECT length(body) FROM (SELECT * FROM t ORDER BY id LIMIT 1 OFFSET 9) p", "9000"),
        ("SELECT length(body) FROM t JOIN u ON n = hits WHERE is_it", "9000"),
        (
            "SELECT length(body) FROM (SELECT * FROM t ORDER BY hits DESC LIMIT 1 FOR UPDATE) p",
            "9000",
        ),
        ("SELECT length(body) FROM (SELECT *, same(id) FROM t ORDER BY 4 DESC LIMIT 1) p", "9000"),
        ("INSERT INTO v SELECT body FROM t ORDER BY hits DESC LIMIT 1 RETURNING length(a)", "9000"),
        ("SELECT count(*) FROM t WHERE body IS NOT NULL", "200"),
        (
            "SELECT sum(length(body)) FROM (SELECT DISTINCT ON (id % 2) * FROM t ORDER BY id % 2, hits DESC) p",
            "18000",
        ),
        (
            "SELECT length(body) + n FROM (SELECT *, count(*) OVER () n FROM t ORDER BY id DESC LIMIT 1) p",
            "9200",
        ),
        (
            "SELECT length(body) FROM (SELECT *, rank() OVER (ORDER BY hits DESC) FROM t) p WHERE rank = 2",
            "9000",
        ),
        ("SELECT sum(octet_length(body)) FROM t", "1800000"),
        ("SELECT octet_length(body) FROM t WHERE id = 1", "9000"),
        ("SELECT count(*) FROM t WHERE octet_length(body) > 8999", "200"),
        ("SELECT max(octet_length(body)) FROM t JOIN u ON n = hits", "9000"),
        (
            "SELECT length(body) FROM (SELECT * FROM t ORDER BY octet_length(body), -id LIMIT 1) p",
            "9000",
        ),
        ("SELECT count(*) FROM t WHERE hits = 5 AND body LIKE '%a'", "1"),
    ] {
        assert_eq!(value(&client, sql).await, expected, "{sql}");
    }
    let version = value(&client, "SELECT xmin FROM t WHERE id = 2").await;
    let beside_value = "SELECT xmin, length(body) FROM t WHERE id = 2";
    assert_eq!(value(&client, beside_value).await, version);
    assert_ne!(value(&client, "SELECT xmin FROM t WHERE id = 1").await, version);
    let first = "SELECT body FROM t ORDER BY hits LIMIT 1";
    assert_eq!(error_of(&client, first).await, SqlState::DATA_CORRUPTED);

    let touch = |field| {
        format!(
            "CREATE OR REPLACE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
             AS 'BEGIN NEW.hits := length(OLD.{field}::text); RETURN NEW; END'"
        )
    };
    let trigger = "CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION touch()";
    run(&client, &format!("{}; {trigger}; UPDATE t SET hits = 0", touch("id"))).await;
    run(&client, &touch("body")).await;
    assert_eq!(error_of(&client, "UPDATE t SET hits = 0").await, SqlState::DATA_CORRUPTED);
    run(&client, "DELETE FROM t").await;
}

/// Each adds a hit to both rows of `t`.
const COUNTING: [&str; 6] = [
    "UPDATE t SET hits = hits + 1 FROM u WHERE n = id",
    "UPDATE t SET hits = hits + 1 FROM u WHERE n = id + 0 AND hits >= 0 RETURNING hits",
    "UPDATE t SET hits = hits + 1 WHERE id < 9 AND EXISTS (SELECT FROM u WHERE n >= id)",
    "INSERT INTO t SELECT n, 1, '' FROM u ON CONFLICT (id) DO UPDATE SET hits = t.hits + 1",
    "MERGE INTO t USING u ON n = id WHEN MATCHED THEN UPDATE SET hits = hits + 1",
    "MERGE INTO t USING u ON n = id + 0 WHEN MATCHED THEN UPDATE SET hits = hits + 1
     WHEN NOT MATCHED THEN INSERT VALUES (n) WHEN NOT MATCHED BY SOURCE THEN DELETE",
];

#[tokio::test]
async fn joins_upserts_and_merge_do_not_read_what_they_keep() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE u AS SELECT generate_series(1, 2) n").await;
    let partitioned =
        "PARTITION BY LIST (id); CREATE TABLE p (body text, hits int, id int NOT NULL);
        ALTER TABLE t ATTACH PARTITION p DEFAULT";

    for (leaf, rest) in [("t", ""), ("p", partitioned)] {
        run(&client, &format!("DROP TABLE IF EXISTS t; {TABLE} {rest}")).await;
        run(&client, "INSERT INTO t SELECT n, 0, repeat('a', 9000) FROM u").await;
        let chunks = export(&cluster, storage_of(&client, leaf).await, CHUNK_INDEX);
        chunks[..2].iter().for_each(|chunk| ingest(&cluster, chunk, &json!({ "value": "00" })));
        assert_eq!(error_of(&client, "TABLE t").await, SqlState::DATA_CORRUPTED);

        for method in ["hashjoin", "mergejoin", "nestloop"] {
            let none = "SET enable_hashjoin = 0; SET enable_mergejoin = 0; SET enable_nestloop = 0";
            for sql in COUNTING {
                run(&client, &format!("{none}; SET enable_{method} = 1; {sql}")).await;
            }
        }
        run(&client, "DELETE FROM t USING u WHERE id = n + 1").await;

        ingest(&cluster, &chunks[0], &chunks[0]);
        assert_eq!(value(&client, "SELECT hits FROM t WHERE body = repeat('a', 9000)").await, "18");
        assert!(problems(&client, leaf).await.is_empty());
    }
}

#[tokio::test]
async fn an_inline_value_moves_when_its_row_is_written() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, &format!("{TABLE}; SET sharddb.inline_bytes_max = '1MB'; INSERT INTO t VALUES (1, 0, repeat('a', 600000))")).await;
    let storage = storage_of(&client, "t").await;
    let sizes = |index| -> Vec<usize> {
        export(&cluster, storage, index)
            .iter()
            .filter_map(|row| Some(row["value"].as_str()?.len() / 2))
            .collect()
    };
    assert!(sizes(CHUNK_INDEX).is_empty());

    run(&client, "RESET sharddb.inline_bytes_max; UPDATE t SET hits = 1").await;
    let all = [sizes(PRIMARY_INDEX), sizes(CHUNK_INDEX)].concat();
    assert!(all.len() == 4 && all.iter().all(|bytes| *bytes < 100), "{all:?}");
    assert_eq!(value(&client, "SELECT body = repeat('a', 600000) FROM t").await, "t");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_value_may_exceed_a_log_entry() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    run(&client, &format!("{TABLE}; ALTER TABLE t ALTER body SET STORAGE EXTERNAL")).await;
    run(&client, "INSERT INTO t VALUES (1, 0, repeat('0123456', 5000000))").await;
    let same = "SELECT body = repeat('0123456', 5000000) FROM t";
    assert_eq!(value(&cluster.client(2).await, same).await, "t");
}

#[tokio::test]
async fn slots_send_unchanged_values_and_those_that_never_commit() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, &format!("{TABLE}; CREATE PUBLICATION p FOR TABLE t")).await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await;
    let (insert, update) =
        ("INSERT INTO t VALUES (1, 0, repeat('a', 300000))", "UPDATE t SET hits = 1");
    for sql in [
        insert,
        update,
        &format!("{update}; {update}; DELETE FROM t"),
        &format!("{insert}; {update}; DELETE FROM t"),
    ] {
        run(&client, sql).await;
    }

    let whole = "SELECT string_agg(chr(get_byte(data, 0)), '')
        FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')
        WHERE right(encode(data, 'escape'), 300000) = repeat('a', 300000)";
    assert_eq!(value(&client, whole).await, "IUUUIU");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn chunks_follow_their_rows_after_a_split() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[crate::placement::PLACES]);
    let client = cluster.client(0).await;
    run(&client, &format!("{TABLE}; INSERT INTO t VALUES (1), (9)")).await;
    run(
        &client,
        "SELECT sharddb.set_setting('placement.window_ms', '1000'), sharddb.split_table('t', 5)",
    )
    .await;

    let together = "SELECT array_agg(range_id) FILTER (WHERE end_key = '/t/1/5')
        = array_agg(range_id) FILTER (WHERE end_key = '/t/65535/5') IS TRUE FROM sharddb.ranges";
    eventually("the chunks are cut at the same key", async || {
        run(&client, "UPDATE t SET body = repeat(random()::text, 2000)").await;
        value(&client, together).await == "t"
    })
    .await;
    assert!(problems(&client, "t").await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_parallel_join_does_not_encode_more_than_a_message_holds() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let client = cluster.client(proxy).await;
    run(
        &client,
        &format!(
            "{TABLE}; INSERT INTO t VALUES (1, 1, repeat('a', 2000000));
        CREATE TABLE u AS SELECT n FROM generate_series(1, 100) n; ANALYZE;
        SET sharddb.parallel_join_rows = 1; SET sharddb.delegation = off"
        ),
    )
    .await;

    let runs_on = async |node: &str, copies: usize| {
        let sql = format!(
            "EXPLAIN ANALYZE SELECT {}n FROM t JOIN u ON hits = n",
            "body, ".repeat(copies)
        );
        crate::common::rows(&client, &sql).await.concat().concat().contains(&format!("{node}=1"))
    };
    eventually("the other node takes tasks", async || runs_on("n1", 1).await).await;
    assert!(runs_on("n2", 70).await);
    assert!(metric(cluster.nodes[0].http, "sharddb_join_sent_bytes_total") < 1e8);
}
