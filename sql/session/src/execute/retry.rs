//! A job in an open transaction runs again after conflicts, as far as that is allowed.

use super::job::{ATTEMPTS_MAX, BACKOFF_MAX, BACKOFF_MIN, Job, JobResult, work};
use crate::audit::TrailMark;
use crate::common::sink::RowSink;
use crate::locks::advisory;
use crate::portal::marks::PortalMarks;
use crate::prepare::named;
use crate::resolve::statement_context::statement_view;
use crate::state::cancel::run_statement;
use crate::state::errors::{self, is_catalog_changed};
use crate::state::guc::GucMark;
use crate::state::random::Random;
use crate::state::session_state::{CurrentMark, OpenLargeObject, SessionState};
use crate::transaction::Transaction;
use crate::transaction::referential::ConstraintModes;
use executor::DeferredMark;
use std::pin::pin;
use std::sync::Arc;
use txn::{CursorView, Isolation, SavepointId};
use types::{SqlError, SqlResult};

/// What a rollback in the store does not undo, as it was before a statement. Changes of the catalog are the caller's.
pub(crate) struct RetryPoint {
    deferred: DeferredMark,
    constraints: ConstraintModes,
    large_objects: Vec<Option<OpenLargeObject>>,
    large_object_views: Vec<Option<Arc<CursorView>>>,
    pending: (usize, usize),
    notices: usize,
    audit: TrailMark,
    guc: GucMark,
    advisory: u64,
    sequences: usize,
    current: CurrentMark,
    random: Random,
    statements: usize,
    portal: u64,
    cursors: PortalMarks,
    is_read_only: bool,
    remote_effects: u64,
}

impl RetryPoint {
    pub(crate) fn of(shared: &SessionState, transaction: &mut Transaction) -> RetryPoint {
        // One lock at a time.
        let pending = shared.pending.lock().mark();
        let notices = shared.notices.lock().len();
        let guc = shared.guc.lock().mark();
        let advisory = shared.transaction.advisory.lock().mark();
        let (sequences, current) = {
            let mut sequences = shared.sequences.lock();
            (sequences.mark(), sequences.mark_current())
        };
        let random = *shared.random.lock();
        let constraints = shared.constraints.lock().clone();
        let large_objects = shared.large_objects.lock().clone();
        let statements = shared.former_statements.lock().len();

        RetryPoint {
            deferred: transaction.deferred.mark(),
            constraints,
            large_objects,
            large_object_views: transaction.large_object_views.clone(),
            pending,
            notices,
            audit: shared.audit.mark(),
            guc,
            advisory,
            sequences,
            current,
            random,
            statements,
            portal: shared.portals.last(),
            cursors: PortalMarks::of(shared, |_| true),
            is_read_only: shared.modes.lock().is_read_only,
            remote_effects: shared.remotes.effects(),
        }
    }

    /// A statement inside another one has ended.
    pub(crate) fn release(&self, shared: &SessionState) {
        shared.sequences.lock().release_current(self.current);
    }

    /// Undoes an attempt to run the statement, which has ended with this error. Answers whether the next one begins
    /// with its locks.
    pub(crate) async fn restore(
        &self,
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
        savepoint: SavepointId,
        error: &SqlError,
    ) -> SqlResult<bool> {
        if shared.remotes.effects() != self.remote_effects {
            return Err(crate::foreign::not_repeated(error.clone()));
        }

        // Others may change the rows all the time. The next attempt finds those unchanged whose locks it keeps.
        let keeps_locks = !is_catalog_changed(error) && !errors::is_deadlock(error);
        shared.close_cursors_since(self.portal);
        if !self.cursors.restore(shared, keeps_locks) {
            return Err(errors::not_undone(error.clone()));
        }

        let undone = match keeps_locks {
            true => transaction.txn.undo_writes(savepoint),
            false => transaction.txn.rollback_to(savepoint).await,
        };
        undone.map_err(|e| errors::from_kv(e, &shared.engine.catalog().current()))?;

        shared.modes.lock().is_read_only = self.is_read_only;

        // Values that were drawn under a lock have to rise in the order of its holders.
        if keeps_locks && shared.transaction.advisory.lock().mark() == self.advisory {
            shared.sequences.lock().reuse_since(self.sequences);
        } else {
            shared.sequences.lock().forget_unused();
        }
        if !advisory::undo_since(shared, self.advisory).await? {
            return Err(error.clone());
        }

        // The store has forgotten the attempt, and so must everything else.
        transaction.deferred.return_to(&self.deferred);
        shared.constraints.lock().clone_from(&self.constraints);
        shared.large_objects.lock().clone_from(&self.large_objects);
        transaction.large_object_views.clone_from(&self.large_object_views);
        shared.sequences.lock().restore_current(self.current);
        shared.random.lock().return_to(self.random);
        named::undo_since(shared, self.statements);
        shared.pending.lock().truncate(self.pending);
        shared.notices.lock().truncate(self.notices);
        shared.audit.retry_from(self.audit);
        let mut guc = shared.guc.lock();
        if guc.has_changed(&self.guc) {
            guc.rollback_to(&self.guc);
        }
        Ok(keeps_locks)
    }
}

/// What outlives transactions, as it was before a statement that runs again in a new one.
pub(crate) struct SessionMark {
    current: CurrentMark,
    random: Random,
    held_cursors: PortalMarks,
    remote_effects: u64,
}

