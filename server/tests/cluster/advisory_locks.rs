//! Advisory locks hold over all nodes, and end with the session that holds them.

use crate::common::{Cluster, eventually, value};
use tokio_postgres::Client;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_session_of_the_cluster_holds_a_lock() {
    let mut cluster = Cluster::start(3).await;
    let (first, second) = (cluster.client(0).await, cluster.client(1).await);
    let try_it = "SELECT pg_try_advisory_lock(7)";
    run(&first, "SELECT pg_advisory_lock(7), pg_advisory_lock(7)").await;
    assert_eq!(value(&second, try_it).await, "f");
    assert_eq!(value(&second, "SELECT pg_try_advisory_lock(0, 7)").await, "t", "another key");

    // It was taken twice.
    run(&first, "SELECT pg_advisory_unlock(7)").await;
    assert_eq!(value(&second, try_it).await, "f");
    run(&first, "SELECT pg_advisory_unlock(7)").await;
    assert_eq!(value(&second, try_it).await, "t");

    // Who waits gets it when the holder gives it back.
    let waiting = tokio::spawn(async move {
        run(&first, "SELECT pg_advisory_lock(7)").await;
        first
    });
    run(&second, "SELECT pg_advisory_unlock(7)").await;
    let first = waiting.await.expect("no panic");
    assert_eq!(value(&second, try_it).await, "f");

    // A lock of a transaction ends with it, one of a session with the connection.
    run(&second, "BEGIN; SELECT pg_advisory_xact_lock(8)").await;
    assert_eq!(value(&first, "SELECT pg_try_advisory_lock(8)").await, "f");
    run(&second, "COMMIT").await;
    assert_eq!(value(&first, "SELECT pg_try_advisory_lock(8)").await, "t");
    drop(first);
    eventually("the lock is free", async || value(&second, try_it).await == "t").await;

    // So does the lock of a node that is gone.
    let third = cluster.client(2).await;
    run(&third, "SELECT pg_advisory_lock(9)").await;
    cluster.kill(2);
    let try_it = "SELECT pg_try_advisory_lock(9)";
    eventually("the lock is free", async || value(&second, try_it).await == "t").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_who_share_a_lock_block_its_waiter() {
    let cluster = Cluster::start(3).await;
    let mut holders = Vec::new();
    for node in [0, 1, 1, 2] {
        let client = cluster.client(node).await;
        run(&client, "SELECT pg_advisory_lock_shared(7)").await;
        holders.push((value(&client, "SELECT pg_backend_pid()").await, client));
    }
    holders.sort_by_key(|(pid, _)| pid.parse::<i32>().expect("a number"));

    // The waiter shares the lock too, and does not block itself.
    let (pid, waiter) = holders.remove(1);
    let waiting = tokio::spawn(async move { run(&waiter, "SELECT pg_advisory_lock(7)").await });
    let observer = cluster.client(0).await;
    let blockers = format!("SELECT array_to_string(pg_blocking_pids({pid}), ' ')");
    while !holders.is_empty() {
        let pids: Vec<&str> = holders.iter().map(|(pid, _)| pid.as_str()).collect();
        let are_named = async || value(&observer, &blockers).await == pids.join(" ");
        eventually("all holders are named", are_named).await;
        run(&holders.remove(0).1, "SELECT pg_advisory_unlock_shared(7)").await;
    }
    waiting.await.expect("no panic");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_sessions_that_try_at_once_one_gets_each_lock() {
    let cluster = Cluster::start(3).await;
    let mut tries = Vec::new();
    for node in [0, 0, 1, 1, 2, 2] {
        let client = cluster.client(node).await;
        tries.push(async move {
            let sql = "SELECT count(*) FILTER (WHERE pg_try_advisory_lock(g)) FROM generate_series(1, 300) g";
            (value(&client, sql).await.parse::<u32>().expect("a number"), client)
        });
    }

    // The sessions stay until all have tried.
    let got = futures::future::join_all(tries).await;
    assert_eq!(got.iter().map(|(count, _)| count).sum::<u32>(), 300);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lock_needs_no_replicated_write_of_its_own() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let versions = async || {
        let sql = "SELECT sum(sharddb.count_versions(range_id, 1)) FROM sharddb.ranges";
        value(&client, sql).await.parse::<i64>().expect("a number")
    };

    let before = versions().await;
    run(&client, "SELECT count(pg_advisory_xact_lock(g)) FROM generate_series(1, 500) g").await;
    let written = versions().await - before;
    assert!(written < 20, "{written} versions for 500 locks");
}

/// Functions of users are known to every node, and what they do is part of the transaction.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn functions_run_on_every_node() {
    let cluster = Cluster::start(3).await;
    let (first, second) = (cluster.client(0).await, cluster.client(1).await);
    run(
        &first,
        "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (101, 0)",
    )
    .await;
    run(&first, "SELECT sharddb.split_table('t', 100)").await;
    run(
        &first,
        "CREATE FUNCTION raise(by int DEFAULT 1) RETURNS bigint LANGUAGE sql AS
         'UPDATE t SET v = v + by; SELECT sum(v) FROM t';
         CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 * 2'",
    )
    .await;
    assert_eq!(value(&second, "SELECT raise()").await, "2");
    run(&second, "BEGIN; SELECT raise(by => 10); ROLLBACK").await;
    assert_eq!(value(&first, "SELECT sum(twice(v)) FROM t WHERE twice(id) > 2").await, "2");
}
