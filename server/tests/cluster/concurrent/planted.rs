//! The judge has to fail. It gets PostgreSQL's own traces, with a planted choice or defect.

use super::history::{History, Step};
use super::judge::{self, Case, Verdict};
use super::player::{PlayOptions, Player, Server};
use super::spec::Spec;
use super::trace::{DEADLOCK, Outcome, SERIALIZATION_FAILURE, Trace};
use crate::postgres::Postgres;

/// A history with PostgreSQL's trace.
struct Bench<'a> {
    postgres: Player<'a>,
    history: History<'a>,
    steps: Vec<Step>,
    theirs: Trace,
}

impl<'a> Bench<'a> {
    async fn new(server: &Postgres, spec: &'a Spec, name: &'a str) -> Bench<'a> {
        let history = History::named(spec, name);
        let mut postgres =
            Player::new(Server::Postgres, &[server.port], spec, history.schema).await;
        let steps = history.steps(spec);
        let theirs = postgres.play(history.level, &steps, PlayOptions::default()).await;
        Bench { postgres, history, steps, theirs }
    }

    /// The trace of a server that runs the statement of one step as this SQL.
    async fn with_sql(&mut self, step: usize, sql: &str) -> Trace {
        let mut steps = self.steps.clone();
        let Step::Send(statements) = &mut steps[step] else { panic!("nothing is sent") };
        let sent = statements[0].clone();
        statements[0].sql = sql.to_owned();

        let mut trace =
            self.postgres.play(self.history.level, &steps, PlayOptions::default()).await;
        let all = trace.events.iter_mut().flat_map(|event| event.values_mut());
        all.filter(|(own, _)| own.sql == sql).for_each(|(own, _)| *own = sent.clone());
        trace
    }

    async fn failing(&mut self, step: usize, before: &str, code: &str) -> Trace {
        self.with_sql(step, &format!("{before} DO $$ BEGIN RAISE SQLSTATE '{code}'; END $$")).await
    }

    async fn verdict(&mut self, ours: &Trace) -> Verdict {
        let History { level, schedule, .. } = self.history;
        let case = Case { level, is_fifo: schedule.is_fifo, theirs: &self.theirs, ours };
        judge::verdict(&mut self.postgres, case).await
    }

    async fn finds(&mut self, ours: &Trace, difference: &str) {
        let verdict = self.verdict(ours).await;
        let is_found =
            matches!(&verdict, Verdict::Difference(all) if all.iter().any(|own| own == difference));
        assert!(is_found, "{verdict:?} of\n{ours}");
    }
}

/// The number of the event in which the first COMMIT is sent.
fn first_commit(trace: &Trace) -> usize {
    trace.calls().iter().find(|own| own.statement.kind == "COMMIT").expect("a commit").sent
}

/// From the first COMMIT on, b and c have each other's fate. They run the same statements.
fn with_waiters_swapped(trace: &Trace) -> Trace {
    let mut swapped = trace.clone();
    for event in &mut swapped.events[first_commit(trace)..] {
        let other = |session| if session == 1 || session == 2 { 3 - session } else { session };
        let mut entries: Vec<_> = std::mem::take(event).into_values().collect();
        entries.iter_mut().for_each(|(own, _)| own.session = other(own.session));
        event.extend(entries.into_iter().map(|entry| (entry.0.session, entry)));
    }
    swapped
}

/// Replaces the last answer that is not empty.
fn with_last_rows(trace: &Trace, rows: &str) -> Trace {
    let mut changed = trace.clone();
    let mut all = changed.events.iter_mut().flat_map(|event| event.values_mut()).rev();
    let (_, last) = all.find(|(_, own)| own.class() == "rows").expect("an answer");
    *last = Outcome::Done(vec![rows.into()], 1);
    changed
}

