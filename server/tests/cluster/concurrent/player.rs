//! Plays histories in one database of one server.
//!
//! **A step begins only when each running statement has ended, or the server shows it to wait for an idle
//! transaction**, directly or through other waiters. A cycle of waits is left to the deadlock detector.

use super::history::{SESSIONS, Statement, Step};
use super::spec::{Level, Spec};
use super::trace::{Event, Outcome, Trace};
use crate::common::{PATIENCE, connect_to};
use futures::future::{LocalBoxFuture, join_all};
use futures::stream::{FuturesUnordered, StreamExt};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::time::timeout;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// The pause between two looks at the waits doubles between these.
const POLL_MIN: Duration = Duration::from_millis(1);
const POLL_MAX: Duration = Duration::from_millis(32);

/// Longer than a range takes to report a wait to the deadlock detector.
const LINGER: Duration = Duration::from_millis(200);

/// After so many histories the dead rows are removed.
const VACUUM_EVERY: usize = 300;

/// Numbers the databases.
static DATABASES: AtomicUsize = AtomicUsize::new(0);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Server {
    Postgres,
    OneRange,
    SplitRanges,
}

#[derive(Clone, Copy, Default)]
pub(super) struct PlayOptions<'a> {
    /// How long a wait has to be seen.
    pub(super) wait_min: Duration,
    /// Saves looks for waits where this trace has none.
    pub(super) expected: Option<&'a Trace>,
}

pub(super) struct Player<'a> {
    pub(super) server: Server,
    pub(super) spec: &'a Spec,
    pub(super) observer: Client,
    ports: Vec<u16>,
    schema: &'a str,
    reset: String,
    is_reset: bool,
    waits_query: tokio_postgres::Statement,
    sessions: Vec<Client>,
    pids: Vec<i32>,
    level: Level,
    played: usize,
}

/// One history under way.
struct Play<'a> {
    player: &'a Player<'a>,
    options: PlayOptions<'a>,
    running: FuturesUnordered<LocalBoxFuture<'a, (usize, Outcome)>>,
    in_transaction: BTreeSet<usize>,
    event: Event,
    trace: Trace,
}

impl<'a> Player<'a> {
    /// Creates a database with a schema of the spec. The sessions are spread over the ports.
    pub(super) async fn new(
        server: Server,
        ports: &[u16],
        spec: &'a Spec,
        name: &'a str,
    ) -> Player<'a> {
        let schema = &spec.schemas[name];
        let database = format!("{name}_{}", DATABASES.fetch_add(1, Ordering::Relaxed));
        execute(&open(ports[0], "postgres").await, &format!("CREATE DATABASE {database}")).await;
        let observer = open(ports[0], &database).await;

        // DDL may leave anything of the tables.
        let (once, each_time) =
            if spec.has_ddl { ("", &*schema.tables) } else { (&*schema.tables, "") };
        let reset = format!("BEGIN; {}; {each_time}; {}; COMMIT", spec.reset, schema.rows);
        for sql in [&spec.session, once, &reset] {
            execute(&observer, sql).await;
        }

        let (mut sessions, mut pids) = (Vec::new(), Vec::new());
        for port in ports.iter().cycle().take(SESSIONS.len()) {
            let client = open(*port, &database).await;
            execute(&client, &format!("{}; {}", spec.session, schema.session)).await;
            pids.push(
                client.query_one("SELECT pg_backend_pid()", &[]).await.expect("a row").get(0),
            );
            sessions.push(client);
        }

