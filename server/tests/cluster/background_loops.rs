//! Background loops start again after a panic, and every node shows how they fare.

use crate::common::{Cluster, eventually, value};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn loops_start_again_after_a_panic() {
    let mut cluster = Cluster::start(3).await;
    cluster.roll(2, &[("SHARDDB_FAILPOINT", "panic-in-loops")]).await;
    let (client, struck) = (cluster.client(0).await, cluster.client(2).await);

    let recovered = "SELECT count(*) FROM sharddb.background_loops \
        WHERE name IN ('heartbeat', 'lease', 'roster', 'jobs', 'clock_samples', 'notifications') \
        AND panics = 1 AND last_success > last_error_time";
    eventually("the loops succeed again", async || value(&client, recovered).await == "6").await;
    let nodes =
        "SELECT count(*) || ' ' || sum(panics) FROM sharddb.background_loops WHERE name = 'lease'";
    eventually("all nodes are shown", async || value(&client, nodes).await == "3 1").await;

    let metrics = crate::http::ask(cluster.nodes[2].http, "GET /metrics", "").1;
    let counted = "sharddb_background_loop_panics_total{role=\"node\",loop=\"lease\"} 1\n";
    assert!(metrics.contains(counted), "{metrics}");
    assert!(cluster.nodes[2].log().contains("a background loop has panicked"));

    let error = "SELECT last_error FROM sharddb.background_loops WHERE name = 'notifications' AND panics = 1";
    assert_eq!(value(&struck, error).await, "panic: injected by a test");
    struck.batch_execute("CREATE ROLE visitor; SET ROLE visitor").await.expect("the node serves");
    assert_eq!(value(&struck, error).await, "<insufficient privilege>");
}
