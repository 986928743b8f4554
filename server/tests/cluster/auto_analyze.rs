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
