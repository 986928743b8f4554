//! What a sweep has left is taken up without further DDL.

use crate::common::{Cluster, eventually};
use crate::slt::keys::stored_keys;
use crate::space::{run, set};
use base::Span;
use base::layout::{FIRST_USER_OID, table_span};

pub(crate) fn users_keys(cluster: &Cluster) -> usize {
    let span = Span::new(table_span(FIRST_USER_OID).start, table_span(u32::MAX).start);
    stored_keys(cluster, &span).len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dropped_rows_go_although_their_node_is_lost() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(2).await;
    set(&client, "gc.retention_ms", "0").await;
    run(&client, "CREATE TABLE t AS SELECT generate_series(1, 3000)").await;
    assert_eq!(users_keys(&cluster), 3000);

    run(&client, "DROP TABLE t").await;
    cluster.kill(2);
    run(&cluster.client(0).await, "CREATE TABLE still_served (a int)").await;
    eventually("the rows are gone", async || users_keys(&cluster) == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn truncated_rows_go_although_a_sweep_has_found_their_table_locked() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t AS SELECT generate_series(1, 100)").await;
    run(&client, "TRUNCATE t").await;
    run(&client, "BEGIN; LOCK t; SELECT pg_sleep(3); COMMIT").await;
    eventually("the rows are gone", async || users_keys(&cluster) == 0).await;
}
