//! Lock waits between nodes: those who wait are elsewhere than the row, and some leave early.

use crate::common::{Cluster, value};
use futures::future::{pending, select};
use rustix::process::Signal;
use std::pin::pin;
use std::time::Duration;
use tokio_postgres::{Client, NoTls};

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

async fn failure(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.expect_err(sql);
    error.code().map_or_else(|| format!("{error:?}"), |code| code.code().to_owned())
}

/// The code of the statement's error. If the statement succeeds, this never returns.
async fn failure_if_any(client: &Client, sql: &str) -> String {
    let Err(error) = client.batch_execute(sql).await else { return pending().await };
    error.code().map_or_else(|| format!("{error:?}"), |code| code.code().to_owned())
}

/// The place among the nodes of the one that leads the first range, and that of another.
async fn leader_and_other(client: &Client) -> (usize, usize) {
    let leader = value(client, "SELECT leader FROM sharddb.ranges LIMIT 1").await;
    let leader = leader.parse::<usize>().expect("a node") - 1;
    (leader, (leader + 1) % 3)
}

/// A lock that is never released is taken away after a minute. With this timeout a statement that
/// waits for one fails first, so the test notices.
const SOONER: &str = "SET statement_timeout = '30s'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wait_that_was_given_up_leaves_nothing_at_the_leader() {
    let mut cluster = Cluster::start(3).await;
    let first = cluster.client(0).await;
    run(&first, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)").await;
    let (leader, other) = leader_and_other(&first).await;
    let holder = cluster.client(leader).await;
    let update = "UPDATE t SET v = v + 1 WHERE id = 1";
    run(&holder, &format!("BEGIN; {update}")).await;

    // By its timeout.
    let client = cluster.client(other).await;
    run(&client, "SET statement_timeout = '200ms'").await;
    for _ in 0..3 {
        assert_eq!(failure(&client, update).await, "57014");
    }

    // By a cancel request.
    run(&client, "SET statement_timeout = 0").await;
    let token = client.cancel_token();
    let cancel = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        token.cancel_query(NoTls).await.expect("the request is sent");
    };
    assert_eq!(tokio::join!(failure(&client, update), cancel).0, "57014");

    // By the end of the client, and by that of its node.
    let port = cluster.nodes[other].sql;
    let config = format!("host=127.0.0.1 port={port} user=postgres dbname=postgres");
    let (lost, connection) = tokio_postgres::connect(&config, NoTls).await.expect("connects");
    let connection = tokio::spawn(connection);
    let waiting = tokio::spawn(async move { lost.simple_query(update).await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    connection.abort();
    waiting.abort();
    let doomed = tokio::spawn(async move { client.simple_query(update).await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    cluster.kill(other);
    doomed.await.expect("no panic").expect_err("its node is gone");

    run(&holder, "COMMIT").await;
    run(&holder, &format!("{SOONER}; {update}")).await;
    assert_eq!(value(&holder, "SELECT v FROM t").await, "2");
}

/// Each transaction waits in a queue behind the next one, and holds a lock that another one waits
/// for in another range.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deadlock_through_queues_of_two_ranges_is_found() {
    let cluster = Cluster::start(3).await;
    let first = cluster.client(0).await;
    run(&first, "CREATE TABLE t (id int PRIMARY KEY, v int)").await;
    run(&first, "INSERT INTO t VALUES (1, 0), (2, 0), (101, 0)").await;
    run(&first, "SELECT sharddb.split_table('t', 100)").await;
    let clients = [cluster.client(0).await, cluster.client(1).await, cluster.client(2).await];
    for (client, id) in clients.iter().zip([1, 2, 101]) {
        run(client, &format!("{SOONER}; BEGIN; UPDATE t SET v = 1 WHERE id = {id}")).await;
    }

    // Behind the wait for row 1 another one queues, who holds nothing that matters.
    let [a, b, c] = &clients;
    let after = async |millis: u64, client: &Client, id: u64| {
        tokio::time::sleep(Duration::from_millis(millis)).await;
        let result = client.batch_execute(&format!("UPDATE t SET v = 2 WHERE id = {id}")).await;
        let code = result.err().map(|error| error.code().map(|code| code.code().to_owned()));
        run(client, "ROLLBACK").await;
        code
    };
    let bystander = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        run(&first, &format!("{SOONER}; UPDATE t SET v = v + 10 WHERE id = 1")).await;
    };
    let (a, b, c, ()) =
        tokio::join!(after(0, a, 2), after(100, b, 101), after(600, c, 1), bystander);
    let deadlocks = [a, b, c].into_iter().flatten().collect::<Vec<_>>();
    assert_eq!(deadlocks, [Some("40P01".to_owned())], "one of them gives way");
    assert_eq!(value(&first, "SELECT v FROM t WHERE id = 1").await, "10");
}

/// A statement waits in two ranges: in one for a member of the cycle, in the other for a transaction
/// that stays open. The cycle must end without the end of that one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deadlock_ends_a_statement_that_also_waits_in_another_range() {
    let cluster = Cluster::start(1).await;
    let [open, a, b] = [cluster.client(0).await, cluster.client(0).await, cluster.client(0).await];
    run(&a, "CREATE TABLE t (id int PRIMARY KEY, v int)").await;
    run(&a, "INSERT INTO t VALUES (1, 0), (2, 0), (101, 0)").await;
    run(&a, "SELECT sharddb.split_table('t', 100)").await;
    for (client, id) in [(&open, 101), (&a, 1), (&b, 2)] {
        run(client, &format!("{SOONER}; BEGIN; UPDATE t SET v = 1 WHERE id = {id}")).await;
    }

    // `b` closes the cycle. On a busy machine `a` may report its wait last, and then it fails instead.
    let first = pin!(failure_if_any(&a, "UPDATE t SET v = 2 WHERE id = 2"));
    let second = pin!(async {
        tokio::time::sleep(Duration::from_millis(500)).await;
        failure_if_any(&b, "UPDATE t SET v = 2 WHERE id IN (1, 101)").await
    });
    let (code, _) = select(first, second).await.factor_first();
    assert_eq!(code, "40P01");
}

