//! Advisory locks of a session: `pg_advisory_lock` and its kin. The cluster knows who holds a lock
//! ([`catalog::advisory`]); how often it was taken, the session counts itself.
//!
//! As in PostgreSQL, a lock is lost only with its session: when the lease of its node is revoked, the
//! session ends, and commits nothing more.

use super::advisory_queue::QueueEntry;
use super::deadlock::{LOOK_AFTER, check_deadlock, is_queued_in_cycle};
use crate::state::engine::Engine;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::info::AwaitedLock;
use base::meta_api::{LEASE_DURATION, LeaseEpoch};
use base::zoo::Bug;
use base::{BoxFuture, MonoTime, Timestamp};
use catalog::advisory::{self, AdvisoryKey, Attempt, Grant, Place};
use catalog::{CatalogError, FenceOwner};
use futures::channel::oneshot::Receiver;
use futures::future::{Either, select};
use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Pauses between looks at a lock whose holder cannot tell of its release.
const POLL_MIN: Duration = Duration::from_millis(2);
const POLL_MAX: Duration = Duration::from_millis(50);

/// How long a `try` function waits for a silent node that may have the lock: until its lease can be revoked.
const TRY_PATIENCE: Duration = LEASE_DURATION.saturating_mul(2);

/// So many unlocks are remembered for a statement that runs again.
const UNLOCKS_KEPT: usize = 1024;

/// A lock in one of its strengths: true if it is shared.
pub(crate) type HeldLock = (AdvisoryKey, bool);

/// The locks that a session holds.
#[derive(Default)]
pub(crate) struct AdvisoryLocks {
    held: BTreeMap<HeldLock, Count>,
    /// Counts locks and unlocks.
    calls: u64,
    /// The latest ones, oldest first.
    unlocks: VecDeque<Unlock>,
}

/// A lock of the session that was given back, and the numbers of both calls.
struct Unlock {
    lock: HeldLock,
    taken: u64,
    given_back: u64,
}

/// The numbers of the calls that have taken a lock.
struct Count {
    grant: Grant,
    /// To be given back by hand, or when the session ends.
    by_session: Vec<u64>,
    /// Goes with the transaction.
    by_transaction: Option<u64>,
    /// An attempt of a statement has taken it, and the next one has not yet. The number of the statement's first call.
    kept: Option<u64>,
}

impl Count {
    fn is_unused(&self) -> bool {
        self.by_session.is_empty() && self.by_transaction.is_none() && self.kept.is_none()
    }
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
    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    /// What is locked, and whether others may share it.
    pub(crate) fn held(&self) -> Vec<HeldLock> {
        self.held.keys().copied().collect()
    }

    /// True if one of them ends with the transaction.
    pub(crate) fn has_of_transaction(&self) -> bool {
        self.held.values().any(|count| count.by_transaction.is_some())
    }

    /// The epoch of the lease in which the oldest one was taken.
    pub(crate) fn epoch(&self) -> Option<LeaseEpoch> {
        let oldest = self.held.values().map(|count| count.grant.epoch()).min();
        oldest.filter(|_| !Bug::AdvisoryLockNotChecked.is_planted())
    }

    /// The place for [`undo_since`] and [`return_to`].
    pub(crate) fn mark(&self) -> u64 {
        self.calls
    }

    fn note_unlock(&mut self, lock: HeldLock, taken: u64) {
        if self.unlocks.len() == UNLOCKS_KEPT {
            self.unlocks.pop_front();
        }
        self.calls += 1;
        self.unlocks.push_back(Unlock { lock, taken, given_back: self.calls });
    }

    /// Changes all counts; answers the locks that the session no longer needs.
    fn end(&mut self, mut change: impl FnMut(&HeldLock, &mut Count)) -> Vec<Grant> {
        let gone = self.held.extract_if(.., |held, count| {
            change(held, count);
            count.is_unused()
        });
        gone.map(|(_, count)| count.grant).collect()
    }
}

/// Takes a lock; false when others hold it and they are not waited for.
pub(crate) async fn lock(shared: &Arc<SessionState>, request: Request) -> SqlResult<bool> {
    let call = {
        let mut locks = shared.transaction.advisory.lock();
        locks.calls += 1;
        locks.calls
    };
    lock_as(shared, request, call).await
}

