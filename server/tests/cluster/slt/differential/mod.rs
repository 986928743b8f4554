//! The scripts on ShardDB and PostgreSQL in lockstep, with checks that no script spells out: each query is repeated and read
//! through a view ([`queries`]), and the schema is dumped and its OIDs are followed ([`schema`]).
//!
//! `testdata/differential` has the SQL of the checks, and the differences that are [`accepted`]. [`owner`] runs the scripts
//! under other conditions.

mod accepted;
mod owner;
mod pair;
mod queries;
mod schema;
mod script;

use super::{all_files, choose, files, fresh_database, is_in, stem};
use crate::common::{Cluster, connect_to};
use crate::postgres::{Postgres, programs};
use accepted::Accepted;
use schema::Databases;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What the checks of one script have found.
#[derive(Default)]
struct Report {
    /// The line of the script that is being checked.
    line: u32,
    differences: Vec<String>,
    /// Comparisons by check.
    counts: BTreeMap<String, usize>,
}

impl Report {
    /// Counts a comparison, and notes what has differed in it.
    fn add(&mut self, check: &str, differences: impl IntoIterator<Item = String>) {
        *self.counts.entry(check.to_owned()).or_default() += 1;
        for difference in differences {
            self.differences.push(format!("{} {check}: {}", self.line, one_line(&difference)));
        }
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn testdata(name: &str) -> PathBuf {
    testkit::repository_file("testdata/differential").join(name)
}

fn read(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample() {
    let names = one_line(&read(&testdata("sample.txt"))).replace(' ', ",");
    let counts = run_all(choose(all_files(), Some(&names)).expect("scripts")).await;

    // A check is skipped where PostgreSQL refuses it, so a broken one would pass.
    let changes = queries::CHANGES.iter().map(|(name, _)| name.as_str());
    for check in changes.chain(["result", "repeat", "view", "function", "dump", "oid", "derived"]) {
        assert!(counts.contains_key(check), "the sample never reaches the check {check}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: make differential"]
async fn all_scripts() {
    run_all(files()).await;
}

/// Prints each difference, and fails at the end. Answers the comparisons by check.
async fn run_all(files: Vec<PathBuf>) -> BTreeMap<String, usize> {
    let (cluster, mut references) = (Cluster::start(1).await, BTreeMap::new());
    let (mut accepted, mut counts, mut failed) =
        (Accepted::read("accepted.txt"), BTreeMap::new(), Vec::new());
    for file in &files {
        let (name, is_18) = (stem(file), is_in("newer", file) || is_in("v18", file));
        let (postgres, programs) = references.entry(is_18).or_insert_with(|| start_postgres(is_18));
        let urls = [
            fresh_database(&postgres.url(), file).await,
            fresh_database(&cluster.url(0), file).await,
        ];
        let databases = Databases { urls, pg_dump: programs.join("pg_dump"), is_18 };

        // A panic has printed its reason, and ends only this script.
        let Ok(report) = tokio::spawn(script::run(file.clone(), databases)).await else {
            failed.push(name);
            continue;
        };
        for (check, count) in report.counts {
            *counts.entry(check).or_default() += count;
        }

        let differences =
            report.differences.iter().map(|difference| format!("{name}:{difference}"));
        let differences: Vec<String> = differences.filter(|line| !accepted.accepts(line)).collect();
        if differences.is_empty() {
            println!("ok {name}");
        } else {
            println!("{}", differences.join("\n"));
            failed.push(name.clone());
        }

        // Only to save space: a subscription may keep the database.
        let admin = connect_to(&postgres.url()).await.expect("connects");
        let _ = admin.batch_execute(&format!("DROP DATABASE slt_{name} (FORCE)")).await;
    }

    println!("comparisons: {counts:?}");
    assert!(failed.is_empty(), "{} scripts differ: FILES={}", failed.len(), failed.join(","));

    // A part of the scripts can judge only the patterns that name one of them.
    let mut unused = accepted.unused();
    if files.len() < all_files().len() {
        unused.retain(|pattern| {
            files.iter().any(|file| pattern.starts_with(&format!("{}:", stem(file))))
        });
    }
    assert!(unused.is_empty(), "these no longer differ: {unused:#?}");
    counts
}

fn start_postgres(is_18: bool) -> (Postgres, PathBuf) {
    let programs: PathBuf = match is_18 {
        true => std::env::var_os("PG18_BIN")
            .expect("PG18_BIN names the programs of PostgreSQL 18")
            .into(),
        false => programs().expect("PostgreSQL 15 is installed (see .ci/install)"),
    };
    (Postgres::start_from(&programs), programs)
}
