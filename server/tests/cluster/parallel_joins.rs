//! Large joins on three nodes, with default settings: who joins how much, and what is left behind.

use crate::common::{Cluster, eventually, rows, value};
use crate::http::metric;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

/// Each gives one row for each of `b`.
const JOINS: [(&str, &str); 3] = [
    ("in place", "a JOIN b ON b.id = a.id"),
    ("hash exchange", "a JOIN b ON b.other = a.id"),
    ("broadcast", "b JOIN kind ON kind.id = b.other % 100"),
];

fn metrics(cluster: &Cluster, name: &str) -> Vec<u64> {
    cluster.nodes.iter().map(|node| metric(node.http, &format!("sharddb_{name}")) as u64).collect()
}

async fn explain(client: &Client, query: &str) -> String {
    rows(client, &format!("EXPLAIN ANALYZE {query}")).await.concat().join("\n")
}

fn rows_by_node(plan: &str) -> Vec<u64> {
    let line = plan
        .lines()
        .find_map(|line| line.split_once("Rows by Node: "))
        .map_or("", |(_, line)| line);
    line.split(", ").filter_map(|node| node.split_once('=')?.1.parse().ok()).collect()
}

async fn start(count: u64) -> (Cluster, Client) {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    for statement in [
        "CREATE TABLE a (id int PRIMARY KEY, note text); CREATE TABLE b (id bigint PRIMARY KEY, other int)".to_owned(),
        "CREATE TABLE kind AS SELECT id FROM generate_series(0, 99) id".to_owned(),
        format!("INSERT INTO a SELECT id, 'note ' || id FROM generate_series(1, {count}) id"),
        format!("INSERT INTO b SELECT id, {count} + 1 - id FROM generate_series(1, {count}) id"),
        "ANALYZE a, b, kind".to_owned(),
    ] {
        rows(&client, &statement).await;
    }
    (cluster, client)
}

/// A node that seems dead for a moment takes no tasks, so only a run in which all three had some counts.
async fn check_shares(cluster: &Cluster, client: &Client, count: u64) {
    for (method, join) in JOINS {
        let query = format!("SELECT count(*), sum(b.id) FROM {join}");
        eventually("all nodes join", async || {
            let (before, retries) =
                (metrics(cluster, "join_rows_total"), metrics(cluster, "join_task_retries_total"));
            let plan = explain(client, &query).await;
            assert!(plan.contains(&format!("Distribution: {method}")), "{plan}");
            let shares = rows_by_node(&plan);
            if shares.len() < 3 || retries != metrics(cluster, "join_task_retries_total") {
                return false;
            }

            println!("{method}: {shares:?}");
            assert_eq!(shares.iter().sum::<u64>(), count, "{plan}");
            assert!(shares.iter().all(|share| *share <= count / 2), "{plan}");
            let after = metrics(cluster, "join_rows_total");
            assert_eq!(
                Vec::from_iter(after.iter().zip(before).map(|(after, before)| after - before)),
                shares
            );
            true
        })
        .await;
        assert_eq!(
            rows(client, &query).await,
            [[count, count * (count + 1) / 2].map(|number| number.to_string())]
        );
    }
}

/// In one range, in equal ranges, and in unequal ones.
async fn check_layouts(cluster: &Cluster, client: &Client, count: u64) {
    for cuts in [&[][..], &[count / 3, count / 3 * 2], &[10, 20, 500]] {
        for at in cuts {
            rows(
                client,
                &format!("SELECT sharddb.split_table('a', {at}), sharddb.split_table('b', {at})"),
            )
            .await;
        }
        check_shares(cluster, client, count).await;
    }
}

async fn nothing_is_left(cluster: &Cluster) {
    let has_files = |node: &crate::common::Node| {
        node.dir.join("temp").read_dir().expect("a folder").next().is_some()
    };
    eventually("all is freed", async || {
        metrics(cluster, "joins_open") == [0; 3] && !cluster.nodes.iter().any(has_files)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_joins_more_than_half() {
    let (mut cluster, client) = start(60_000).await;
    check_layouts(&cluster, &client, 60_000).await;

    let appended =
        "SELECT count(*) FROM (TABLE b UNION ALL TABLE b) u JOIN kind ON kind.id = other % 100";
    for is_enabled in [false, true] {
        rows(&client, &format!("SET enable_parallel_append = {is_enabled}")).await;
        let plan = explain(&client, appended).await;
        assert_eq!(plan.contains("Distribution: broadcast"), is_enabled, "{plan}");
    }

    // Exchanges and hash tables spill.
    let notes = "SELECT count(note) FROM a JOIN b ON b.other = a.id";
    rows(&client, "SET work_mem = '64kB'; SET temp_file_limit = 1").await;
    let error = client.simple_query(notes).await.expect_err("temporary files");
    assert_eq!(error.code(), Some(&SqlState::CONFIGURATION_LIMIT_EXCEEDED));
    rows(&client, "RESET temp_file_limit").await;
    assert_eq!(value(&client, notes).await, "60000");
    nothing_is_left(&cluster).await;

    // Only back pressure lets these end: the join has 720 million rows.
    let endless = "a JOIN b ON b.other % 5 = a.id % 5";
    rows(&client, "RESET work_mem").await;
    let plan = explain(&client, &format!("SELECT a.id, b.id FROM {endless} LIMIT 20000")).await;
    assert!(plan.contains("Distribution: hash exchange"), "{plan}");
    nothing_is_left(&cluster).await;
    rows(&client, "SET statement_timeout = 300").await;
    let error = client
        .simple_query(&format!("SELECT sum(sqrt(a.id::numeric + b.id)) FROM {endless}"))
        .await;
    assert_eq!(error.expect_err("a timeout").code(), Some(&SqlState::QUERY_CANCELED));
    nothing_is_left(&cluster).await;

    // The gateway still takes this node for alive.
    let client = cluster.client(1).await;
    cluster.kill(2);
    assert_eq!(value(&client, notes).await, "60000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_without_replicas_counts_its_joins() {
    let (mut cluster, _) = start(20_000).await;
    let proxy = cluster.add(Some("proxy")).await;
    let client = cluster.client(proxy).await;
    rows(&client, "SET sharddb.parallel_join_rows = 100; SET sharddb.delegation = off").await;

    let endless = "SELECT sum(sqrt(a.id::numeric + b.id)) FROM a JOIN b ON b.other % 5 = a.id % 5";
    tokio::select! {
        answer = client.simple_query(endless) => panic!("{answer:?}"),
        () = eventually("an open join", async || metrics(&cluster, "joins_open")[proxy] == 1) => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: make joins"]
async fn nor_of_millions_of_rows() {
    let count = std::env::var("ROWS").map_or(3_000_000, |rows| rows.parse().expect("a number"));
    let (cluster, client) = start(count).await;
    check_layouts(&cluster, &client, count).await;
    nothing_is_left(&cluster).await;
}