        let waits = match server {
            Server::Postgres => "SELECT pid, pg_blocking_pids(pid) FROM unnest($1::int[]) pid",
            _ => "SELECT pid, blocked_by FROM sharddb.waits WHERE pid = ANY ($1::int[])",
        };
        let waits_query = observer.prepare(waits).await.expect(waits);
        Player {
            server,
            spec,
            observer,
            ports: ports.to_vec(),
            schema: name,
            reset,
            is_reset: true,
            waits_query,
            sessions,
            pids,
            level: Level::Committed,
            played: 0,
        }
    }

    /// Undoes the last history. If it has made that impossible, the player moves to a new database.
    pub(super) async fn reset(&mut self) -> Result<(), String> {
        if std::mem::replace(&mut self.is_reset, true) {
            return Ok(());
        }
        if !self.spec.has_ddl {
            self.query(&self.reset).await;
            return Ok(());
        }

        let answer = timeout(PATIENCE, outcome(&self.observer, &self.reset)).await;
        match answer.unwrap_or(Outcome::Stalls) {
            Outcome::Done(..) => Ok(()),
            failure => {
                *self = Player::new(self.server, &self.ports.clone(), self.spec, self.schema).await;
                Err(failure.class().to_owned())
            }
        }
    }

    pub(super) async fn play(
        &mut self,
        level: Level,
        steps: &[Step],
        options: PlayOptions<'_>,
    ) -> Trace {
        // The caller has had its chance to judge a failure.
        self.reset().await.ok();
        self.is_reset = false;
        if std::mem::replace(&mut self.level, level) != level {
            self.in_all_sessions(&format!("SET default_transaction_isolation = '{}'", level.sql()))
                .await;
        }
        self.played += 1;
        if self.played.is_multiple_of(VACUUM_EVERY) {
            execute(&self.observer, "VACUUM").await;
        }

        let play = Play {
            player: self,
            options,
            running: FuturesUnordered::new(),
            in_transaction: BTreeSet::new(),
            event: Event::new(),
            trace: Trace::default(),
        };
        let trace = play.run(steps.to_vec()).await;
        Trace { final_rows: self.query(&self.spec.final_rows).await, ..trace }
    }

    /// The rows of some statements. They go as a pipeline of single ones, whose plans are cached.
    pub(super) async fn query(&self, sql: &str) -> Vec<String> {
        let pipeline = join_all(sql.split(';').map(|one| outcome(&self.observer, one.trim())));
        let rows = |(answer, sql): (Outcome, &str)| match answer {
            Outcome::Done(rows, _) => rows,
            Outcome::Error(code) if self.spec.has_ddl => vec![format!("({}: {code})", sql.trim())],
            other => panic!("{:?}: {sql}: {}", self.server, other.class()),
        };
        let answers = timeout(PATIENCE, pipeline).await.expect(sql);
        answers.into_iter().zip(sql.split(';')).flat_map(rows).collect()
    }

    async fn in_all_sessions(&self, sql: &str) {
        join_all(self.sessions.iter().map(|client| execute(client, sql))).await;
    }
}

impl Play<'_> {
    async fn run(mut self, mut steps: Vec<Step>) -> Trace {
        while let Some(step) = self.next_step(&mut steps) {
            match step {
                Step::Send(statements) => self.send(statements).await,
                Step::Linger
                    if self.player.server == Server::Postgres || self.running.len() < 2 => {}
                Step::Linger => {
                    tokio::time::sleep(LINGER).await;
                    self.settle().await;
                }
            }

            self.trace.events.push(self.event.clone());
            self.event.retain(|_, (_, outcome)| *outcome == Outcome::Waits);
            if self.trace.find(Outcome::Stalls.class()).is_some() {
                self.running.clear();
                for client in &self.player.sessions {
                    client.cancel_token().cancel_query(NoTls).await.expect("a cancel is sent");
                }
                self.player.in_all_sessions("ROLLBACK").await;
                return self.trace;
            }
        }
        assert!(self.in_transaction.is_empty(), "a transaction does not end:\n{}", self.trace);
        self.trace
    }

    /// The statements of a session that waits are put off.
    fn next_step(&self, steps: &mut Vec<Step>) -> Option<Step> {
        let is_free = |statement: &Statement| !self.event.contains_key(&statement.session);
        let place = steps.iter().position(|step| match step {
            Step::Send(statements) => statements.iter().any(is_free),
            Step::Linger => true,
        })?;

        let Step::Send(statements) = steps.remove(place) else { return Some(Step::Linger) };
        let (now, later): (Vec<_>, Vec<_>) = statements.into_iter().partition(is_free);
        steps.insert(place, Step::Send(later));
        Some(Step::Send(now))
    }

    /// PostgreSQL gets simultaneous statements one by one, so that its answers are repeatable.
    async fn send(&mut self, statements: Vec<Statement>) {
        let (player, count) = (self.player, statements.len());
        let unanswered = Rc::new(Cell::new(statements.iter().filter(|own| !own.polls).count()));
        for (place, statement) in statements.into_iter().enumerate() {
            let (session, sql) = (statement.session, statement.sql.clone());
            if statement.kind == "BEGIN" {
                self.in_transaction.insert(session);
            } else if statement.ends_transaction() {
                self.in_transaction.remove(&session);
            }

            let (client, unanswered) = (&player.sessions[session], unanswered.clone());
            let polls = statement.polls;
            self.running.push(Box::pin(async move {
                if polls {
                    let goes_on = || unanswered.get() > 0 && player.server != Server::Postgres;
                    return (session, poll(client, &sql, goes_on).await);
                }
                let answer = outcome(client, &sql).await;
                unanswered.set(unanswered.get() - 1);
                (session, answer)
            }));

            self.event.insert(session, (statement, Outcome::Waits));
            if player.server == Server::Postgres || place + 1 == count {
                self.settle().await;
            }
        }
    }

    /// Returns when nothing runs. A look at several sessions or nodes is not atomic, so two in a row must agree.
    async fn settle(&mut self) {
        let (begun, mut pause) = (Instant::now(), POLL_MIN);
        let mut blocked_since: Option<Instant> = None;
        loop {
            let until_look = if self.expects_answer() { POLL_MAX } else { pause };
            match timeout(until_look, self.running.next()).await {
                Ok(None) => return,
                Ok(Some((session, outcome))) => {
                    self.event.get_mut(&session).expect("it was sent").1 = outcome;
                    blocked_since = None;
                    continue;
                }
                Err(_) => pause = (pause * 2).min(POLL_MAX),
            }

            match (self.are_all_blocked().await, blocked_since) {
                (true, Some(since)) if since.elapsed() >= self.options.wait_min => return,
                (true, Some(_)) => {}
                (true, None) => (blocked_since, pause) = (Some(Instant::now()), POLL_MIN),
                (false, _) if begun.elapsed().as_secs() >= self.player.spec.stall_seconds => break,
                (false, _) => blocked_since = None,
            }
        }

        for (_, outcome) in self.event.values_mut().filter(|(_, own)| *own == Outcome::Waits) {
            *outcome = Outcome::Stalls;
        }
    }

    fn unanswered(&self) -> impl Iterator<Item = usize> {
        self.event
            .iter()
            .filter(|(_, (_, own))| *own == Outcome::Waits)
            .map(|(session, _)| *session)
    }

    fn expects_answer(&self) -> bool {
        let step = self.trace.events.len();
        let Some(event) = self.options.expected.and_then(|trace| trace.events.get(step)) else {
            return false;
        };
        self.unanswered()
            .any(|session| event.get(&session).is_some_and(|(_, own)| *own != Outcome::Waits))
    }

    async fn are_all_blocked(&self) -> bool {
        let Player { observer, waits_query, pids, .. } = self.player;
        let mut waiters: Vec<i32> = self.unanswered().map(|session| pids[session]).collect();
        let open = self.in_transaction.iter().map(|session| pids[*session]);
        let mut at_rest: Vec<i32> = open.filter(|pid| !waiters.contains(pid)).collect();
        if at_rest.is_empty() {
            return false;
        }

        let rows = observer.query(waits_query, &[&waiters]).await.expect("the waits are shown");
        let blockers: BTreeMap<i32, Vec<i32>> =
            rows.iter().map(|row| (row.get(0), row.get(1))).collect();

        // A topological sort: what is left runs, is in a cycle, or waits for a transaction that has ended.
        while let Some(place) = waiters.iter().position(|pid| {
            blockers.get(pid).is_some_and(|own| {
                !own.is_empty() && own.iter().all(|other| at_rest.contains(other))
            })
        }) {
            at_rest.push(waiters.swap_remove(place));
        }
        waiters.is_empty()
    }
}

