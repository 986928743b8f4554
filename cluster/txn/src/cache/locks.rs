//! Locks FOR KEY SHARE in the copy of a table, as foreign key checks take them.
//!
//! Such a lock is in the transaction's lock set like any other, and also listed with the copy. **Only while the lease is
//! in force is it left out of requests.** Afterwards it is an ordinary lock, which may get lost and is checked by the commit.

use super::holding::Holding;
use super::user_table;
use crate::client::Core;
use crate::locks::HeldLock;
use crate::release;
use crate::sender::{Attempt, SendOptions};
use crate::txn::Txn;
use base::api::RangeOp;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::{FingerMap, Key, TxnId};
use futures::stream::{StreamExt, iter};
use std::sync::Arc;
use std::sync::atomic::Ordering;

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
            // The range takes over, and has to hear of the release.
            state.locks.get_mut(&id)?.remove(key);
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
            state.locks.entry(id).or_default().insert(key.clone());
            let strength = LockStrength::KeyShared;
            let lock = HeldLock {
                observed: ts,
                since: ts,
                is_live: true,
                strength,
                is_needed: false,
                is_passed: false,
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
            if let Some(own) = state.locks.get_mut(id) {
                keys.retain(|key| !own.remove(key) || state.is_ending);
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
                    release::unlock_keys(&core, id, keys.into_iter().collect()).await;
                }));
            } else {
                for key in &keys {
                    self.locks.take_key_shared(key);
                }
            }
        }
    }

    /// True if a commit would not check the key now.
    pub(crate) fn is_locked_in_copy(&self, key: &Key) -> bool {
        self.cache.locked.iter().any(|(holding, id)| {
            let state = holding.state.lock();
            !state.is_ending && state.locks.get(id).is_some_and(|own| own.contains(key))
        })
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
            for key in state.locks.get(id).into_iter().flatten() {
                self.cache
                    .unchecked
                    .extend(self.locks.take_key_shared(key).map(|lock| (key.clone(), lock)));
            }
        }
        guard
    }
}

impl Holding {
    /// Takes the locks of the open transactions at the ranges, where writers wait for them and deadlocks are found.
    pub(super) async fn move_locks_to_ranges(&self, core: &Arc<Core>) {
        let txns: Vec<TxnId> = self.state.lock().locks.keys().copied().collect();
        let moves: Vec<_> = txns.into_iter().map(|txn| self.move_locks_of(core, txn)).collect();
        iter(moves).buffered(core.env.config.parallelism).collect::<()>().await;
    }

    async fn move_locks_of(&self, core: &Arc<Core>, txn: TxnId) {
        let listed = || self.state.lock().locks.get(&txn).cloned().unwrap_or_default();
        let mut keys: Vec<Key> = listed().into_iter().collect();
        let make = |keys: &[Key], _: Attempt| {
            RangeOp::Lock(LockRequest::new(
                keys.to_vec(),
                LockMode::rows(LockStrength::KeyShared),
                LockWait::Block,
            ))
        };

        // After an error the locks are lost, as when a leader crashes.
        let sending = SendOptions::to_each_range(txn, core.env.config.meta_attempt);
        if let Some(error) = core.scatter(keys.clone(), sending, make).await.error {
            tracing::debug!(%txn, %error, "locks in a cached table are lost");
        }

        // The transaction's own release may have overtaken the request.
        let left = listed();
        keys.retain(|key| !left.contains(key));
        if !keys.is_empty() {
            release::unlock_keys(core, txn, keys).await;
        }
    }
}
