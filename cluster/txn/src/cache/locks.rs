//! Locks FOR KEY SHARE in the copy of a table, as foreign key checks take them.
//!
//! Such a lock is in the transaction's lock set like any other, and also listed with the copy. **Only while the lease is
//! in force is it left out of requests.** Before the lease ends, or a commit names the lock, it *moves* to its range. Then it
//! is an ordinary lock, whose `since` is that of the range's grant.
//!
//! **It has had no gap if the node's lease is still in the same epoch after that grant.** Otherwise it is lost.

use super::holding::Holding;
use super::user_table;
use crate::client::Core;
use crate::locks::HeldLock;
use crate::release;
use crate::sender::{Attempt, SendOptions};
use crate::txn::Txn;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::api::{RangeOp, RangeResponse};
use base::{BoxFuture, FingerMap, Key, KvResult, Timestamp, TxnId};
use futures::stream::{StreamExt, iter};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Who knows a lock that was taken in a copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Copy,
    /// It still rests on the lease. But its range was asked for it too, and has to hear of the release.
    Both,
    /// It has moved, and has this `since`.
    Range(Timestamp),
}

impl Place {
    fn since(self) -> Option<Timestamp> {
        if let Place::Range(since) = self { Some(since) } else { None }
    }
}

/// Keeps leases from ending while a commit that rests on them is under way.
pub(crate) struct CommitGuard(Vec<Arc<Holding>>);

impl Drop for CommitGuard {
    fn drop(&mut self) {
        self.0.iter().for_each(|holding| holding.state.lock().commits -= 1);
    }
}

impl Txn {
    /// Locks the rows that copies have FOR KEY SHARE, and moves them from `keys` to `locked`.
    pub(crate) fn lock_cached(
        &mut self,
        id: TxnId,
        keys: &mut Vec<Key>,
        locked: &mut FingerMap<Key, LockedValue>,
    ) {
        if !self.core.cache.has_holdings.load(Ordering::Acquire) {
            return;
        }
        keys.retain(|key| {
            let Some(value) = self.lock_in_copy(id, key) else { return true };
            locked.insert(key.clone(), value);
            false
        });
    }

    /// The same for one row; `None` if its range has to lock it.
    pub(crate) fn lock_in_copy(&mut self, id: TxnId, key: &Key) -> Option<LockedValue> {
        let holding = self.core.cache.holding(user_table(key)?)?;

        // The copy does not know the age of its rows, which an older snapshot has to compare.
        let snapshot = self.snapshot_ts().or(self.read_ts());
        let copy =
            holding.latest(&self.core).filter(|copy| snapshot.is_none_or(|ts| ts >= copy.ts));
        let row = copy.and_then(|copy| Some((copy.get(key)?, copy.ts)));

        let mut state = holding.state.lock();
        if state.is_ending {
            return None;
        }
        let Some((value, ts)) = row else {
            let place = state.locks.get_mut(&id)?.get_mut(key)?;
            *place = place.since().map_or(Place::Both, Place::Range);
            return None;
        };

        if self.locks.get(key).is_none() {
            if !state.locks.contains_key(&id) {
                self.cache.locked.push((holding.clone(), id));

                // The ranges must not take it for silent once the locks are theirs.
                if let Some(kept) = &mut self.kept {
                    kept.note(&holding.span.clone().into());
                }
            }
            let place = if self.locks.is_suspected(key) { Place::Both } else { Place::Copy };
            self.locks.settle(key);
            state.locks.entry(id).or_default().insert(key.clone(), place);
            let strength = LockStrength::KeyShared;
            let lock = HeldLock {
                observed: ts,
                since: HeldLock::IN_COPY,
                is_live: true,
                strength,
                is_needed: false,
                is_passed: false,
                allows_gap: self.allows_gap(strength),
            };
            self.locks.grant(key.clone(), lock);
        }

        self.core.cache.count_hit(&holding);
        Some(LockedValue::Held { value: Some(value.into()), observed: ts })
    }

    /// Releases locks in copies. Keeps those of the keys that a range may know.
    pub(crate) fn unlock_cached(&mut self, keys: &mut Vec<Key>) {
        for (holding, id) in &self.cache.locked {
            let state = &mut *holding.state.lock();
            let Some(own) = state.locks.get_mut(id) else { continue };
            keys.retain(|key| {
                let place = own.remove(key);
                if state.is_ending && place.is_some() {
                    state.released.insert((*id, key.clone()));
                }
                place != Some(Place::Copy) || state.is_ending
            });
        }
    }

