//! Runs a query at an optimistic snapshot, and holds its rows back until that is certain
//! (`docs/design/transactions.md#optimistic-snapshots`).

use super::pins::prepare_write;
use super::query::exec_error;
use super::storage_checks::{after_first_read, is_settled};
use crate::prepare::planning::{CachedPlan, Run};
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::zoo::Bug;
use executor::ExecError;
use std::sync::Arc;
use txn::{Isolation, ViewScope};
use types::SqlResult;

/// A query with a larger result draws a snapshot, and streams the rest.
const HELD_BYTES_MAX: usize = 1 << 20;

/// So does one whose functions run more plans.
const NESTED_PLANS_MAX: usize = 32;

/// Follows [`prepare_write`], for a statement that shares its snapshot with no other. Leaves its first batches in
/// `run.ahead`, or none if it has to draw. It draws after `rows_max` rows at the latest. Afterwards the snapshot is not
/// optimistic any more.
pub(super) async fn read_ahead(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    run: &mut Run,
    rows_max: u64,
) -> SqlResult<()> {
    // What the transaction's own DDL has loaded is younger than the committed catalog.
    if !run.planned.view.catalog.is_private() {
        run.execution.search_optimistically(shared.engine.catalog().last_change());
    }

    let plan = run.execution.plan();
    let is_suited = match run.planned.runs_code {
        // At this level no exception handler catches the conflict.
        true => {
            transaction.isolation == Isolation::ReadCommitted
                && run.planned.is_repeatable()
                && transaction.txn.is_draw_costly()
        }
        false => plan.is_read_only && plan.pace.is_empty() && !run.planned.read.is_empty(),
    };
    if !is_suited || shared.engine.catalog().is_standby() {
        return Ok(());
    }
    let Some(mut scope) = ViewScope::optimistic(&mut *transaction) else { return Ok(()) };

    // An error comes behind the rows before it.
    let error =
        fill(&mut scope, run, rows_max).await.err().map(|error| exec_error(error, &run.planned));
    let has_conflict = error.as_ref().is_some_and(errors::is_retryable);
    if let Some(error) = error {
        run.ahead.push_back(Err(error));
    }

    let has_drawn = Bug::OptimisticRowsStreamed.is_planted() || !scope.txn.is_optimistic();
    if Bug::OptimisticRowsStreamed.is_planted() {
        scope.dismiss();
    }
    drop(scope);
    let nested = std::mem::take(&mut transaction.functions.optimistic_plans);
    if has_drawn {
        for planned in nested.iter().chain([&run.planned]) {
            after_first_read(shared, transaction, planned).await?;
        }
        return Ok(());
    }

    if has_conflict
        || !nested
            .iter()
            .chain([&run.planned])
            .all(|planned| is_settled(shared, transaction, planned))
    {
        let taken =
            std::iter::from_fn(|| run.ahead.pop_front()).flatten().map(|batch| batch.rows).sum();
        run.execution.restart(taken);
        Box::pin(prepare_write(shared, transaction, &run.planned)).await?;
    }
    Ok(())
}

/// A plan of a STABLE function runs at its caller's optimistic snapshot.
pub(super) async fn share_optimistic(
    transaction: &mut Transaction,
    planned: &Arc<CachedPlan>,
) -> SqlResult<()> {
    let plans = &mut transaction.functions.optimistic_plans;
    if !planned.is_repeatable() || plans.len() >= NESTED_PLANS_MAX {
        return before_effect(&planned.view.shared, transaction).await;
    }
    if !planned.read.is_empty() && !plans.iter().any(|known| Arc::ptr_eq(known, planned)) {
        plans.push(planned.clone());
    }
    Ok(())
}

/// Precedes what a function must not do twice: its caller may have to begin again until then.
pub(crate) async fn before_effect(
    shared: &SessionState,
    transaction: &mut Transaction,
) -> SqlResult<()> {
    if !transaction.txn.is_optimistic() || Bug::OptimisticRowsStreamed.is_planted() {
        return Ok(());
    }
    let settled = Box::pin(transaction.txn.settle_optimistic()).await;
    settled.map_err(|error| errors::from_kv(error, &shared.engine.catalog().current()))
}

/// Reads until the query ends or has a drawn snapshot.
async fn fill(
    transaction: &mut Transaction,
    run: &mut Run,
    rows_max: u64,
) -> Result<(), ExecError> {
    let (mut bytes, mut rows) = (0, 0);
    while transaction.txn.is_optimistic() && !Bug::OptimisticRowsStreamed.is_planted() {
        let Some(batch) = run.execution.next_batch(transaction).await? else { break };

        // Rows without columns count too.
        bytes += batch.memory() + batch.rows;
        rows += batch.rows as u64;
        run.ahead.push_back(Ok(batch));
        if bytes > HELD_BYTES_MAX || rows >= rows_max && !run.execution.is_done() {
            Box::pin(transaction.txn.snapshot()).await.map_err(ExecError::Kv)?;
        }
    }
    Ok(())
}