#[tokio::test]
async fn another_order_of_waiters_excuses_no_lost_update() {
    let (server, spec) = (start(), Spec::load("rows"));
    let mut bench =
        Bench::new(&server, &spec, "queue/primary/committed/update/update/update").await;
    let mut swapped = with_waiters_swapped(&bench.theirs);
    assert_eq!(bench.verdict(&swapped).await, Verdict::Choice("another order of waiters"));

    // Four increments give three.
    let row = swapped.final_rows.iter_mut().find(|own| *own == "(parent 1 1 1 4 [1,2))");
    *row.expect("all increments count") = "(parent 1 1 1 3 [1,2))".into();
    bench.finds(&swapped, "other final rows").await;
    bench.finds(&with_last_rows(&swapped, "(3)"), "update: rows -> rows").await;
}

#[tokio::test]
async fn advisory_locks_leave_no_choice_among_waiters() {
    let (server, spec) = (start(), Spec::load("rows"));
    let name = "turns/primary/committed/advisory/advisory/advisory/advisory";
    let mut bench = Bench::new(&server, &spec, name).await;
    bench.finds(&with_waiters_swapped(&bench.theirs), "advisory: rows -> waits").await;
}

#[tokio::test]
async fn an_abort_needs_a_cause() {
    let (server, spec) = (start(), Spec::load("rows"));
    let mut bench = Bench::new(&server, &spec, "commit/primary/serializable/update/read").await;
    let ours = bench.failing(4, "ROLLBACK;", SERIALIZATION_FAILURE).await;
    assert_eq!(bench.verdict(&ours).await, Verdict::Choice("other serialization failures"));

    let mut bench =
        Bench::new(&server, &spec, "commit/primary/serializable/child_update/read").await;
    let ours = bench.failing(4, "ROLLBACK;", SERIALIZATION_FAILURE).await;
    bench.finds(&ours, "COMMIT: no conflict -> 40001").await;

    // The last waiter fails when its turn has come.
    let mut bench =
        Bench::new(&server, &spec, "queue/primary/committed/update/update/update").await;
    let ours = bench.failing(4, "SELECT FROM parent WHERE id = 1 FOR UPDATE;", DEADLOCK).await;

    // The traces have to part at a choice. On a busy machine, PostgreSQL may already have served its waiters in another order.
    let turn = first_commit(&ours);
    let is_same_order = ours.events[turn] == bench.theirs.events[turn];
    let ours = if is_same_order { with_waiters_swapped(&ours) } else { ours };
    bench.finds(&ours, "update: no deadlock -> 40P01").await;
}

#[tokio::test]
async fn ddl_must_not_pass_a_reader() {
    let (server, spec) = (start(), Spec::load("ddl"));
    let mut bench =
        Bench::new(&server, &spec, "reader/plain/repeatable/read_sum/migrate_column").await;

    // The reader keeps no lock on the table, so PostgreSQL shows it the new column with its old rows.
    let ours = bench.with_sql(1, "SELECT 30").await;
    bench.finds(&ours, "read_sum: rows -> rows, in no serial order").await;
    bench.finds(&with_last_rows(&ours, "(30)"), "migrate_column: waits -> none").await;
}

/// A statement that always fails would test nothing.
#[tokio::test]
async fn each_statement_beside_ddl_succeeds_on_some_schema() {
    let (server, spec) = (start(), Spec::load("ddl"));
    let mut failing: Vec<&String> = spec.statements.keys().collect();
    for schema in spec.schemas.keys() {
        let mut postgres = Player::new(Server::Postgres, &[server.port], &spec, schema).await;
        for kind in std::mem::take(&mut failing) {
            let name = format!("single/{schema}/committed/{kind}");
            let history = History::named(&spec, &name);
            let trace =
                postgres.play(history.level, &history.steps(&spec), PlayOptions::default()).await;
            failing.extend(trace.calls().iter().any(|own| !own.outcome.is_done()).then_some(kind));
        }
    }
    assert!(failing.is_empty(), "{failing:?}");
}

fn start() -> Postgres {
    Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)")
}
