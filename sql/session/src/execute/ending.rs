//! How transactions begin and end: for clients, and for procedures that end them in the middle.
//!
//! A commit has two halves. [`decide`] runs the deferred checks and commits in the store. It only borrows the
//! transaction, because an interrupt may drop it up to the commit point, and a rollback has to follow. [`conclude`] takes
//! the transaction and tells the session and the other nodes. It runs under the guard that [`decide`] has taken.

use super::commit_duty::CommitDuty;
use super::publish::CommittedChange;
use super::storage_checks::secure_reads;
use crate::locks::advisory;
use crate::locks::fence::Fences;
use crate::monitor::counters::Counter;
use crate::monitor::events;
use crate::portal::cursors;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::NestedReader;
use crate::state::cancel::{Irreversible, run_statement};
use crate::state::errors;
use crate::state::notify::{self, Pending};
use crate::state::past;
use crate::state::session_state::{Modes, SessionState};
use crate::transaction::id::TransactionId;
use crate::transaction::misplaced::warning;
use crate::transaction::referential::{self, ConstraintModes};
use crate::transaction::validation::validate;
use crate::transaction::{Transaction, begin, prepared, prepared_reads};
use base::{BoxFuture, KvError, KvResult, Timestamp};
use catalog::{CatalogChanges, CatalogSnapshot, changes};
use executor::{Frame, FrameFuture};
use std::pin::pin;
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// A transaction under the session's defaults. `started` is what `now()` gives in it.
pub(crate) fn begin_transaction(shared: &Arc<SessionState>, started: i64) -> Box<Transaction> {
    begin_reusing(None, shared, started)
}

/// The same in the place of one that [`try_commit`] has ended.
pub(crate) fn begin_reusing(
    ended: Option<Box<Transaction>>,
    shared: &Arc<SessionState>,
    started: i64,
) -> Box<Transaction> {
    let mut guc = shared.guc.lock();
    let is_standby = shared.engine.catalog().is_standby();
    guc.set_standby(is_standby);
    let is_for_past = !is_standby && shared.is_in_past() && !guc.derived().is_read_only;
    let (isolation, is_read_only) =
        (guc.derived().isolation, guc.derived().is_read_only || is_for_past || is_standby);
    let isolation_name = guc.derived().isolation_name;
    let is_deferrable = guc.derived().is_deferrable;

    // The transaction starts with the defaults, whatever SET TRANSACTION has said in the last one.
    *shared.modes.lock() = Modes { isolation: isolation_name, is_read_only, is_deferrable };

    // SET CONSTRAINTS holds for one transaction.
    *shared.constraints.lock() = ConstraintModes::default();
    shared.large_objects.lock().clear();
    *shared.pending.lock() = Pending::default();
    shared.orders.lock().clear();
    shared.drafts.tid_aliases().trim();

    let statement = guc.derived().types.statement_timestamp;
    guc.set_times(started, statement);
    shared.time_transaction(&guc);
    let mut transaction = match ended {
        Some(mut ended) => {
            ended.begin_again(shared, &guc, isolation, is_read_only, started);
            ended
        }
        None => {
            let txn = begin(shared, &guc, isolation);
            Box::write(
                Box::new_uninit(),
                Transaction::new(shared, txn, isolation, is_read_only, started),
            )
        }
    };
    transaction.is_read_only_for_past = is_for_past;
    *shared.transaction.id.lock() = transaction.id.clone();
    transaction
}

