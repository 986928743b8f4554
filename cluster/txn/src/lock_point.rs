//! Locks the one row of a point write, with as little waiting as that allows.
//!
//! **What a transaction makes of a proposed version stays in its buffer until that version is committed.** Every way
//! to read the buffer begins with [`Txn::confirm`], and COMMIT checks the version like any other
//! (`docs/design/transactions.md#early-lock-release`).

use crate::lock_rows::newest;
use crate::reply::Reply;
use crate::txn::{Txn, TxnLocked};
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::zoo::Bug;
use base::{Key, KvError, Timestamp};
use bytes::Bytes;
use std::slice::from_ref;

impl Txn {
    /// Like [`Txn::lock_rows`] for one row. `is_blind`: its value goes nowhere but into its next version, or the
    /// caller confirms first.
    #[inline(never)]
    pub fn lock_point(
        &mut self,
        key: Key,
        strength: LockStrength,
        is_blind: bool,
    ) -> Reply<'_, Option<Bytes>> {
        let mode = LockMode::rows(strength);
        if !self.takes_newest() || !self.is_untouched(&key) || self.is_read_only {
            return match self.try_lock_rows(from_ref(&key), mode) {
                Some(mut answers) => Reply::ready(Ok(held_value(answers.pop()))),
                None => Reply::later(async move {
                    Ok(held_value(self.request_rows(vec![key], mode, LockWait::Block).await?.pop()))
                }),
            };
        }

        let mode = LockMode { accepts_proposed: is_blind, ..mode };
        if let Some(values) = self.try_lock(from_ref(&key), mode) {
            return Reply::ready(Ok(newest(&values[0]).and_then(|(value, _)| value)));
        }

        Reply::later(async move {
            let request = LockRequest::new(vec![key.clone()], mode, LockWait::Block);
            let locked = self.send_lock(request).await?;
            Ok(locked.get(&key).and_then(newest).and_then(|(value, _)| value))
        })
    }

    /// The version under a key that was just locked is only proposed.
    pub(crate) fn note_proposed(&mut self, key: &Key) {
        if let Some(held) = self.locks.get(key).filter(|_| !Bug::ProposedVersionShown.is_planted())
        {
            self.unconfirmed.push((key.clone(), held.observed));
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
                .retain(|(key, ts)| locks.get(key).is_some_and(|held| held.observed == *ts));
            self.is_doomed = false;

            let keys = self.unconfirmed.iter().map(|(key, _)| key.clone()).collect();
            let locked =
                self.lock_newest(keys, LockStrength::NoKeyExclusive, LockWait::Block).await?;
            for (key, ts) in &self.unconfirmed {
                let newer =
                    locked.get(key).and_then(newest).map(|(_, newer)| newer).unwrap_or_default();

                // An own intent has no timestamp. The range has checked the version when it took that.
                let is_spilled = self.has_spilled() && newer == Timestamp::ZERO;
                if newer != *ts && !is_spilled {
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
