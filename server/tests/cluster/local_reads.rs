//! Views, metrics and plans tell the reads that the client's node has answered from those of other nodes.

use crate::common::{Cluster, eventually, http, rows, value};

fn metric(cluster: &Cluster, node: usize, name: &str) -> u64 {
    let (_, metrics) = http(cluster.nodes[node].http, "GET /metrics", "").expect("metrics");
    let line = metrics.lines().find(|line| line.starts_with(&format!("sharddb_sql_{name}_total")));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("the counter")
}

#[tokio::test]
async fn reads_count_for_the_node_of_their_client() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let clients = [cluster.client(0).await, cluster.client(proxy).await];
    let schema =
        "CREATE TABLE t (id int PRIMARY KEY) WITH (cached = off); INSERT INTO t VALUES (1)";
    clients[0].batch_execute(schema).await.expect("a table");
    clients[proxy].batch_execute("SET sharddb.delegation = always").await.expect("a setting");
    eventually("a query is delegated", async || {
        value(&clients[proxy], "SELECT 1").await;
        metric(&cluster, proxy, "delegated") > 0
    })
    .await;

    for (node, delegation, local) in [(0, "on", 1), (proxy, "off", 0), (proxy, "always", 0)] {
        let (client, remote) = (&clients[node], 1 - local);
        let query = format!("SELECT id AS with_{delegation} FROM t WHERE id = 1");
        client
            .batch_execute(&format!("SET sharddb.delegation = {delegation}"))
            .await
            .expect("a setting");
        let plan = rows(client, &format!("EXPLAIN ANALYZE {query}")).await.concat();
        assert!(plan.contains(&format!("Reads: local={local} remote={remote}")), "{plan:?}");

        let totals = || ["local_reads", "remote_reads"].map(|name| metric(&cluster, node, name));
        let before = totals();
        value(client, &query).await;
        assert_eq!(totals(), [before[0] + local, before[1] + remote], "{delegation}");

        for view in ["statements", "statement_windows"] {
            let counts = format!(
            "SELECT DISTINCT concat_ws(' ', local_reads, remote_reads, local_read_share, local_calls)
                FROM sharddb.{view} WHERE query LIKE 'SELECT id AS with_{delegation} %'"
);
            assert_eq!(
                value(&clients[0], &counts).await,
                format!("{local} {remote} {local} {local}")
            );
        }
    }

    let shares = "SELECT DISTINCT node_id, local_read_share FROM sharddb.samples WHERE local_read_share IS NOT NULL ORDER BY 1";
    eventually("both nodes have a sample", async || {
        rows(&clients[0], shares).await == [["1", "1"], ["2", "0"]]
    })
    .await;
}
