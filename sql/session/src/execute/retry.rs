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
use crate::state::random::Random;
use crate::state::session_state::{CurrentMark, OpenLargeObject, SessionState};
use crate::transaction::{Transaction, UndoMark};
use std::pin::pin;
use std::sync::Arc;
use txn::{CursorView, Isolation, SavepointId};
use types::{SqlError, SqlResult};

/// What a rollback in the store does not undo, as it was before a statement. Changes of the catalog are the caller's.
pub(crate) struct RetryPoint {
    undo: UndoMark,
    session: SessionMark,
    large_objects: Vec<Option<OpenLargeObject>>,
    large_object_views: Vec<Option<Arc<CursorView>>>,
    notices: usize,
    audit: TrailMark,
    sequences: usize,
    statements: usize,
}

impl RetryPoint {
    pub(crate) fn of(shared: &SessionState, transaction: &mut Transaction) -> RetryPoint {
        // One lock at a time.
        let notices = shared.notices.lock().len();
        let sequences = shared.sequences.lock().mark();
        let large_objects = shared.large_objects.lock().clone();
        let statements = shared.former_statements.lock().len();

        RetryPoint {
            undo: UndoMark::of(shared, transaction),
            session: SessionMark::with(shared, PortalMarks::of(shared, |_| true)),
            large_objects,
            large_object_views: transaction.large_object_views.clone(),
            notices,
            audit: shared.audit.mark(),
            sequences,
            statements,
        }
    }

    /// A statement inside another one has ended.
    pub(crate) fn release(&self, shared: &SessionState) {
        shared.sequences.lock().release_current(self.session.current);
    }

    /// The last attempt has ended. Called if it has begun with the locks of earlier ones.
    pub(crate) async fn release_unused_locks(&self, shared: &Arc<SessionState>) {
        advisory::release_kept(shared, self.undo.advisory).await;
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
        self.session.check_repeatable(shared, error)?;

        // Others may change the rows all the time. The next attempt finds those unchanged whose locks it keeps.
        let keeps_locks = !is_catalog_changed(error) && !errors::is_deadlock(error);
        self.undo.restore(shared, transaction);
        self.session.return_to(shared, keeps_locks, error)?;

        let undone = match keeps_locks {
            true => transaction.txn.undo_writes(savepoint),
            false => transaction.txn.rollback_to(savepoint).await,
        };
        undone.map_err(|e| errors::from_kv(e, &shared.engine.catalog().current()))?;

        // Values that were drawn under a lock have to rise in the order of its holders.
        if keeps_locks && shared.transaction.advisory.lock().mark() == self.undo.advisory {
            shared.sequences.lock().reuse_since(self.sequences);
        } else {
            shared.sequences.lock().forget_unused();
        }
        if !advisory::undo_since(shared, self.undo.advisory, keeps_locks).await? {
            return Err(error.clone());
        }

        // The store has forgotten the attempt, and so must everything else.
        shared.large_objects.lock().clone_from(&self.large_objects);
        transaction.large_object_views.clone_from(&self.large_object_views);
        named::undo_since(shared, self.statements);
        shared.notices.lock().truncate(self.notices);
        shared.audit.retry_from(self.audit);
        Ok(keeps_locks)
    }
}

/// What outlives transactions, as it was before a statement that may run again.
pub(crate) struct SessionMark {
    current: CurrentMark,
    random: Random,
    cursors: PortalMarks,
    remote_effects: u64,
}

impl SessionMark {
    /// For a statement that runs again in a new transaction.
    pub(crate) fn of(shared: &SessionState) -> SessionMark {
        SessionMark::with(shared, PortalMarks::of(shared, |own| own.is_held))
    }

    fn with(shared: &SessionState, cursors: PortalMarks) -> SessionMark {
        let current = shared.sequences.lock().mark_current();
        let random = *shared.random.lock();
        SessionMark { current, random, cursors, remote_effects: shared.remotes.effects() }
    }

    /// False if the attempt has done what cannot be undone.
    pub(crate) fn is_repeatable(&self, shared: &SessionState) -> bool {
        shared.remotes.effects() == self.remote_effects
    }

    /// Fails with the conflict in that case.
    pub(crate) fn check_repeatable(
        &self,
        shared: &SessionState,
        error: &SqlError,
    ) -> SqlResult<()> {
        if !self.is_repeatable(shared) {
            return Err(crate::foreign::not_repeated(error.clone()));
        }
        Ok(())
    }

    pub(crate) fn restore(&self, shared: &SessionState, error: &SqlError) -> SqlResult<()> {
        shared.sequences.lock().forget_unused();
        self.return_to(shared, false, error)
    }

    fn return_to(
        &self,
        shared: &SessionState,
        keeps_locks: bool,
        error: &SqlError,
    ) -> SqlResult<()> {
        if !self.cursors.restore(shared, keeps_locks) {
            return Err(errors::not_undone(error.clone()));
        }
        shared.random.lock().return_to(self.random);
        shared.sequences.lock().restore_current(self.current);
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
                if has_kept {
                    Box::pin(before.release_unused_locks(shared)).await;
                }
                if !is_alone && (needs_spill(transaction) || transaction.txn.has_spilled()) {
                    run_statement(shared, Box::pin(finish_spills(shared, transaction)).as_mut())
                        .await?;
                }
                return Ok(done);
            }
            (Err(error), Some(savepoint))
                if can_repeat(&error, transaction, is_alone, has_kept, *attempt)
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
