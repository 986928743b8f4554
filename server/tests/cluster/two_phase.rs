//! Prepared transactions outlast their session, their node and a restart of the whole cluster.

use crate::common::{Cluster, eventually, value};
use tokio_postgres::Client;

const BALANCES: &str = "SELECT string_agg(balance::text, ' ' ORDER BY id) FROM accounts";
const LISTED: &str =
    "SELECT coalesce(string_agg(gid, ' ' ORDER BY gid), '') FROM pg_prepared_xacts";

/// The SQLSTATE of a statement; empty if it succeeds.
async fn state(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.err();
    error.map(|error| error.code().expect("an error of SQL").code().to_owned()).unwrap_or_default()
}

async fn accounts(cluster: &Cluster) -> Client {
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE accounts (id int PRIMARY KEY, balance int)",
        "INSERT INTO accounts SELECT g, 100 FROM generate_series(1, 5) g",
        "SELECT sharddb.split_table('accounts', 3)",
    ] {
        assert_eq!(state(&client, sql).await, "", "{sql}");
    }
    client
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_commit_that_has_timed_out_has_done_nothing() {
    let cluster = Cluster::start(3).await;
    let (client, hasty) = (cluster.client(0).await, cluster.client(1).await);
    for ms in 1..=8 {
        let prepare = format!("BEGIN; CREATE TABLE t{ms} (); PREPARE TRANSACTION 'x'");
        assert_eq!(state(&client, &prepare).await, "");
        state(&hasty, &format!("SET statement_timeout = {ms}")).await;
        match &*state(&hasty, "COMMIT PREPARED 'x'").await {
            "" => assert_eq!(state(&client, &format!("TABLE t{ms}")).await, ""),
            "57014" => assert_eq!(state(&client, "ROLLBACK PREPARED 'x'").await, ""),
            other => panic!("{other}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_node_ends_what_a_dead_one_has_prepared() {
    let mut cluster = Cluster::start(3).await;
    let client = accounts(&cluster).await;
    for sql in [
        "BEGIN; UPDATE accounts SET balance = balance + 10 * sign(id - 3) WHERE id IN (1, 4);
         SELECT FROM accounts WHERE id = 5 FOR UPDATE; PREPARE TRANSACTION 'kept'",
        "BEGIN; DELETE FROM accounts WHERE id = 2; PREPARE TRANSACTION 'undone'",
    ] {
        assert_eq!(state(&client, sql).await, "", "{sql}");
    }

    // Any other transaction would be aborted by a writer that waits so long.
    cluster.kill(0);
    let other = cluster.client(1).await;
    eventually("the others answer", async || state(&other, BALANCES).await.is_empty()).await;
    assert_eq!(
        state(&other, "SET lock_timeout = '7s'; UPDATE accounts SET balance = 0 WHERE id = 4")
            .await,
        "55P03"
    );

    (1..3).for_each(|node| cluster.kill(node));
    (0..3).for_each(|node| cluster.restart(node));
    let other = cluster.client(2).await;
    eventually("the cluster answers", async || state(&other, BALANCES).await.is_empty()).await;
    assert_eq!(value(&other, LISTED).await, "kept undone");
    assert_eq!(value(&other, BALANCES).await, "100 100 100 100 100");
    assert_eq!(state(&other, "SELECT FROM accounts WHERE id = 5 FOR UPDATE NOWAIT").await, "55P03");

    assert_eq!(state(&other, "COMMIT PREPARED 'kept'").await, "");
    assert_eq!(state(&other, "ROLLBACK PREPARED 'undone'").await, "");
    assert_eq!(state(&other, "UPDATE accounts SET balance = balance + 1").await, "");
    assert_eq!(value(&cluster.client(0).await, BALANCES).await, "91 101 101 111 101");
    assert_eq!(value(&other, LISTED).await, "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fences_and_reads_outlast_the_node_that_has_prepared_them() {
    let mut cluster = Cluster::start(3).await;
    let client = accounts(&cluster).await;
    for sql in [
        "CREATE TABLE duty AS SELECT g AS id, true AS is_on FROM generate_series(1, 2) g",
        "BEGIN; CREATE INDEX ON accounts (balance); CREATE TABLE copy AS TABLE accounts;
         ALTER TABLE accounts ALTER balance TYPE bigint USING balance + id; PREPARE TRANSACTION 'ddl'",
        "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM duty WHERE is_on;
         UPDATE duty SET is_on = false WHERE id = 1; PREPARE TRANSACTION 'skew'",
    ] {
        assert_eq!(state(&client, sql).await, "", "{sql}");
    }

    (0..3).for_each(|node| cluster.kill(node));
    (1..3).for_each(|node| cluster.restart(node));
    let (other, third) = (cluster.client(1).await, cluster.client(2).await);
    eventually("the others answer", async || state(&other, "TABLE duty").await.is_empty()).await;

    // In this time the fence of a dead session would be removed, and what it has written would be swept.
    let update = "UPDATE accounts SET balance = balance + 1";
    assert_eq!(state(&other, &format!("SET lock_timeout = '13s'; {update}")).await, "55P03");
    let skew = "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM duty WHERE is_on;
                UPDATE duty SET is_on = false WHERE id = 2; COMMIT";
    assert_eq!(state(&other, skew).await, "40001");
    assert_eq!(state(&other, "TABLE copy").await, "42P01");

    assert_eq!(state(&third, "COMMIT PREPARED 'ddl'").await, "");
    assert_eq!(state(&third, "ROLLBACK PREPARED 'skew'").await, "");
    assert_eq!(state(&other, update).await, "");
    assert_eq!(state(&other, skew).await, "");
    assert_eq!(value(&other, BALANCES).await, "102 103 104 105 106");
    assert_eq!(value(&other, "SELECT id FROM accounts WHERE balance = 104").await, "3");
    assert_eq!(value(&other, "SELECT sum(balance) FROM copy").await, "500");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_a_commit_and_a_rollback_at_once_only_one_succeeds() {
    let cluster = Cluster::start(3).await;
    let (client, committer, aborter) =
        (accounts(&cluster).await, cluster.client(1).await, cluster.client(2).await);

    let mut balance = 100;
    for _ in 0..20 {
        let prepare =
            "BEGIN; UPDATE accounts SET balance = balance + 1; PREPARE TRANSACTION 'raced'";
        assert_eq!(state(&client, prepare).await, "");
        let (commit, abort) = tokio::join!(
            state(&committer, "COMMIT PREPARED 'raced'"),
            state(&aborter, "ROLLBACK PREPARED 'raced'")
        );
        assert_ne!(commit.is_empty(), abort.is_empty(), "{commit} {abort}");

        balance += i32::from(commit.is_empty());
        assert_eq!(value(&client, BALANCES).await, vec![balance.to_string(); 5].join(" "));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_could_not_be_kept_is_refused_and_rolled_back() {
    let cluster = Cluster::start(1).await;
    let client = accounts(&cluster).await;
    for work in
        ["CREATE TEMP TABLE more (a int)", "SELECT pg_advisory_xact_lock(1)", "NOTIFY channel"]
    {
        let sql = format!("BEGIN; DELETE FROM accounts; {work}; PREPARE TRANSACTION 'refused'");
        assert_eq!(state(&client, &sql).await, "0A000", "{work}");
        assert_eq!(value(&client, LISTED).await, "", "{work}");
        assert_eq!(value(&client, BALANCES).await, "100 100 100 100 100", "{work}");
    }
}
