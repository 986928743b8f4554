//! Locking reads, and the check of inserted keys at the end of a statement.

use crate::free_keys::OnDuplicate;
use crate::keeper::KeptLocks;
use crate::local::{Few, LOCAL_KEYS_MAX};
use crate::locks::HeldLock;
use crate::meta_client::mismatch;
use crate::refresh;
use crate::sender::{Attempt, SendOptions, Sent};
use crate::txn::{Isolation, Txn, TxnLocked};
use crate::view::View;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait, LockedValue};
use base::api::{RangeOp, RangeResponse};
use base::codec::Since;
use base::zoo::Bug;
use base::{
    BoxFuture, FingerMap, Key, KvError, KvResult, Span, SpanSet, Timestamp, TxnId, Version,
    sort_by_keys,
};
use bytes::Bytes;

/// Keys that are locked between two pauses: some milliseconds of work.
const PORTION_KEYS: usize = 2_048;

impl Txn {
    /// Locks keys and returns their newest committed values, or the transaction's own writes, in
    /// the order of the keys. Empty keys are locked too: [`Txn::lock_rows`] leaves them to others.
    /// REPEATABLE READ and SERIALIZABLE fail with `WriteConflict` if a value is newer than the snapshot.
    #[inline(never)]
    pub fn lock(
        &mut self,
        keys: Vec<Key>,
        strength: LockStrength,
        wait: LockWait,
    ) -> BoxFuture<'_, KvResult<Vec<TxnLocked>>> {
        Box::pin(async move {
            self.confirm().await?;
            self.prepare_view().await?;
            let locked = self.lock_newest(self.to_lock(&keys, strength), strength, wait).await?;

            let mut answers = Vec::with_capacity(keys.len());
            for key in &keys {
                answers.push(match (self.buffer.get(key), locked.get(key)) {
                    (Some(slot), _) => {
                        TxnLocked::Held { value: slot.change.value().cloned(), changed: false }
                    }
                    (None, Some(LockedValue::Held { value, observed })) => TxnLocked::Held {
                        value: value.as_ref().map(|value| value.0.clone()),
                        changed: self.has_changed(key, *observed)?,
                    },
                    // `SKIP LOCKED`: another transaction holds the row.
                    (None, _) => TxnLocked::Skipped,
                });
            }
            Ok(answers)
        })
    }

    /// Locks a key that the transaction has not written, and returns its newest committed value, whatever
    /// the snapshot shows. For rows that others write on the transaction's behalf, as those of fences.
    #[inline(never)]
    pub fn lock_past_snapshot(&mut self, key: Key) -> BoxFuture<'_, KvResult<Option<Bytes>>> {
        Box::pin(async move { Ok(self.lock_all_past_snapshot(vec![key]).await?.pop().flatten()) })
    }

    /// The same for several keys, which ascend.
    #[inline(never)]
    pub fn lock_all_past_snapshot(
        &mut self,
        keys: Vec<Key>,
    ) -> BoxFuture<'_, KvResult<Vec<Option<Bytes>>>> {
        Box::pin(async move {
            let locked =
                self.lock_newest(keys.clone(), LockStrength::Exclusive, LockWait::Block).await?;
            let value = |key: &Key| match locked.get(key) {
                Some(LockedValue::Held { value, .. }) => {
                    Ok(value.as_ref().map(|value| value.0.clone()))
                }
                _ => Err(mismatch("a locking read")),
            };
            keys.iter().map(value).collect()
        })
    }

    /// The keys for which a lock of this strength has to be taken.
    pub(crate) fn to_lock<K: FromIterator<Key>>(&self, keys: &[Key], strength: LockStrength) -> K {
        // The transaction has locked the keys that it has written, but maybe not as strongly.
        let is_enough = |key: &Key| {
            let held = self.locks.get(key);
            self.buffer.contains(key) && held.is_none_or(|held| held.strength >= strength)
        };
        keys.iter().filter(|key| !is_enough(key)).cloned().collect()
    }

    /// Makes the commit depend on exclusive locks on these keys, and takes the missing ones. This
    /// is for writes that are right only if no other transaction has even read the keys. For
    /// example, DELETE of a referenced row first searches for references. A transaction that
    /// inserts one locks the referenced row, which leaves no version behind.
    #[inline(never)]
    pub fn hold(&mut self, mut keys: Vec<Key>) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            // No other transaction can have read a row that this one has inserted.
            keys.retain(|key| !self.buffer.is_own_insert(key));
            let is_held = |key: &Key| {
                let held = self.locks.get(key);
                held.is_some_and(|held| held.strength == LockStrength::Exclusive)
            };

            let missing = keys.iter().filter(|key| !is_held(key)).cloned().collect();
            self.lock_newest(missing, LockStrength::Exclusive, LockWait::Block).await?;
            keys.iter().for_each(|key| self.locks.need(key));
            Ok(())
        })
    }

    /// Locks and checks the keys of inserts that were not checked yet. Called at the end of a
    /// statement in a transaction block, so that the statement itself reports a duplicate key.
    /// COMMIT checks the rest.
    pub async fn check_inserts(&mut self) -> KvResult<()> {
        if let Some(key) = self.buffer.duplicate() {
            return Err(KvError::KeyExists { key: key.clone() });
        }

        loop {
            let keys = self.unchecked_inserts();
            if keys.is_empty() {
                return Ok(());
            }

            // In a box, the rest takes no room in the futures of statements that insert nothing.
            if !self.try_check_free(&keys) {
                self.check_free(keys.into_vec()).await?;
            }
        }
    }

    /// Like [`Txn::check_free`]. False if it would wait or fail.
    pub(crate) fn try_check_free(&mut self, keys: &[Key]) -> bool {
        let mode = LockMode::keys(LockStrength::Exclusive);
        let is_free = |value: &LockedValue| matches!(value, LockedValue::Held { value: None, .. });
        let are_free = self.try_lock(keys, mode).is_some_and(|values| values.iter().all(is_free));
        if are_free {
            keys.iter().for_each(|key| self.buffer.set_checked(key));
        }
        are_free
    }

    /// The next inserted keys to lock. One that was found empty under an exclusive lock needs no other.
    pub(crate) fn unchecked_inserts(&mut self) -> Few<Key> {
        loop {
            let mut keys = self.buffer.unchecked();
            if keys.is_empty() || self.has_spilled() {
                return keys;
            }

            let is_free =
                |held: &HeldLock| !held.is_live && held.strength >= LockStrength::NoKeyExclusive;
            keys.retain(|key| {
                let is_known = self.locks.get(key).is_some_and(is_free);
                if is_known {
                    self.buffer.set_checked(key);
                }
                !is_known
            });
            if !keys.is_empty() {
                return keys;
            }
        }
    }

    /// Locks keys and fails if one of them holds a value.
    #[inline(never)]
    fn check_free(&mut self, keys: Vec<Key>) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            let locked = self.lock_if_free(keys, OnDuplicate::Fail).await?;
            for (done, (key, value)) in locked.into_iter().enumerate() {
                self.pause_after(done).await;
                match value {
                    LockedValue::Held { value: None, .. } => self.buffer.set_checked(&key),
                    _ => {
                        // If the key was free when the transaction looked for it, the client must begin
                        // again, and not take the error for its own mistake.
                        self.check_reads().await?;

                        // The client learns from the error that the key exists, even if it rolls the
                        // insert back. For SERIALIZABLE that is a read.
                        self.note_observed(std::slice::from_ref(&key)).await?;
                        return Err(KvError::KeyExists { key });
                    }
                }
            }
            Ok(())
        })
    }

    /// SERIALIZABLE: fails if something that the transaction has read has changed since.
    async fn check_reads(&mut self) -> KvResult<()> {
        let Some(from) = self.view.ts().filter(|_| !self.reads.is_empty()) else { return Ok(()) };
        let now = self.core.oracle.now().await?;
        refresh::check(&self.core, self.reading(), &self.reads.checked(), from, now).await
    }

    /// Counts keys as read for SERIALIZABLE. Called when their locks are released early: the client
    /// may have seen what they held.
    pub(crate) async fn note_observed(&mut self, keys: &[Key]) -> KvResult<()> {
        let is_counted = self.isolation == Isolation::Serializable && !keys.is_empty();
        if is_counted && matches!(self.view, View::Open) {
            self.draw_view().await?;
        }
        self.note_keys(keys);
        Ok(())
    }

    /// Makes sure that the snapshot exists before the locks are taken. REPEATABLE READ and
    /// SERIALIZABLE compare the locked version with it: a commit that happens while they wait for
    /// the lock must count as newer.
    pub(crate) async fn prepare_view(&mut self) -> KvResult<()> {
        if self.is_read_only {
            return Err(KvError::Fatal("a read-only transaction takes no locks".into()));
        }
        if !self.takes_newest() {
            self.snapshot().await?;
        }
        Ok(())
    }

    /// [`Txn::confirm`] and [`Txn::prepare_view`], unless they would wait or fail.
    pub(crate) fn try_prepare_view(&mut self) -> Option<()> {
        let may_lock = self.may_read_locally() && !self.is_read_only;
        (may_lock && (self.takes_newest() || self.try_snapshot().is_some())).then_some(())
    }

    /// True if the locked version is newer than the statement's snapshot.
    pub(crate) fn has_changed(&self, key: &Key, observed: Timestamp) -> KvResult<bool> {
        let snapshot = match self.suspended {
            Some(own) if own.is_crosschecked && self.isolation != Isolation::ReadCommitted => {
                own.ts
            }
            _ => self.view.ts(),
        };
        let changed = snapshot.is_some_and(|ts| observed > ts);

        // As in PostgreSQL: `could not serialize access due to concurrent update`.
        if changed && self.isolation != Isolation::ReadCommitted {
            return Err(KvError::WriteConflict { key: key.clone(), newer: observed });
        }
        Ok(changed)
    }

    /// Locks keys, also empty ones, and returns their newest committed versions.
    pub(crate) async fn lock_newest(
        &mut self,
        keys: Vec<Key>,
        strength: LockStrength,
        wait: LockWait,
    ) -> KvResult<FingerMap<Key, LockedValue>> {
        let mode = LockMode::keys(strength);
        if let Some(values) = self.try_lock(&keys, mode) {
            let mut locked = FingerMap::default();
            locked.extend(keys.into_iter().zip(values));
            return Ok(locked);
        }

        self.send_lock(LockRequest::new(keys, mode, wait)).await
    }

    /// Sends a request for locks to the ranges of its keys, and records what they have granted.
    pub(crate) async fn send_lock(
        &mut self,
        mut request: LockRequest,
    ) -> KvResult<FingerMap<Key, LockedValue>> {
        let mut locked = FingerMap::default();
        let mut keys = std::mem::take(&mut request.keys);
        if keys.is_empty() {
            return Ok(locked);
        }

        self.core.prefetch_commit_ids();
        let id = self.ensure_id().await?;
        self.count_as_running(id);

        // `scatter` expects sorted keys, and a key that is named twice is locked once.
        sort_by_keys(&mut keys, |key| key);
        keys.dedup();
        self.note_wanted(&keys);
        if request.strength == LockStrength::KeyShared {
            self.lock_cached(id, &mut keys, &mut locked);
        } else {
            let leased = self.enter_tables(keys.iter());
            self.revoke_leases(leased).await?;
        }
        if let (true, Some(first), Some(last)) = (self.has_spilled(), keys.first(), keys.last()) {
            Box::pin(self.settle_within(&Span::new(first.clone(), last.after()))).await?;
        }

        // A range on this node answers without any wait, so only these pauses let a cancel in.
        let (count, mut keys) = (keys.len(), keys.into_iter());
        for done in (0..count).step_by(PORTION_KEYS) {
            self.pause_after(done).await;
            let portion: Vec<Key> = keys.by_ref().take(PORTION_KEYS).collect();
            if let Some(values) = self.try_lock_portion(&portion, request.mode()) {
                locked.extend(portion.into_iter().zip(values));
                continue;
            }

            let may_wait = request.wait == LockWait::Block;
            let is_spread = may_wait && !self.core.are_in_one_range(&portion).await?;
            let request = LockRequest { keys: portion, ..request.clone() };
            match is_spread {
                true => Box::pin(self.lock_in_order(id, request, &mut locked)).await?,
                false => self.lock_portion(id, request, &mut locked).await?,
            }
        }
        Ok(locked)
    }

    /// Locks many keys by a local call, if that takes them all. Few keys have had their try.
    fn try_lock_portion(&mut self, keys: &[Key], mode: LockMode) -> Option<Vec<LockedValue>> {
        if keys.len() <= LOCAL_KEYS_MAX || self.has_spilled() {
            return None;
        }
        let mut values = vec![LockedValue::Skipped; keys.len()];
        self.try_lock_in_range(keys, mode, &mut values).map(|()| values)
    }

    /// Locks sorted keys of several ranges: all at once if they are free, and else in key order. A wait in one range
    /// with locks in a later one could deadlock with a transaction that locks in the same order.
    async fn lock_in_order(
        &mut self,
        id: TxnId,
        mut request: LockRequest,
        locked: &mut FingerMap<Key, LockedValue>,
    ) -> KvResult<()> {
        let (mark, at_once) =
            (self.locks.mark(), LockRequest { wait: LockWait::Error, ..request.clone() });
        match self.lock_portion(id, at_once, locked).await {
            Err(KvError::LockNotAvailable { .. }) => {}
            result => return result,
        }

        let undone = self.locks.undo_to(mark);
        self.give_back(undone).await;
        let runs = self.core.runs(std::mem::take(&mut request.keys)).await?;
        for (_, keys) in runs {
            self.lock_portion(id, LockRequest { keys, ..request.clone() }, locked).await?;
        }
        Ok(())
    }

    /// Gives back what was locked on some keys since a mark.
    pub(crate) async fn unlock_since(
        &mut self,
        mark: usize,
        is_meant: &(dyn Fn(&Key) -> bool + Sync),
    ) {
        let undone = self.locks.undo_where(mark, is_meant);
        self.give_back(undone).await;
    }

    /// Called in loops with the number of keys that are done. The statement may be ended here.
    pub(crate) async fn pause_after(&mut self, done: usize) {
        if done > 0 && done.is_multiple_of(PORTION_KEYS) {
            let clock = &self.core.env.clock;
            base::yield_if_due(|| clock.is_time_slice_over()).await;
        }
    }

    /// Locks sorted keys, and adds the answers to `locked`.
    async fn lock_portion(
        &mut self,
        id: TxnId,
        request: LockRequest,
        locked: &mut FingerMap<Key, LockedValue>,
    ) -> KvResult<()> {
        let mode = request.mode();
        let LockRequest { keys, strength, wait, .. } = request;

        // If the caller stops waiting, some of the keys may be locked all the same. Remember them,
        // to release them later.
        self.locks.suspect(keys.iter().cloned());

        let now = self.core.env.clock.now();
        let _wanting = self.watch.as_ref().map(|watch| watch.want(&keys, now));

        // Their range may have split, also during the wait.
        let in_key_order = wait == LockWait::Block;
        let (in_all, lock_timeout_ms) = self.lock_limits(wait);
        let sending = SendOptions { in_key_order, ..SendOptions::new(Some(id), in_all) };
        let make = |keys: &[Key], _: Attempt| {
            let request = LockRequest::new(keys.to_vec(), mode, wait);
            RangeOp::Lock(LockRequest { lock_timeout_ms: Since(lock_timeout_ms), ..request })
        };

        // The request may have waited for another transaction, also if that has left no row.
        let scattered = self.core.scatter(keys, sending, make).await;
        self.note_observation();
        self.note_answers(id, scattered.parts, strength, locked)?;

        match scattered.error {
            // With NOWAIT this answer means that the lock is taken. Here the wait was too long.
            Some(KvError::LockNotAvailable { key }) if wait == LockWait::Block => {
                Err(KvError::LockTimeout { key })
            }
            // A range says so of a transaction that others have aborted.
            Some(KvError::Cancelled) => Err(KvError::TxnAborted { txn: id }),
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Records what ranges have granted, and adds it to `locked`.
    pub(crate) fn note_answers(
        &mut self,
        id: TxnId,
        parts: Vec<(Vec<Key>, Sent)>,
        strength: LockStrength,
        locked: &mut FingerMap<Key, LockedValue>,
    ) -> KvResult<()> {
        for (part, sent) in parts {
            self.touched.add(sent.range, sent.node);
            self.note_range(id, &sent.spans);
            let RangeResponse::Lock(response) = sent.response else {
                return Err(mismatch("a locking read"));
            };
            self.note_stamps(&part, &response.stamps.0);
            self.note_locks(
                &part,
                &response.values,
                strength,
                response.since,
                response.is_proposed.0,
            );
            locked.extend(part.into_iter().zip(response.values));
        }

        Ok(())
    }

    /// From now on this node answers that the transaction is running. So others do not release its
    /// locks, and wait for what it writes.
    pub(crate) fn count_as_running(&mut self, id: TxnId) {
        self.kept.get_or_insert_with(|| KeptLocks::new(&self.core, id));
    }

    /// Remembers where locks may be.
    pub(crate) fn note_range(&mut self, id: TxnId, spans: &SpanSet) {
        self.used.note_lock();
        self.kept.get_or_insert_with(|| KeptLocks::new(&self.core, id)).note(spans);
    }

    /// See [`HeldLock::allows_gap`]. Leaders of the previous release know no key check with a `since`.
    pub(crate) fn allows_gap(&self, strength: LockStrength) -> bool {
        strength == LockStrength::KeyShared
            && (self.core.env.transport.active_version() < Version::RECLAIMED_LOCKS
                || Bug::GapOfKeyShareIgnored.is_planted())
    }

    /// Records what a range has answered for some keys.
    pub(crate) fn note_locks(
        &mut self,
        keys: &[Key],
        values: &[LockedValue],
        strength: LockStrength,
        since: Timestamp,
        is_proposed: bool,
    ) {
        if let Some(watch) = &self.watch {
            watch.order.lock().note_locks(keys, strength, values, since);
            // A scan takes such locks without a request of their own.
            let is_row =
                |own: &LockedValue| matches!(own, LockedValue::Held { value: Some(_), .. });
            if strength > LockStrength::KeyShared && values.iter().any(is_row) {
                watch.note_observation();
            }
        }

        let allows_gap = self.allows_gap(strength);
        for (key, value) in keys.iter().zip(values) {
            self.locks.settle(key);
            if let LockedValue::Held { value, observed } = value {
                let (observed, is_live) = (*observed, value.is_some());
                let since = self.since_of_grant(key, strength, since);
                let lock = HeldLock {
                    observed,
                    since,
                    is_live,
                    strength,
                    is_needed: false,
                    is_passed: false,
                    allows_gap,
                };
                self.locks.grant(key.clone(), lock);
                match value {
                    Some(row) => self.large.note_lock(key, observed, &row.0),
                    None => self.note_tombstone(key, observed),
                }
            }
            if is_proposed {
                self.note_proposed(key, value);
            }
        }
    }
}
