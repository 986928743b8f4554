//! Foreign keys and deferrable keys cost requests by the batch, not by the key or by the constraint.

use crate::common::{Cluster, value};

/// The reads and locks that the ranges of the first node have served.
pub(crate) fn read_requests(cluster: &Cluster) -> u64 {
    let text = crate::http::ask(cluster.nodes[0].http, "GET /metrics", "").1;
    let is_counted = |line: &&str| {
        let is_read =
            ["get", "scan", "probe", "lock"].iter().any(|op| line.contains(&format!("\"{op}\"")));
        line.starts_with("sharddb_range_requests_total") && is_read
    };
    text.lines()
        .filter(is_counted)
        .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
        .sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_and_actions_go_in_batches() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let run = async |sql: &str| {
        client.simple_query(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
    };
    let requests = || read_requests(&cluster);

    for table in ["cascaded", "checked"] {
        run(&format!("CREATE TABLE {table} (id int PRIMARY KEY)")).await;
        run(&format!("INSERT INTO {table} SELECT generate_series(1, 1000)")).await;
    }
    for n in 1..=5 {
        run(&format!(
            "CREATE TABLE child{n} (a int UNIQUE REFERENCES cascaded ON DELETE CASCADE, b int UNIQUE REFERENCES checked)"
        ))
        .await;
    }
    run("CREATE TABLE orders (id int PRIMARY KEY);
         CREATE TABLE wide (a int REFERENCES orders, b int REFERENCES orders, c int REFERENCES orders);
         CREATE TABLE lines (o int REFERENCES orders ON DELETE CASCADE ON UPDATE CASCADE, n int, PRIMARY KEY (o, n));
         CREATE TABLE notes (o int, n int, FOREIGN KEY (o, n) REFERENCES lines ON DELETE SET NULL ON UPDATE CASCADE);
         CREATE INDEX ON notes (o, n);
         INSERT INTO orders SELECT generate_series(1, 500);
         INSERT INTO lines SELECT id, n FROM orders, generate_series(1, 2) n;
         INSERT INTO notes SELECT * FROM lines;
         CREATE TABLE cards (place int UNIQUE DEFERRABLE); INSERT INTO cards SELECT generate_series(1, 1000)")
    .await;

    let mut excess = Vec::new();
    for (statement, most) in [
        ("INSERT INTO wide VALUES (1, 2, 3)", 1),
        ("DELETE FROM cascaded WHERE id = 1", 2),
        ("DELETE FROM checked WHERE id = 1", 2),
        ("DELETE FROM cascaded", 7),
        ("DELETE FROM checked", 7),
        ("DELETE FROM orders", 25),
        ("UPDATE orders SET id = -id", 30),
        ("UPDATE cards SET place = place + 1", 10),
    ] {
        // The node's own work is counted too, so the quietest attempt tells.
        let mut least = u64::MAX;
        for _ in 0..20 {
            run("BEGIN").await;
            let before = requests();
            run(statement).await;
            least = least.min(requests() - before);
            run("ROLLBACK").await;
            if least <= most {
                break;
            }
        }
        if !(1..=most).contains(&least) {
            excess.push((statement, least));
        }
    }
    assert_eq!(excess, []);

    run("DELETE FROM orders WHERE id > 100").await;
    assert_eq!(value(&client, "SELECT count(o) FROM notes").await, "200");
}
