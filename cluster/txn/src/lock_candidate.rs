//! A row by its unique key, which is to be locked only if it satisfies further conditions.
//!
//! **A statement neither waits for a row that fails its conditions at the snapshot, nor keeps its lock.** Mostly the row
//! is free and passes. So the request that reads it also locks it, if that takes no wait.

use crate::txn::{Isolation, Txn};
use crate::view::View;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::codec::Since;
use base::{BoxFuture, Key, KvResult};
use bytes::Bytes;
use std::slice::from_ref;

/// A row as the statement's snapshot shows it.
pub struct LockCandidate {
    pub value: Option<Bytes>,
    /// The row is locked, and this is its newest version.
    pub is_locked: bool,
    /// The place among the transaction's locks, if one was taken for it.
    pub mark: Option<usize>,
}

impl Txn {
    /// Reads a row without waiting for its lock. If it is not wanted, [`Txn::reject_candidate`] has to follow.
    #[inline(never)]
    pub fn read_candidate(
        &mut self,
        key: Key,
        strength: LockStrength,
    ) -> BoxFuture<'_, KvResult<LockCandidate>> {
        Box::pin(async move {
            self.confirm().await?;
            self.prepare_view().await?;
            let mut mark = None;
            if self.is_untouched(&key) && !self.reads_newest() {
                let (before, snapshot) = (self.locks.mark(), self.view.ts());
                let (keys, wait) = (vec![key.clone()], LockWait::Skip);
                let request = LockRequest {
                    keys,
                    strength,
                    wait,
                    rows_only: true,
                    accepts_proposed: Since(false),
                };
                match self.send_point_lock(&key, request).await?.get(&key) {
                    Some(LockedValue::Held { value, observed }) => {
                        mark = Some(before);
                        if snapshot.is_none_or(|ts| *observed <= ts) {
                            let value = value.as_ref().map(|value| value.0.clone());
                            return Ok(LockCandidate { value, is_locked: true, mark });
                        }
                    }
                    Some(LockedValue::Empty { .. }) if snapshot.is_none() => {
                        return Ok(LockCandidate { value: None, is_locked: false, mark });
                    }
                    _ => {}
                }
            } else if self.locks.get(&key).is_some_and(|held| held.strength >= strength)
                && self.takes_newest()
            {
                // Nobody else can have changed it.
                let value = self.lock_point(key, strength, false).await?;
                return Ok(LockCandidate { value, is_locked: true, mark });
            }

            Ok(LockCandidate { value: self.read_unlocked(&key).await?, is_locked: false, mark })
        })
    }

    /// A statement without a snapshot stays so: the lock of a hot row is then not followed by a comparison with it.
    async fn read_unlocked(&mut self, key: &Key) -> KvResult<Option<Bytes>> {
        let takes_newest = self.takes_newest();
        if takes_newest {
            self.begin_optimistic();
        }
        let values = self.get(from_ref(key)).await;
        if takes_newest {
            self.view = View::Open;
        }
        Ok(values?.pop().flatten())
    }

    /// Gives back the lock of a candidate.
    #[inline(never)]
    pub fn reject_candidate(&mut self, mark: usize) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            self.early_ts = None;
            let undone = self.locks.undo_to(mark);

            // A read takes over from the lock: it keeps writers above the snapshot, and counts for SERIALIZABLE.
            self.locks.suspect(undone.released.iter().cloned());
            if !self.takes_newest() {
                self.get(&undone.released).await?;
            }
            undone.released.iter().for_each(|key| self.locks.settle(key));
            self.give_back(undone).await;
            Ok(())
        })
    }

    /// True if the statement has no snapshot and needs none.
    pub(crate) fn takes_newest(&self) -> bool {
        self.isolation == Isolation::ReadCommitted && matches!(self.view, View::Open)
    }

    /// True if the transaction has neither locked nor written the key.
    pub(crate) fn is_untouched(&self, key: &Key) -> bool {
        self.locks.get(key).is_none() && !self.buffer.contains(key) && !self.has_spilled()
    }
}