/// What is left to do inside of the transaction. Whether it changes the catalog, and the time that
/// `prepare` has drawn for that.
async fn finish(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> SqlResult<(bool, Option<Timestamp>)> {
    run_deferred(shared, transaction).await?;

    // Functions may have declared cursors WITH HOLD, which read their rows while the transaction is open.
    if CommitDuty::HeldCursors.is_due(shared) {
        let mut reader = NestedReader { shared, transaction: &mut *transaction };
        Box::pin(cursors::finish_held(&mut reader, shared)).await?;
        run_deferred(shared, transaction).await?;
    }

    // Other read-only transactions may write to large objects.
    if shared.is_in_past() {
        return if transaction.txn.has_writes() {
            Err(past::unchangeable("a write"))
        } else {
            Ok((false, None))
        };
    }

    if transaction.txn.has_writes() {
        shared.engine.check_primary("a write")?;
    }

    // What ON COMMIT says of temporary tables is done by this transaction, so it comes before the
    // commit.
    if CommitDuty::TemporaryTables.is_due(shared) {
        shared.engine.ddl.end_temporary(shared, transaction).await?;
    }
    if !transaction.changes.is_empty() || !transaction.drawn_oids.is_empty() {
        transaction.free_temporary_oids(shared).await?;
    }

    finish_log(shared, transaction, false).await?;
    if !transaction.written.is_empty() {
        let copied = shared
            .copy_checkpoint
            .lock()
            .clone()
            .filter(|own| transaction.written.contains(&own.table));
        if let Some(copied) = copied {
            let saved = Box::pin(copied.save_in(&mut transaction.txn, |_| {})).await;
            saved.map_err(errors::from_job)?;
        }
    }

    if let Some(claim) = shared.job.get().filter(|_| transaction.txn.has_writes()) {
        Box::pin(claim.confirm_in(&mut transaction.txn)).await.map_err(errors::from_job)?;
    }

    let has_ddl = !transaction.changes.is_empty() || !transaction.fences.is_empty();
    let draw = prepare(shared, transaction, has_ddl).await?;
    if let Some(shadow) = &shared.shadow {
        Box::pin(shadow.check_lock_order(shared)).await?;
        shadow.before_commit(shared, &mut transaction.txn)?;
    }
    Ok((has_ddl, draw))
}

/// Leaves what replication slots and `txid_status` need to know of the transaction.
pub(super) async fn finish_log(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    is_prepared: bool,
) -> SqlResult<()> {
    if transaction.is_observed(shared)
        && let Err(error) = Box::pin(transaction.write_for_observers(shared, is_prepared)).await
    {
        let catalog = transaction.changes.over(&shared.engine.catalog().current());
        return Err(commit_error(shared, error, catalog));
    }
    Ok(())
}

/// Runs what SET CONSTRAINTS DEFERRED has left for the end. Nothing has been promised yet: what it refuses fails the
/// commit.
pub(super) async fn run_deferred(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> SqlResult<()> {
    while !transaction.deferred.is_empty() {
        // The checks look at the rows as they are now, not as they were when they were changed.
        transaction.txn.begin_statement(false);
        let deferred = std::mem::take(&mut transaction.deferred);
        Box::pin(referential::check(shared, transaction, deferred)).await?;
    }
    if CommitDuty::DomainChecks.is_due(shared) {
        super::domain_condition::settle(shared, transaction).await?;
    }
    Ok(())
}

/// [`commit`] if neither the transaction nor its session has anything to do at its end.
pub(crate) fn try_commit(shared: &SessionState, transaction: &mut Transaction) -> bool {
    let has_ended =
        !CommitDuty::ALL.iter().any(|duty| duty.is_due(shared)) && transaction.try_end_reading();
    if has_ended {
        shared.count_in_database(Counter::Commits);
        shared.commit_settings();
    }
    has_ended
}

/// Commits a transaction that ends with its client's statement, or rolls it back if that fails.
#[inline(never)]
pub(crate) fn commit<'a>(
    frame: &'a mut Frame,
    shared: &'a Arc<SessionState>,
    mut transaction: Box<Transaction>,
) -> FrameFuture<'a, SqlResult<()>> {
    frame.hold_with(move || async move {
        match decide(shared, &mut transaction, Timer::Stops).await {
            Ok(decision) => conclude(shared, transaction, decision).await,
            Err(error) => {
                roll_back(shared, transaction).await;
                Err(error)
            }
        }
    })
}

/// What the timer of `statement_timeout` does while the deferred checks and triggers of a commit run.
pub(super) enum Timer {
    /// As in PostgreSQL after a client's statement. It goes on afterwards, since a lone INSERT leaves its wait for
    /// a key to the commit in the store.
    Stops,
    /// As in PostgreSQL inside of a procedure.
    Runs,
}

/// The answer of the store to a commit.
pub(super) struct Decision {
    guard: Irreversible,
    committed: KvResult<Option<Timestamp>>,
    has_ddl: bool,
    /// The changes of the catalog are noted under this draw.
    draw: Option<Timestamp>,
    /// What the log of events gets if the transaction has committed.
    actions: Vec<events::Action>,
    is_temporary: bool,
}

/// The first half of a commit. After an error, or if this future is dropped, the caller rolls the transaction back.
pub(super) async fn decide(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    timer: Timer,
) -> SqlResult<Decision> {
    let (has_ddl, draw) = {
        let work = pin!(finish(shared, transaction));
        let work = run_statement(shared, work);
        match timer {
            Timer::Stops => shared.cancel.untimed(&**shared.engine.clock(), work).await?,
            Timer::Runs => work.await?,
        }
    };

    let actions = events::actions(shared, &transaction.changes);
    let is_temporary = draw.is_some()
        && transaction.fences.is_empty()
        && transaction.changes.are_temporary(&shared.engine.catalog().current());
    let (guard, committed) = commit_rows(shared, transaction).await?;
    Ok(Decision { guard, committed, has_ddl, draw, actions, is_temporary })
}

