//! Advisory locks of a session: `pg_advisory_lock` and its kin. The cluster knows who holds a lock
//! ([`catalog::advisory`]); how often it was taken, the session counts itself.
//!
//! As in PostgreSQL, a lock is lost only with its session: when the lease of its node is revoked, the
//! session ends, and commits nothing more.

use super::deadlock::check_deadlock;
use crate::state::engine::Engine;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::info::AwaitedLock;
use base::BoxFuture;
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use catalog::advisory::{self, AdvisoryKey, Holder};
use catalog::{Catalog, CatalogError, Claim, FenceOwner};
use futures::future::select;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, Txn};
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Pauses between looks at a lock that others hold.
const POLL_MIN: Duration = Duration::from_millis(2);
const POLL_MAX: Duration = Duration::from_millis(50);

/// A lock in one of its strengths: true if it is shared.
pub(crate) type HeldLock = (AdvisoryKey, bool);

/// The locks that a session holds.
#[derive(Default)]
pub(crate) struct AdvisoryLocks {
    held: BTreeMap<HeldLock, Count>,
}

/// How often a lock was taken.
struct Count {
    claim: Claim,
    /// To be given back by hand, or when the session ends.
    by_session: u32,
    /// Goes with the transaction.
    by_transaction: bool,
}

/// What a call asks for.
#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub key: AdvisoryKey,
    pub is_shared: bool,
    /// The lock ends with the transaction.
    pub for_transaction: bool,
    /// Others are waited for.
    pub waits: bool,
}

impl AdvisoryLocks {
    /// What is locked, and whether others may share it.
    pub(crate) fn held(&self) -> Vec<HeldLock> {
        self.held.keys().copied().collect()
    }

    /// The epoch of the lease in which the oldest one was taken.
    pub(crate) fn epoch(&self) -> Option<LeaseEpoch> {
        let oldest = self.held.values().map(|count| count.claim.epoch()).min();
        oldest.filter(|_| !Bug::AdvisoryLockNotChecked.is_planted())
    }

    /// Changes all counts; answers the locks that the session no longer needs.
    fn end(&mut self, change: impl Fn(&mut Count)) -> Vec<HeldLock> {
        let mut gone = Vec::new();
        self.held.retain(|held, count| {
            change(count);
            let is_needed = count.by_session > 0 || count.by_transaction;
            if !is_needed {
                gone.push(*held);
            }
            is_needed
        });
        gone
    }
}

/// Takes a lock; false when others hold it and they are not waited for.
pub(crate) async fn lock(shared: &Arc<SessionState>, request: Request) -> SqlResult<bool> {
    let held = (request.key, request.is_shared);
    let is_held = shared.transaction.advisory.lock().held.contains_key(&held);
    // A lock that the session has already is only counted.
    if !is_held {
        let Some(claim) = take(shared, request).await? else { return Ok(false) };
        let (epoch, count) = (claim.epoch(), Count { claim, by_session: 0, by_transaction: false });
        shared.transaction.advisory.lock().held.insert(held, count);

        // The lease was revoked before `end_revoked_sessions` could find the lock.
        if epoch != shared.engine.catalog().lease_epoch() {
            shared.cancel.terminate();
        }
    }

    // Each lock for the session needs an unlock of its own. Those for the transaction all end with
    // it, so they need no number.
    if let Some(count) = shared.transaction.advisory.lock().held.get_mut(&held) {
        match request.for_transaction {
            true => count.by_transaction = true,
            false => count.by_session += 1,
        }
    }
    Ok(true)
}

/// The lease of the node was revoked: ends the sessions whose locks others may have taken since.
pub(crate) fn end_revoked_sessions(engine: &Engine) {
    let epoch = engine.catalog().lease_epoch();
    for session in engine.sessions() {
        let made_in = session.transaction.advisory.lock().epoch();
        if made_in.is_some_and(|made_in| made_in != epoch) {
            let pid = session.process_id;
            tracing::warn!(
                pid,
                "a session ends: the node was cut off, and has lost its advisory locks"
            );
            session.cancel.terminate();
        }
    }
}

// Changes of the locks that the cluster knows.

/// Runs a change of the locks in a transaction of its own, again after conflicts.
async fn change<T>(
    engine: &Arc<Engine>,
    run: impl for<'t> Fn(&'t Catalog, &'t mut Txn) -> BoxFuture<'t, Result<T, CatalogError>>,
) -> SqlResult<T> {
    loop {
        // The change does not belong to the session's transaction: others see it at once.
        let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
        let catalog = engine.catalog().current();
        let done = run(engine.catalog(), &mut txn)
            .await
            .map_err(|error| errors::from_catalog(error, &catalog));

        let done = match done {
            Ok(done) => txn.commit().await.map(|_| done),
            Err(error) => {
                txn.rollback().await;
                return Err(error);
            }
        };

        // If another session has changed the same lock, a new transaction sees that change.
        match done.map_err(|error| errors::from_kv(error, &catalog)) {
            Err(error) if errors::is_retryable(&error) => engine.clock().sleep(POLL_MIN).await,
            done => return done,
        }
    }
}

// Gives locks back: by hand, and at the end of transactions, sessions and processes.

