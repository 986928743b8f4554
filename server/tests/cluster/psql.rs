//! Sessions in psql, on one node and on three: every line that psql shows is the one that it shows
//! of PostgreSQL 15. `first` is a first session; `errors` is nothing but errors, shown with
//! SQLSTATE, place in the statement and names of what they are about; `describe` is psql's `\d` and
//! its kin; `definitions` are expressions and queries that it writes back; `dependencies` is what DROP
//! says of the objects that need the dropped one; `copy` is COPY with data, and `copy_features` into
//! tables with constraints, triggers and partitions; `load` are many rows in tables
//! that their transaction has made or emptied; `batches` are many rows under EXCLUDE constraints and late keys;
//! `rules` are queries that rules add to statements; `pgtap` loads Debian's pgTAP and runs its kinds of assertions.
//!
//! The expected output is recorded, never typed:
//! `UPDATE=1 cargo test --release -p sharddb-server --test cluster -- psql::record`

use crate::common::Cluster;
use crate::postgres::Postgres;
use std::path::PathBuf;
use std::process::{Command, Stdio};

const SESSIONS: [&str; 11] = [
    "first",
    "errors",
    "describe",
    "definitions",
    "dependencies",
    "copy",
    "copy_features",
    "load",
    "batches",
    "rules",
    "pgtap",
];

/// The options of COPY that 15 lacks. It is recorded from PostgreSQL 18, if `PG18_BIN` is set, and runs under version 18.
const NEWER: &str = "copy_18";

fn path(file: &str) -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/psql")).join(file)
}

/// The output of psql for a file, with its error messages.
fn session(url: &str, name: &str) -> String {
    let input = std::fs::File::open(path(&format!("{name}.sql"))).expect("the session");
    let verbosity = if name == "errors" { "verbose" } else { "default" };
    let shell = Command::new("sh")
        .args(["-c", "exec psql -X -a -v VERBOSITY=$1 \"$0\" 2>&1", url, verbosity])
        .env("PGCLIENTENCODING", "UTF8")
        .env("LC_ALL", "C")
        .envs((name == NEWER).then_some(("PGOPTIONS", "-c sharddb.postgres_version=18")))
        .stdin(input)
        .stderr(Stdio::inherit())
        .output()
        .expect("psql runs");
    let shown = String::from_utf8(shell.stdout).expect("UTF-8");
    // These lines name the place in PostgreSQL's source code that raised the error.
    let lines = shown.lines().filter(|line| !line.starts_with("LOCATION:"));
    lines.map(|line| format!("{line}\n")).collect()
}

fn run(url: &str, sql: &str) {
    let status = Command::new("psql").args(["-X", "-q", "-c", sql, url]).status();
    assert!(status.expect("psql runs").success(), "{sql}");
}

/// A fresh database; returns its URL.
fn fresh_database(url: &str, name: &str) -> String {
    run(url, &format!("DROP DATABASE IF EXISTS {name}"));
    run(url, &format!("CREATE DATABASE {name}"));
    let (server, _) = url.rsplit_once('/').expect("URL with a database");
    format!("{server}/{name}")
}

/// Fails with the first lines that differ from the recorded ones.
pub(crate) fn compare(url: &str, name: &str) {
    let expected = std::fs::read_to_string(path(&format!("{name}.out"))).expect("recorded");
    let shown = session(&fresh_database(url, name), name);
    let differs = expected.lines().zip(shown.lines()).position(|(a, b)| a != b);
    if let Some(at) = differs {
        let context = |text: &str| {
            let lines: Vec<&str> = text.lines().skip(at.saturating_sub(3)).take(10).collect();
            lines.join("\n")
        };
        let (expected, shown) = (context(&expected), context(&shown));
        panic!("{name}, line {}:\n--- expected\n{expected}\n--- shown\n{shown}", at + 1);
    }
    assert_eq!(expected, shown, "{name}: one of them ends early");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_on_one_node_are_as_on_postgresql() {
    let cluster = Cluster::start(1).await;
    SESSIONS.iter().for_each(|name| compare(&cluster.url(0), name));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_on_three_nodes_are_as_on_postgresql() {
    let cluster = Cluster::start(3).await;
    // pgTAP has a thousand functions to create.
    SESSIONS
        .iter()
        .filter(|name| **name != "pgtap")
        .for_each(|name| compare(&cluster.url(2), name));
    compare(&cluster.url(2), NEWER);
}

/// Rewrites the expected output with PostgreSQL's (`UPDATE=1`); otherwise nothing.
#[test]
fn record() {
    if !testkit::is_update() {
        return;
    }
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let newer = Postgres::start_18();
    let sessions = SESSIONS.into_iter().map(|name| (name, &postgres));
    for (name, postgres) in sessions.chain(newer.iter().map(|newer| (NEWER, newer))) {
        record_from(postgres, name);
    }
}

pub(crate) fn record_from(postgres: &Postgres, name: &str) {
    let shown = session(&fresh_database(&postgres.url(), name), name);
    std::fs::write(path(&format!("{name}.out")), shown).expect("recorded");
}
