//! Runs a plan inside a function. Under READ COMMITTED it runs again after a conflict, as a client's statement does: each
//! statement of a volatile function has a snapshot of its own, and what the function has done before is not repeated.

use super::cache::current_view;
use crate::execute::job::{ATTEMPTS_MAX, BACKOFF_MAX, BACKOFF_MIN};
use crate::execute::key_queries;
use crate::execute::query::next_rows;
use crate::execute::retry::{RetryPoint, finish_spills, may_pass, needs_spill};
use crate::prepare::planning::CachedPlan;
use crate::state::errors::{is_catalog_changed, not_undone};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use executor::spill::ResultRows;
use executor::{Frame, FrameFuture};
use plan::Command;
use std::sync::Arc;
use txn::Isolation;
use types::{Datum, Settings, SqlResult};

/// The rows of a statement, and how many it has read or written.
type CountedRows = (ResultRows, Option<u64>);

/// True if a plan has found, before it did anything, that DDL has outdated it. Its statement is planned again: a handler of
/// exceptions must not see that error, and the rest of the function must not run twice.
pub(super) fn is_outdated<T>(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    planned: &CachedPlan,
    result: &SqlResult<T>,
) -> bool {
    result.as_ref().is_err_and(is_catalog_changed)
        && transaction.unstarted_at.take() == Some(transaction.txn.running_functions())
        && !Arc::ptr_eq(&planned.view, &current_view(shared, transaction))
}

/// Repeats a block that plans and runs a statement, and gives the plan and the result, while the plan [`is_outdated`].
/// A function would have to box the block's future, for each expression of PL/pgSQL.
macro_rules! with_current_plan {
    ($code:ident, $attempt:block) => {
        loop {
            let (planned, result) = $attempt;
            let (shared, transaction) = ($code.shared, &mut *$code.transaction);
            if !$crate::routine::language::retry::is_outdated(
                shared,
                transaction,
                &planned,
                &result,
            ) {
                break result;
            }
        }
    };
}
pub(super) use with_current_plan;

/// How a function runs one of its statements.
pub(super) struct NestedRun<'a> {
    pub shared: &'a Arc<SessionState>,
    pub transaction: &'a mut Transaction,
    pub settings: &'a Settings,
    pub params: Arc<[Datum]>,
    pub is_volatile: bool,
    /// Of a query only so many rows are wanted.
    pub limit: usize,
    /// Otherwise all rows are among the first.
    pub may_spill: bool,
    /// Gets the rows that a query has given before it failed.
    pub before_error: Option<&'a mut ResultRows>,
}

impl<'a> NestedRun<'a> {
    #[inline(never)]
    pub(super) fn run(
        self,
        frame: &'a mut Frame,
        planned: &'a Arc<CachedPlan>,
    ) -> FrameFuture<'a, SqlResult<CountedRows>> {
        frame.hold_with(|| self.run_to_end(planned))
    }

    async fn run_to_end(mut self, planned: &Arc<CachedPlan>) -> SqlResult<CountedRows> {
        let result = self.run_with_retries(planned).await?;
        if (planned.is_write() || planned.has_locks()) && needs_spill(self.transaction) {
            Box::pin(finish_spills(self.shared, self.transaction)).await?;
        }
        Ok(result)
    }

    async fn run_with_retries(&mut self, planned: &Arc<CachedPlan>) -> SqlResult<CountedRows> {
        // Only writes and locks conflict with rows that others have changed.
        let may_conflict = planned.is_write() || planned.has_locks();
        if !may_conflict
            || !self.is_volatile
            || self.transaction.isolation != Isolation::ReadCommitted
        {
            return self.attempt(planned).await;
        }

        // All attempts have one savepoint: the locks of the first ones may have to go as well.
        let savepoint = self.transaction.txn.savepoint();
        let (before, catalog) =
            (RetryPoint::of(self.shared, self.transaction), self.transaction.changes_version);
        let (mut backoff, mut has_kept, mut planned, mut attempts) =
            (BACKOFF_MIN, false, planned.clone(), 1);
        let result = loop {
            let error = match self.attempt(&planned).await {
                Err(error)
                    if may_pass(&error, has_kept)
                        && attempts < ATTEMPTS_MAX
                        && !self.transaction.txn.is_doomed() =>
                {
                    error
                }
                result => break result,
            };
            // Only the client's statement can undo DDL.
            if self.transaction.changes_version != catalog && !is_catalog_changed(&error) {
                break Err(not_undone(error));
            }

            has_kept =
                Box::pin(before.restore(self.shared, self.transaction, savepoint, &error)).await?;
            self.shared.engine.clock().sleep(backoff).await;
            (backoff, attempts) = ((backoff * 2).min(BACKOFF_MAX), attempts + 1);

            // The conflict may have been with a change of the catalog.
            let view = current_view(self.shared, self.transaction);
            let Some(fresh) = planned.statement().for_retry(&view) else {
                // The attempt is undone, so the statement can be planned again.
                self.transaction.unstarted_at = Some(self.transaction.txn.running_functions());
                break Err(error);
            };
            planned = Arc::new(fresh);
        };

        self.transaction.txn.release(savepoint);
        before.release(self.shared);
        if has_kept {
            Box::pin(before.release_unused_locks(self.shared)).await;
        }
        if attempts > 1 {
            self.shared.sequences.lock().forget_unused();
        }
        result
    }

    async fn attempt(&mut self, planned: &Arc<CachedPlan>) -> SqlResult<CountedRows> {
        // A loop over short statements has to end when the client cancels it.
        self.shared.interrupted().map_or(Ok(()), Err)?;
        self.transaction.txn.next_in_function(self.is_volatile);
        let (params, settings) = (self.params.clone(), self.settings.clone());
        let is_limited = self.limit < usize::MAX
            && planned.command == Command::Select
            && !planned.plan.writes_aside;
        let mut run = match is_limited {
            _ if !planned.key_queries().is_empty() => {
                planned.check()?;
                let audit = planned.audit(&params)?;
                let pruned = key_queries::pruned(
                    self.transaction,
                    planned.clone(),
                    &params,
                    &settings,
                    !self.is_volatile,
                )
                .await?;
                let pruned = pruned.instance(&params, &settings)?.unwrap_or(pruned);
                let mut run = pruned.start_for(false, params, settings);
                if is_limited {
                    run.execution.stop_after(self.limit);
                }
                run.audit = audit;
                run
            }
            true => planned.start_limited(self.limit, params, settings)?,
            false => planned.start(params, settings)?,
        };
        run.may_read_ahead = self.is_volatile;

        let (mut rows, shared) = (ResultRows::default(), self.shared);
        let mut before_error = self.before_error.as_deref_mut().filter(|_| planned.is_query());
        if before_error.is_some() {
            run.execution.give_rows_before_error();
        }
        loop {
            let more = match next_rows(self.shared, self.transaction, &mut run).await {
                Ok(Some(more)) => more,
                Ok(None) => break,
                Err(error) => {
                    if let Some(kept) = before_error.take() {
                        *kept = rows;
                    }
                    return Err(error);
                }
            };
            if rows.first.is_empty() {
                rows.first = Vec::from(more);
            } else if self.may_spill {
                rows.extend(more, || shared.limits()).await?;
            } else {
                rows.first.extend(more);
            }
        }
        let count = match planned.command {
            Command::Select => Some(run.rows_sent),
            Command::Call | Command::Explain => None,
            _ => Some(run.execution.rows_affected()),
        };
        Ok((rows, count))
    }
}