async fn open(port: u16, database: &str) -> Client {
    connect_to(&format!("postgresql://postgres@127.0.0.1:{port}/{database}"))
        .await
        .expect("connects")
}

async fn execute(client: &Client, sql: &str) {
    timeout(PATIENCE, client.batch_execute(sql)).await.expect(sql).expect(sql);
}

/// One commit beside a query changes its answer at most once. Returns the second of its different answers: the one
/// from after the commit, unless another has come in between.
async fn poll(client: &Client, sql: &str, goes_on: impl Fn() -> bool) -> Outcome {
    let first = outcome(client, sql).await;
    while goes_on() {
        let next = outcome(client, sql).await;
        if next != first {
            return next;
        }
    }
    first
}

async fn outcome(client: &Client, sql: &str) -> Outcome {
    let messages = match client.simple_query(sql).await {
        Ok(messages) => messages,
        Err(error) => {
            // PostgreSQL reports an error before it releases the locks.
            client.batch_execute("").await.ok();

            // A mistake in the file. Its SQLSTATE is also that of an INSERT with a column too many.
            let answer =
                error.as_db_error().filter(|own| !own.message().starts_with("syntax error"));
            let code = answer.map(|own| own.code().code());
            return Outcome::Error(code.unwrap_or_else(|| panic!("{sql}: {error:?}")).to_owned());
        }
    };

    let (mut rows, mut count) = (Vec::new(), 0);
    for message in messages {
        match message {
            SimpleQueryMessage::Row(row) => {
                let values: Vec<_> =
                    (0..row.len()).map(|at| row.get(at).unwrap_or("NULL")).collect();
                rows.push(format!("({})", values.join(" ")));
            }
            SimpleQueryMessage::CommandComplete(tag) => count = tag,
            _ => {}
        }
    }
    rows.sort();
    Outcome::Done(rows, count)
}