    /// Before a request for locks: a move that has been overtaken by their release must not release them once more.
    pub(crate) fn note_wanted(&self, keys: &[Key]) {
        for (holding, id) in &self.cache.locked {
            let released = &mut holding.state.lock().released;
            if !released.is_empty() {
                for key in keys {
                    released.remove(&(*id, key.clone()));
                }
            }
        }
    }

    /// Releases all locks in copies, at the end of the transaction.
    pub(crate) fn unlock_all_cached(&mut self) {
        for (holding, id) in std::mem::take(&mut self.cache.locked) {
            let mut state = holding.state.lock();
            let (keys, is_ending) = (state.locks.remove(&id).unwrap_or_default(), state.is_ending);
            drop(state);

            if is_ending {
                // They may have reached their ranges behind the commit.
                let core = self.core.clone();
                self.core.env.clock.spawn(Box::pin(async move {
                    release::unlock_keys(&core, id, keys.into_keys().collect()).await;
                }));
            } else {
                for key in only_in_copy(&keys) {
                    self.locks.take_key_shared(key);
                }
            }
        }
    }

    pub(crate) fn has_cached_locks(&self) -> bool {
        !self.cache.locked.is_empty()
    }

    /// True if a commit would not check the key now.
    pub(crate) fn is_locked_in_copy(&self, key: &Key) -> bool {
        self.cache.locked.iter().any(|(holding, id)| {
            let state = holding.state.lock();
            let place = state.locks.get(id).and_then(|own| own.get(key));
            !state.is_ending && place == Some(&Place::Copy)
        })
    }

    /// Gives a lock that has moved the `since` of its range. False if the key's lock still rests on a lease.
    pub(crate) fn leave_copy(&mut self, key: &Key) -> bool {
        if !self.has_cached_locks()
            || self.locks.get(key).is_none_or(|held| held.since != HeldLock::IN_COPY)
        {
            return true;
        }

        // An earlier copy may still list a lock on the key that has been spilled.
        let mut latest_first = self.cache.locked.iter().rev();
        let place = latest_first
            .find_map(|(holding, id)| holding.state.lock().locks.get(id)?.get(key).copied());
        let Some(since) = place.and_then(Place::since) else { return false };
        self.locks.set_since(key, since);
        true
    }

    /// The `since` with which a range's grant counts. It says nothing about the time that the lock has spent in a copy.
    pub(crate) fn since_of_grant(
        &mut self,
        key: &Key,
        strength: LockStrength,
        since: Timestamp,
    ) -> Timestamp {
        match (self.leave_copy(key), strength) {
            (true, _) => since,
            (false, LockStrength::KeyShared) => HeldLock::IN_COPY,
            // A stronger lock first ends the lease, which moves this one. So another writer has revoked that lease before.
            (false, _) => HeldLock::LOST,
        }
    }

    /// True if the commit has to name a `since` that it does not know yet.
    fn lacks_since(&self, key: &Key) -> bool {
        self.locks.get(key).is_some_and(|held| held.since == HeldLock::IN_COPY && !held.allows_gap)
    }

    /// True if [`Txn::move_cached_locks`] has anything to do.
    pub(crate) fn has_cached_locks_to_move(&self) -> bool {
        self.has_cached_locks() && self.locks.rows().any(|key| self.lacks_since(key))
    }

