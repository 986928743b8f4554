//! Automatic ANALYZE beside long transactions, locks, and a superuser that may not log in.

use crate::common::{Cluster, eventually, succeeds, value};
use tokio_postgres::Client;

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

async fn analysed(client: &Client, table: &str) {
    let sql = format!("SELECT reltuples FROM pg_class WHERE relname = '{table}'");
    eventually(&sql, async || value(client, &sql).await == "100").await;
}

#[tokio::test]
async fn every_table_gets_its_statistics() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_ANALYZE_EVERY_S", "1")]);
    let (client, long) = (cluster.client(0).await, cluster.client(0).await);
    let fill = |table: &str| format!("INSERT INTO {table} SELECT generate_series(1, 100)");
    run(
        &client,
        "ALTER ROLE postgres NOLOGIN; ALTER ROLE postgres SET statement_timeout = 1;
         CREATE TABLE old (n int PRIMARY KEY); CREATE TABLE prepared (n int);
         CREATE TABLE locked (n int) PARTITION BY LIST (n); CREATE TABLE part PARTITION OF locked DEFAULT",
    )
    .await;
    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "split", "old", "50"]);

    // This lock keeps ANALYZE out, but no writer.
    run(&long, "BEGIN; LOCK locked IN SHARE UPDATE EXCLUSIVE MODE; CREATE TABLE new (n int)").await;
    run(&long, &format!("{}; {}", fill("old"), fill("new"))).await;
    run(&client, &fill("locked")).await;
    run(&client, &format!("BEGIN; {}; PREPARE TRANSACTION 'load'", fill("prepared"))).await;
    run(&client, "CREATE TABLE quick AS SELECT generate_series(1, 100)").await;
    analysed(&client, "quick").await;

    run(&long, "COMMIT").await;
    run(&long, "COMMIT PREPARED 'load'").await;
    for table in ["old", "new", "locked", "part", "prepared"] {
        analysed(&client, table).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restored_statistics_reach_the_planner_of_every_node() {
    let cluster = Cluster::start(3).await;
    let of_t = "'schemaname', 'public', 'relname', 't'";
    let restore = format!(
        "CREATE TABLE t (a int); SELECT pg_restore_relation_stats({of_t}, 'reltuples', 10000::real),
           pg_restore_attribute_stats({of_t}, 'attname', 'a', 'inherited', false, 'null_frac', 0.1::real, 'n_distinct', -0.0101::real,
             'most_common_vals', '{{7}}', 'most_common_freqs', '{{0.4}}'::real[], 'histogram_bounds', '{{0,100,1000}}')"
    );
    crate::past::run(&cluster.client(0).await, &restore).await;

    let client = cluster.client(1).await;
    for (condition, count) in
        [("true", 10000), ("a IS NULL", 1000), ("a = 7", 4000), ("a = 8", 50), ("a > 100", 2500)]
    {
        let plan =
            crate::common::rows(&client, &format!("EXPLAIN SELECT * FROM t WHERE {condition}"))
                .await;
        assert!(plan[0][0].contains(&format!("rows={count} ")), "{condition}: {plan:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_add_up_over_nodes_and_restarts() {
    let (often, seldom) =
        ([("SHARDDB_ANALYZE_EVERY_S", "1")], [("SHARDDB_ANALYZE_EVERY_S", "3600")]);
    let mut cluster = Cluster::plan(&[None; 3]);
    for (node, env) in cluster.nodes.iter_mut().zip([often, often, seldom]) {
        node.spawn_with(&env);
    }
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (n int)").await;

    // Only all three pass the threshold of 50. The last node reports when it stops.
    for node in 0..3 {
        run(&cluster.client(node).await, "INSERT INTO t SELECT generate_series(1, 20)").await;
    }
    cluster.roll(2, &often).await;
    let sql = "SELECT reltuples FROM pg_class WHERE relname = 't'";
    eventually(sql, async || value(&client, sql).await == "60").await;
}

#[tokio::test]
async fn only_a_committed_analyze_spares_the_automatic_one() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_ANALYZE_EVERY_S", "1")]);
    let client = cluster.client(0).await;
    let create = |table: &str| format!("CREATE TABLE {table} AS SELECT generate_series(1, 100)");
    run(&client, &format!("{}; ANALYZE kept; INSERT INTO kept VALUES (0)", create("kept"))).await;

    // The second table is analyzed in a later round than the first.
    for table in ["first", "second"] {
        run(&client, &create(table)).await;
        run(&client, &format!("BEGIN; ANALYZE {table}; ROLLBACK")).await;
        analysed(&client, table).await;
    }
    assert_eq!(
        value(&client, "SELECT reltuples FROM pg_class WHERE relname = 'kept'").await,
        "100"
    );
}
