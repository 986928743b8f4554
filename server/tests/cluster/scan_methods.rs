//! The methods that EXPLAIN shows for scans, and the same answers without each shortcut (`testdata/scan_methods`).

use crate::common::{Cluster, rows, value};
use std::path::Path;
use tokio::runtime::Runtime;
use tokio_postgres::Client;
use txn::Shortcuts;

#[test]
fn no_shortcut_changes_an_answer() {
    let runtime = Runtime::new().expect("a runtime");
    let cluster = runtime.block_on(Cluster::start(1));
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/scan_methods");

    let connect = || runtime.block_on(cluster.client(0));
    testkit::run_scripts(&folder, connect, |client, words| match words {
        ["sql", sql @ ..] => runtime.block_on(rows(client, &sql.join(" "))).concat().join(" "),
        _ => runtime.block_on(compare(client, &words.join(" "))),
    });
}

/// Returns the statement's methods.
async fn compare(client: &Client, sql: &str) -> String {
    let run = async |disabled: &str| {
        let begin = format!("BEGIN; SET LOCAL sharddb.disabled_shortcuts = '{disabled}'");
        rows(client, &format!("{begin}; {sql}; TABLE digest; ROLLBACK")).await
    };
    let expected = run("all").await;
    for disabled in Shortcuts::names().chain([""]) {
        assert_eq!(run(disabled).await, expected, "{sql} without {disabled:?}");
    }

    let planned = lines(client, &format!("EXPLAIN {sql}"), "Method: ").await;
    let analyze = format!("BEGIN; EXPLAIN ANALYZE {sql}; ROLLBACK");
    assert_eq!(lines(client, &analyze, "Method: ").await, planned, "{sql}");
    planned
}

async fn lines(client: &Client, sql: &str, label: &str) -> String {
    let plan = rows(client, sql).await.concat();
    let found = plan.iter().filter(|line| line.contains(label) && !line.contains("Sort Method"));
    found.map(|line| line.trim()).collect::<Vec<_>>().join("; ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_shortcut_costs_round_trips() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let client = cluster.client(proxy).await;
    let table = "CREATE TABLE t (a int, b int, u int UNIQUE, n int, PRIMARY KEY (a, b));
        INSERT INTO t SELECT g / 2, g, g, 0 FROM generate_series(1, 2000) g; ANALYZE t";
    rows(&client, table).await;

    for (shortcut, sql) in [
        ("optimistic_snapshot", "SELECT n FROM t WHERE a = 1"),
        ("optimistic_snapshot", "UPDATE t SET n = 1 WHERE u = 7"),
        ("locking_read", "UPDATE t SET n = 1 WHERE a = 1 AND b = 2 AND n >= 0"),
        ("batched_spans", "UPDATE t SET n = 1 WHERE a IN (1, 3, 5, 7, 9)"),
        ("concurrent_spans", "SELECT n FROM t WHERE a IN (1, 3, 5, 7, 9)"),
    ] {
        // The least of some runs: now and then the node has to ask for routes or ids.
        let mut trips = [u64::MAX; 2];
        for run in 0..6 {
            let disabled = ["", shortcut][run % 2];
            rows(&client, &format!("SET sharddb.disabled_shortcuts = '{disabled}'")).await;
            let plan = value(&client, &format!("EXPLAIN (ANALYZE, FORMAT JSON) {sql}")).await;
            let plan: serde_json::Value = serde_json::from_str(&plan).expect("JSON");
            trips[run % 2] = trips[run % 2].min(plan[0]["Round Trips"].as_u64().expect("a count"));
        }
        assert!(trips[0] < trips[1], "{sql} without {shortcut}: {trips:?}");
    }
}
