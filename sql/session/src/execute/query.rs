//! Running a plan and sending its rows.

use super::job::Output;
use super::notices::sending_notices;
use super::pins::{check_size, prepare_write};
use super::read_ahead::{read_ahead, share_optimistic};
use super::storage_checks::after_first_read;
use crate::common::sink::{RowSink, send_reformatted};
use crate::common::tag::CommandTag;
use crate::prepare::planning::{CachedPlan, Run, field_of};
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::KvError;
use executor::{Deferred, ExecError};
use plan::Batch;
use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use txn::Shortcut;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Runs a plan to its end; the command tag.
pub(crate) async fn run_plan(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
    output: Output<'_>,
    is_alone: bool,
    sink: &mut dyn RowSink,
) -> SqlResult<CommandTag> {
    prepare_write(shared, transaction, &run.planned).await?;
    run.may_read_ahead = true;
    let has_rows = run.planned.fields.is_some();
    let may_set = run.planned.runs_code || !run.execution.plan().pace.is_empty();

    if let Some(fields) = &run.planned.fields {
        sink.begin_rows(fields, output.formats, &run.settings, output.announce);
    }
    loop {
        let batch =
            sending_notices(shared, sink, pin!(next_batch(shared, transaction, run))).await?;
        let Some(batch) = batch else { break };
        if let Some(fields) = &run.planned.fields {
            let changed =
                if may_set { shared.changed_settings(&run.settings).map(Box::new) } else { None };
            for i in 0..batch.rows {
                if let Some(settings) = &changed {
                    // Only the gateway knows which columns its client wants as text.
                    shared.require_gateway()?;
                    send_reformatted(sink, batch.row(i), fields, output.formats, settings)?;
                } else {
                    sink.row_of(&batch, i)?;
                }
                // A few rows may be large.
                sink.ready().await?;
            }
            run.rows_sent += batch.rows as u64;
        }
        run.execution.recycle(batch);
        if run.execution.is_done() && run.ahead.is_empty() {
            break;
        }
    }

    if shared.domain_checks.has_any() {
        super::domain_condition::settle(shared, transaction).await?;
    }

    // Deferred constraints are checked at the end of the transaction.
    put_off(shared, transaction, run.execution.take_deferred())?;

    // As in PostgreSQL only the simple protocol has a place for the rows of rules.
    if output.announce && !has_rows {
        tell(run, sink).await?;
    }

    // A COMMIT that follows at once checks the keys itself.
    if !is_alone && run.planned.is_write() {
        let checked = transaction.txn.check_inserts().await;
        checked.map_err(|error| exec_error(ExecError::Kv(error), &run.planned))?;
    }
    Ok(run.tag())
}

