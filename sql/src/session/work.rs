//! The work of a job in an open transaction.

use super::classify::Class;
use super::job::{Done, Job, Reading};
use super::planning::Planned;
use super::prepared::Statement;
use super::session::statement_view;
use super::shared::Shared;
use super::transaction::Transaction;
use super::{RowSink, errors, pins, query};
use crate::copy;
use crate::utility::Command;
use std::collections::VecDeque;
use std::sync::Arc;
use txn::Present;
use types::{Datum, SqlError, SqlResult};

pub(super) async fn work<S: RowSink>(
    shared: &Arc<Shared>,
    transaction: &mut Transaction,
    job: &mut Job<'_>,
    is_alone: bool,
    sink: &mut S,
) -> SqlResult<Done> {
    match job {
        Job::Plan { statement, planned, params, output, snapshot } => {
            let planned = plan_of(shared, transaction, statement, planned.take())?;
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
            done.map(Done::Tag)
        }
        Job::Open { planned, params } => {
            open(shared, transaction, planned, params).await.map(Done::Open)
        }
        Job::Part { reading } => {
            let Some(mut reading) = reading.take() else {
                return Err(SqlError::internal("a paused query was run twice"));
            };
            let rows = query::read_on(&mut reading).await;
            part_read(transaction, reading, rows)
        }
        Job::Command { statement } => {
            command(shared, transaction, statement, sink).await.map(Done::Tag)
        }
    }
}

/// The plan of a statement, made now where the job has none.
fn plan_of(
    shared: &Arc<Shared>,
    transaction: &mut Transaction,
    statement: &Statement,
    known: Option<Arc<Planned>>,
) -> SqlResult<Arc<Planned>> {
    if let Some(planned) = known {
        return Ok(planned);
    }
    let view = Arc::new(statement_view(shared, Some(transaction)));
    statement.plan(&view, &shared.settings())
}

/// The transaction reads by itself again, as it did before the plan of a cursor.
fn end_reading(transaction: &mut Transaction, present: Option<Present>) {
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
) -> SqlResult<Done> {
    // What it has read counts as read by the transaction.
    transaction.txn.answer_for(&mut reading.reader);
    match rows? {
        Some(rows) => Ok(Done::Batch { reading, rows }),
        None => Ok(Done::Tag(reading.run.tag())),
    }
}

/// Begins to read a plan piece by piece.
pub(crate) async fn open(
    shared: &Arc<Shared>,
    transaction: &mut Transaction,
    planned: &Arc<Planned>,
    params: &Arc<[Datum]>,
) -> SqlResult<Box<Reading>> {
    let had_snapshot = transaction.txn.snapshot_ts().is_some();
    pins::prepare_write(shared, transaction, planned).await?;

    // The plan reads on through this, whatever the transaction does meanwhile.
    let reader = transaction.txn.reader().await;
    let reader = reader.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;
    let drawn = reader.snapshot_ts().filter(|_| !had_snapshot);
    pins::check_storage(shared, &transaction.changes, planned, drawn).await?;
    let run = planned.start(params.clone(), shared.settings())?;
    Ok(Box::new(Reading { run, reader }))
}

pub(super) async fn command<S: RowSink>(
    shared: &Arc<Shared>,
    transaction: &mut Transaction,
    statement: &Statement,
    sink: &mut S,
) -> SqlResult<String> {
    match statement.command() {
        Some(Command::Node(ast)) if statement.class == Class::Copy => {
            Box::pin(copy::run(shared, transaction, ast, &statement.sql, sink)).await
        }
        Some(command) => command.run(shared, transaction, &statement.sql).await,
        None => Err(SqlError::internal("an empty query has no work")),
    }
}
