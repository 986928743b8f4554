//! Scripts of several sessions, `testdata/sessions`: who waits for whom, and what each one sees then.
//!
//! A line names its session and has one statement. `waits` stands for a statement that another
//! session keeps waiting; what it gives in the end stands below the statement that has let it go on.
//! A statement of `a!` runs to its end, however long it waits: a deadlock, for example.
//! `UPDATE=1` records the results from PostgreSQL 15; they are never typed.

use crate::common::{Cluster, PATIENCE};
use crate::postgres::Postgres;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// Between two looks whether a statement has ended or waits.
const LOOK_EVERY: Duration = Duration::from_millis(10);

/// A transaction that has ended gives its locks back a moment later, so a session that has none open keeps
/// others waiting only if that lasts.
const SETTLED: Duration = Duration::from_secs(1);

/// The sessions of one script.
struct World {
    runtime: Arc<Runtime>,
    url: String,
    watcher: Client,
    sessions: BTreeMap<String, Session>,
}

struct Session {
    client: Arc<Client>,
    pid: i32,
    /// A statement that waits for another session.
    waiting: Option<JoinHandle<String>>,
}

#[test]
fn sessions_wait_and_see_as_in_postgresql() {
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let (mut postgres, mut cluster) = (None, None);
    let url = if testkit::is_update() {
        postgres.insert(Postgres::start().expect("PostgreSQL 15 is installed")).url()
    } else {
        cluster.insert(runtime.block_on(Cluster::start(1))).url(0)
    };
    testkit::run_scripts(&folder(), || World::new(&runtime, &url, &[]), World::run);
}

/// Locks that have become intents follow the same rules.
#[test]
fn sessions_do_the_same_when_every_write_spills() {
    // Only PostgreSQL's results are recorded.
    if testkit::is_update() {
        return;
    }
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let cluster = runtime.block_on(Cluster::start(1));
    let setup = ["ALTER DATABASE sessions SET sharddb.transaction_spill_bytes = 1"];
    testkit::run_scripts(&folder(), || World::new(&runtime, &cluster.url(0), &setup), World::run);
}

#[test]
#[ignore = "long: make crossed"]
fn sessions_do_the_same_with_large_values() {
    assert!(!testkit::is_update(), "only PostgreSQL's results are recorded");
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let cluster = runtime.block_on(Cluster::start(1));
    let setup = ["ALTER DATABASE sessions SET sharddb.inline_bytes_max = 0"];
    testkit::run_scripts(&folder(), || World::new(&runtime, &cluster.url(0), &setup), World::run);
}

#[test]
#[ignore = "long: make crossed"]
fn sessions_do_the_same_without_shortcuts() {
    assert!(!testkit::is_update(), "only PostgreSQL's results are recorded");
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let cluster = runtime.block_on(Cluster::start(1));
    let setup = ["ALTER DATABASE sessions SET sharddb.disabled_shortcuts = 'all'"];
    testkit::run_scripts(&folder(), || World::new(&runtime, &cluster.url(0), &setup), World::run);
}

#[test]
fn rows_are_locked_alike_on_three_nodes() {
    if testkit::is_update() {
        return;
    }
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let cluster = runtime.block_on(Cluster::start(3));
    let scripts =
        ["failed_conditions.txt", "locks_as_fetched.txt", "counters.txt", "exclusions.txt"]
            .map(|name| folder().join(name));
    testkit::run_script_files(scripts, || World::new(&runtime, &cluster.url(2), &[]), World::run);
}

/// These are recorded from PostgreSQL 18, if `PG18_BIN` is set.
#[test]
fn newer_features_hold_on_three_nodes() {
    let runtime = Arc::new(Runtime::new().expect("a runtime"));
    let (mut postgres, mut cluster) = (None, None);
    let url = if testkit::is_update() {
        let Some(started) = Postgres::start_18() else { return };
        postgres.insert(started).url()
    } else {
        cluster.insert(runtime.block_on(Cluster::start(3))).url(2)
    };

    let scripts = ["constraints.txt", "merge.txt"].map(|name| folder().join("newer").join(name));
    testkit::run_script_files(scripts, || World::new(&runtime, &url, &[]), World::run);
}

fn folder() -> PathBuf {
    testkit::repository_file("testdata/sessions")
}

