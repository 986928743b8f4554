//! Scans by column blocks, and parallel joins over them, give what the rows give.

use crate::common::{Cluster, http, rows, value};
use tokio_postgres::Client;

const TABLES: &str = "
    CREATE TABLE fact (id int PRIMARY KEY, dim int, big bigint, price numeric(10, 2), day date, at timestamp,
        colour text, note text, ratio float8, small int2, wide text);
    INSERT INTO fact SELECT g, nullif(g % 101, 7), g::bigint * g - 500000, (g % 977) / 7.0, date '2020-01-01' + g / 50,
        timestamp '2020-01-01' + g * interval '7 min', (ARRAY['red', 'green', NULL, '0'])[g % 4 + 1], md5(g::text),
        g / 4.0, g % 5, repeat('w', g % 400) FROM generate_series(1, 24000) g;
    UPDATE fact SET day = 'infinity' WHERE id = 9000;
    CREATE TABLE dim (id int PRIMARY KEY, name text, zone int);
    INSERT INTO dim SELECT g, 'name ' || g % 9, nullif(g % 4, 0) FROM generate_series(0, 89) g;
    CREATE TABLE zone (id int PRIMARY KEY, rate numeric);
    INSERT INTO zone VALUES (1, 0.5), (2, 1.25);
    ANALYZE";

/// `{fact}` stands for the table.
const QUERIES: [&str; 16] = [
    "SELECT count(*) FROM {fact} f",
    "SELECT count(dim), sum(big), sum(price), min(day), max(at), max(note), sum(ratio), sum(small) FROM {fact} f",
    "SELECT count(*), sum(id) FROM {fact} f WHERE day >= '2020-03-01' AND day < date '2020-03-01' + interval '100 days'",
    "SELECT count(*), sum(id) FROM {fact} f WHERE price BETWEEN 10.005 AND 20 AND 50 > dim AND big <= 90000000",
    "SELECT count(*), sum(id) FROM {fact} f WHERE dim = 0 OR day > '2030-01-01'",
    "SELECT count(*), sum(id) FROM {fact} f WHERE dim = 100::bigint AND at > '2020-02-01'",
    "SELECT count(*), sum(id) FROM {fact} f WHERE colour IS NULL AND note LIKE '%ab%'",
    "SELECT count(*), sum(id) FROM {fact} f WHERE colour < 'a' AND colour::int = 0",
    "SELECT colour, small, count(*), avg(price) FROM {fact} f WHERE colour <> 'red' GROUP BY 1, 2 ORDER BY 1, 2",
    "SELECT id, note FROM {fact} f WHERE dim > 98 ORDER BY price DESC, id LIMIT 7",
    "SELECT sum(length(wide)) FROM {fact} f WHERE dim < 3",
    "SELECT name, count(*), sum(price) FROM {fact} f JOIN dim d ON d.id = f.dim GROUP BY 1 ORDER BY 1",
    "SELECT name, count(zone), sum(big) FROM {fact} f LEFT JOIN dim d ON d.id = f.dim AND d.zone < f.small GROUP BY 1 ORDER BY 1",
    "SELECT colour, sum(price * rate) FROM {fact} f JOIN dim d ON d.id = f.dim LEFT JOIN zone z ON z.id = d.zone GROUP BY 1 ORDER BY 1",
    "SELECT count(*), sum(id) FROM {fact} f WHERE NOT EXISTS (SELECT FROM dim d WHERE d.id = f.dim AND d.zone = 1)",
    "SELECT count(*), sum(d.id) FROM {fact} f JOIN dim d ON d.zone = f.small",
];

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// Runs each query twice, so that it makes blocks and reads them. A scan with a limit reads rows, and leaves all else to
/// the coordinator.
async fn compare(client: &Client, queries: &[&str]) {
    for query in queries {
        let expected =
            rows(client, &query.replace("{fact}", "(SELECT * FROM fact LIMIT 1000000)")).await;
        for _ in 0..2 {
            assert_eq!(rows(client, &query.replace("{fact}", "fact")).await, expected, "{query}");
        }
    }
}

fn block_bytes(cluster: &Cluster) -> u64 {
    let of = |port| {
        let (_, metrics) = http(port, "GET /metrics", "").expect("metrics");
        let line = metrics.lines().find_map(|line| {
            line.strip_prefix(r#"sharddb_storage_column_block_bytes{role="shard"} "#)
        });
        line.expect("the metric").parse::<f64>().expect("a number") as u64
    };
    cluster.nodes.iter().map(|node| of(node.http)).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blocks_follow_writes_snapshots_and_columns() {
    let cluster = Cluster::start(3).await;
    let (client, earlier) = (cluster.client(1).await, cluster.client(2).await);
    run(&client, TABLES).await;
    run(&client, "SET sharddb.parallel_join_rows = 10000").await;
    run(&client, "SELECT sharddb.split_table('fact', 15000)").await;
    compare(&client, &QUERIES).await;
    assert!(block_bytes(&cluster) > 100_000);

    let sum = "SELECT sum(big) FROM fact";
    run(&earlier, "BEGIN ISOLATION LEVEL REPEATABLE READ").await;
    let before = value(&earlier, sum).await;
    run(&client, "UPDATE fact SET big = 1, dim = NULL WHERE id % 5000 = 17; DELETE FROM fact WHERE id BETWEEN 6000 AND 6100").await;
    compare(&client, &[QUERIES[1], QUERIES[11]]).await;
    assert_eq!(value(&earlier, sum).await, before);
    assert_ne!(value(&client, sum).await, before);
    run(&earlier, "COMMIT").await;

    // Own writes lie over the blocks, and a column's id is given anew after a rollback.
    for default in [1, 2] {
        run(&client, &format!("BEGIN; ALTER TABLE fact ADD extra int DEFAULT {default}")).await;
        compare(&client, &["SELECT sum(extra) FROM {fact} f"]).await;
        run(&client, "UPDATE fact SET extra = 9, dim = 3 WHERE id = 20000").await;
        compare(&client, &["SELECT sum(extra) FROM {fact} f", QUERIES[11]]).await;
        run(&client, "ROLLBACK").await;
    }
}
