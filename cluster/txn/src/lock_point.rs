//! Locks the one row of a point write, with as little waiting as that allows.
//!
//! **What a transaction makes of a proposed version stays in its buffer until that version is committed.** Every way
//! to read the buffer begins with [`Txn::confirm`], and COMMIT checks the version like any other
//! (`docs/design/transactions.md#early-lock-release`).

use crate::lock_rows::newest;
use crate::reply::Reply;
use crate::row_locks::LockAnswers;
use crate::txn::{Txn, TxnLocked};
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::zoo::Bug;
use base::{Key, KvError, Timestamp};
use bytes::Bytes;
use smallvec::SmallVec;

impl Txn {
    pub(crate) fn lock_point<'a>(
        &'a mut self,
        keys: &'a [Key],
        mode: LockMode,
        wait: LockWait,
    ) -> Reply<'a, LockAnswers> {
        let key = match keys {
            [key] if self.takes_newest() && self.is_untouched(key) && !self.is_read_only => key,
            _ => {
                return self.lock_newest_rows(
                    keys,
                    LockMode { accepts_proposed: false, ..mode },
                    wait,
                );
            }
        };

        let answer = |found: Option<&LockedValue>| match found.and_then(newest) {
            Some((value, _)) => SmallVec::from([TxnLocked::Held { value, changed: false }]),
            None => SmallVec::from([TxnLocked::Skipped]),
        };
        if let Some(values) = self.try_lock(keys, mode) {
            return Reply::ready(Ok(answer(values.first())));
        }
        Reply::later(async move {
            let locked = self.send_lock(LockRequest::new(keys.to_vec(), mode, wait)).await?;
            Ok(answer(locked.get(key)))
        })
    }

    /// The version under a key that was just locked is only proposed.
    pub(crate) fn note_proposed(&mut self, key: &Key, proposed: &LockedValue) {
        if let Some(held) = self.locks.get(key).filter(|_| !Bug::ProposedVersionShown.is_planted())
        {
            let value = newest(proposed).and_then(|(value, _)| value);
            self.unconfirmed.push((key.clone(), held.observed, value));
        }
    }

    /// Waits until the proposed versions that the transaction has read are committed. `WriteConflict` if one is not.
    pub fn confirm(&mut self) -> Reply<'_, ()> {
        if self.unconfirmed.is_empty() { Reply::ready(Ok(())) } else { self.confirm_all() }
    }

    #[inline(never)]
    fn confirm_all(&mut self) -> Reply<'_, ()> {
        Reply::later(async move {
            // A return to a savepoint may have undone the lock, and the write with it.
            let locks = &self.locks;
            self.unconfirmed
                .retain(|(key, ts, _)| locks.get(key).is_some_and(|held| held.observed == *ts));
            self.is_doomed = false;

            let keys = self.unconfirmed.iter().map(|(key, ..)| key.clone()).collect();
            let locked =
                self.lock_newest(keys, LockStrength::NoKeyExclusive, LockWait::Block).await?;
            for (key, ts, proposed) in &self.unconfirmed {
                let (value, newer) = locked.get(key).and_then(newest).unwrap_or_default();

                // An own intent has no timestamp. The range has checked the version when it took that.
                let is_spilled = self.has_spilled() && newer == Timestamp::ZERO;

                // A new leader gives a repeated commit another timestamp. COMMIT finds out whether it is that commit.
                if newer != *ts && value != *proposed && !is_spilled {
                    self.is_doomed = true;
                    return Err(KvError::WriteConflict { key: key.clone(), newer });
                }
            }
            self.unconfirmed.clear();
            Ok(())
        })
    }

    /// True if it has built on a version that was not committed, so that no statement can succeed by running again.
    pub fn is_doomed(&self) -> bool {
        self.is_doomed
    }
}

pub(crate) fn held_value(locked: Option<TxnLocked>) -> Option<Bytes> {
    match locked {
        Some(TxnLocked::Held { value, .. }) => value,
        _ => None,
    }
}
