//! Nodes join and restart under transactions like pgbench's, loads and index builds, and no statement fails.

use crate::common::{Cluster, eventually, value};
use bytes::Bytes;
use futures::SinkExt;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_postgres::Client;

const PLACES: &[(&str, &str)] = &[("SHARDDB_PLACEMENT_EVERY_MS", "100")];

const TABLES: &str = "CREATE TABLE accounts (id int PRIMARY KEY, balance int);
    CREATE TABLE branches (id int PRIMARY KEY, balance int);
    CREATE TABLE history (account int);
    CREATE TABLE loaded (id int PRIMARY KEY, body text);
    INSERT INTO accounts SELECT i, 0 FROM generate_series(0, 99) i;
    INSERT INTO branches VALUES (1, 0)";

const LOADED_ROWS: usize = 2_000;

/// Statement by statement, so that the server cannot hide a lost lock by running it again. Returns the commits.
async fn deposit(client: Client, is_over: &AtomicBool) -> usize {
    let mut done = 0;
    while !is_over.load(Ordering::Relaxed) {
        let id = done * 37 % 100;
        let account = format!("UPDATE accounts SET balance = balance + 1 WHERE id = {id}");
        let branch = "UPDATE branches SET balance = balance + 1 WHERE id = 1";
        let history = format!("INSERT INTO history VALUES ({id})");
        for sql in ["BEGIN", &account, branch, &history, "COMMIT"] {
            client.batch_execute(sql).await.expect(sql);
        }
        done += 1;
    }
    done
}

/// Returns the number of rows.
async fn load_and_index(client: Client, is_over: &AtomicBool) -> usize {
    let mut rows = 0;
    while !is_over.load(Ordering::Relaxed) {
        let lines: Vec<String> =
            (rows..rows + LOADED_ROWS).map(|id| format!("{id}\t{id:080}\n")).collect();
        let mut sink =
            pin!(client.copy_in::<_, Bytes>("COPY loaded FROM STDIN").await.expect("COPY begins"));
        sink.send(Bytes::from(lines.concat())).await.expect("COPY takes rows");
        sink.finish().await.expect("COPY ends");
        rows += LOADED_ROWS;

        for sql in ["DROP INDEX IF EXISTS by_body", "CREATE INDEX by_body ON loaded (body)"] {
            client.batch_execute(sql).await.expect(sql);
        }
    }
    rows
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_statement_fails_while_nodes_join_and_restart() {
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, PLACES));
    let client = cluster.client(2).await;
    for sql in [
        TABLES,
        "SELECT sharddb.split_table('accounts', i) FROM generate_series(10, 90, 10) i",
        "SELECT sharddb.set_setting('range.max_bytes', '1000000')",
    ] {
        client.batch_execute(sql).await.expect(sql);
    }

    let is_over = AtomicBool::new(false);
    let (first, second, loader) =
        (cluster.client(2).await, cluster.client(2).await, cluster.client(2).await);
    let operator = async {
        let new = cluster.plan_another(None);
        cluster.restart_with(new, PLACES);
        let has_replicas = "SELECT bool_or(4 = ANY (replicas)) FROM sharddb.ranges";
        eventually("replicas move", async || value(&client, has_replicas).await == "t").await;
        for i in [0, 1, new] {
            cluster.roll(i, PLACES).await;
        }
        is_over.store(true, Ordering::Relaxed);
    };
    let (first, second, rows, ()) = tokio::join!(
        deposit(first, &is_over),
        deposit(second, &is_over),
        load_and_index(loader, &is_over),
        operator
    );

    for sum in ["sum(balance) FROM accounts", "balance FROM branches", "count(*) FROM history"] {
        assert_eq!(value(&client, &format!("SELECT {sum}")).await, (first + second).to_string());
    }
    assert_eq!(
        value(&client, "SELECT count(*) FROM loaded WHERE body > ''").await,
        rows.to_string()
    );
}
