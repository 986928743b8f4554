//! A node pauses for longer than its lease. What others take from it meanwhile, its commits must not rest on.

use crate::common::{Cluster, eventually, rows, value};
use rustix::process::Signal;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

async fn code(client: &Client, sql: &str) -> Option<SqlState> {
    client.batch_execute(sql).await.expect_err(sql).code().cloned()
}

/// Three nodes, a client of the first, and a proxy that can pause without an election.
async fn cluster() -> (Cluster, Client, usize) {
    let mut cluster = Cluster::start(3).await;
    let proxy = cluster.add(Some("proxy")).await;
    let other = cluster.client(0).await;
    (cluster, other, proxy)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transactions_fail_that_have_lost_a_pin_or_a_fence() {
    let (cluster, other, proxy) = cluster().await;
    // What a transaction on the proxy begins with, and what another one does to it during the pause.
    let cases = [
        ("BEGIN; INSERT INTO $ VALUES (2, 7)", "CREATE UNIQUE INDEX ON $ (v)"),
        ("BEGIN; CREATE UNIQUE INDEX ON $ (v)", "INSERT INTO $ VALUES (2, 7)"),
        (
            "BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE UNIQUE INDEX ON $ (v)",
            "INSERT INTO $ VALUES (2, 7)",
        ),
        (
            "BEGIN ISOLATION LEVEL SERIALIZABLE; ALTER TABLE $ ALTER v TYPE bigint",
            "INSERT INTO $ VALUES (2, 7)",
        ),
        ("BEGIN; LOCK $ IN SHARE MODE", "INSERT INTO $ VALUES (2, 7)"),
    ];
    let on_table = |sql: &str, number: usize| sql.replace('$', &format!("t{number}"));

    let mut paused = Vec::new();
    for (number, (first, _)) in cases.iter().enumerate() {
        run(
            &other,
            &on_table(
                "CREATE TABLE $ (id int PRIMARY KEY, v int); INSERT INTO $ VALUES (1, 7)",
                number,
            ),
        )
        .await;
        let client = cluster.client(proxy).await;
        run(&client, &on_table(first, number)).await;
        paused.push(client);
    }

    cluster.signal(proxy, Signal::STOP);
    for (number, (_, second)) in cases.iter().enumerate() {
        run(&other, &on_table(second, number)).await;
    }
    cluster.signal(proxy, Signal::CONT);

    // By the time of this answer the node has a lease again.
    cluster.client(proxy).await;
    for (number, client) in paused.iter().enumerate() {
        assert_eq!(
            code(client, "COMMIT").await,
            Some(SqlState::T_R_SERIALIZATION_FAILURE),
            "{number}"
        );
        let found =
            rows(client, &on_table("SELECT id FROM $ WHERE v = 7 ORDER BY id", number)).await;
        assert_eq!(found.concat(), if number == 0 { &["1"][..] } else { &["1", "2"] });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_that_is_waited_for_no_more_does_not_go_first() {
    let (cluster, other, proxy) = cluster().await;
    run(&other, "CREATE TABLE t (id int PRIMARY KEY)").await;
    let (writer, locker) = (cluster.client(proxy).await, cluster.client(proxy).await);
    run(&writer, "BEGIN; TABLE t").await;
    run(&locker, "BEGIN; TABLE t").await;

    cluster.signal(proxy, Signal::STOP);
    run(&other, "BEGIN; LOCK t").await;
    cluster.signal(proxy, Signal::CONT);
    cluster.client(proxy).await;

    locker.batch_execute("LOCK t").await.expect_err("the other one has the lock");
    writer.batch_execute("INSERT INTO t VALUES (1); COMMIT").await.expect_err("so it cannot write");
    assert!(rows(&other, "TABLE t").await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_row_that_serves_as_a_mutex_has_one_holder() {
    let (cluster, other, proxy) = cluster().await;
    run(&other, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0)")
        .await;
    let (lock, write) =
        ("BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE", "UPDATE t SET v = 1 WHERE id = 2");
    let paused = cluster.client(proxy).await;
    run(&paused, lock).await;

    cluster.signal(proxy, Signal::STOP);
    run(&other, &format!("{lock}; {write}; COMMIT")).await;
    cluster.signal(proxy, Signal::CONT);
    run(&paused, write).await;
    assert_eq!(code(&paused, "COMMIT").await, Some(SqlState::T_R_SERIALIZATION_FAILURE));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_advisory_lock_is_lost_only_with_its_session() {
    let (cluster, other, proxy) = cluster().await;
    run(&other, "CREATE TABLE t (id int PRIMARY KEY)").await;
    let (holder, bystander) = (cluster.client(proxy).await, cluster.client(proxy).await);
    run(&holder, "SELECT pg_advisory_lock(1); BEGIN; INSERT INTO t VALUES (1)").await;

    // Nobody wants the lock while its node is dead, so all goes on.
    cluster.signal(proxy, Signal::STOP);
    let is_live = format!("SELECT is_live FROM sharddb.nodes WHERE node_id = {}", proxy + 1);
    eventually("the node is dead", async || value(&other, &is_live).await == "f").await;
    cluster.signal(proxy, Signal::CONT);
    run(&holder, "COMMIT").await;
    assert_eq!(value(&other, "SELECT pg_try_advisory_lock(1)").await, "f");

    cluster.signal(proxy, Signal::STOP);
    run(&other, "SELECT pg_advisory_lock(1)").await;
    cluster.signal(proxy, Signal::CONT);
    holder.batch_execute("INSERT INTO t VALUES (2)").await.expect_err("the session has ended");
    eventually("the connection ends", async || holder.is_closed()).await;
    assert_eq!(rows(&bystander, "TABLE t").await, [["1"]]);
}
