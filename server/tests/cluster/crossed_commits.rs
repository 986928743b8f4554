//! Commits across ranges need no more than the locks that their transactions hold, and check all that these have read.

use crate::common::{Cluster, value};
use futures::future::join;
use std::time::Duration;
use tokio_postgres::Client;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// The SQLSTATE, or nothing.
async fn outcome(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.err();
    error.map(|error| error.code().expect("a SQLSTATE").code().to_owned()).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commits_that_cross_do_not_deadlock() {
    let cluster = Cluster::start(3).await;
    let (a, b) = (cluster.client(0).await, cluster.client(1).await);
    run(
        &a,
        "CREATE TABLE member (id int PRIMARY KEY, given int, name text UNIQUE);
             INSERT INTO member VALUES (1, 0, 'ann'), (2, 0, 'bob');
             CREATE TABLE gift (taker int REFERENCES member)",
    )
    .await;
    run(&a, "SELECT sharddb.split_table('member', 2)").await;

    for round in 10..50 {
        for (client, own, other) in [(&a, 1, 2), (&b, 2, 1)] {
            let lock = match round % 2 {
                0 => format!("UPDATE member SET given = given + 1 WHERE id = {own}"),
                _ => "SELECT FROM member WHERE id IN (1, 2) FOR SHARE".to_owned(),
            };
            run(client, &format!("BEGIN; {lock}; INSERT INTO gift VALUES ({other})")).await;
        }
        join(run(&a, "COMMIT"), run(&b, "COMMIT")).await;

        // These leave their keys to the commit.
        let insert = format!("INSERT INTO member VALUES (-{round}, 0), ({round}, 0)");
        let (first, second) = join(outcome(&a, &insert), outcome(&b, &insert)).await;
        assert_eq!(first + &second, "23505");

        let given = value(&b, "SELECT given FROM member WHERE name = 'ann' FOR KEY SHARE").await;
        assert_eq!(given, (round / 2 - 4).to_string());
    }
    assert_eq!(value(&a, "SELECT sum(given) FROM member").await, "40");
}

/// The first statement runs again. The second cannot, since its client has got a part of its rows.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_update_waits_for_a_unique_key() {
    let cluster = Cluster::start(1).await;
    let (a, b) = (cluster.client(0).await, cluster.client(0).await);
    run(
        &a,
        "CREATE TABLE member (id int PRIMARY KEY, n int UNIQUE);
             INSERT INTO member VALUES (1, 1), (2, 2)",
    )
    .await;
    run(&a, "SELECT sharddb.split_table('member', 2)").await;

    for (n, bytes, end, expected) in
        [(10, 1, "ROLLBACK", ""), (11, 100_000, "ROLLBACK", ""), (12, 100_000, "COMMIT", "23505")]
    {
        run(&b, &format!("BEGIN; INSERT INTO member VALUES (3, {n})")).await;
        let update =
            format!("UPDATE member SET n = {n} WHERE id = 1 RETURNING repeat('x', {bytes})");
        let ending = async {
            tokio::time::sleep(Duration::from_millis(900)).await;
            run(&b, end).await;
        };
        assert_eq!(join(outcome(&a, &update), ending).await.0, expected, "{update}");
    }
    assert_eq!(value(&a, "SELECT n FROM member WHERE id = 1").await, "11");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_read_that_was_rolled_back_counts_after_a_rewrite() {
    let cluster = Cluster::start(1).await;
    let (a, b) = (cluster.client(0).await, cluster.client(0).await);
    run(&a, "CREATE TABLE t (v int); INSERT INTO t VALUES (1); CREATE TABLE note (n int)").await;

    run(&a, "BEGIN ISOLATION LEVEL SERIALIZABLE; SAVEPOINT s; SELECT sum(v) FROM t; ROLLBACK TO s")
        .await;
    run(&b, "ALTER TABLE t ALTER v TYPE int USING v + 0").await;
    run(&b, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM note; UPDATE t SET v = 2; COMMIT")
        .await;
    assert_eq!(outcome(&a, "INSERT INTO note VALUES (1); COMMIT").await, "40001");
}
