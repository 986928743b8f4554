//! More long statements than slots: they queue, and all else goes on.

use crate::common::{Cluster, eventually, value};
use crate::http::metric;
use tokio_postgres::Client;

const ENDLESS: &str =
    "SELECT count(*) FROM generate_series(1, 100000000000) i WHERE md5(i::text) = ''";
const LONG: &str = "SELECT count(md5(i::text)) FROM generate_series(1, 20000) i";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_statements_queue_beside_lock_holders_and_can_be_cancelled() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_ADMISSION_SLOTS", "1")]);
    let (holder, port) = (cluster.client(0).await, cluster.nodes[0].http);
    holder.batch_execute("CREATE TABLE t AS SELECT 0 AS v").await.expect("creates");
    holder.batch_execute("BEGIN; UPDATE t SET v = 1").await.expect("locks");

    let waiting = format!("DO $$ BEGIN PERFORM ({LONG}); UPDATE t SET v = v + 1; END $$");
    let mut statements = Vec::new();
    for sql in [waiting.as_str(), &waiting, ENDLESS, ENDLESS, ENDLESS, ENDLESS].map(str::to_owned) {
        let client = cluster.client(0).await;
        statements.push(tokio::spawn(async move { client.batch_execute(&sql).await }));
    }
    eventually("two wait for the row", async || metric(port, "sharddb_lock_waiting") == 2.0).await;
    eventually("others wait for the slot", async || {
        metric(port, "sharddb_admission_queued") >= 2.0
    })
    .await;

    // The holder needs the only slot, which the waiters have had.
    holder.batch_execute(&format!("{LONG}; COMMIT")).await.expect("commits");
    for waiter in statements.drain(..2) {
        waiter.await.expect("ends").expect("updates");
    }
    assert_eq!(value(&holder, "SELECT v FROM t").await, "3");

    let cancel = "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE query LIKE 'SELECT count(*) FROM gen%'";
    assert_eq!(value(&holder, cancel).await, "4");
    for statement in statements {
        let error = statement.await.expect("ends").expect_err("cancelled");
        assert_eq!(error.code().map(|code| code.code()), Some("57014"));
    }
    eventually("the queue is empty", async || metric(port, "sharddb_admission_queued") == 0.0)
        .await;
    assert!(metric(port, "sharddb_admission_wait_seconds_total") > 0.0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_overloaded_node_keeps_its_leaders() {
    const STATEMENTS: usize = 80;

    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &[("SHARDDB_ADMISSION_SLOTS", "2")]));
    let (writer, port) = (cluster.client(1).await, cluster.nodes[0].http);
    cluster.client(2).await;
    writer.batch_execute("CREATE TABLE t (id int PRIMARY KEY)").await.expect("creates");
    let lead = "SELECT sharddb.transfer_leader(1, 1)";
    eventually("it leads", async || writer.batch_execute(lead).await.is_ok()).await;

    let mut clients = Vec::new();
    for _ in 0..STATEMENTS {
        clients.push(cluster.client(0).await);
    }
    let elections =
        || [0, 1, 2].map(|i| metric(cluster.nodes[i].http, "sharddb_raft_elections_won_total"));
    let before = elections();
    assert!(before[0] > 0.0);
    let begin = |client: Client| tokio::spawn(async move { client.batch_execute(ENDLESS).await });
    let statements: Vec<_> = clients.into_iter().map(begin).collect();

    // So many turns outlast several election timeouts.
    let mut rows = 0;
    eventually("the queue goes round", async || {
        rows += 1;
        writer.batch_execute(&format!("INSERT INTO t VALUES ({rows})")).await.expect("inserts");
        metric(port, "sharddb_admission_waits_total") > 6.0 * STATEMENTS as f64
    })
    .await;
    assert_eq!(elections(), before);
    assert!(statements.iter().all(|statement| !statement.is_finished()));
}