impl World {
    /// With a database of its own.
    fn new(runtime: &Arc<Runtime>, url: &str, setup: &[&str]) -> World {
        let admin = runtime.block_on(connect(url));
        for sql in
            ["DROP DATABASE IF EXISTS sessions", "CREATE DATABASE sessions"].iter().chain(setup)
        {
            runtime.block_on(admin.simple_query(sql)).expect(sql);
        }
        let (server, _) = url.rsplit_once('/').expect("a URL with a database");
        let url = format!("{server}/sessions");
        let watcher = runtime.block_on(connect(&url));
        World { runtime: runtime.clone(), url, watcher, sessions: BTreeMap::new() }
    }

    /// Runs one statement, and tells what has come of the waiting ones.
    fn run(&mut self, words: &[&str]) -> String {
        let [name, sql @ ..] = words else { return String::new() };
        let (name, is_to_end) = name.strip_suffix('!').map_or((*name, false), |name| (name, true));
        let runtime = self.runtime.clone();
        runtime.block_on(async {
            self.begin(name, sql.join(" ")).await;
            let mut out = match is_to_end {
                true => self.end(name).await,
                false => self.outcome(name).await.unwrap_or_else(|| format!("{name} waits\n")),
            };
            let others: Vec<String> =
                self.sessions.keys().filter(|n| *n != name).cloned().collect();

            // One that ends may have kept an earlier one waiting. As in PostgreSQL, holders of a row's lock do not queue for a stronger one.
            let (mut ended, mut known) = (BTreeMap::new(), None);
            while known.replace(ended.len()) != Some(ended.len()) {
                for other in &others {
                    ended.extend(self.outcome(other).await.map(|outcome| (other, outcome)));
                }
            }
            out.extend(ended.into_values());
            out
        })
    }

    async fn begin(&mut self, name: &str, sql: String) {
        if !self.sessions.contains_key(name) {
            let client = Arc::new(connect(&self.url).await);
            let row = client.query_one("SELECT pg_backend_pid()", &[]).await.expect("a row");
            let session = Session { client, pid: row.get(0), waiting: None };
            self.sessions.insert(name.to_owned(), session);
        }
        let session = self.sessions.get_mut(name).expect("it is there by now");
        assert!(session.waiting.is_none(), "{name} still waits, and cannot run: {sql}");
        let (client, shown) = (session.client.clone(), name.to_owned());
        session.waiting = Some(tokio::spawn(async move { answer(&client, &shown, &sql).await }));
    }

    /// What a waiting statement gives in the end.
    async fn end(&mut self, name: &str) -> String {
        let session = self.sessions.get_mut(name).expect("a session");
        let waiting = session.waiting.take().expect("it waits");
        let ended = tokio::time::timeout(PATIENCE, waiting).await;
        ended.expect("it ends").expect("no panic")
    }

    /// What a session's statement has given; `None` if it waits for another session, or has none.
    async fn outcome(&mut self, name: &str) -> Option<String> {
        let begun = Instant::now();
        loop {
            let session = self.sessions.get_mut(name)?;
            if session.waiting.as_ref()?.is_finished() {
                return Some(session.waiting.take()?.await.expect("no panic"));
            }
            let sql = "SELECT count(*), count(*) FILTER (WHERE state <> 'idle') FROM pg_stat_activity \
                       WHERE pid = ANY (pg_blocking_pids($1))";
            let row = self.watcher.query_one(sql, &[&session.pid]).await.expect(sql);
            let (blocking, in_transaction): (i64, i64) = (row.get(0), row.get(1));
            if in_transaction > 0 || blocking > 0 && begun.elapsed() > SETTLED {
                return None;
            }
            assert!(
                begun.elapsed() < PATIENCE,
                "{name} neither ends nor waits for another session"
            );
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

async fn connect(url: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connects");
    tokio::spawn(connection);
    client
}

/// The rows of a statement, or its error. Nothing for others.
async fn answer(client: &Client, name: &str, sql: &str) -> String {
    let messages = match client.simple_query(sql).await {
        Ok(messages) => messages,
        Err(error) => {
            let error = error.as_db_error().expect("an error of SQL");
            return format!("{name}: {} {}\n", error.code().code(), error.message());
        }
    };

    let mut out = String::new();
    for message in &messages {
        match message {
            SimpleQueryMessage::Row(row) => {
                let values = (0..row.len()).map(|at| row.get(at).unwrap_or("NULL"));
                out.push_str(&format!("{name}: {}\n", values.collect::<Vec<_>>().join(" ")));
            }
            SimpleQueryMessage::CommandComplete(count) if out.is_empty() => {
                out.push_str(&format!("{name}: done, {count}\n"));
            }
            _ => {}
        }
    }
    out
}