    /// Takes the locks at their ranges for which the commit is going to send checks.
    #[inline(never)]
    pub(crate) fn move_cached_locks(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let keys: Vec<Key> =
                self.locks.rows().filter(|key| self.lacks_since(key)).cloned().collect();
            for (holding, id) in self.cache.locked.clone() {
                if keys.iter().any(|key| holding.span.contains(key)) {
                    holding.move_locks_of(&self.core, id).await;
                }
            }
            for key in keys {
                if !self.leave_copy(&key) {
                    self.locks.set_since(&key, HeldLock::LOST);
                }
            }
        })
    }

    /// The commit of a transaction without writes: ends the locks that only copies have, and fails if they were lost.
    pub(crate) async fn end_cached_locks(&mut self) -> KvResult<()> {
        for (holding, id) in self.cache.locked.clone() {
            let ended: Vec<Key> = {
                let state = &mut *holding.state.lock();
                let Some(own) = state.locks.get_mut(&id).filter(|_| !state.is_ending) else {
                    continue;
                };
                own.extract_if(.., |_, place| *place == Place::Copy).map(|(key, _)| key).collect()
            };
            for key in &ended {
                self.locks.take_key_shared(key);
            }
            if !ended.is_empty() {
                holding.confirm(&self.core).await?;
            }
        }
        Ok(())
    }

    /// Before each run of the commit: takes the locks that need no check out of the lock set. The answer must live
    /// until the outcome is known, or noted as unknown.
    pub(crate) fn omit_cached_checks(&mut self) -> CommitGuard {
        for (key, lock) in std::mem::take(&mut self.cache.unchecked) {
            self.locks.grant(key, lock);
        }

        let mut guard = CommitGuard(Vec::new());
        for (holding, id) in &self.cache.locked {
            // The deadline of the epoch keeps the commit below a writer that has given up on this node.
            let mut state = holding.state.lock();
            if state.is_ending || self.lease != Some(holding.epoch) || self.spilled.is_some() {
                continue;
            }
            state.commits += 1;
            guard.0.push(holding.clone());
            for key in state.locks.get(id).into_iter().flat_map(only_in_copy) {
                self.cache
                    .unchecked
                    .extend(self.locks.take_key_shared(key).map(|lock| (key.clone(), lock)));
            }
        }
        guard
    }
}

fn only_in_copy(listed: &BTreeMap<Key, Place>) -> impl Iterator<Item = &Key> {
    listed.iter().filter(|(_, place)| **place == Place::Copy).map(|(key, _)| key)
}

impl Holding {
    /// Takes the locks of the open transactions at the ranges, where writers wait for them and deadlocks are found.
    pub(super) async fn move_locks_to_ranges(&self, core: &Arc<Core>) {
        let txns: Vec<TxnId> = self.state.lock().locks.keys().copied().collect();
        let moves: Vec<_> = txns.into_iter().map(|txn| self.move_locks_of(core, txn)).collect();
        iter(moves).buffered(core.env.config.parallelism).collect::<()>().await;
    }

    async fn move_locks_of(&self, core: &Arc<Core>, txn: TxnId) {
        let mut keys = self.begin_move(txn);
        if keys.is_empty() {
            return;
        }
        let make = |keys: &[Key], _: Attempt| {
            RangeOp::Lock(LockRequest::new(
                keys.to_vec(),
                LockMode::rows(LockStrength::KeyShared),
                LockWait::Block,
            ))
        };

        let sending = SendOptions::to_each_range(txn, core.env.config.meta_attempt);
        let scattered = core.scatter(keys.clone(), sending, make).await;
        let confirmed = self.confirm(core).await;
        let mut granted = BTreeMap::new();
        for (part, sent) in scattered.parts {
            if let (Ok(()), RangeResponse::Lock(lock)) = (&confirmed, sent.response) {
                granted.extend(part.into_iter().map(|key| (key, lock.since)));
            }
        }
        if let Some(error) = scattered.error.or(confirmed.err()) {
            tracing::debug!(%txn, %error, "locks in a cached table are lost");
        }

        // The transaction's own release may have overtaken the request.
        keys.retain(|key| !self.end_move(txn, key, granted.get(key).copied()));
        if !keys.is_empty() {
            release::unlock_keys(core, txn, keys).await;
        }
    }

    /// The keys of a transaction that have not moved yet.
    fn begin_move(&self, txn: TxnId) -> Vec<Key> {
        let (mut state, mut keys) = (self.state.lock(), Vec::new());
        for (key, place) in state.locks.get_mut(&txn).into_iter().flatten() {
            if place.since().is_none() {
                *place = Place::Both;
                keys.push(key.clone());
            }
        }
        keys
    }

    /// Of several moves the first outcome counts, since a writer may go on after it. False if nobody wants the lock.
    fn end_move(&self, txn: TxnId, key: &Key, granted: Option<Timestamp>) -> bool {
        let state = &mut *self.state.lock();
        let Some(own) = state.locks.get_mut(&txn) else { return false };
        let Some(place) = own.get_mut(key) else {
            return !state.released.contains(&(txn, key.clone()));
        };
        *place = Place::Range(place.since().or(granted).unwrap_or(HeldLock::LOST));
        true
    }
}
