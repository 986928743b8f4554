//! The keys of inserts, which may be taken.
//!
//! **An insert waits only for a transaction that writes its key**, and not for one that has merely locked the row there.

use crate::lock_rows::skipped;
use crate::txn::{Isolation, Txn, TxnLocked};
use base::api::lock::{LockStrength, LockWait, LockedValue};
use base::{FingerMap, Key, KvError, KvResult, Timestamp};

/// What becomes of a statement that finds a key taken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnDuplicate {
    Fail,
    /// ON CONFLICT, which waits or fails if another transaction writes a key.
    Continue(LockWait),
}

impl Txn {
    /// See [`crate::RowLockRequest::insertion`].
    pub(crate) async fn lock_free(
        &mut self,
        keys: &[Key],
        taken: Option<LockStrength>,
        wait: LockWait,
    ) -> KvResult<Vec<TxnLocked>> {
        self.confirm().await?;
        self.prepare_view().await?;

        // The transaction knows what it has written itself.
        let wanted = keys.iter().filter(|key| !self.buffer.contains(key)).cloned().collect();
        let locked = match taken {
            Some(strength) => self.lock_newest(wanted, strength, wait).await?,
            None => self.lock_if_free(wanted, OnDuplicate::Continue(wait)).await?,
        };

        // The client learns that these keys are taken. For SERIALIZABLE that is a read.
        if self.isolation == Isolation::Serializable {
            let unlocked: Vec<Key> = locked
                .keys()
                .filter(|key| taken.is_none() && locked.get(key).is_some_and(is_taken))
                .cloned()
                .collect();
            self.note_observed(&unlocked).await?;
        }

        let mut answers = Vec::with_capacity(keys.len());
        for key in keys {
            let (value, changed) = match (self.buffer.get(key), locked.get(key)) {
                (Some(slot), _) => (slot.change.value().cloned(), false),
                (None, Some(LockedValue::Held { value: Some(value), observed })) => {
                    (Some(value.0.clone()), self.has_changed(key, *observed)?)
                }
                // That others have deleted something there does not keep a row from being inserted.
                (None, _) => (None, false),
            };
            answers.push(TxnLocked::Held { value, changed });
        }
        Ok(answers)
    }

    /// Locks those of the keys that hold nothing, and reads the others.
    ///
    /// The others are locked only for a moment, in which nothing is waited for: the transaction that holds one key
    /// may be about to delete what stands under another, and could not commit.
    pub(crate) async fn lock_if_free(
        &mut self,
        mut keys: Vec<Key>,
        on_duplicate: OnDuplicate,
    ) -> KvResult<FingerMap<Key, LockedValue>> {
        let fails = on_duplicate == OnDuplicate::Fail;
        let strength = if fails { LockStrength::Exclusive } else { LockStrength::NoKeyExclusive };
        let mut found = FingerMap::default();
        while !keys.is_empty() {
            let mark = self.locks.mark();
            let mut locked =
                self.lock_newest(std::mem::take(&mut keys), strength, LockWait::Skip).await?;
            if locked.values().any(|value| *value == LockedValue::Skipped) {
                Box::pin(self.read_unwritten(&mut locked)).await?;
            }

            // No later key is held during a wait, so that statements with one order do not wait for each other.
            let mut awaited = None;
            if let Some(key) = skipped(&locked).into_iter().next() {
                if on_duplicate == OnDuplicate::Continue(LockWait::Error) {
                    return Err(KvError::LockNotAvailable { key });
                }
                let mut order: Vec<Key> = locked.keys().cloned().collect();
                order.sort();
                if fails {
                    self.buffer.sort_as_inserted(&mut order);
                }

                let mut rest = order
                    .into_iter()
                    .skip_while(|key| locked.get(key) != Some(&LockedValue::Skipped));
                (awaited, keys) = (rest.next(), rest.collect());
                awaited.iter().chain(&keys).for_each(|key| drop(locked.remove(key)));
            }
            let has_duplicate = locked.values().any(is_taken);
            if awaited.is_some() || has_duplicate && !fails {
                self.unlock_since(mark, &|key| locked.get(key).is_none_or(is_taken)).await;
            }
            if found.is_empty() {
                found = locked
            } else {
                found.extend(locked)
            }
            let Some(awaited) = awaited.filter(|_| !(fails && has_duplicate)) else { break };

            // This strength passes foreign key checks.
            let mark = self.locks.mark();
            let locked = self
                .lock_newest(vec![awaited], LockStrength::NoKeyExclusive, LockWait::Block)
                .await?;
            match locked.values().any(is_taken) {
                true if fails => keys.clear(),
                true => self.unlock_since(mark, &|_| true).await,
                false => {}
            }
            found.extend(locked);
        }
        Ok(found)
    }

    /// Fills in the skipped rows that no other transaction writes.
    async fn read_unwritten(&mut self, locked: &mut FingerMap<Key, LockedValue>) -> KvResult<()> {
        let mut keys = skipped(locked);
        let written = self.written_by_others(&keys).await?;
        keys.retain(|key| !written.contains(key));
        if keys.is_empty() {
            return Ok(());
        }

        // A read does not tell the age of a row. It is enough to know whether the snapshot shows the same.
        let now = self.core.oracle.now().await?;
        let seen = match self.snapshot_ts().filter(|_| self.isolation != Isolation::ReadCommitted) {
            Some(ts) => self.get_stored(keys.clone(), ts, self.id).await?,
            None => FingerMap::default(),
        };
        for (key, row) in self.get_stored(keys, now, self.id).await? {
            let observed = if seen.get(&key) == Some(&row) { Timestamp::ZERO } else { now };
            locked.insert(key, LockedValue::Held { value: Some(row), observed });
        }
        Ok(())
    }
}

fn is_taken(value: &LockedValue) -> bool {
    matches!(value, LockedValue::Held { value: Some(_), .. })
}
