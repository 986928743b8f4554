//! What it costs the worker of a queue to pass the jobs that others have taken. Its answers are in `testdata/sessions/queues.txt`.

use crate::common::{Cluster, eventually, rows, value};
use tokio_postgres::Client;

/// Runs a statement that waits for the holder's transaction, and returns its value.
async fn after_commit(holder: &Client, worker: &Client, sql: &str) -> String {
    let commit = async {
        let waiters = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
        eventually("the worker waits", async || value(holder, waiters).await == "1").await;
        rows(holder, "COMMIT").await;
    };
    tokio::join!(value(worker, sql), commit).0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_worker_passes_taken_jobs_in_runs_and_does_not_run_again() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (holder, worker) = (cluster.client(0).await, cluster.client(proxy).await);
    let table =
        "CREATE TABLE job (id int PRIMARY KEY, due int, rank int, tries int, is_taken bool);
        CREATE INDEX ON job (due);
        INSERT INTO job SELECT g, g, g, 0, false FROM generate_series(1, 400) g; ANALYZE job";
    rows(&worker, &format!("SET sharddb.delegation = off; {table}")).await;

    // An index gives the one order, and a sort the other.
    for order in ["due", "rank"] {
        let next =
            format!("SELECT id FROM job WHERE NOT is_taken ORDER BY {order} LIMIT 1 FOR UPDATE");
        let claim = "UPDATE job SET is_taken = true";
        for sql in [
            format!("{claim} WHERE id = ({next}) RETURNING id"),
            format!("{claim} WHERE id IN ({next}) RETURNING id"),
            format!("WITH n AS ({next}) {claim} FROM n WHERE n.id = job.id RETURNING job.id"),
            next,
        ] {
            // The job that the worker gets has changed too.
            rows(&holder, "UPDATE job SET is_taken = false").await;
            let take = "UPDATE job SET is_taken = id <= 200, tries = tries + 1 WHERE id <= 201";
            rows(&holder, &format!("BEGIN; {take}")).await;
            assert_eq!(after_commit(&holder, &worker, &sql).await, "201", "{sql}");
        }
    }

    let counted = "FROM sharddb.statements WHERE query LIKE '%ORDER BY%FOR UPDATE%'";
    let trips = rows(&worker, &format!("SELECT mean_round_trips, query {counted}")).await;
    assert_eq!(trips.len(), 8, "{trips:?}");
    assert!(trips.iter().all(|row| row[0].parse::<f64>().is_ok_and(|n| n < 100.0)), "{trips:?}");

    let retries = "SELECT sum(retries) FROM sharddb.statement_windows
        WHERE query LIKE '%ORDER BY%FOR UPDATE%'";
    assert_eq!(value(&worker, retries).await, "0");
}
