//! Open transactions notice neither the cluster's own work nor the crash of another node.

use crate::common::{Cluster, eventually, value};
use rustix::process::Signal;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

const TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY, n int);
    INSERT INTO t SELECT i, 0 FROM generate_series(1, 9) i";

async fn assert_locked(client: &Client, after: &str) {
    for id in [2, 8] {
        let sql = format!("SELECT FROM t WHERE id = {id} FOR UPDATE NOWAIT");
        let error = client.batch_execute(&sql).await.expect_err(after);
        assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE), "{after}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn row_locks_outlive_transfers_splits_moves_and_stops() {
    let mut cluster = Cluster::start(3).await;
    cluster.add(None).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (holder, other) = (cluster.client(proxy).await, cluster.client(0).await);
    other.batch_execute(TABLE).await.expect("creates");
    holder.batch_execute("BEGIN; UPDATE t SET n = 1 WHERE id IN (2, 8)").await.expect("locks");

    for work in [
        "sharddb.transfer_leader(1, 2)",
        "sharddb.transfer_leader(1, 3)",
        "sharddb.split_table('t', 5)",
        "sharddb.transfer_leader(2, 3)",
        "sharddb.move_range(2, 3, 4)",
    ] {
        other.batch_execute(&format!("SELECT {work}")).await.expect(work);
        assert_locked(&other, work).await;
    }
    cluster.signal(2, Signal::TERM);
    assert!(cluster.ended(2).await.success());
    assert_locked(&other, "a stop").await;

    holder.batch_execute("COMMIT").await.expect("commits");
    assert_eq!(value(&other, "SELECT sum(n) FROM t").await, "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn row_locks_outlive_the_crash_of_their_leader() {
    let mut cluster = Cluster::start(3).await;
    let (holder, waiter) = (cluster.client(1).await, cluster.client(2).await);
    let other = cluster.client(2).await;
    other.batch_execute(TABLE).await.expect("creates");
    let led = "SELECT bool_and(leader = 1 AND cardinality(replicas) = 3) FROM sharddb.ranges";
    eventually("node 1 leads", async || {
        let _ = other.batch_execute("SELECT sharddb.transfer_leader(1, 1)").await;
        value(&other, led).await == "t"
    })
    .await;

    let locks = "BEGIN; UPDATE t SET n = 1 WHERE id = 2; SELECT FROM t WHERE id = 8 FOR UPDATE";
    holder.batch_execute(locks).await.expect("locks");
    let waiting = tokio::spawn(async move {
        waiter.batch_execute("BEGIN; UPDATE t SET n = n + 10 WHERE id = 2").await?;
        waiter.batch_execute("COMMIT").await
    });
    let waits = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
    eventually("the update waits", async || value(&other, waits).await == "1").await;

    cluster.kill(0);
    assert_locked(&other, "a crash").await;
    holder.batch_execute("COMMIT").await.expect("commits");
    waiting.await.expect("ends").expect("commits behind the holder");
    assert_eq!(value(&other, "SELECT sum(n) FROM t").await, "11");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_ends_before_its_node_stops() {
    let mut cluster = Cluster::start(3).await;
    let (open, idle) = (cluster.client(1).await, cluster.client(1).await);
    open.batch_execute(TABLE).await.expect("creates");
    open.batch_execute("BEGIN; UPDATE t SET n = 1 WHERE id = 1").await.expect("begins");

    cluster.signal(1, Signal::TERM);
    eventually("the idle session is ended", async || idle.is_closed()).await;
    open.batch_execute("UPDATE t SET n = 1 WHERE id = 2").await.expect("goes on");
    open.batch_execute("COMMIT").await.expect("commits");
    assert!(cluster.ended(1).await.success());
    assert_eq!(value(&cluster.client(0).await, "SELECT sum(n) FROM t").await, "2");
}
