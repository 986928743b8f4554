//! The sqllogictest files in the folders of `testdata/sql`, on one node and on three.
//!
//! Expected results are recorded from PostgreSQL 15, never typed:
//! `UPDATE=1 cargo test --release -p sharddb-server --test cluster -- slt::record` starts one, runs the
//! files there and rewrites their results. Each file gets a database of its own.
//! Those in the folders `newer` and `v18` are recorded from PostgreSQL 18, whose programs `PG18_BIN` names. Those in `v18`
//! run with `sharddb.postgres_version = 18`.

mod copies;
mod crossed;
mod differential;
pub(crate) mod keys;

use crate::common::Cluster;
use crate::manual::classes::{Excuse, Outcome};
use crate::postgres::Postgres;
use async_trait::async_trait;
use sqllogictest::{
    AsyncDB, DBOutput, DefaultColumnType, ExpectedError, QueryExpect, Record, Runner,
    StatementExpect,
};
use std::fmt;
use std::path::{Path, PathBuf};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// One in so many scripts runs on three nodes and with spills, unless `FILES` names some.
const SAMPLE_STRIDE: usize = 6;

/// An SQL error as the files show it: SQLSTATE and message.
#[derive(Debug)]
struct SqlFailure(String);

impl fmt::Display for SqlFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SqlFailure {}

impl From<tokio_postgres::Error> for SqlFailure {
    fn from(error: tokio_postgres::Error) -> Self {
        SqlFailure(match error.as_db_error() {
            Some(db) => format!("{}: {}", db.code().code(), db.message()),
            None => format!("connection: {error:?}"),
        })
    }
}

struct Connection(Client);

#[async_trait]
impl AsyncDB for Connection {
    type Error = SqlFailure;
    type ColumnType = DefaultColumnType;

    async fn run(&mut self, sql: &str) -> Result<DBOutput<DefaultColumnType>, SqlFailure> {
        let messages = self.0.simple_query(sql).await?;
        let mut columns = None;
        let mut rows = Vec::new();
        let mut count = 0;
        for message in &messages {
            match message {
                SimpleQueryMessage::RowDescription(fields) => columns = Some(fields.len()),
                SimpleQueryMessage::Row(row) => {
                    rows.push((0..row.len()).map(|i| shown(row.get(i))).collect::<Vec<String>>())
                }
                SimpleQueryMessage::CommandComplete(n) => count = *n,
                _ => {}
            }
        }
        Ok(match columns {
            Some(n) => DBOutput::Rows { types: vec![DefaultColumnType::Text; n], rows },
            None => DBOutput::StatementComplete(count),
        })
    }

    async fn shutdown(&mut self) {}
}

/// NULL and the empty string must differ on paper.
fn shown(value: Option<&str>) -> String {
    match value {
        None => "NULL".into(),
        Some("") => "(empty)".into(),
        Some(text) => text.replace('\n', "\\n"),
    }
}

/// The scripts to run, in the order of their names: all, or those that `FILES` names.
fn files() -> Vec<PathBuf> {
    let names = std::env::var("FILES").ok();
    choose(all_files(), names.as_deref()).unwrap_or_else(|error| panic!("{error}"))
}

fn all_files() -> Vec<PathBuf> {
    scripts_below(&testkit::repository_file("testdata/sql"))
}

fn scripts_below(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a readable folder") {
        let path = entry.expect("a directory entry").path();
        if path.is_dir() {
            found.extend(scripts_below(&path));
        } else if path.extension().is_some_and(|ending| ending == "slt") {
            found.push(path);
        }
    }
    found
}

/// Picks scripts by a list of bare names with commas; without a list, all of them.
fn choose(mut scripts: Vec<PathBuf>, names: Option<&str>) -> Result<Vec<PathBuf>, String> {
    // The name stands for the script in `FILES` and names its database, whatever its folder.
    scripts.sort_by_key(|script| stem(script));
    if let Some(pair) = scripts.windows(2).find(|pair| stem(&pair[0]) == stem(&pair[1])) {
        return Err(format!("two scripts are called {}", stem(&pair[0])));
    }

    // A typing error would otherwise look like success.
    if let Some(names) = names {
        let is_known = |name: &&str| scripts.iter().any(|script| stem(script) == *name);
        if let Some(unknown) = names.split(',').find(|name| !is_known(name)) {
            return Err(format!("no script is called {unknown}"));
        }
        scripts.retain(|script| names.split(',').any(|name| name == stem(script)));
    }
    if scripts.is_empty() { Err("no .slt files".into()) } else { Ok(scripts) }
}