/// The next batch of a plan that runs in the transaction itself.
async fn next_batch(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<Batch>> {
    // The plan would go on with the old definition of a table that one of its functions has changed.
    let outer = transaction.firing.len();
    if run.planned.plan.row_by_row {
        transaction.firing.extend_from_slice(&run.planned.targets);
    }

    let batch = pull_batch(shared, transaction, run).await;
    transaction.firing.truncate(outer);
    batch
}

async fn pull_batch(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<Batch>> {
    if std::mem::take(&mut run.may_read_ahead)
        && transaction.txn.allows(Shortcut::OptimisticSnapshot)
    {
        read_ahead(shared, transaction, run, u64::MAX).await?;
    } else if transaction.txn.is_optimistic() {
        share_optimistic(transaction, &run.planned).await?;
    }
    if let Some(batch) = run.ahead.pop_front() {
        return batch.map(Some);
    }

    let snapshot = transaction.txn.read_ts();
    if snapshot.is_none() && run.planned.timing.draws_first(transaction.is_in_stable_function) {
        let drawn = Box::pin(transaction.txn.snapshot()).await;
        drawn.map_err(|error| exec_error(error.into(), &run.planned))?;
    }
    let batch = match run.execution.next_batch(transaction).await {
        Ok(batch) => batch,
        Err(error) => return Err(Box::pin(first_error(error, transaction, &run.planned)).await),
    };
    if transaction.txn.read_ts() != snapshot {
        after_first_read(shared, transaction, &run.planned).await?;
    }

    // A transaction that writes too much fails here, before it has used up the memory.
    check_size(shared, transaction)?;
    Ok(batch)
}

/// The error of a statement. References are checked after unique keys, which is when a row is written: a row
/// that breaks both is told of the key.
async fn first_error(
    error: ExecError,
    transaction: &mut Transaction,
    planned: &CachedPlan,
) -> SqlError {
    let error = exec_error(error, planned);
    if error.code != sqlstate::FOREIGN_KEY_VIOLATION || !planned.is_write() {
        return error;
    }
    match transaction.txn.check_inserts().await {
        Err(exists @ KvError::KeyExists { .. }) => exec_error(ExecError::Kv(exists), planned),
        _ => error,
    }
}

/// Keeps what waits for the end of the transaction. There the session's own role counts, so functions that run for
/// another one may leave nothing behind.
pub(crate) fn put_off(
    shared: &SessionState,
    transaction: &mut Transaction,
    deferred: Deferred,
) -> SqlResult<()> {
    if deferred.is_empty() {
        return Ok(());
    }

    // A subscription defers all constraints, and a job runs triggers for their authors.
    let is_maintenance = shared.identity().is_restricted && !shared.is_subscriber();
    if is_maintenance || shared.is_restricted() && deferred.calls_code_in_replica() {
        return Err(crate::state::restricted::cannot("fire deferred trigger"));
    }
    transaction.deferred.append(deferred);
    Ok(())
}

/// Sends the rows of queries that rules have added to a statement.
async fn tell(run: &mut Run, sink: &mut dyn RowSink) -> SqlResult<()> {
    for told in run.execution.take_rule_results() {
        let fields = told.columns.iter().map(field_of).collect();
        sink.begin_rows(&fields, &[], &run.settings, true);
        for batch in &told.rows {
            for row in 0..batch.rows {
                sink.row_of(batch, row)?;
                sink.ready().await?;
            }
        }
    }
    Ok(())
}

/// The next rows of a plan that is run piece by piece; `None` at the end, when the keys of inserted
/// rows are checked.
pub(crate) async fn next_rows(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<VecDeque<Vec<Datum>>>> {
    let rows = next_rows_unchecked(shared, transaction, run).await?;
    if rows.is_none() {
        check_written_keys(transaction, run).await?;
    }
    Ok(rows)
}

/// The same as a batch.
pub(crate) async fn next_columns(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<Batch>> {
    let batch = next_unchecked(shared, transaction, run).await?;
    match &batch {
        Some(batch) => run.rows_sent += batch.rows as u64,
        None => check_written_keys(transaction, run).await?,
    }
    Ok(batch)
}

/// At the end of a run: fails if it has inserted a duplicate.
pub(super) async fn check_written_keys(
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<()> {
    if run.planned.is_write() {
        let checked = transaction.txn.check_inserts().await;
        checked.map_err(|error| exec_error(ExecError::Kv(error), &run.planned))?;
    }
    Ok(())
}

/// The same for callers that check the keys of many runs together.
pub(crate) async fn next_rows_unchecked(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<VecDeque<Vec<Datum>>>> {
    let batch = next_unchecked(shared, transaction, run).await?;
    Ok(batch.map(|batch| {
        let rows = run.hand_out(&batch);
        run.execution.recycle(batch);
        rows
    }))
}

/// The same as a batch, which the caller counts.
pub(super) async fn next_unchecked(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
) -> SqlResult<Option<Batch>> {
    // Before its first rows the statement pins its tables.
    if run.rows_sent == 0 {
        prepare_write(shared, transaction, &run.planned).await?;
    }
    let batch = next_batch(shared, transaction, run).await?;
    if shared.domain_checks.has_any() {
        super::domain_condition::settle(shared, transaction).await?;
    }

    // COMMIT, or SET CONSTRAINTS, looks at the deferred checks of the rows.
    if batch.is_none() && run.planned.is_write() {
        put_off(shared, transaction, run.execution.take_deferred())?;
    }
    Ok(batch)
}

/// An error of the executor as the client sees it.
pub(crate) fn exec_error(error: ExecError, planned: &CachedPlan) -> SqlError {
    let error = match error {
        ExecError::Sql(error) => error,
        ExecError::Kv(error) => errors::from_write(error, &planned.view),
        ExecError::Restart => errors::concurrent_update(),
    };
    errors::without_values(error, &planned.view)
}
