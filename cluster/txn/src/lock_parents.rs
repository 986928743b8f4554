//! Locks the rows that foreign keys refer to, in the same message as the keys that the statement has inserted.
//!
//! **The two requests run together only if neither waits.** Otherwise the inserted keys come first, as in PostgreSQL, and
//! no parent of the statement is held meanwhile.

use crate::local::LOCAL_KEYS_MAX;
use crate::reply::Reply;
use crate::row_locks::LockAnswers;
use crate::sender::{Attempt, SendOptions};
use crate::txn::{Isolation, Txn};
use base::api::RangeOp;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::{FingerMap, Key, KvError, KvResult};
use futures::future::join;

/// Beside more inserted keys a round trip does not count, and an attempt in vain would.
const INSERTS_MAX: usize = 1_024;

impl Txn {
    /// True if a row is there and stays, because the transaction has written or locked it.
    pub fn holds_row(&self, key: &Key) -> bool {
        if let Some(slot) = self.buffer.get(key) {
            return slot.change.value().is_some();
        }
        let snapshot = self.snapshot_ts().filter(|_| self.isolation != Isolation::ReadCommitted);
        let held = self.locks.get(key);
        held.is_some_and(|held| held.is_live && snapshot.is_none_or(|ts| held.observed <= ts))
    }

    /// `wait` applies to the parents alone.
    pub(crate) fn lock_parents(&mut self, keys: &[Key], wait: LockWait) -> Reply<'_, LockAnswers> {
        if (self.is_alone || self.try_check_inserts())
            && let Some(found) = self.try_lock_rows(keys, LockMode::rows(LockStrength::KeyShared))
        {
            return Reply::ready(Ok(found));
        }
        self.request_parents(keys.to_vec(), wait)
    }

    /// [`Txn::check_inserts`]; false if it would wait or fail.
    fn try_check_inserts(&mut self) -> bool {
        if self.buffer.duplicate().is_some() || self.buffer.unchecked_at_most() > LOCAL_KEYS_MAX {
            return false;
        }
        let keys = self.unchecked_inserts();
        self.try_check_free(&keys)
    }

    #[inline(never)]
    fn request_parents(&mut self, keys: Vec<Key>, wait: LockWait) -> Reply<'_, LockAnswers> {
        Reply::later(async move {
            // The commit of a lone statement follows at once, and checks the inserted keys itself.
            if !self.is_alone
                && !self.has_spilled()
                && self.buffer.unchecked_at_most() <= INSERTS_MAX
            {
                let inserts = self.unchecked_inserts();
                if !inserts.is_empty()
                    && let Some(parents) =
                        self.try_lock_both(inserts.into_vec(), keys.clone()).await?
                {
                    return Ok(parents);
                }
                self.check_inserts().await?;
            }
            self.lock_newest_rows(&keys, LockMode::rows(LockStrength::KeyShared), wait).await
        })
    }

    /// `None` if it would have to wait, or a key is taken. Then it holds no parent, and all inserted keys or none.
    async fn try_lock_both(
        &mut self,
        inserts: Vec<Key>,
        parents: Vec<Key>,
    ) -> KvResult<Option<LockAnswers>> {
        self.confirm().await?;
        let id = self.ensure_id().await?;
        self.count_as_running(id);
        let (core, mark) = (self.core.clone(), self.locks.mark());
        self.locks.suspect(inserts.iter().cloned());

        let (strength, wait) = (LockStrength::Exclusive, LockWait::Error);
        let make = |keys: &[Key], _: Attempt| {
            let keys = keys.to_vec();
            RangeOp::Lock(LockRequest::new(keys, LockMode::keys(strength), wait))
        };
        let sending = SendOptions::new(Some(id), self.lock_wait());
        let inserting = core.scatter(inserts.clone(), sending, make);
        let mode = LockMode::rows(LockStrength::KeyShared);
        let locking = async { self.lock_newest_rows(&parents, mode, wait).await };
        let (scattered, parents) = join(inserting, locking).await;

        let mut locked = FingerMap::default();
        let noted = self.note_answers(id, scattered.parts, strength, &mut locked);
        let are_free = match scattered.error.or(noted.err()) {
            None => {
                locked.values().all(|found| matches!(found, LockedValue::Held { value: None, .. }))
            }
            Some(KvError::LockNotAvailable { .. }) => false,
            Some(KvError::Cancelled) => return Err(KvError::TxnAborted { txn: id }),
            Some(error) => return Err(error),
        };

        let undone = match parents {
            _ if !are_free => self.locks.undo_to(mark),
            Err(KvError::LockNotAvailable { .. }) => {
                self.locks.undo_where(mark, |key| inserts.binary_search(key).is_err())
            }
            parents => return parents.map(Some),
        };
        self.give_back(undone).await;
        Ok(None)
    }
}
