//! Locks rows for UPDATE, DELETE, SELECT … FOR UPDATE and foreign key checks.
//!
//! As in PostgreSQL, a statement works on the rows that its snapshot shows, and takes the newest
//! versions of these. A row that another transaction is inserting does not exist for it. So it neither
//! waits for such a row nor keeps others from inserting one.

use crate::local::{Few, LOCAL_KEYS_MAX};
use crate::reply::Reply;
use crate::row_locks::{LockAnswers, LockMark, SameKeys, answers};
use crate::txn::{Isolation, Txn, TxnLocked};
use crate::view::View;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::layout::{PRIMARY_INDEX, split_key};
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
    /// Empty keys stay unlocked.
    pub(crate) fn lock_newest_rows(
        &mut self,
        keys: &[Key],
        mode: LockMode,
        wait: LockWait,
    ) -> Reply<'_, LockAnswers> {
        match self.try_lock_rows(keys, mode) {
            Some(found) => Reply::ready(Ok(found)),
            None => answers(self.request_rows(keys.to_vec(), mode, wait)),
        }
    }

    /// The same if it neither waits nor has to read the snapshot. Otherwise it may have taken the locks.
    pub(crate) fn try_lock_rows(&mut self, keys: &[Key], mode: LockMode) -> Option<Few<TxnLocked>> {
        let strength = mode.strength;
        self.try_prepare_view().filter(|()| keys.len() <= LOCAL_KEYS_MAX)?;
        let wanted: Few<Key> = self.to_lock(keys, strength);
        let values = self.try_lock(&wanted, mode)?;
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
        mode: LockMode,
        wait: LockWait,
    ) -> BoxFuture<'_, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            self.confirm().await?;
            self.prepare_view().await?;
            let is_row =
                |key: &Key| split_key(key).is_some_and(|(_, index, _)| index == PRIMARY_INDEX);
            self.refuse_shadowed(&|key| is_row(key) && keys.contains(key)).await?;
            let strength = mode.strength;
            let request = |keys| LockRequest::new(keys, mode, wait);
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

    /// SELECT … FOR KEY SHARE. That lock lets others update a row, so the rows are read like those of any query. One
    /// counts as changed if it is gone, if `same_keys` denies it for its two versions, or if it was waited for.
    #[inline(never)]
    pub(crate) fn read_key_shared<'a>(
        &'a mut self,
        keys: &'a [Key],
        wait: LockWait,
        same_keys: SameKeys<'a>,
    ) -> BoxFuture<'a, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            self.has_explicit_key_share = true;
            self.prepare_view().await?;
            let snapshot = self.snapshot().await?;
            let seen = self.get(keys).await?;
            let rows = keys
                .iter()
                .zip(&seen)
                .filter(|(key, seen)| seen.is_some() && !self.buffer.contains(key));
            let rows: Vec<Key> = rows.map(|(key, _)| key.clone()).collect();

            let (mode, mark) = (LockMode::rows(LockStrength::KeyShared), self.locks.mark());
            let mut locked =
                self.send_lock(LockRequest::new(rows.clone(), mode, LockWait::Skip)).await?;
            let awaited = skipped(&locked);
            if let Some(first) = awaited.first().filter(|_| wait != LockWait::Skip) {
                self.unlock_since(mark, &|key| key > first).await;
                locked = self.send_lock(LockRequest::new(rows, mode, wait)).await?;
            }

            let answer = |(key, seen): (&Key, Option<Bytes>)| {
                let (Some(old), Some(found)) = (&seen, locked.get(key)) else {
                    return Ok(TxnLocked::Held { value: seen, changed: false });
                };
                let Some((value, observed)) = newest(found) else { return Ok(TxnLocked::Skipped) };
                let is_kept = |new: &Bytes| {
                    awaited.binary_search(key).is_err() && same_keys(key, [&old[..], &new[..]])
                };
                if observed <= snapshot || value.as_ref().is_some_and(is_kept) {
                    return Ok(TxnLocked::Held { value: seen, changed: false });
                }
                Ok(TxnLocked::Held { value, changed: self.has_changed(key, observed)? })
            };
            keys.iter().zip(seen).map(answer).collect()
        })
    }

    /// Locks rows exclusively whose keys an UPDATE has turned out to change. While it waits, it gives up the weaker locks
    /// that were taken since the mark: the holder of a foreign key check may go on to update the row, as in PostgreSQL.
    /// True if a row has changed meanwhile.
    #[inline(never)]
    pub fn upgrade_rows(
        &mut self,
        keys: Vec<Key>,
        mark: Option<LockMark>,
    ) -> BoxFuture<'_, KvResult<bool>> {
        Box::pin(async move {
            self.confirm().await?;
            let (mode, mark) = (
                LockMode::rows(LockStrength::Exclusive),
                mark.map_or(self.locks.mark(), |own| own.0),
            );
            let mut keys: Vec<Key> = self.to_lock(&keys, mode.strength);
            keys.retain(|key| self.locks.get(key).is_none_or(|held| held.strength < mode.strength));
            let observed = |key: &Key| Some((key.clone(), self.locks.get(key)?.observed));
            let mut seen: Vec<(Key, Timestamp)> = keys.iter().filter_map(observed).collect();
            if self.try_lock(&keys, mode).is_some() {
                return Ok(false);
            }
            let locked =
                self.send_lock(LockRequest::new(keys.clone(), mode, LockWait::Skip)).await?;
            let Some(first) = skipped(&locked).into_iter().next() else { return Ok(false) };

            keys.retain(|key| *key >= first);
            keys.sort();
            let unwritten: Vec<Key> =
                keys.iter().filter(|key| !self.buffer.contains(key)).cloned().collect();
            self.note_observed(&unwritten).await?;
            self.unlock_since(mark, &|key| unwritten.binary_search(key).is_ok()).await;

            let locked = self.send_lock(LockRequest::new(keys, mode, LockWait::Block)).await?;
            seen.retain(|(key, ts)| {
                locked.get(key).and_then(newest).is_some_and(|(row, now)| {
                    now != *ts || row.is_none() && !self.buffer.contains(key)
                })
            });
            Ok(!seen.is_empty())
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
                // A foreign key check asks only whether the row is still there.
                (Some(_), true) if is_key_shared => {}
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

/// The keys that others hold, sorted.
pub(crate) fn skipped(locked: &FingerMap<Key, LockedValue>) -> Vec<Key> {
    let skipped = locked.iter().filter(|(_, value)| **value == LockedValue::Skipped);
    skipped.map(|(key, _)| key.clone()).collect()
}
