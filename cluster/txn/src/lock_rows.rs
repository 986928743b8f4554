//! Locks rows for UPDATE, DELETE, SELECT … FOR UPDATE and foreign key checks.
//!
//! As in PostgreSQL, a statement works on the rows that its snapshot shows, and takes the newest
//! versions of these. A row that another transaction is inserting does not exist for it. So it neither
//! waits for such a row nor keeps others from inserting one.

use crate::local::{Few, LOCAL_KEYS_MAX};
use crate::reply::Reply;
use crate::txn::{Isolation, Txn, TxnLocked};
use crate::view::View;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::{BoxFuture, FingerMap, Key, KvResult, Timestamp};
use bytes::Bytes;

/// A row whose newest version is younger than the snapshot.
struct NewerRow {
    /// Its place among the answers.
    place: usize,
    key: Key,
    observed: Timestamp,
}

impl Txn {
    /// Locks the rows under keys and returns their newest committed values, or the transaction's own
    /// writes, in the order of the keys. Empty keys stay unlocked. REPEATABLE READ and SERIALIZABLE
    /// fail with `WriteConflict` if a row of the snapshot was changed since.
    #[inline(never)]
    pub fn lock_rows(
        &mut self,
        keys: Vec<Key>,
        strength: LockStrength,
        wait: LockWait,
    ) -> BoxFuture<'_, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            match self.try_lock_rows(&keys, strength) {
                Some(answers) => Ok(answers.into_vec()),
                None => self.request_rows(keys, strength, wait).await,
            }
        })
    }

    /// The same in place of what the list holds.
    pub fn lock_rows_into<'a>(
        &'a mut self,
        keys: &'a [Key],
        strength: LockStrength,
        wait: LockWait,
        answers: &'a mut Vec<TxnLocked>,
    ) -> Reply<'a, ()> {
        answers.clear();
        if let Some(found) = self.try_lock_rows(keys, strength) {
            answers.extend(found);
            return Reply::ready(Ok(()));
        }

        Reply::later(async move {
            *answers = self.request_rows(keys.to_vec(), strength, wait).await?;
            Ok(())
        })
    }

    /// The same if it neither waits nor has to read the snapshot. Otherwise it may have taken the locks.
    pub(crate) fn try_lock_rows(
        &mut self,
        keys: &[Key],
        strength: LockStrength,
    ) -> Option<Few<TxnLocked>> {
        self.try_prepare_view().filter(|()| keys.len() <= LOCAL_KEYS_MAX)?;
        let wanted: Few<Key> = self.to_lock(keys, strength);
        let values = self
            .try_lock(&wanted, LockMode { strength, rows_only: true, accepts_proposed: false })?;
        if self.may_miss_rows(values.len())
            && values.iter().any(|value| matches!(value, LockedValue::Empty { .. }))
        {
            return None;
        }

        let mut locked = wanted.iter().zip(&values).peekable();
        let answer = |key| {
            let locked = locked.next_if(|(own, _)| *own == key).map(|(_, value)| value);
            let (answer, younger) = self.answer_row(key, locked, strength).ok()?;
            younger.is_none().then_some(answer)
        };
        keys.iter().map(answer).collect()
    }

    /// What a key holds, and the time of that version if it is younger than the snapshot.
    fn answer_row(
        &self,
        key: &Key,
        locked: Option<&LockedValue>,
        strength: LockStrength,
    ) -> KvResult<(TxnLocked, Option<Timestamp>)> {
        if let Some(slot) = self.buffer.get(key) {
            return Ok((
                TxnLocked::Held { value: slot.change.value().cloned(), changed: false },
                None,
            ));
        }
        let Some((value, observed)) = locked.and_then(newest) else {
            // `SKIP LOCKED`: another transaction holds the row.
            return Ok((TxnLocked::Skipped, None));
        };

        // `FOR KEY SHARE` allows others to change the other columns of the row.
        let keeps_key = strength == LockStrength::KeyShared && value.is_some();
        let is_younger = self.view.ts().is_some_and(|ts| observed > ts);
        let changed = !is_younger && !keeps_key && self.has_changed(key, observed)?;
        Ok((TxnLocked::Held { value, changed }, is_younger.then_some(observed)))
    }

    /// See [`Txn::missed`]. READ COMMITTED may see a single row as its range has answered.
    fn may_miss_rows(&self, keys: usize) -> bool {
        keys > 1 || self.isolation != Isolation::ReadCommitted
    }

    #[inline(never)]
    pub(crate) fn request_rows(
        &mut self,
        keys: Vec<Key>,
        strength: LockStrength,
        wait: LockWait,
    ) -> BoxFuture<'_, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            self.confirm().await?;
            self.prepare_view().await?;
            let request = |keys| LockRequest {
                keys,
                strength,
                wait,
                rows_only: true,
                accepts_proposed: Default::default(),
            };
            let mut locked = self.send_lock(request(self.to_lock(&keys, strength))).await?;

            // Rows that were committed while the request was under way may have to be locked as well.
            let missed = self.missed(&locked).await?;
            locked.extend(self.send_lock(request(missed)).await?);

            let mut answers = Vec::with_capacity(keys.len());
            let mut younger = Vec::new();
            for key in keys {
                self.pause_after(answers.len()).await;
                let (answer, observed) = self.answer_row(&key, locked.get(&key), strength)?;
                younger.extend(observed.map(|observed| NewerRow {
                    place: answers.len(),
                    key,
                    observed,
                }));
                answers.push(answer);
            }

            self.compare_with_snapshot(younger, strength, &mut answers).await?;
            Ok(answers)
        })
    }

    /// Keys that were empty when their ranges looked at them, but hold a row in the snapshot. Ranges
    /// answer one after the other, and a transaction may commit in between: the statement must see all
    /// of its rows, or none.
    async fn missed(&mut self, locked: &FingerMap<Key, LockedValue>) -> KvResult<Vec<Key>> {
        if !self.may_miss_rows(locked.len()) {
            return Ok(Vec::new());
        }

        // A row that was deleted after the snapshot is compared with it later.
        let view = self.view.ts();
        let is_old = |observed: &Timestamp| view.is_none_or(|ts| *observed <= ts);
        let is_empty = |value: &LockedValue| matches!(value, LockedValue::Empty { observed } if is_old(observed));
        let mut empty: Vec<Key> = locked
            .iter()
            .filter(|(_, value)| is_empty(value))
            .map(|(key, _)| key.clone())
            .collect();
        if empty.is_empty() {
            return Ok(empty);
        }

        // The other rows are locked by now, so they are the same in a new snapshot.
        if matches!(self.view, View::Open) {
            self.draw_view().await?;
        }
        let mut found = self.get(&empty).await?.into_iter();
        empty.retain(|_| found.next().flatten().is_some());
        Ok(empty)
    }

    /// Rows that have a newer version than the snapshot shows: others have changed or inserted them.
    async fn compare_with_snapshot(
        &mut self,
        younger: Vec<NewerRow>,
        strength: LockStrength,
        answers: &mut [TxnLocked],
    ) -> KvResult<()> {
        if younger.is_empty() {
            return Ok(());
        }
        let keys: Vec<Key> = younger.iter().map(|row| row.key.clone()).collect();
        let seen = self.get(&keys).await?;

        for (NewerRow { place, key, observed }, seen) in younger.into_iter().zip(seen) {
            let TxnLocked::Held { value, changed } = &mut answers[place] else { continue };
            let is_key_shared = strength == LockStrength::KeyShared;
            match (seen, value.is_some()) {
                // Others may have changed the row, but not its key. Then the statement goes on with the
                // row that it has found.
                (Some(seen), true) if is_key_shared => *value = Some(seen),
                (Some(_), _) => *changed = self.has_changed(&key, observed)?,
                // It was inserted and deleted again.
                (None, false) => {}
                // At READ COMMITTED a foreign key check has a newer snapshot than its statement.
                (None, true) if is_key_shared && self.isolation == Isolation::ReadCommitted => {}
                (None, true) => answers[place] = TxnLocked::Younger,
            }
        }
        Ok(())
    }
}

/// The newest version of a row and its time; `None` if the row was skipped.
pub(crate) fn newest(locked: &LockedValue) -> Option<(Option<Bytes>, Timestamp)> {
    match locked {
        LockedValue::Held { value, observed } => {
            Some((value.as_ref().map(|value| value.0.clone()), *observed))
        }
        LockedValue::Empty { observed } => Some((None, *observed)),
        LockedValue::Skipped => None,
    }
}