#[test]
fn scripts_are_found_in_their_folders_by_bare_names() {
    let chosen = choose(all_files(), Some("views,join")).expect("both exist");
    assert_eq!(chosen.len(), 2);
    assert!(chosen[0].ends_with("query/join.slt") && chosen[1].ends_with("views/views.slt"));

    assert_eq!(choose(all_files(), Some("views,jion")), Err("no script is called jion".into()));
    let twins = vec!["a/same.slt".into(), "b/same.slt".into()];
    assert_eq!(choose(twins, None), Err("two scripts are called same".into()));
}

/// The name of a file without its ending.
fn stem(file: &Path) -> String {
    file.file_stem().expect("a file name").to_string_lossy().into_owned()
}

/// The records of a script. A bare `statement error` is refused: a typing error would satisfy it.
fn records(file: &Path) -> Vec<Record<DefaultColumnType>> {
    let records = sqllogictest::parse_file(file).unwrap_or_else(|error| panic!("{error}"));
    let bare = bare_errors(&records);
    assert!(
        bare.is_empty(),
        "{}: lines {bare:?} accept any error: name the SQLSTATE",
        file.display()
    );
    records
}

/// The numbers of the lines that expect an error without saying which.
fn bare_errors(records: &[Record<DefaultColumnType>]) -> Vec<u32> {
    let lines = records.iter().filter_map(|record| match record {
        Record::Statement {
            loc, expected: StatementExpect::Error(ExpectedError::Empty), ..
        }
        | Record::Query { loc, expected: QueryExpect::Error(ExpectedError::Empty), .. } => {
            Some(loc.line())
        }
        _ => None,
    });
    lines.collect()
}

#[test]
fn no_script_accepts_any_error() {
    let script = "statement error\nA\n\nstatement error 42601\nB\n\nquery error\nC\n";
    assert_eq!(bare_errors(&sqllogictest::parse(script).expect("a script")), [1, 7]);
    assert!(all_files().iter().all(|file| !records(file).is_empty()));
}

/// The records of a script whose typed rows could hide a wrong answer. Such a query does not name
/// `sharddb`, and no comment above it or at the head of the script gives it a class.
fn unclassified_queries(script: &str) -> Vec<&str> {
    let has_class = |paragraph: &str| {
        paragraph.lines().any(|line| match line.strip_prefix("# > ") {
            Some(quotation) => Excuse::quoting(quotation).covers(Outcome::OtherData),
            None => line.starts_with("# PostgreSQL cannot run "),
        })
    };
    if script.split("\n\n").next().is_some_and(has_class) {
        return Vec::new();
    }

    let is_typed = |paragraph: &str| {
        let is_condition = |line: &&str| line.starts_with("onlyif") || line.starts_with("skipif");
        let mut record = paragraph.lines().skip_while(|line| !is_condition(line)).skip(1);
        record.next().is_some_and(|head| head.starts_with("query") && !head.contains(" error"))
            && !record.any(|line| line.contains("sharddb."))
    };
    script.split("\n\n").filter(|paragraph| is_typed(paragraph) && !has_class(paragraph)).collect()
}

#[test]
fn no_condition_hides_a_wrong_answer() {
    let query = "onlyif sharddb\nquery I\nSELECT 1\n----\n2";
    assert_eq!(unclassified_queries(query), [query]);
    assert_eq!(unclassified_queries(&format!("# > largest array\n{query}")).len(), 1);

    for file in all_files() {
        let script = std::fs::read_to_string(&file).expect("a script");
        let queries = unclassified_queries(&script);
        assert!(queries.is_empty(), "{}: these need a class: {queries:#?}", file.display());
    }
}

async fn open(url: String) -> Result<Connection, SqlFailure> {
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await?;
    tokio::spawn(connection);
    Ok(Connection(client))
}