/// The second half of a commit: ends the transaction in its session, and does what DDL has left to be done.
pub(super) async fn conclude(
    shared: &Arc<SessionState>,
    transaction: Box<Transaction>,
    decision: Decision,
) -> SqlResult<()> {
    let Decision { guard: _guard, committed, has_ddl, draw, actions, is_temporary } = decision;
    let Transaction {
        txn,
        changes,
        pins,
        mut fences,
        has_garbage,
        is_read_only,
        freed_oids,
        copied_keys,
        id,
        ..
    } = *transaction;
    let id = id.lock().take();
    drop(txn);

    if let Some(shadow) = &shared.shadow {
        shadow.after_commit(&committed);
    }
    let result = match committed {
        Ok(at) => {
            // A transaction that has written nothing has no time of its own.
            if let Some(id) = id {
                Box::pin(id.end_committed(at.unwrap_or_default())).await;
            }
            fences.forget_removed();
            shared.count_in_database(Counter::Commits);
            shared.commit_settings();

            // No fence has to wait for its rows any more. Who drops what its definitions need has to find those first.
            let pins = has_ddl.then_some(pins);
            let change =
                at.zip(pins).map(|(at, pins)| CommittedChange { draw, at, pins, is_temporary });
            tell_others(shared, change, is_read_only).await;
            release_fences(fences).await;
            shared.release_oids(freed_oids);
            if !actions.is_empty() {
                events::record(shared, actions).await;
            }
            Ok(())
        }
        Err(error) => {
            // If it was committed, this node must not go on with the old definitions.
            if let Some(draw) = draw.filter(|_| error.is_ambiguous()) {
                shared.engine.catalog().publish_later(draw);
            }

            // The release of the fences may have to wait, and others need not wait for the pins meanwhile.
            drop(pins);
            let changes = has_ddl.then_some(changes);
            let line = copied_keys.and_then(|keys| keys.context(&error));
            let error = Box::pin(after_failure(shared, error, id, fences, changes)).await;
            Err(line.into_iter().fold(error, SqlError::with_context))
        }
    };

    // The transaction's advisory locks go with its end, even if the commit has failed.
    if CommitDuty::AdvisoryLocks.is_due(shared) {
        advisory::end_transaction(shared).await;
    }
    sweep(shared, has_garbage);
    result
}

