//! One statement's work inside a transaction, for everything that reads or writes.

use super::notices::sending_notices;
use super::{pins, query, storage_checks};
use crate::common::sink::{Format, RowSink};
use crate::copy;
use crate::prepare::classify::Class;
use crate::prepare::planning::{CachedPlan, Run};
use crate::prepare::prepared::Statement;
use crate::resolve::statement_context::view_at;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::utility::Command;
use plan::Plan;
use plan::physical::Awaited;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use txn::SavedView;
use types::{Datum, SqlError, SqlResult};

/// How often a statement is run again after a conflict before the client hears of it.
pub(crate) const ATTEMPTS_MAX: u32 = 100;
/// First pause between attempts; doubles up to [`BACKOFF_MAX`].
pub(crate) const BACKOFF_MIN: Duration = Duration::from_millis(1);
pub(crate) const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// How rows of a statement are sent.
#[derive(Clone, Copy)]
pub(crate) struct Output<'a> {
    /// RowDescription comes first (simple query).
    pub announce: bool,
    pub formats: &'a [Format],
}

impl Output<'static> {
    /// As the simple protocol sends rows.
    pub(crate) const SIMPLE: Output<'static> = Output { announce: true, formats: &[] };
}

/// Something to do in a transaction.
pub(crate) enum Job<'a> {
    /// Run a plan to its end.
    Plan {
        statement: &'a Statement,
        /// `None`: plan it (again) first.
        planned: Option<Arc<CachedPlan>>,
        params: &'a Arc<[Datum]>,
        output: Output<'a>,
        /// The query of a cursor sees what this sees.
        snapshot: Option<Box<txn::Txn>>,
    },
    /// Begin to read a plan piece by piece.
    Open { statement: &'a Statement, planned: Option<Arc<CachedPlan>>, params: &'a Arc<[Datum]> },
    /// Read on, one batch.
    Part { reading: Option<Box<Reading>> },
    /// Everything else that needs a transaction.
    Command { statement: &'a Statement },
}

/// What a job came to.
pub(crate) enum JobResult {
    /// It is complete; the tag.
    Tag(String),
    /// A plan at its begin.
    Open(Box<Reading>),
    /// A batch of a plan that is read piece by piece, and the plan.
    Batch { reading: Box<Reading>, rows: VecDeque<Vec<Datum>> },
}

/// A plan between two batches. It reads through a transaction of its own: the snapshot of its
/// first statement and the writes up to then, whatever its transaction does in between.
pub(crate) struct Reading {
    pub run: Run,
    pub reader: txn::Txn,
}

impl Job<'_> {
    /// Whether an attempt of a statement that stands alone keeps its transaction after a conflict. The first one does if
    /// it may draw from sequences, whose values the next one can then use.
    pub(crate) fn retries_in_place(&self, attempt: u32) -> bool {
        let Job::Plan { planned, .. } = self else { return false };
        let has_effects =
            |plan: &Plan| plan.may_restart && plan.awaited.iter().any(Awaited::is_volatile);
        attempt > 1 || planned.as_ref().is_some_and(|planned| has_effects(&planned.plan))
    }

    /// Another attempt sees another catalog, so it needs another plan.
    pub(crate) fn plan_again(&mut self) {
        if let Job::Plan { planned, .. } | Job::Open { planned, .. } = self {
            *planned = None;
        }
    }
}

// The work of a job in an open transaction.

