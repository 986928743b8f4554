//! What hash buckets store, read and split. `hash_buckets.slt` has the answers of queries.

use crate::common::{Cluster, eventually, http, rows, value};
use crate::past::run;
use base::layout::{INDEX_PREFIX_LEN, table_span};
use tokio_postgres::Client;

/// The keys of 1 to 6 in 61 buckets, behind the index's prefix. Stored data depends on them.
const KEPT_KEYS: [&str; 6] = [
    "820180000002",
    "840180000004",
    "890180000005",
    "8d0180000001",
    "a40180000003",
    "b00180000006",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_keep_their_bytes() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY WITH (buckets = 61))").await;
    run(&client, "INSERT INTO t SELECT generate_series(1, 6)").await;

    let span = table_span(value(&client, "SELECT 't'::regclass::oid").await.parse().unwrap());
    let request = format!("GET /debug/export?start={}&end={}", span.start, span.end);
    let (_, body) = http(cluster.nodes[0].http, &request, "").expect("an export");
    let keys = body.lines().filter_map(|line| {
        let row: serde_json::Value = serde_json::from_str(line).expect("JSON");
        Some(row["key"].as_str()?[2 * INDEX_PREFIX_LEN..].to_owned())
    });
    assert_eq!(keys.collect::<Vec<_>>(), KEPT_KEYS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn split_buckets_are_read_no_further_than_needed() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(2).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY WITH (buckets = 4), at int, v int)").await;
    run(&client, "CREATE INDEX ON t (at) WITH (buckets = 4)").await;
    run(&client, "INSERT INTO t SELECT g, -g, g FROM generate_series(1, 5000) g").await;
    run(&client, "SELECT sharddb.split_table('t', 2500)").await;
    let bounds = "SELECT string_agg(start_key, ' ' ORDER BY start_key) FROM sharddb.ranges WHERE start_key LIKE '%/2500'";
    eventually("each bucket is split", async || {
        value(&client, bounds).await == "/t/1/#0/2500 /t/1/#1/2500 /t/1/#2/2500 /t/1/#3/2500"
    })
    .await;

    for (query, answer, most) in [
        ("SELECT v FROM t WHERE id = 77", "77", 1),
        ("SELECT v FROM t WHERE at = -77", "77", 2),
        ("SELECT max(id) + max(at) FROM t", "4999", 8),
        ("SELECT v FROM t WHERE id > 2495 ORDER BY id OFFSET 9 LIMIT 1", "2505", 80),
        ("SELECT v FROM t ORDER BY at OFFSET 9 LIMIT 1", "4991", 50),
        ("SELECT v FROM t WHERE v % 10 = 3 ORDER BY id DESC LIMIT 1", "4993", 700),
    ] {
        assert_eq!(value(&client, query).await, answer, "{query}");
        let read = rows_read(&client, query).await;
        assert!((1..=most).contains(&read), "{query} reads {read} rows");
    }
}

async fn rows_read(client: &Client, query: &str) -> u64 {
    let plan = rows(client, &format!("EXPLAIN ANALYZE {query}")).await;
    plan.iter().filter_map(|line| line[0].split_once("Rows Read: ")?.1.parse::<u64>().ok()).sum()
}