async fn lock_as(shared: &Arc<SessionState>, request: Request, call: u64) -> SqlResult<bool> {
    let held = (request.key, request.is_shared);
    let is_held = shared.transaction.advisory.lock().held.contains_key(&held);
    // A lock that the session has already is only counted.
    if !is_held {
        let Some(grant) = take(shared, request).await? else { return Ok(false) };
        let (epoch, count) = (
            grant.epoch(),
            Count { grant, by_session: Vec::new(), by_transaction: None, kept: None },
        );
        shared.transaction.advisory.lock().held.insert(held, count);

        // The lease was revoked before `end_revoked_sessions` could find the lock.
        if epoch != shared.engine.catalog().lease_epoch() {
            shared.cancel.terminate();
        }
    }

    // Each lock for the session needs an unlock of its own. Those for the transaction all end with
    // it, so only the first counts.
    if let Some(count) = shared.transaction.advisory.lock().held.get_mut(&held) {
        count.kept = None;
        match request.for_transaction {
            true => count.by_transaction = count.by_transaction.or(Some(call)),
            false => count.by_session.push(call),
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

// Gives locks back: by hand, and at the end of transactions, sessions and processes.

/// Gives a lock back that was taken for the session; false, with a warning, when it was not.
pub(crate) async fn unlock(
    shared: &Arc<SessionState>,
    key: AdvisoryKey,
    is_shared: bool,
) -> SqlResult<bool> {
    let held = (key, is_shared);
    let last = {
        let mut locks = shared.transaction.advisory.lock();

        // The transaction's own locks end with it: pg_advisory_unlock does not find them.
        match locks.held.get_mut(&held).filter(|count| !count.by_session.is_empty()) {
            None => {
                drop(locks);
                let mode = if is_shared { "ShareLock" } else { "ExclusiveLock" };
                let message = format!("you don't own a lock of type {mode}");
                let warning = SqlError::new(sqlstate::WARNING, message);
                shared.notice(warning.with_severity(Severity::Warning));
                return Ok(false);
            }
            Some(count) => {
                let taken = count.by_session.pop().unwrap_or_default();

                // The transaction may still hold the lock.
                let is_last = count.is_unused();
                locks.note_unlock(held, taken);
                is_last.then(|| locks.held.remove(&held)).flatten()
            }
        }
    };

    // Others can get the lock once nothing in this session holds it.
    give_back(shared, last.map(|count| count.grant).into_iter().collect()).await?;
    Ok(true)
}

/// Gives back all that was taken for the session.
pub(crate) async fn unlock_all(shared: &Arc<SessionState>) -> SqlResult<()> {
    let gone = {
        let (mut locks, mut calls) = (shared.transaction.advisory.lock(), Vec::new());
        let gone = locks
            .end(|held, count| calls.extend(count.by_session.drain(..).map(|call| (*held, call))));
        calls.into_iter().for_each(|(held, call)| locks.note_unlock(held, call));
        gone
    };
    give_back(shared, gone).await
}

/// Undoes the locks and unlocks of a statement that runs again. False if others have taken what it has unlocked.
/// With `keeps_locks`, others do not get its locks before [`release_kept`]: the next attempt is likely to ask for them.
pub(crate) async fn undo_since(
    shared: &Arc<SessionState>,
    mark: u64,
    keeps_locks: bool,
) -> SqlResult<bool> {
    let (gone, unlocks) = {
        let mut locks = shared.transaction.advisory.lock();
        if locks.calls == mark {
            return Ok(true);
        }
        let gone = locks.end(|_, count| {
            count.by_session.retain(|call| *call <= mark);
            count.by_transaction.take_if(|call| *call > mark);
            count.kept.take_if(|call| *call > mark);
            if keeps_locks && count.is_unused() {
                count.kept = Some(mark + 1);
            }
        });
        let first = locks.unlocks.partition_point(|unlock| unlock.given_back <= mark);
        (gone, locks.unlocks.split_off(first))
    };
    give_back(shared, gone).await?;

    for Unlock { lock: (key, is_shared), taken, .. } in unlocks.into_iter().rev() {
        let request = Request { key, is_shared, for_transaction: false, waits: false };
        if taken <= mark && !lock_as(shared, request, taken).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A transaction has ended: what was taken for it goes. Answers at once if that is nothing.
pub(crate) async fn end_transaction(shared: &Arc<SessionState>) {
    let has_locks = !shared.transaction.advisory.lock().held.is_empty();
    if has_locks {
        return_to(shared, 0).await;
    }
}

/// Gives back the locks that were first taken for the transaction after a mark.
pub(crate) async fn return_to(shared: &Arc<SessionState>, mark: u64) {
    release_since(shared, mark, true).await;
}

/// A statement that has run again is over: gives back the locks that only its earlier attempts have taken.
pub(crate) async fn release_kept(shared: &Arc<SessionState>, mark: u64) {
    release_since(shared, mark, false).await;
}

async fn release_since(shared: &Arc<SessionState>, mark: u64, is_rollback: bool) {
    let gone = match &mut *shared.transaction.advisory.lock() {
        locks if locks.calls == mark => Vec::new(),
        locks => locks.end(|_, count| {
            count.kept.take_if(|call| *call > mark);
            count.by_transaction.take_if(|call| is_rollback && *call > mark);
        }),
    };
    if gone.is_empty() {
        return;
    }
    if let Err(error) = Box::pin(give_back(shared, gone)).await {
        tracing::warn!(%error, "advisory locks could not be given back");
    }
}

/// Removes what an earlier life of this process has left.
pub(crate) async fn release_of_earlier_life(engine: &Arc<Engine>) -> SqlResult<()> {
    let forgotten = advisory::forget_earlier_life(engine.catalog()).await;
    forgotten.map_err(|error| to_sql(engine, error))
}

async fn give_back(shared: &Arc<SessionState>, grants: Vec<Grant>) -> SqlResult<()> {
    if grants.is_empty() {
        return Ok(());
    }
    let released = advisory::release(shared.engine.catalog(), grants).await;
    released.map_err(|error| to_sql(&shared.engine, error))
}

fn to_sql(engine: &Engine, error: CatalogError) -> SqlError {
    errors::from_catalog(error, &engine.catalog().current())
}

// Takes a lock from the cluster, and waits for the sessions that hold it.

/// Takes a lock that the session does not have yet; `None` when others hold it and are not waited for.
async fn take(shared: &Arc<SessionState>, request: Request) -> SqlResult<Option<Grant>> {
    let limit = match request.waits {
        true => shared.guc.lock().derived().lock_timeout,
        false => Some(TRY_PATIENCE),
    };
    let taking = pin!(take_when_free(shared, request));
    let Some(limit) = limit else { return taking.await };

    match select(taking, shared.engine.clock().sleep(limit)).await {
        Either::Left((taken, _)) => taken,
        Either::Right(_) if !request.waits => Ok(None),
        Either::Right(_) => {
            let message = "canceling statement due to lock timeout";
            Err(SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message))
        }
    }
}

async fn take_when_free(shared: &Arc<SessionState>, request: Request) -> SqlResult<Option<Grant>> {
    let Request { key, is_shared, waits, .. } = request;
    let engine = &shared.engine;

    // A session that has the lock in its other strength is what the others wait for, so it goes before them.
    let is_holder = shared.transaction.advisory.lock().held.contains_key(&(key, !is_shared));
    let newcomer = if waits && is_holder { Timestamp::ZERO } else { Timestamp::MAX };
    let mut waiter: Option<Box<Waiter<'_>>> = None;

    // `pg_locks` shows the wait until this is dropped.
    let mut shown = None;
    loop {
        let behind = waiter.as_ref().map_or(newcomer, |own| own.since);
        let attempt =
            advisory::take(engine.catalog(), shared.fence_owner(), key, is_shared, behind).await;
        let result = match (attempt.map_err(|error| to_sql(engine, error)), &mut waiter) {
            (Ok(Attempt::Granted(grant)), _) => return Ok(Some(grant)),
            (Ok(Attempt::Refused { .. }), _) if !waits => return Ok(None),
            (Ok(Attempt::Refused { by, is_holder, changed }), Some(waiter)) => {
                Box::pin(waiter.wait(by, is_holder, changed)).await?;
                Ok(())
            }
            (Ok(Attempt::Refused { .. }), None) => {
                let since = match newcomer {
                    Timestamp::ZERO => Ok(newcomer),
                    _ => engine.client().now().await.map_err(|error| to_sql(engine, error.into())),
                };
                since.map(|since| {
                    let own = Waiter::new(shared, (key, is_shared), since, is_holder);
                    waiter = Some(Box::new(own));
                    shown =
                        Some(shared.transaction.wait_for(AwaitedLock::Advisory { key, is_shared }));
                })
            }
            (Err(error), _) => Err(error),
        };

        match result {
            Err(error) if errors::is_retryable(&error) => engine.clock().sleep(POLL_MIN).await,
            result => result?,
        }
        if let Some(waiter) = &mut waiter {
            Box::pin(waiter.wait_for_turn()).await?;
        }
    }
}

/// A session that was refused a lock.
struct Waiter<'a> {
    shared: &'a Arc<SessionState>,
    lock: HeldLock,
    /// It waits behind those with a lower timestamp, so behind nobody if this is zero.
    since: Timestamp,
    /// `None` only while it is given up for an earlier one.
    place: Option<Place>,
    /// `None` for a holder, which must not stand behind those who wait for it.
    queued: Option<QueueEntry<'a>>,
    /// Ready when it is the first of its process with this strength.
    turn: Option<Receiver<()>>,
    pause: Duration,
    next_check: MonoTime,
    cycle_until: Option<MonoTime>,
}

impl<'a> Waiter<'a> {
    fn new(
        shared: &'a Arc<SessionState>,
        lock: HeldLock,
        since: Timestamp,
        is_holder: bool,
    ) -> Waiter<'a> {
        let (engine, session) = (&shared.engine, shared.session_id);
        let place = Some(advisory::queue(engine.catalog(), session, lock.0, lock.1, since));
        let queued =
            (!is_holder).then(|| engine.fence_waits().advisory_queues.join(lock, since, session));
        let (queued, turn) = queued.unzip();

        let (pause, next_check) = (POLL_MIN, engine.clock().now() + LOOK_AFTER);
        Waiter {
            shared,
            lock,
            since,
            place,
            queued,
            turn: turn.flatten(),
            pause,
            next_check,
            cycle_until: None,
        }
    }

    async fn wait_for_turn(&mut self) -> SqlResult<()> {
        let clock = self.shared.engine.clock();
        while let Some(turn) = &mut self.turn {
            match select(turn, clock.sleep(LOOK_AFTER)).await {
                Either::Left(_) => (self.turn, self.next_check) = (None, clock.now() + LOOK_AFTER),
                Either::Right(_) => _ = self.check().await?,
            }
        }
        Ok(())
    }

    /// Returns when another attempt is due.
    async fn wait(
        &mut self,
        by: FenceOwner,
        is_holder: bool,
        changed: Option<BoxFuture<'static, ()>>,
    ) -> SqlResult<()> {
        let engine = &self.shared.engine;
        let (clock, owner) = (engine.clock(), self.shared.fence_owner());
        self.queued.iter().for_each(|entry| entry.note_refusal(by));

        // The holder waits for this session. That is a deadlock if it lasts: the holder may have been woken already.
        let _waiting = match is_holder.then(|| engine.fence_waits().waiting(owner, by)).transpose()
        {
            Ok(waiting) => waiting,
            Err(deadlock) => {
                if clock.now() >= *self.cycle_until.get_or_insert(clock.now() + LOOK_AFTER) {
                    return Err(deadlock);
                }
                clock.sleep(POLL_MIN).await;
                return Ok(());
            }
        };
        self.cycle_until = None;
        if clock.now() >= self.next_check {
            self.next_check = clock.now() + LOOK_AFTER;
            if self.check().await? {
                return Ok(());
            }
        }

        match changed {
            Some(changed) => {
                drop(select(changed, clock.sleep(self.next_check.since(clock.now()))).await)
            }
            None => clock.sleep(self.pause).await,
        }
        self.pause = (self.pause * 2).min(POLL_MAX);
        Ok(())
    }

    /// Fails in a deadlock. As in PostgreSQL, it goes before the other waiters if that resolves one; then it is true.
    async fn check(&mut self) -> SqlResult<bool> {
        let Waiter { shared, lock, .. } = *self;
        check_deadlock(&shared.engine, shared.session_id).await?;
        let passes = self.since > Timestamp::ZERO
            && is_queued_in_cycle(&shared.engine, shared.session_id).await;
        if passes {
            (self.queued, self.place) = (None, None);
            *self = Waiter::new(shared, lock, Timestamp::ZERO, false);
        }
        Ok(passes)
    }
}

/// The session in the way of one that waits for an advisory lock, also if it only has an earlier place.
pub(crate) fn blocker_of(engine: &Engine, session: u64) -> Option<FenceOwner> {
    engine.fence_waits().advisory_queues.blocker_of(session)
}
