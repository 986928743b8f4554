//! An index of vectors on three nodes: it grows with its table, and finds the nearest rows meanwhile.

use crate::common::{Cluster, eventually, rows, value};
use tokio_postgres::Client;

/// Points of a grid of 100 columns, by their numbers.
fn insert(from: u32, to: u32) -> String {
    format!(
        "INSERT INTO points SELECT g, ARRAY[g % 100, g / 100, 0] FROM generate_series({from}, {to}) g"
    )
}

const INDEXES: &str =
    "SELECT string_agg(indexrelid::regclass || ' ' || indisvalid, ', ' ORDER BY indexrelid)
                       FROM pg_index WHERE indrelid = 'points'::regclass";

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// How many of so many points the index finds as their own nearest ones.
async fn found(client: &Client, count: u32) -> u32 {
    let mut found = 0;
    for id in (0..count).map(|at| at * 97) {
        let nearest = format!(
            "SELECT id FROM points ORDER BY v <-> '[{}, {}, 0]' LIMIT 1",
            id % 100,
            id / 100
        );
        found += u32::from(value(client, &nearest).await == id.to_string());
    }
    found
}

/// With few lists read, a search for many rows misses some. One list has all.
async fn has_lists(client: &Client) -> bool {
    let nearest = |order: &str| format!("(SELECT id FROM points ORDER BY {order} LIMIT 5)");
    let differs = format!(
        "SET hnsw.ef_search = 1;
         SELECT count(*) > 0 FROM (SELECT ARRAY[g * 2 + 0.43, g + 0.31, 0]::vector AS q FROM generate_series(0, 49) g) queries
         WHERE ARRAY{} <> ARRAY{}; RESET hnsw.ef_search",
        nearest("v <-> q"),
        nearest("(v <-> q) + 0")
    );
    rows(client, &differs).await == [["t"]]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_of_an_empty_table_gets_its_lists_by_itself() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let env = [("SHARDDB_ANALYZE_EVERY_S", "1"), ("SHARDDB_LOG", "info")];
    cluster.nodes.iter_mut().for_each(|node| node.spawn_with(&env));
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    run(&client, "CREATE EXTENSION vector; CREATE TABLE points (id int PRIMARY KEY, v vector(3))")
        .await;
    run(&client, "CREATE INDEX near ON points USING hnsw (v vector_l2_ops)").await;
    let oid = value(&client, "SELECT 'near'::regclass::oid").await;
    run(&client, &insert(0, 999)).await;
    assert!(!has_lists(&other).await);

    // Rows come through another node all the while.
    run(&client, &insert(1000, 6999)).await;
    let mut next = 7000;
    eventually("the index is built anew", async || {
        run(&other, &insert(next, next)).await;
        next += 1;
        cluster.nodes[0].log().contains("has got more lists")
    })
    .await;
    assert!(has_lists(&other).await);
    assert_eq!(value(&other, INDEXES).await, "points_pkey true, near true");
    assert_eq!(value(&other, "SELECT 'near'::regclass::oid").await, oid);

    cluster.kill(0);
    eventually("the others answer", async || {
        other.batch_execute("TABLE points LIMIT 1").await.is_ok()
    })
    .await;
    assert_eq!(found(&other, 70).await, 70);
    let all = "SELECT count(*) FROM (SELECT FROM points ORDER BY v <-> '[0, 0, 0]' LIMIT 100000) s";
    assert_eq!(value(&other, all).await, next.to_string());
}