/// Others change the rows that two statements wait for. So both run again, keep the locks that they have got by then,
/// and want each other's row.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_that_run_again_get_out_of_each_others_way() {
    let cluster = Cluster::start(1).await;
    let first = cluster.client(0).await;
    run(&first, "CREATE TABLE t (id int PRIMARY KEY, n int)").await;
    run(&first, "INSERT INTO t VALUES (1, 0), (2, 0)").await;
    let holders = [cluster.client(0).await, cluster.client(0).await];
    run(&holders[0], "BEGIN; UPDATE t SET n = 1 WHERE id = 1").await;
    run(&holders[1], "BEGIN; UPDATE t SET n = 2 WHERE id = 2").await;

    // At first both rows have the same number.
    let take_least = async |then: &str| {
        let client = cluster.client(0).await;
        run(&client, &format!("{SOONER}; BEGIN")).await;
        let least = format!("SELECT id FROM t ORDER BY n, {then} LIMIT 1");
        // With FOR UPDATE it would recheck its row instead, as in PostgreSQL.
        let update = format!("UPDATE t SET n = n WHERE id IN ({least}) RETURNING id");
        let id = value(&client, &update).await;
        run(&client, "COMMIT").await;
        id
    };
    let end = async {
        for holder in &holders {
            tokio::time::sleep(Duration::from_millis(500)).await;
            run(holder, "COMMIT").await;
        }
    };
    let (a, b, ()) = tokio::join!(take_least("id"), take_least("id DESC"), end);
    assert_eq!([a, b], ["1", "1"]);
}

/// Two nodes are not down but silent, as machines are that lost their network: nothing refuses a
/// connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_end_while_a_majority_is_silent() {
    let cluster = Cluster::start(3).await;
    let first = cluster.client(0).await;
    run(&first, "CREATE TABLE t (id int PRIMARY KEY, v int)").await;
    run(&first, "INSERT INTO t VALUES (1, 0), (2, 0), (3, 0), (101, 0)").await;
    run(&first, "SELECT sharddb.split_table('t', 100)").await;
    let (locking, limited) = (cluster.client(0).await, cluster.client(0).await);
    let cancelled = cluster.client(0).await;
    let two_ranges = "UPDATE t SET v = v + 1 WHERE id IN (3, 101)";
    run(&locking, "BEGIN").await;
    run(&limited, &format!("BEGIN; {two_ranges}")).await;
    run(&cancelled, "BEGIN; UPDATE t SET v = v + 1 WHERE id = 2").await;
    run(&limited, "SET statement_timeout = '3s'").await;
    cluster.signal(1, Signal::STOP);
    cluster.signal(2, Signal::STOP);

    // Far beyond what it takes, and far below for ever.
    let limit = Duration::from_secs(200);
    let lock = async {
        // Until then the leader may have a lease.
        tokio::time::sleep(Duration::from_secs(2)).await;
        failure(&locking, "SELECT * FROM t WHERE id = 1 FOR UPDATE").await
    };
    let cancel = async {
        tokio::time::sleep(Duration::from_secs(3)).await;
        cancelled.cancel_token().cancel_query(NoTls).await.expect("the request is sent");
    };
    let all = async {
        tokio::join!(lock, failure(&limited, "COMMIT"), failure(&cancelled, "COMMIT"), cancel)
    };
    let ended = tokio::time::timeout(limit, all).await;
    cluster.signal(1, Signal::CONT);
    cluster.signal(2, Signal::CONT);
    let (lock, limited, cancelled, ()) = ended.expect("every statement ends");
    assert_eq!(lock, "57P03");
    // No timeout ends a COMMIT, and a cancel request only one that was not sent.
    assert!(["57P03", "40003"].contains(&limited.as_str()), "{limited}");
    assert!(["57014", "40003"].contains(&cancelled.as_str()), "{cancelled}");

    // A commit of unknown outcome is complete or absent, and its locks are gone.
    run(&first, &format!("{SOONER}; UPDATE t SET v = v + 10")).await;
    let halves = "SELECT count(DISTINCT v) FROM t WHERE id IN (3, 101)";
    assert_eq!(value(&first, halves).await, "1");
}
