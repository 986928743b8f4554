//! Allocations of the whole process for each transaction of `testdata/statements`.

use crate::common::{Cluster, succeeds};
use std::process::Command;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/statements");

/// A script, the transactions of one measurement, and the most allocations of each.
const LIMITS: [(&str, u64, u64); 4] = [
    ("read_by_key", 1_000, 30),
    ("read_by_index", 1_000, 30),
    ("new_order", 60, 700),
    ("new_order_function", 60, 700),
];

/// A run of this length shows what connecting and planning cost.
const WARM_UP: u64 = 20;

fn counter(cluster: &Cluster) -> u64 {
    let text = crate::http::ask(cluster.nodes[0].http, "GET /metrics", "").1;
    let line = text.lines().find(|line| line.starts_with("sharddb_memory_allocations_total"));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("the metric")
}

/// The node's own work is counted too, so the quietest run tells.
fn allocations(cluster: &Cluster, script: &str, transactions: u64) -> u64 {
    let run = |_| {
        let before = counter(cluster);
        let output = Command::new("pgbench")
            .args(["-n", "-M", "prepared", "-t", &transactions.to_string()])
            .args(["-f", &format!("{FOLDER}/{script}.pgbench"), &cluster.url(0)])
            .output()
            .expect("pgbench runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        counter(cluster) - before
    };
    (0..4).map(run).min().expect("runs")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prepared_statements_allocate_little() {
    let mut cluster = Cluster::plan(&[None]);
    // Without the threads' caches the counter is exact.
    cluster.nodes[0].spawn_with(&[("MALLOC_CONF", "tcache:false")]);
    let client = cluster.client(0).await;

    let url = cluster.url(0);
    let load = ["--workload", "tpcc", "--shrink", "100", "--concurrency", "1", "--duration", "1"];
    succeeds(&[&["bench", "--url", &url][..], &load].concat());
    let setup = std::fs::read_to_string(format!("{FOLDER}/setup.sql")).expect("reads");
    client.batch_execute(&setup).await.expect("sets up");

    let mut excess = Vec::new();
    for (script, transactions, most) in LIMITS {
        let long = allocations(&cluster, script, WARM_UP + transactions);
        let each = long.saturating_sub(allocations(&cluster, script, WARM_UP)) / transactions;
        println!("{script}: {each}");
        if !(1..=most).contains(&each) {
            excess.push((script, each));
        }
    }
    assert_eq!(excess, []);
}
