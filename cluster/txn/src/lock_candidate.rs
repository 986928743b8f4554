//! A row by its unique key, which is to be locked only if it satisfies further conditions.
//!
//! **A statement neither waits for a row that fails its conditions at the snapshot, nor keeps its lock.** Mostly the row
//! is free and passes. So the request that reads it also locks it, if that takes no wait.

use crate::lock_point::held_value;
use crate::reply::Reply;
use crate::shortcuts::Shortcut;
use crate::txn::{Isolation, Txn};
use crate::view::View;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::{Key, KvResult};
use bytes::Bytes;
use std::slice::from_ref;

/// A row as the statement's snapshot shows it.
pub struct LockCandidate {
    pub value: Option<Bytes>,
    /// The row is locked, and this is its newest version.
    pub is_locked: bool,
    /// The place among the transaction's locks, if one was taken for it.
    mark: Option<usize>,
}

impl LockCandidate {
    /// The row is not wanted: gives back its lock, if one was taken for it.
    pub fn reject<'t>(&self, txn: &'t mut Txn) -> Reply<'t, ()> {
        match self.mark {
            Some(mark) => txn.reject_candidate(mark),
            None => Reply::ready(Ok(())),
        }
    }
}

impl Txn {
    /// Reads a row without waiting for its lock. If it is not wanted, [`LockCandidate::reject`] has to follow.
    #[inline(never)]
    pub fn read_candidate(&mut self, key: Key, mode: LockMode) -> Reply<'_, LockCandidate> {
        // FOR KEY SHARE lets others change the row, so it cannot stand in for a read.
        let strength = mode.strength;
        if strength == LockStrength::KeyShared {
            return self.judge_candidate(key, None, 0);
        }

        let (before, is_prepared) = (self.locks.mark(), self.try_prepare_view().is_some());
        if is_prepared
            && self.locks_at_once(&key)
            && let Some(values) = self.try_lock(from_ref(&key), mode)
        {
            return self.judge_candidate(key, values.first(), before);
        }
        if is_prepared
            && self.holds_newest(&key, strength)
            && let Some(mut answers) = self.try_lock_rows(from_ref(&key), mode)
        {
            return Reply::ready(Ok(LockCandidate {
                value: held_value(answers.pop()),
                is_locked: true,
                mark: None,
            }));
        }

        Reply::later(async move {
            self.confirm().await?;
            self.prepare_view().await?;
            if self.holds_newest(&key, strength) {
                let value =
                    held_value(self.request_rows(vec![key], mode, LockWait::Block).await?.pop());
                return Ok(LockCandidate { value, is_locked: true, mark: None });
            }

            let (before, mut locked) = (self.locks.mark(), None);
            if self.locks_at_once(&key) {
                let (keys, wait) = (vec![key.clone()], LockWait::Skip);
                let request = LockRequest::new(keys, mode, wait);
                locked = self.send_lock(request).await?.remove(&key);
            }
            self.judge_candidate(key, locked.as_ref(), before).await
        })
    }

    fn locks_at_once(&self, key: &Key) -> bool {
        self.is_untouched(key) && !self.reads_newest() && self.allows(Shortcut::LockingRead)
    }

    /// True if nobody else can have changed the row.
    fn holds_newest(&self, key: &Key, strength: LockStrength) -> bool {
        self.locks.get(key).is_some_and(|held| held.strength >= strength) && self.takes_newest()
    }

    /// Takes what the attempt to lock has found, if the snapshot shows the same, and else reads the row.
    fn judge_candidate(
        &mut self,
        key: Key,
        locked: Option<&LockedValue>,
        before: usize,
    ) -> Reply<'_, LockCandidate> {
        let snapshot = self.view.ts();
        let mark = matches!(locked, Some(LockedValue::Held { .. })).then_some(before);

        match locked {
            Some(LockedValue::Held { value, observed })
                if snapshot.is_none_or(|ts| *observed <= ts) =>
            {
                let value = value.as_ref().map(|value| value.0.clone());
                Reply::ready(Ok(LockCandidate { value, is_locked: true, mark }))
            }
            Some(LockedValue::Empty { .. }) if snapshot.is_none() => {
                Reply::ready(Ok(LockCandidate { value: None, is_locked: false, mark }))
            }
            _ => Reply::later(async move {
                Ok(LockCandidate { value: self.read_unlocked(&key).await?, is_locked: false, mark })
            }),
        }
    }

    /// A statement without a snapshot stays so: the lock of a hot row is then not followed by a comparison with it.
    async fn read_unlocked(&mut self, key: &Key) -> KvResult<Option<Bytes>> {
        let takes_newest = self.takes_newest();
        if takes_newest {
            self.begin_optimistic();
        }
        let value = self.get_one(key).await;
        if takes_newest {
            self.large.candidate_ts = self.optimistic_ts().or(self.view.ts());
            self.view = View::Open;
        }
        value
    }

    #[inline(never)]
    fn reject_candidate(&mut self, mark: usize) -> Reply<'_, ()> {
        Reply::later(async move {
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
