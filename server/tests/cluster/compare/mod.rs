//! Random statements on a PostgreSQL 15 and on ShardDB: their answers must be the same.
//!
//! A round makes random tables, in ShardDB cut into ranges, and runs random statements over them,
//! all from its seed: queries, writes, transactions with savepoints. Rows, types, tags and
//! SQLSTATEs are compared. What differs is made shorter as long as it differs, and reported with
//! its seed and a script.
//!
//! A run takes about a minute. `SEED=17` replays one round, `SEEDS=500` runs 500 of them. A new function to compare is a line in [`templates`]; known differences are listed in
//! [`known`].

mod alters;
mod choices;
mod connection;
mod expressions;
mod foreign;
mod generated;
mod known;
mod order;
mod pairs;
mod queries;
mod rights;
mod round;
mod schema;
mod servers;
mod shorten;
mod sources;
mod templates;
mod types;
mod writes;

use crate::common::Cluster;
use crate::postgres::Postgres;
pub(crate) use generated::paragraphs;
use round::{Finding, Tally};
use servers::Servers;

/// Rounds of a run that names no seeds.
const SEEDS: u64 = 30;
/// A run ends when it has found so much.
const FINDINGS_MAX: usize = 12;

fn compare(ports: [u16; 2]) -> (Vec<Finding>, Tally) {
    let mut tally = Tally::default();
    let mut findings: Vec<Finding> = Vec::new();
    for seed in testkit::seeds(1..SEEDS + 1) {
        if findings.len() >= FINDINGS_MAX {
            break;
        }
        let mut servers = Servers::connect(ports);
        findings.extend(round::run(seed, &mut servers, &mut tally));
    }
    (findings, tally)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn random_statements_get_postgresqls_answers() {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(1).await;
    let ports = [postgres.port, cluster.nodes[0].sql];
    let (findings, tally) = tokio::task::block_in_place(|| compare(ports));
    println!("{tally}");
    let reports: Vec<String> = findings.iter().map(Finding::to_string).collect();
    assert!(reports.is_empty(), "{} differences\n{}", reports.len(), reports.join("\n"));
    assert!(tally.compared > 0 && tally.answered * 2 > tally.compared, "too few answers: {tally}");
}
