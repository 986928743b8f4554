//! INSERT … ON CONFLICT: keys that decide between an insert and something else.

use crate::locks::Undone;
use crate::txn::{Txn, TxnLocked};
use base::api::lock::{LockStrength, LockWait, LockedValue};
use base::{FingerMap, Key, KvError, KvResult};
use std::collections::BTreeSet;

impl Txn {
    /// Locks keys for rows that the statement inserts where nothing is, and returns what they hold.
    /// `taken` says how strongly keys stay locked that hold something; `None`: not at all, as nothing
    /// is going to be written there, or another lock guards it.
    pub async fn lock_free(
        &mut self,
        keys: Vec<Key>,
        taken: Option<LockStrength>,
    ) -> KvResult<Vec<TxnLocked>> {
        self.confirm().await?;
        self.prepare_view().await?;

        // The transaction knows what it has written itself.
        let wanted = keys.iter().filter(|key| !self.buffer.contains(key)).cloned().collect();
        let locked = match taken {
            Some(strength) => self.lock_newest(wanted, strength, LockWait::Block).await?,
            None => self.lock_if_free(wanted).await?,
        };

        let mut answers = Vec::with_capacity(keys.len());
        for key in &keys {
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
    /// may be about to delete what stands under another, and could not commit. So if one of the keys is locked,
    /// each half of them is tried by itself, until that key is left alone.
    async fn lock_if_free(&mut self, mut keys: Vec<Key>) -> KvResult<FingerMap<Key, LockedValue>> {
        keys.sort();
        let mut found = FingerMap::default();
        let mut parts = vec![keys];
        while let Some(mut part) = parts.pop() {
            let wait = if part.len() > 1 { LockWait::Error } else { LockWait::Block };
            let mark = self.locks.mark();

            // This lets references to rows pass.
            let strength = LockStrength::NoKeyExclusive;
            let locked = match self.lock_newest(part.clone(), strength, wait).await {
                Err(KvError::LockNotAvailable { .. }) if part.len() > 1 => {
                    let undone = self.locks.undo_to(mark);
                    self.give_back(undone).await;

                    // The first half comes first, so that two statements do not wait for each other.
                    let rest = part.split_off(part.len() / 2);
                    parts.extend([rest, part]);
                    continue;
                }
                locked => locked?,
            };

            self.give_up_taken(&locked, mark).await?;
            found.extend(locked);
        }
        Ok(found)
    }

    /// Releases locks that were taken since the mark on keys that hold something.
    async fn give_up_taken(
        &mut self,
        locked: &FingerMap<Key, LockedValue>,
        mark: usize,
    ) -> KvResult<()> {
        let is_taken =
            |value: &LockedValue| matches!(value, LockedValue::Held { value: Some(_), .. });
        let taken = locked.iter().filter(|(_, value)| is_taken(value));
        let taken: BTreeSet<Key> = taken.map(|(key, _)| key.clone()).collect();
        let released = self.locks.give_up(&taken, mark);

        // The client learns that the keys are taken. For SERIALIZABLE that is a read.
        self.note_observed(&released).await?;
        self.give_back(Undone { released, ..Undone::default() }).await;
        Ok(())
    }
}
