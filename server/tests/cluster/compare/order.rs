//! What depends on the order of calls within a write, or on that of the protocol's messages.
//!
//! A file of `testdata/order` has three paragraphs: a script, and the lines that take the places of its `$A` and `$B`.
//! Each pair of them runs on both servers.

use super::generated::{compare, paragraphs};
use super::servers::Servers;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_in_writes() {
    compare(1, (0, 1), |servers, _| differences(servers, "order/calls.sql")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn portals() {
    compare(3, (0, 1), |servers, _| differences(servers, "order/portals.txt")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pipelines() {
    compare(3, (0, 1), |servers, _| differences(servers, "order/pipelines.txt")).await;
}

fn differences(servers: &mut Servers, file: &str) -> Vec<String> {
    let [script, first, second] = &paragraphs(file)[..] else { panic!("{file}: three paragraphs") };
    let mut reports = Vec::new();
    for (a, b) in first.iter().flat_map(|a| second.iter().map(move |b| (a, b))) {
        let lines = script.iter().map(|line| line.replace("$B", b).replace("$A", a));
        let mut report = None;
        for line in lines {
            let expected = servers.postgres.exchange(&line).expect("PostgreSQL answers");
            let found = servers.sharddb.exchange(&line).expect("ShardDB answers");

            // A mistyped line would fail alike on both servers.
            assert!(!expected.iter().any(|said| said.starts_with("E 42")), "{line}: {expected:?}");
            if expected != found {
                report.get_or_insert(format!(
                    "{a}; {b}: {line}\n  PostgreSQL: {expected:?}\n  ShardDB:    {found:?}"
                ));
            }
        }
        reports.extend(report);
    }
    reports
}
