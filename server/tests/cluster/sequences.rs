//! Sequences that several nodes use: they ascend, what one fetches in bulk leaves no gap, and no value comes twice.

use crate::common::{Cluster, eventually, value};
use bytes::Bytes;
use futures::SinkExt;
use futures::future::join_all;
use std::pin::pin;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn last_value_covers_all_nodes() {
    let cluster = Cluster::start(3).await;
    let (first, second) = (cluster.client(0).await, cluster.client(1).await);
    let last = async |client| -> i64 {
        value(client, "SELECT last_value FROM s").await.parse().expect("a number")
    };
    first.simple_query("CREATE SEQUENCE s").await.expect("creates");

    // A dump through the first node must not set the sequence below the values of the second.
    assert_eq!(value(&first, "SELECT nextval('s')").await, "1");
    let thirty_two = "SELECT max(nextval('s')) FROM generate_series(1, 32);";
    assert_eq!(value(&second, thirty_two).await, "33");
    assert_eq!(last(&first).await, 33);

    second.simple_query(&thirty_two.repeat(10)).await.expect("draws");
    assert_eq!(last(&second).await, 353);

    second.simple_query(&"SELECT nextval('s');".repeat(500)).await.expect("draws");
    assert_eq!(last(&first).await, 853);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn values_fetched_in_bulk_go_back() {
    let cluster = Cluster::start(3).await;
    let clients = [cluster.client(0).await, cluster.client(1).await, cluster.client(2).await];
    let [first, second, _] = &clients;
    let insert = |rows: u32| format!("INSERT INTO t SELECT FROM generate_series(1, {rows})");
    first.simple_query("CREATE TABLE t (id serial PRIMARY KEY)").await.expect("creates");

    first.simple_query(&insert(2_000)).await.expect("inserts");
    assert_eq!(value(second, "SELECT last_value FROM t_id_seq").await, "2000");

    // A statement that fails gives them back too.
    let failing = "SELECT nextval('t_id_seq') / (2000 - g) FROM generate_series(1, 2000) g";
    first.simple_query(failing).await.expect_err("divides by zero");
    assert_eq!(value(second, "SELECT nextval('t_id_seq')").await, "4001");

    // The new step counts from the last value, not from the end of the reservation.
    first.simple_query("ALTER SEQUENCE t_id_seq INCREMENT 2").await.expect("alters");
    assert_eq!(value(second, "SELECT nextval('t_id_seq')").await, "4003");

    // The primary key would refuse a value that two nodes have handed out.
    join_all(clients.iter().map(async |client| {
        for rows in [200, 1, 1_500, 3, 130].repeat(4) {
            client.simple_query(&insert(rows)).await.expect("inserts");
        }
    }))
    .await;
    assert_eq!(value(first, "SELECT count(*) FROM t").await, (2_000 + 3 * 4 * 1_834).to_string());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_ascend_over_all_nodes() {
    let cluster = Cluster::start(3).await;
    let clients = [cluster.client(0).await, cluster.client(1).await, cluster.client(2).await];
    clients[0]
        .simple_query("CREATE TABLE t (id serial PRIMARY KEY, n int)")
        .await
        .expect("creates");

    for n in 0..600 {
        let insert = format!("INSERT INTO t (n) SELECT {n} FROM generate_series(0, {})", n % 4);
        clients[n % 3].simple_query(&insert).await.expect("inserts");
    }
    let inversions =
        "SELECT count(*) FROM (SELECT n < lag(n) OVER (ORDER BY id) AS late FROM t) t WHERE late";
    assert_eq!(value(&clients[0], inversions).await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_of_one_node_leave_no_gap() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    client.simple_query("CREATE TABLE t (id serial PRIMARY KEY)").await.expect("creates");

    join_all([1, 1, 3, 20].map(async |rows| {
        let insert = format!("INSERT INTO t SELECT FROM generate_series(1, {rows});");
        cluster.client(0).await.simple_query(&insert.repeat(300)).await.expect("inserts");
    }))
    .await;
    assert_eq!(value(&client, "SELECT count(*) || ' ' || max(id) FROM t").await, "7500 7500");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_draws_for_the_rows_that_have_arrived() {
    let cluster = Cluster::start(3).await;
    let other = cluster.client(0).await;
    other.simple_query("CREATE TABLE t (id serial PRIMARY KEY, n int)").await.expect("creates");

    for node in 0..3 {
        let (client, n) = (cluster.client(node).await, 3 * node);
        let mut copy = pin!(client.copy_in("COPY t (n) FROM STDIN").await.expect("begins"));
        copy.send(Bytes::from(format!("{n}\n").repeat(500))).await.expect("sends");
        let (last, drawn) = ("SELECT last_value FROM t_id_seq", (1_001 * node + 500).to_string());
        eventually("it has drawn", async || value(&other, last).await == drawn).await;

        other.simple_query(&format!("INSERT INTO t (n) VALUES ({n} + 1)")).await.expect("inserts");
        copy.send(Bytes::from(format!("{}\n", n + 2).repeat(500))).await.expect("sends");
        copy.finish().await.expect("ends");
    }
    let late = "SELECT max(id) || ' ' || count(*) FILTER (WHERE late)
        FROM (SELECT id, n < lag(n) OVER (ORDER BY id) AS late FROM t) t";
    assert_eq!(value(&other, late).await, "3003 0");
}