fn is_in(folder: &str, file: &Path) -> bool {
    file.parent().is_some_and(|own| own.ends_with(folder))
}

/// A fresh database for one file; returns its URL.
async fn fresh_database(url: &str, file: &Path) -> String {
    let (admin, name) =
        (open(url.to_owned()).await.expect("connects").0, format!("slt_{}", stem(file)));
    let made = [format!("DROP DATABASE IF EXISTS {name}"), format!("CREATE DATABASE {name}")];
    let version = is_in("v18", file)
        .then(|| format!("ALTER DATABASE {name} SET sharddb.postgres_version = 18"));
    for sql in made.into_iter().chain(version) {
        admin.simple_query(&sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
    }
    let (server, _) = url.rsplit_once('/').expect("URL with a database");
    format!("{server}/{name}")
}

async fn run_all(url: &str, files: Vec<PathBuf>) {
    let mut failures = Vec::new();
    for file in files {
        let stem = stem(&file);
        let url = fresh_database(url, &file).await;
        let mut runner = Runner::new(|| open(url.clone()));
        // `onlyif sharddb`: what PostgreSQL lacks, such as splitting a table.
        runner.add_label("sharddb");
        match runner.run_multi_async(records(&file)).await {
            Ok(()) => println!("ok {stem}"),
            Err(error) => failures.push(format!("{stem}: {}", error.display(false))),
        }
    }
    assert!(failures.is_empty(), "{} files fail:\n{}", failures.len(), failures.join("\n"));
}

/// The smallest tables are read by column blocks too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_one_node() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_COLUMN_BLOCK_ROWS", "3")]);
    cluster.client(0).await;
    run_all(&cluster.url(0), files()).await;
}

/// Every script runs on one node. `make crossed` has all of them in the other modes.
fn sample() -> Vec<PathBuf> {
    let stride = if std::env::var_os("FILES").is_some() { 1 } else { SAMPLE_STRIDE };
    files().into_iter().step_by(stride).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_three_nodes() {
    let cluster = Cluster::start(3).await;
    run_all(&cluster.url(1), sample()).await;
}

/// Each transaction runs on another node if it may, and no answer may differ.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make delegated"]
async fn with_delegation() {
    let cluster = crate::delegation::start().await;
    let setting = "ALTER ROLE postgres SET sharddb.delegation = always";
    cluster.client(0).await.batch_execute(setting).await.expect("sets");
    run_all(&cluster.url(1), files()).await;
    println!("{} transactions were delegated", crate::delegation::delegated(&cluster));
}

/// Each transaction spills as early as it can, and no answer may differ.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_spills() {
    let cluster = Cluster::start(1).await;
    let setting = "ALTER ROLE postgres SET sharddb.transaction_spill_bytes = 1";
    cluster.client(0).await.batch_execute(setting).await.expect("sets");

    let reads_only = |file: &PathBuf| {
        file.iter().any(|part| part == "query" || part == "functions" || part == "types")
    };
    run_all(&cluster.url(0), sample().into_iter().filter(|file| !reads_only(file)).collect()).await;
}

/// Rewrites the expected results with PostgreSQL's (`UPDATE=1`); otherwise nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn record() {
    if !testkit::is_update() {
        return;
    }
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let newer = Postgres::start_18();
    for file in files() {
        let stem = stem(&file);
        let is_newer = is_in("newer", &file) || is_in("v18", &file);
        let Some(postgres) = (if is_newer { newer.as_ref() } else { Some(&postgres) }) else {
            assert!(std::env::var_os("FILES").is_none(), "recording {stem} needs PG18_BIN");
            continue;
        };

        // Recording keeps an expectation that matches, and a bare one always does.
        records(&file);
        let url = fresh_database(&postgres.url(), &file).await;
        let mut runner = Runner::new(|| open(url.clone()));
        runner
            .update_test_file(
                &file,
                " ",
                sqllogictest::default_validator,
                sqllogictest::default_normalizer,
                sqllogictest::default_column_validator,
            )
            .await
            .unwrap_or_else(|e| panic!("{stem}: {e}"));
    }
}