/// The commit in the store.
async fn commit_rows(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> SqlResult<(Irreversible, KvResult<Option<Timestamp>>)> {
    let _reserved = types::memory::reserve(transaction.txn.commit_bytes())?;
    transaction.id.lock().iter().for_each(TransactionId::begin_commit);

    // The locks of a lone statement end before its client can rely on them.
    if transaction.has_run || transaction.endings > 0 {
        transaction.txn.require_locks();
    }

    let guard = Irreversible::begin(shared)?;
    let result = transaction.txn.try_commit(guard.interruption(shared.engine.clock())).await;
    Ok((guard, result))
}

/// Undoes what the session keeps beside a transaction whose commit has failed; the error for the
/// client.
async fn after_failure(
    shared: &Arc<SessionState>,
    error: KvError,
    id: Option<TransactionId>,
    fences: Fences,
    changes: Option<CatalogChanges>,
) -> SqlError {
    shared.count_in_database(Counter::Rollbacks);
    id.filter(|_| error.is_ambiguous()).into_iter().for_each(TransactionId::end_unknown);
    shared.roll_back_settings();
    notify::after_rollback(shared);

    // The error may name a table that only this transaction knew.
    let mut catalog = shared.engine.catalog().current();
    if let Some(changes) = changes {
        catalog = changes.over(&catalog);
    }

    release_fences(fences).await;

    commit_error(shared, error, catalog)
}

/// Others learn of NOTIFY and of changed definitions only after the commit.
async fn tell_others(
    shared: &Arc<SessionState>,
    change: Option<CommittedChange>,
    is_read_only: bool,
) {
    if CommitDuty::Notifications.is_due(shared) {
        Box::pin(notify::after_commit(shared, is_read_only)).await;
    }

    let Some(change) = change else { return };
    if let Err(error) = Box::pin(change.publish(shared)).await {
        tracing::warn!(%error, "a committed change of the catalog could not be announced");
        warn_of_unannounced(shared);
    }
}

/// After an error the client would do all of it again. PostgreSQL, too, only warns of a commit that no standby has
/// confirmed.
pub(super) fn warn_of_unannounced(shared: &SessionState) {
    let warning = warning(sqlstate::WARNING, "other nodes may not know yet what has changed")
        .with_detail("The transaction is committed.");
    shared.notice(warning);
}

/// The error of a COMMIT for the client.
pub(super) fn commit_error(
    shared: &Arc<SessionState>,
    error: KvError,
    catalog: Arc<CatalogSnapshot>,
) -> SqlError {
    // A timeout and the end of the server cancel the commit as well, and have errors of their own.
    let interrupted = shared.cancel.pending(&**shared.engine.clock());
    interrupted.filter(|_| error == KvError::Cancelled).unwrap_or_else(|| {
        let view = StatementContext::new(shared.clone(), catalog, Vec::new());
        errors::without_values(errors::from_write(error, &view), &view)
    })
}

/// The last checks and writes before COMMIT. Answers the draw under which changes of the catalog are noted.
async fn prepare(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    has_ddl: bool,
) -> SqlResult<Option<Timestamp>> {
    if transaction.txn.isolation() == Isolation::Serializable && transaction.txn.has_writes() {
        Box::pin(secure_reads(shared, transaction, false)).await?;
        if prepared_reads::pin_list(shared, transaction) {
            let writes = prepared::stored(&transaction.txn.written_spans());
            Box::pin(prepared_reads::check_writes(&shared.engine, writes)).await?;
        }
    }

    require_lease(shared, transaction, has_ddl)?;
    if !transaction.changes.is_empty() {
        Box::pin(validate(shared, &transaction.changes)).await?;
    }
    let (released, mut draw) = match has_ddl {
        true => transaction.fences.release_with(&mut transaction.txn).await?,
        false => (Vec::new(), None),
    };
    // Others that notify wait from here on.
    if CommitDuty::Notifications.is_due(shared) {
        Box::pin(notify::before_commit(shared, transaction)).await?;
        draw = None;
    }

    if transaction.changes.is_empty() && released.is_empty() {
        return Ok(None);
    }
    let draw = match draw {
        Some(draw) => Ok(draw),
        None => shared.engine.client().now().await,
    };
    let draw = draw.map_err(|error| errors::from_kv(error, &shared.engine.catalog().current()))?;
    changes::note(&mut transaction.txn, &transaction.changes, &released, draw);
    Ok(Some(draw))
}

/// Makes the commit depend on the node's lease, if the transaction has a right that others take from a node
/// without one: pins, fences, advisory locks, and an id that snapshots list as running.
pub(super) fn require_lease(
    shared: &SessionState,
    transaction: &mut Transaction,
    has_ddl: bool,
) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    let epoch = catalog.lease_epoch();
    let advisory = shared.transaction.advisory.lock().epoch();
    let id = transaction.id.lock().as_ref().map(|id| id.epoch);
    let rights = [transaction.pins.write_epoch(), transaction.fences.epoch(), advisory, id];

    // This also holds of a transaction that writes nothing: what it has read was not under its locks.
    if rights.iter().flatten().any(|made_in| *made_in != epoch) {
        return Err(errors::from_kv(KvError::LeaseRevoked, &catalog.current()));
    }

    // The deadline tells when a change of unknown outcome can be announced.
    if has_ddl || rights.iter().any(Option::is_some) {
        transaction.txn.require_lease(epoch);
    }
    Ok(())
}

/// Rolls a transaction back and gives up what it holds.
#[inline(never)]
pub(crate) fn roll_back(
    shared: &Arc<SessionState>,
    transaction: Box<Transaction>,
) -> BoxFuture<'_, ()> {
    Box::pin(async move {
        let Transaction { txn, pins, fences, has_garbage, id, drawn_oids, .. } = *transaction;
        txn.rollback().await;
        shared.release_oids(drawn_oids);
        shared.count_in_database(Counter::Rollbacks);
        drop(id.lock().take());
        drop(pins);
        shared.roll_back_settings();
        notify::after_rollback(shared);
        release_fences(fences).await;
        advisory::end_transaction(shared).await;
        sweep(shared, has_garbage);
    })
}

/// Keys may have been left to be deleted.
fn sweep(shared: &SessionState, has_garbage: bool) {
    if has_garbage {
        shared.engine.catalog().sweeper().wake();
    }
}

pub(super) async fn release_fences(mut fences: Fences) {
    if !fences.is_empty()
        && let Err(error) = fences.release().await
    {
        // Tried once more in the background, when they are dropped.
        tracing::warn!(%error, "fences could not be released");
    }
}