pub(crate) async fn work(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    job: &mut Job<'_>,
    is_alone: bool,
    sink: &mut dyn RowSink,
) -> SqlResult<JobResult> {
    match job {
        Job::Plan { statement, planned, params, output, snapshot } => {
            let planned =
                plan_of(shared, transaction, statement, planned.take(), snapshot.as_deref())?;
            let run = planned.start((*params).clone(), shared.settings())?;

            // A cursor locks the rows that it has seen when it was declared. If others have changed one that was
            // joined or sorted, the next attempt sees what is there by then.
            let earlier = snapshot.take_if(|_| run.planned.has_locks());
            let present = earlier.map(|earlier| transaction.txn.look_back(&earlier));

            // Each attempt has a reader of its own, because the last one may have stopped anywhere.
            if let Some(snapshot) = snapshot {
                let reader = snapshot.reader().await;
                let reader = reader.map_err(|e| errors::from_kv(e, &run.planned.view.catalog))?;
                transaction.read_through(Box::new(reader));
            }
            let done = query::run_plan(shared, transaction, run, *output, is_alone, sink).await;
            end_reading(transaction, present);
            done.map(JobResult::Tag)
        }
        Job::Open { statement, planned, params } => {
            let planned = plan_of(shared, transaction, statement, planned.take(), None)?;
            open(shared, transaction, &planned, params).await.map(JobResult::Open)
        }
        Job::Part { reading } => {
            let Some(mut reading) = reading.take() else {
                return Err(SqlError::internal("a paused query was run twice"));
            };
            let rows = query::read_on(transaction, &mut reading).await;
            part_read(transaction, reading, rows)
        }
        Job::Command { statement } => {
            command(shared, transaction, statement, sink).await.map(JobResult::Tag)
        }
    }
}

/// The plan of a statement, made now where the job has none. `declared`: the snapshot of its cursor.
fn plan_of(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    statement: &Statement,
    known: Option<Arc<CachedPlan>>,
    declared: Option<&txn::Txn>,
) -> SqlResult<Arc<CachedPlan>> {
    if let Some(planned) = known {
        return Ok(planned);
    }
    let snapshot = declared.map_or_else(|| transaction.old_snapshot(shared), txn::Txn::snapshot_ts);
    let view = Arc::new(view_at(shared, Some(transaction), snapshot));
    statement.plan(&view, &shared.settings())
}

/// The transaction reads by itself again, as it did before the plan of a cursor.
fn end_reading(transaction: &mut Transaction, present: Option<SavedView>) {
    if let Some(mut reader) = transaction.read_itself() {
        transaction.txn.answer_for(&mut reader);
    }
    if let Some(present) = present {
        transaction.txn.look_ahead(present);
    }
}

fn part_read(
    transaction: &mut Transaction,
    mut reading: Box<Reading>,
    rows: SqlResult<Option<VecDeque<Vec<Datum>>>>,
) -> SqlResult<JobResult> {
    // What it has read counts as read by the transaction.
    transaction.txn.answer_for(&mut reading.reader);
    match rows? {
        Some(rows) => Ok(JobResult::Batch { reading, rows }),
        None => Ok(JobResult::Tag(reading.run.tag())),
    }
}

/// Begins to read a plan piece by piece.
pub(crate) async fn open(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    planned: &Arc<CachedPlan>,
    params: &Arc<[Datum]>,
) -> SqlResult<Box<Reading>> {
    pins::prepare_write(shared, transaction, planned).await?;
    let had_snapshot = transaction.txn.read_ts().is_some();

    // The plan reads on through this, whatever the transaction does meanwhile.
    let reader = transaction.txn.reader().await;
    let reader = reader.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;
    if !had_snapshot {
        storage_checks::after_first_read(shared, transaction, planned).await?;
    }
    let mut run = planned.start(params.clone(), shared.settings())?;
    run.execution.read_lazily();
    Ok(Box::new(Reading { run, reader }))
}

async fn command(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    statement: &Statement,
    sink: &mut dyn RowSink,
) -> SqlResult<String> {
    shared.check_read_at()?;

    match statement.command() {
        Some(Command::Node(ast)) if statement.class == Class::Copy => {
            copy::run(shared, transaction, ast, &statement.sql, sink).await
        }
        Some(command) => {
            sending_notices(
                shared,
                sink,
                Box::pin(command.run(shared, transaction, &statement.sql)).as_mut(),
            )
            .await
        }
        None => Err(SqlError::internal("an empty query has no work")),
    }
}
