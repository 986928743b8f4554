//! The scripts where features meet: with every table and index split and joins as tasks, with pages of one row, and with spills
//! from the first byte. No answer may differ, `sharddb.check()` must find nothing, and [`copies`] of the database must be equal.
//!
//! Each script has a cluster of its own.

use super::keys::Splitter;
use super::{all_files, choose, copies, files, fresh_database, open, records, stem};
use crate::common::{Cluster, rows};
use parking_lot::Mutex;
use sqllogictest::{Record, Runner};
use std::path::{Path, PathBuf};

/// What `make test` always runs.
const SAMPLE: &str = "copied_oids,rebuilt_copies,dumped_definitions,views,expression_index,partial_index,current_of,bound_operators,stored_values";

/// Further scripts of `make test`, which the commit chooses.
const CHOSEN: usize = 2;

/// Scripts that run at once. They spend most of their time waiting for the sweeper.
const AT_ONCE: usize = 8;

/// Most failures of a script's records that are shown: later ones tend to follow from the first.
const FAILURES_MAX: usize = 5;

/// The conditions under which a script runs.
#[derive(Clone, Copy)]
struct Mode {
    nodes: usize,
    splits: bool,
    has_small_pages: bool,
    spills: bool,
    copies: bool,
    /// Values of a few bytes are stored out of line.
    has_large_values: bool,
    /// No shortcut is taken, and no cache of rows is used.
    is_unoptimised: bool,
}

const EVERYTHING: Mode = Mode {
    nodes: 1,
    splits: true,
    has_small_pages: true,
    spills: true,
    copies: true,
    has_large_values: false,
    is_unoptimised: false,
};
const NOTHING: Mode = Mode {
    nodes: 1,
    splits: false,
    has_small_pages: false,
    spills: false,
    copies: false,
    has_large_values: false,
    is_unoptimised: false,
};

#[test]
fn a_sample_on_three_nodes() {
    let names = std::env::var("FILES").unwrap_or_else(|_| SAMPLE.into());
    run_all(Mode { nodes: 3, ..EVERYTHING }, choose(all_files(), Some(&names)).expect("scripts"));
}

#[test]
fn a_sample_of_this_commit() {
    let (all, commit) = (files(), usize::from_str_radix(env!("BUILD_COMMIT"), 16).unwrap_or(0));
    run_all(EVERYTHING, all.iter().skip(commit % all.len()).take(CHOSEN).cloned().collect());
}

#[test]
#[ignore = "long: make crossed"]
fn all_with_everything() {
    run_all(EVERYTHING, files());
}

// Spills keep the write buffer empty, and a page of one row never ends at the border of a range with rows on it.

#[test]
#[ignore = "long: make crossed"]
fn all_with_splits_alone() {
    run_all(Mode { splits: true, ..NOTHING }, files());
}

#[test]
#[ignore = "long: make crossed"]
fn all_with_small_pages_alone() {
    run_all(Mode { has_small_pages: true, ..NOTHING }, files());
}

#[test]
fn a_sample_without_shortcuts() {
    run_all(
        Mode { is_unoptimised: true, ..NOTHING },
        choose(all_files(), Some(SAMPLE)).expect("scripts"),
    );
}

#[test]
#[ignore = "long: make crossed"]
fn all_without_shortcuts() {
    run_all(Mode { is_unoptimised: true, ..NOTHING }, files());
}

#[test]
fn a_sample_with_large_values() {
    let names = std::env::var("FILES").unwrap_or_else(|_| "out_of_line,deferred_values".into());
    run_all(
        Mode { nodes: 3, has_large_values: true, ..EVERYTHING },
        choose(all_files(), Some(&names)).expect("scripts"),
    );
}

#[test]
#[ignore = "long: make crossed"]
fn all_with_large_values_alone() {
    run_all(Mode { has_large_values: true, ..NOTHING }, files());
}

#[test]
#[ignore = "long: make crossed"]
fn all_with_large_values_and_everything() {
    run_all(Mode { has_large_values: true, ..EVERYTHING }, files());
}

fn run_all(mode: Mode, files: Vec<PathBuf>) {
    let (queue, failed) = (Mutex::new(files.iter()), Mutex::new(Vec::new()));
    let work = || {
        for file in std::iter::from_fn(|| queue.lock().next()) {
            // A panic has printed its reason, and ends only this script.
            if std::panic::catch_unwind(|| passes(mode, file)).unwrap_or(false) {
                println!("ok {}", stem(file));
            } else {
                println!("FAILED {}", stem(file));
                failed.lock().push(stem(file));
            }
        }
    };

    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE.div_ceil(mode.nodes) {
            scope.spawn(work);
        }
    });
    let failed = failed.into_inner();
    assert!(failed.is_empty(), "{} scripts fail: FILES={}", failed.len(), failed.join(","));
}

/// Prints what fails.
#[tokio::main(flavor = "current_thread")]
async fn passes(mode: Mode, file: &Path) -> bool {
    let (cluster, database) = (start(mode).await, format!("slt_{}", stem(file)));
    let url = fresh_database(&cluster.url(mode.nodes - 1), file).await;
    let report = |failures: Vec<String>| {
        failures.iter().for_each(|failure| println!("{}: {failure}", stem(file)));
        failures.is_empty()
    };

    let mut is_well = report(run_script(mode, &cluster, &url, file).await);
    is_well &= report(copies::check(&url).await);
    if mode.copies {
        is_well &= report(copies::compare(&cluster, &database, super::is_in("v18", file)).await);
    }
    is_well
}

async fn start(mode: Mode) -> Cluster {
    let mut cluster = Cluster::plan(&vec![None; mode.nodes]);
    let pages = mode.has_small_pages.then_some(("SHARDDB_SCAN_PAGE_BYTES", "1"));
    let mut env = Vec::from_iter(pages);
    if mode.is_unoptimised {
        env.extend([("SHARDDB_ROW_CACHE_BYTES", "0"), ("SHARDDB_SCAN_CACHE_BYTES", "0")]);
    }
    cluster.nodes.iter_mut().for_each(|node| node.spawn_with(&env));
    for node in 0..mode.nodes {
        cluster.client(node).await;
    }

    if mode.splits {
        rows(&cluster.client(0).await, "ALTER ROLE postgres SET sharddb.parallel_join_rows = 4")
            .await;
    }
    if mode.is_unoptimised {
        rows(
            &cluster.client(0).await,
            "ALTER ROLE postgres SET sharddb.disabled_shortcuts = 'all'",
        )
        .await;
    }
    if mode.has_large_values {
        rows(&cluster.client(0).await, "ALTER ROLE postgres SET sharddb.inline_bytes_max = 2")
            .await;
    }
    if mode.spills {
        rows(
            &cluster.client(0).await,
            "ALTER ROLE postgres SET sharddb.transaction_spill_bytes = 1",
        )
        .await;
    }
    cluster
}

async fn run_script(mode: Mode, cluster: &Cluster, url: &str, file: &Path) -> Vec<String> {
    let (admin, mut splitter) = (cluster.client(0).await, Splitter::default());
    let mut runner = Runner::new(|| open(url.to_owned()));
    runner.add_label("sharddb");

    let mut failures = Vec::new();
    for record in records(file) {
        let may_write = match &record {
            Record::Query { sql, .. } => !sql.to_lowercase().starts_with("select"),
            other => matches!(other, Record::Statement { .. }),
        };
        if let Err(error) = runner.run_async(record).await {
            failures.push(error.display(false).to_string());
        }
        if mode.splits && may_write {
            splitter.split(cluster, &admin).await;
        }
    }
    failures.truncate(FAILURES_MAX);
    failures
}
