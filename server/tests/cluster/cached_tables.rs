//! Tables that rarely change are read on every node, and every way of writing ends that first.

use crate::common::{Cluster, eventually, rows, value};
use futures::SinkExt;
use rustix::process::Signal;
use tokio_postgres::Client;

const HOLDERS: &str = "SELECT count(*) FROM sharddb.cached_tables";

/// Each writes a table of its own, for which `@` stands. The sum of `n` afterwards; it is 6 before.
const WRITES: [(&str, &str); 9] = [
    ("UPDATE @ SET n = 5 WHERE id = 1", "10"),
    ("INSERT INTO @ VALUES (4, 4)", "10"),
    ("COPY @ FROM STDIN", "10"),
    ("DELETE FROM @_parent WHERE id = 3", "3"),
    ("SET LOCAL sharddb.transaction_spill_bytes = 1; UPDATE @ SET n = n * 2", "12"),
    ("TRUNCATE @; INSERT INTO @ VALUES (1, 1)", "1"),
    ("ALTER TABLE @ ALTER n TYPE bigint USING n * 3", "18"),
    ("CREATE INDEX ON @ (n)", "6"),
    ("CREATE INDEX CONCURRENTLY ON @ (n)", "6"),
];

async fn write(client: &Client, statement: &str) {
    if !statement.starts_with("COPY") {
        return client.batch_execute(statement).await.expect(statement);
    }
    let mut sink = Box::pin(client.copy_in(statement).await.expect("begins"));
    sink.send(&b"4\t4\n"[..]).await.expect("sends");
    sink.as_mut().finish().await.expect("copies");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_way_of_writing_leaves_a_stale_copy() {
    let cluster = Cluster::start(3).await;
    let clients = [cluster.client(0).await, cluster.client(1).await, cluster.client(2).await];
    let tables = "CREATE TABLE @_parent (id int PRIMARY KEY); INSERT INTO @_parent SELECT generate_series(1, 4);
        CREATE TABLE @ (id int PRIMARY KEY REFERENCES @_parent ON DELETE CASCADE, n int) WITH (cached = on);
        INSERT INTO @ VALUES (1, 1), (2, 2), (3, 3);";
    let all: Vec<_> = (0..WRITES.len()).map(|at| tables.replace('@', &format!("t{at}"))).collect();
    write(&clients[0], &all.concat()).await;
    eventually("all nodes have all tables", async || value(&clients[0], HOLDERS).await == "27")
        .await;

    for (at, (statement, sum)) in WRITES.into_iter().enumerate() {
        write(&clients[at % 3], &statement.replace('@', &format!("t{at}"))).await;
        for client in &clients {
            write(client, "BEGIN; SET LOCAL enable_seqscan = off").await;
            let query = format!("SELECT sum(n) FROM t{at} WHERE n BETWEEN 1 AND 9");
            assert_eq!(value(client, &query).await, sum, "{statement}");
            write(client, "COMMIT").await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copies_answer_as_ranges_do() {
    let mut cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(2).await, cluster.client(0).await);
    let table = "CREATE TABLE item (id int PRIMARY KEY, kind int, name text UNIQUE); CREATE INDEX ON item (kind);
        INSERT INTO item SELECT g, g % 70, md5(g::text) FROM generate_series(1, 5000) g";
    write(&client, table).await;
    let answers = async || {
        let mut all = Vec::new();
        for query in [
            "SELECT * FROM item WHERE id IN (0, 7, 5000) ORDER BY id",
            "SELECT * FROM item ORDER BY id",
            "SELECT * FROM item WHERE kind % 9 = 1 ORDER BY id DESC LIMIT 300",
            "SELECT id FROM item WHERE name > 'f' ORDER BY name LIMIT 20",
            "SELECT kind, count(*), min(name) FROM item WHERE name ~ 'a.*b' GROUP BY 1 ORDER BY 1",
            "SELECT b.name FROM item a JOIN item b ON b.kind = a.id WHERE a.id IN (3, 5) ORDER BY 1",
        ] {
            all.push(rows(&client, query).await);
        }
        all
    };

    let stored = answers().await;
    write(&client, "ALTER TABLE item SET (cached = on)").await;
    eventually("all nodes have the table", async || value(&client, HOLDERS).await == "3").await;
    assert!(answers().await == stored);
    let used =
        "SELECT min(schema_name || '.' || table_name) FROM sharddb.cached_tables WHERE hits > 0";
    assert_eq!(value(&client, used).await, "public.item");
    let metrics = crate::http::ask(cluster.nodes[2].http, "GET /metrics", "").1;
    assert!(metrics.contains("sharddb_table_cache_tables{role=\"proxy\"} 1\n"), "{metrics}");

    cluster.signal(2, Signal::TERM);
    assert!(cluster.ended(2).await.success());
    write(&other, "DELETE FROM item WHERE id > 1").await;
    assert_eq!(value(&cluster.client(1).await, "SELECT count(*) FROM item").await, "1");
}