/// Gives a lock back that was taken for the session; false, with a warning, when it was not.
pub(crate) async fn unlock(
    shared: &Arc<SessionState>,
    key: AdvisoryKey,
    is_shared: bool,
) -> SqlResult<bool> {
    let held = (key, is_shared);
    let is_last = {
        let mut locks = shared.transaction.advisory.lock();

        // The transaction's own locks end with it: pg_advisory_unlock does not find them.
        match locks.held.get_mut(&held).filter(|count| count.by_session > 0) {
            None => {
                drop(locks);
                let mode = if is_shared { "ShareLock" } else { "ExclusiveLock" };
                let message = format!("you don't own a lock of type {mode}");
                let warning = SqlError::new(sqlstate::WARNING, message);
                shared.notice(warning.with_severity(Severity::Warning));
                return Ok(false);
            }
            Some(count) => {
                count.by_session -= 1;

                // The transaction may still hold the lock.
                let is_last = count.by_session == 0 && !count.by_transaction;
                if is_last {
                    locks.held.remove(&held);
                }
                is_last
            }
        }
    };

    // Others can get the lock once nothing in this session holds it.
    if is_last {
        give_back(shared, vec![held]).await?;
    }
    Ok(true)
}

/// Gives back all that was taken for the session.
pub(crate) async fn unlock_all(shared: &Arc<SessionState>) -> SqlResult<()> {
    let gone = shared.transaction.advisory.lock().end(|count| count.by_session = 0);
    give_back(shared, gone).await
}

/// A transaction has ended: what was taken for it goes. Answers at once if that is nothing.
pub(crate) async fn end_transaction(shared: &Arc<SessionState>) {
    let gone = shared.transaction.advisory.lock().end(|count| count.by_transaction = false);
    if gone.is_empty() {
        return;
    }
    if let Err(error) = Box::pin(give_back(shared, gone)).await {
        tracing::warn!(%error, "advisory locks could not be given back");
    }
}

/// Removes what an earlier life of this process has left.
pub(crate) async fn release_of_earlier_life(engine: &Arc<Engine>) -> SqlResult<()> {
    let now =
        FenceOwner { node: engine.node(), session: 0, process_started: engine.started_millis() };
    change(engine, |catalog, txn| Box::pin(advisory::forget_earlier_life(catalog, txn, now))).await
}

async fn give_back(shared: &Arc<SessionState>, locks: Vec<HeldLock>) -> SqlResult<()> {
    let owner = shared.fence_owner();
    for (key, is_shared) in locks {
        let holder = Holder { owner, is_shared };
        change(&shared.engine, |catalog, txn| {
            Box::pin(advisory::release(catalog, txn, key, holder))
        })
        .await?;
        shared.engine.freed_locks().tell();
    }
    Ok(())
}

// Takes a lock from the cluster, and waits for the sessions that hold it.

/// After how many looks the holders are looked after.
const ABANDONED_LOOKS: u32 = 40;

/// Takes a lock that the session does not have yet; `None` when others hold it and are not waited for.
async fn take(shared: &Arc<SessionState>, request: Request) -> SqlResult<Option<Claim>> {
    let Request { key, is_shared, waits, .. } = request;
    let (engine, owner) = (&shared.engine, shared.fence_owner());
    let until = shared.guc.lock().derived().lock_timeout.map(|limit| engine.clock().now() + limit);
    let (holder, mut pause, mut looks) = (Holder { owner, is_shared }, POLL_MIN, 0u32);

    // Sessions do not stand in a queue: each looks again until the lock is free.
    loop {
        looks += 1;
        // Asked for before the look, so that no lock is given back unnoticed. Most locks are free at the first look.
        let freed = (looks > 1).then(|| engine.freed_locks().next());
        let claim = advisory::claim(engine.catalog(), key, holder);
        let others = change(engine, |_, txn| Box::pin(advisory::take(txn, key, holder))).await?;
        let Some(other) = others.first().map(|other| other.owner) else { return Ok(Some(claim)) };
        drop(claim);

        // To find out whether a holder is gone takes a request to the cluster, so not every look
        // does it.
        let is_time = looks == 1 || looks.is_multiple_of(ABANDONED_LOOKS);
        if is_time && forget_abandoned(engine, key, &others).await? {
            continue;
        }

        if !waits {
            return Ok(None);
        }
        if until.is_some_and(|until| engine.clock().now() >= until) {
            let message = "canceling statement due to lock timeout";
            return Err(SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message));
        }

        // Fails if the holder waits for this session.
        let waiting = engine.fence_waits().waiting(owner, other)?;

        // `pg_locks` shows the wait until this is dropped.
        let shown = shared.transaction.wait_for(AwaitedLock::Advisory { key, is_shared });
        match freed {
            Some(freed) => drop(select(freed, engine.clock().sleep(pause)).await),
            None => engine.clock().sleep(pause).await,
        }
        if is_time && looks > 1 {
            check_deadlock(engine, shared.session_id).await?;
        }
        drop((waiting, shown));
        pause = (pause * 2).min(POLL_MAX);
    }
}

/// Removes holders that have given the lock up, or whose node is gone; true when there were any.
async fn forget_abandoned(
    engine: &Arc<Engine>,
    key: AdvisoryKey,
    holders: &[Holder],
) -> SqlResult<bool> {
    let mut any = false;

    // A session that is gone cannot give its locks back, so the one that waits for them removes
    // them.
    for holder in holders.iter().copied() {
        if advisory::is_abandoned(engine.catalog(), key, holder).await {
            change(engine, |catalog, txn| Box::pin(advisory::release(catalog, txn, key, holder)))
                .await?;
            any = true;
        }
    }
    Ok(any)
}