impl SessionMark {
    pub(crate) fn of(shared: &SessionState) -> SessionMark {
        let current = shared.sequences.lock().mark_current();
        let random = *shared.random.lock();
        let held_cursors = PortalMarks::of(shared, |own| own.is_held);
        SessionMark { current, random, held_cursors, remote_effects: shared.remotes.effects() }
    }

    /// Fails with the conflict if the attempt has done what cannot be undone.
    pub(crate) fn check_repeatable(
        &self,
        shared: &SessionState,
        error: &SqlError,
    ) -> SqlResult<()> {
        if shared.remotes.effects() != self.remote_effects {
            return Err(crate::foreign::not_repeated(error.clone()));
        }
        Ok(())
    }

    pub(crate) fn restore(&self, shared: &SessionState, error: &SqlError) -> SqlResult<()> {
        if !self.held_cursors.restore(shared, false) {
            return Err(errors::not_undone(error.clone()));
        }
        shared.random.lock().return_to(self.random);
        let mut sequences = shared.sequences.lock();
        sequences.forget_unused();
        sequences.restore_current(self.current);
        Ok(())
    }
}

/// True for failures that another attempt under READ COMMITTED may avoid. `has_kept`: this one began with the locks of
/// an earlier one. It may need other rows than that, and others may wait for what it has no use for: then it has to
/// begin without them.
pub(crate) fn may_pass(error: &SqlError, has_kept: bool) -> bool {
    errors::is_retryable(error) && !errors::is_aborted(error)
        || has_kept && errors::is_deadlock(error)
}

/// Only READ COMMITTED lets a statement run again with a newer snapshot. With the same snapshot it
/// runs again when just its plan was too old. `is_alone`: then it begins another transaction, without
/// what it has used under the old catalog. `has_kept`: see [`may_pass`].
fn can_repeat(
    error: &SqlError,
    transaction: &Transaction,
    is_alone: bool,
    has_kept: bool,
    attempt: u32,
) -> bool {
    let is_passing = match transaction.isolation {
        _ if is_catalog_changed(error) => !is_alone,
        Isolation::ReadCommitted => may_pass(error, has_kept),
        _ => false,
    };

    // What a procedure has committed cannot be done again.
    is_passing && !transaction.txn.is_doomed() && transaction.endings == 0 && attempt < ATTEMPTS_MAX
}

/// True between two statements if its writes, locks or deferred checks take much memory.
pub(crate) fn needs_spill(transaction: &Transaction) -> bool {
    transaction.is_buffer_full() || transaction.deferred.is_large(transaction)
}

/// See [`Transaction::finish_spills`].
pub(crate) async fn finish_spills(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> SqlResult<()> {
    if transaction.deferred.is_large(&*transaction) {
        transaction.deferred.spill(&shared.limits()).await?;
    }
    let Err(error) = transaction.finish_spills().await else { return Ok(()) };
    let view = statement_view(shared, Some(transaction));
    Err(errors::without_values(errors::from_write(error, &view), &view))
}

/// Runs a job in an open transaction, again after conflicts as far as that is allowed. `attempt` counts how often
/// the statement has been begun. `is_alone`: the transaction is its own.
pub(crate) async fn run_with_retries(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    job: &mut Job<'_>,
    attempt: &mut u32,
    is_alone: bool,
    sink: &mut dyn RowSink,
) -> SqlResult<JobResult> {
    // A statement that was interrupted may have left these as they were.
    transaction.calls.clear();
    transaction.guards = 0;
    transaction.functions_running = 0;

    let clock = shared.engine.clock().clone();
    let mark = sink.mark();
    let savepoint = (!matches!(job, Job::Part { .. })).then(|| transaction.txn.savepoint());
    let (before, changes) = (RetryPoint::of(shared, transaction), transaction.changes.clone());
    let (mut backoff, mut has_kept) = (BACKOFF_MIN, false);

    loop {
        // A part reads on with the snapshot of its query.
        if !matches!(job, Job::Part { .. }) {
            transaction.txn.begin_statement(false);
        }
        let result = {
            let work = pin!(work(shared, transaction, job, false, sink));
            run_statement(shared, work).await
        };

        match (result, savepoint) {
            (Ok(done), savepoint) => {
                savepoint.into_iter().for_each(|savepoint| transaction.txn.release(savepoint));
                if !is_alone && (needs_spill(transaction) || transaction.txn.has_spilled()) {
                    run_statement(shared, Box::pin(finish_spills(shared, transaction)).as_mut())
                        .await?;
                }
                return Ok(done);
            }
            (Err(error), Some(savepoint))
                if can_repeat(&error, transaction, is_alone, has_kept, *attempt)
                    && transaction.txn.has_savepoint(savepoint)
                    && sink.rewind(mark) =>
            {
                transaction.changes = changes.clone();
                transaction.changed();
                has_kept = Box::pin(before.restore(shared, transaction, savepoint, &error)).await?;

                // The conflict may have been with a change of the catalog.
                job.plan_again();
                clock.sleep(backoff).await;
                backoff = (backoff * 2).min(BACKOFF_MAX);
                *attempt += 1;
                txn::Costs::note_retry();
            }
            (Err(error), _) => return Err(error),
        }
    }
}
