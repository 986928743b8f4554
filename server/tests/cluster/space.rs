//! The space of deleted rows, dropped tables and moved replicas comes back without further writes.

use crate::common::{Cluster, eventually, value};
use rand::{Rng, SeedableRng};
use std::path::Path;
use tokio_postgres::Client;

pub(crate) async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.expect(sql);
}

pub(crate) async fn set(client: &Client, name: &str, to: &str) {
    run(client, &format!("SELECT sharddb.set_setting('{name}', '{to}')")).await;
}

pub(crate) async fn create(client: &Client, table: &str) {
    run(client, &format!("CREATE TABLE {table} (id serial PRIMARY KEY, pad bytea)")).await;
}

/// Inserts ten rows for each megabyte. They do not compress.
pub(crate) async fn load(
    client: &Client,
    table: &str,
    megabytes: i32,
) -> Result<(), tokio_postgres::Error> {
    let mut pad = vec![0_u8; 100_000];
    rand::rngs::StdRng::seed_from_u64(1).fill_bytes(&mut pad);
    let sql = format!("INSERT INTO {table} (pad) SELECT $1::bytea FROM generate_series(1, 10)");
    for _ in 0..megabytes {
        client.execute(&sql, &[&pad]).await?;
    }
    Ok(())
}

/// Without the write-ahead log, whose last segment always stays.
pub(crate) fn stored_megabytes(dir: &Path) -> u64 {
    let files = std::fs::read_dir(dir.join("store")).expect("a store");
    files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum::<u64>() / 1_000_000
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deletes_and_moves_free_their_space() {
    let mut cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    set(&client, "gc.retention_ms", "1000").await;
    for table in ["deleted", "moved"] {
        create(&client, table).await;
        load(&client, table, 30).await.expect("loads");
    }
    let range = value(&client, "SELECT sharddb.split_table('moved', 0)").await;

    // A start writes the buffers to files.
    let dir = cluster.nodes[0].dir.clone();
    cluster.roll(0, &[]).await;
    let client = cluster.client(0).await;
    assert!(stored_megabytes(&dir) >= 60);

    run(&client, "DELETE FROM deleted").await;
    eventually("the deleted rows are gone", async || stored_megabytes(&dir) < 45).await;
    cluster.add(None).await;
    run(&client, &format!("SELECT sharddb.move_range({range}, 2)")).await;
    eventually("the replica is gone", async || stored_megabytes(&dir) < 15).await;
    assert_eq!(value(&client, "SELECT sum(length(pad)) FROM moved").await, "30000000");
}
