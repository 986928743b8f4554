//! Scans that lock their rows. As in PostgreSQL, a row is locked if it satisfies the conditions at the snapshot. If it has
//! changed since, its newest version has to satisfy them too, under whatever key that is.

use super::fetch::Found;
use super::portioned::Remaining;
use super::{ScanOp, key_set};
use crate::errors::{ExecError, ExecResult};
use crate::keys::KeySet;
use crate::large_values::{portion, read_by, resolve_scanned, values_of};
use crate::op::lock::{lock_rows, lock_rows_in_order};
use crate::op::misses::{Misses, RUN_ROWS_MAX};
use crate::reuse::{clear, clear_queue};
use crate::rows::filters;
use crate::state::Cx;
use base::Key;
use base::api::lock::LockWait;
use base::chunks::has_references;
use base::layout::PRIMARY_INDEX;
use base::zoo::Bug;
use bytes::Bytes;
use plan::Command;
use plan::batch::{BATCH_ROWS, Batch};
use plan::logical::RowLock;
use plan::physical::Scan;
use std::collections::VecDeque;
use txn::{LockAnswers, LockMethod, RowFate, RowLockRequest, TxnLocked};

/// Most rows among which one request looks for free ones.
const CANDIDATES_MAX: usize = 64;

/// The rows between their fetch and their lock.
#[derive(Default)]
pub(super) struct LockQueue {
    pub(super) phase: LockPhase,
    pub(super) unlocked: VecDeque<Key>,
    /// Locked rows under new keys, which come behind all others.
    pub(super) moved: Vec<(Key, Bytes)>,
    /// The row of a unique key, as it has satisfied the conditions.
    tested: Option<Bytes>,
    has_unread_keys: bool,
    misses: Misses,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum LockPhase {
    #[default]
    Undecided,
    /// Rows are being found at an optimistic snapshot, so none may be locked yet.
    Searching,
    /// Rows are counted. If there are many, the shards write them.
    LookingAhead,
    /// The session locks them as they come.
    Locking,
}

impl LockQueue {
    pub(super) fn reset(&mut self) {
        let LockQueue { phase, unlocked, moved, tested, has_unread_keys, misses } = self;
        (*phase, *tested, *has_unread_keys) = (LockPhase::Undecided, None, false);
        *misses = Misses::default();
        clear_queue(unlocked);
        clear(moved);
    }
}

/// A row of the snapshot, as its lock has found it.
#[derive(Clone)]
struct LockedRow {
    key: Key,
    value: Option<Bytes>,
    is_changed: bool,
}

impl ScanOp {
    /// Queues rows for their locks that were not read yet.
    pub(super) async fn queue_keys(
        &mut self,
        scan: &Scan,
        keys: &[Key],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if filters(scan).next().is_none() {
            self.locks.has_unread_keys |= scan.index == PRIMARY_INDEX;
            self.locks.unlocked.extend(keys.iter().cloned());
            return Ok(());
        }

        if let ([key], Some(lock), true) =
            (keys, scan.lock, scan.keys.is_point() && self.locks.phase != LockPhase::Searching)
        {
            return Box::pin(self.queue_point(scan, key, lock, cx)).await;
        }

        let mut rows = match self.get(scan, keys, cx).await? {
            Found::Decoded(batch) => return self.queue_matching(scan, batch, cx).await,
            Found::Stored(rows) => rows,
        };
        while !rows.is_empty() {
            let rest = rows.split_off(portion(&rows, &read_by(scan))?);
            resolve_scanned(scan, values_of(&mut rows), cx.txn).await?;
            let batch =
                self.decoder.decode(std::mem::replace(&mut rows, rest), &mut cx.state.pool)?;
            Box::pin(self.queue_matching(scan, batch, cx)).await?;
        }
        Ok(())
    }

    async fn queue_matching(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.filter {
            batch = cx.filtered(filter, batch).await?;
        }
        self.queue_rows(scan, batch, cx).await
    }

    /// The one row of a unique key is mostly read by its lock, which saves a request.
    async fn queue_point(
        &mut self,
        scan: &Scan,
        key: &Key,
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let mut candidate = cx.txn.read_candidate(key.clone(), lock.mode()).await?;
        let value = candidate.value.take().filter(|_| !cx.txn.is_hidden(key));
        let rows = Vec::from_iter(value.clone().map(|value| (key.clone(), value)));
        self.gather(scan, rows, true, cx).await?;

        if !candidate.is_locked && self.ready.pop_back().is_some() {
            self.locks.tested = value;
            self.locks.unlocked.push_back(key.clone());
            return Ok(());
        }
        cx.state.count_read(self.id, scan, 1);
        if self.ready.is_empty() {
            candidate.reject(cx.txn).await?;
        }
        Ok(())
    }

    /// Queues rows that have passed the condition of the shards.
    pub(super) async fn queue_rows(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.local_filter {
            batch = cx.filtered(filter, batch).await?;
        }
        let last = batch.columns.len().saturating_sub(1);
        self.locks.unlocked.extend((0..batch.rows).filter_map(|row| batch.key_at(last, row)));
        cx.state.pool.recycle(batch);
        Ok(())
    }

    /// Locks the next rows. Those that are not asked for stay unlocked, so that SKIP LOCKED leaves them to others.
    pub(super) async fn lock_next(
        &mut self,
        scan: &Scan,
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let most = if cx.state.is_paced(self.id) { cx.state.stride(self.id) } else { BATCH_ROWS };
        let count =
            self.left.map_or(most, |left| most.min(left as usize)).min(self.locks.unlocked.len());
        crate::write::make_room(cx).await?;
        if self.locks.misses.is_behind(lock.wait)
            && count < self.locks.unlocked.len().min(RUN_ROWS_MAX)
        {
            return Box::pin(self.catch_up(scan, lock, cx)).await;
        }

        // The first rows of a queue are mostly taken. Keys that were given, and not read, may be absent from the snapshot.
        let mut locked = LockAnswers::new();
        if lock.wait == LockWait::Skip
            && count < self.locks.unlocked.len().min(CANDIDATES_MAX)
            && !self.locks.has_unread_keys
        {
            let keys: Vec<Key> = self.locks.unlocked.iter().take(CANDIDATES_MAX).cloned().collect();
            let (mode, method) = (lock.mode(), LockMethod::FirstFree(count));
            locked = cx
                .txn
                .lock_rows(RowLockRequest { keys: &keys, mode, wait: lock.wait, method })
                .await?;
        }
        let tried = locked.len();
        self.keys.extend(self.locks.unlocked.drain(..count.max(tried)));
        cx.state.count_read(self.id, scan, count.max(tried) as u64);
        if tried == 0 && scan.ordered && lock.wait == LockWait::Block && !self.keys.is_sorted() {
            locked = Box::pin(lock_rows_in_order(&self.keys, lock, cx)).await?;
        } else if tried == 0 {
            locked = lock_rows(&self.keys, lock, cx).await?;
        }

        // Mostly there is nothing to check again. The lock of a unique key may be the first read of its statement.
        let is_certain =
            !scan.keys.is_point() || scan.index == PRIMARY_INDEX && filters(scan).next().is_none();
        if !is_certain || locked.iter().any(crate::kv::is_changed) {
            return Box::pin(self.recheck(scan, lock, locked, cx)).await;
        }

        self.locks.misses.note(false);
        let is_large = locked.iter().filter_map(held_row).any(|row| has_references(row));
        let rows = self.keys.drain(..).zip(locked).filter_map(|(key, found)| match found {
            TxnLocked::Held { value, .. } if !cx.txn.is_hidden(&key) => Some((key, value?)),
            _ => None,
        });
        if is_large {
            let rows = (rows.collect(), Remaining::Nothing);
            return Box::pin(self.take_rows(scan, rows, cx)).await;
        }
        let batch = self.decoder.decode(rows, &mut cx.state.pool)?;
        self.ready.extend((batch.rows > 0).then(|| cx.state.pool.project(batch, &scan.emit)));
        Ok(())
    }

    /// Takes locked rows that may differ from those that have satisfied the conditions.
    async fn recheck(
        &mut self,
        scan: &Scan,
        lock: RowLock,
        locked: LockAnswers,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let held = |(key, found)| match found {
            TxnLocked::Held { value, changed } => {
                Some(LockedRow { key, value, is_changed: changed })
            }
            TxnLocked::Skipped | TxnLocked::Younger => None,
        };
        let mut rows: Vec<LockedRow> = self.keys.drain(..).zip(locked).filter_map(held).collect();

        if rows.iter().any(|row| row.is_changed) && follows_rows(scan, lock) {
            // While a row has the unique key, no other one can. So a hot row costs no further request.
            if scan.keys.is_point() {
                self.take_locked(scan, rows.clone(), cx).await?;
                if !self.ready.is_empty() {
                    return Ok(());
                }
                rows.iter_mut().for_each(|row| row.value = None);
            }
            Box::pin(self.follow(scan, &mut rows, lock, cx)).await?;
        }
        self.take_locked(scan, rows, cx).await?;
        self.locks.misses.note(self.ready.is_empty());
        Ok(())
    }

    /// Passes the changed rows at the head of the queue, up to the first that still qualifies.
    async fn catch_up(&mut self, scan: &Scan, lock: RowLock, cx: &mut Cx<'_>) -> ExecResult<()> {
        let keys: Vec<Key> = self.locks.unlocked.iter().take(RUN_ROWS_MAX).cloned().collect();
        let count = keys.len();
        let mut run = cx.txn.lock_changed_rows(keys, lock.mode()).await?;
        while self.ready.is_empty()
            && let Some((key, value)) = run.next()
        {
            self.take_locked(scan, vec![LockedRow { key, value, is_changed: true }], cx).await?;
        }

        let used = run.finish(cx.txn).await;
        self.locks.unlocked.drain(..used);
        cx.state.count_read(self.id, scan, used as u64);
        self.locks.misses.note(used == count && self.ready.is_empty());
        Ok(())
    }

    /// Replaces changed rows that have moved.
    async fn follow(
        &mut self,
        scan: &Scan,
        rows: &mut [LockedRow],
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let keys = rows.iter().filter(|row| row.is_changed).map(|row| row.key.clone()).collect();
        let fates = Box::pin(cx.txn.follow_rows(keys, lock.mode(), lock.wait)).await?;
        let has_moved = fates.iter().any(|fate| matches!(fate, RowFate::Moved(..)));
        let wanted = match has_moved && scan.index == PRIMARY_INDEX {
            true => Some(cx.evaluate(|env| key_set(scan, env)).await?),
            false => None,
        };

        // A write under the new key would hide the row that the snapshot shows there from the rest of the scan.
        let comes_last =
            cx.state.plan.command != Command::Select && !scan.ordered && scan.limit.is_none();
        let mut fates = fates.into_iter();
        for row in rows.iter_mut().filter(|row| row.is_changed) {
            match fates.next().unwrap_or(RowFate::Unknown) {
                RowFate::InPlace => {}
                RowFate::Unknown if row.value.is_some() => {}
                RowFate::Unknown | RowFate::InOtherPartition => return Err(ExecError::Restart),
                RowFate::Deleted => row.value = None,
                RowFate::Moved(key, _)
                    if wanted.as_ref().is_some_and(|set| !contains(set, &key)) =>
                {
                    row.value = None
                }
                RowFate::Moved(key, value) if comes_last => {
                    cx.state.charge(key.len() + value.len())?;
                    self.locks.moved.push((key, value));
                    row.value = None;
                }
                RowFate::Moved(key, value) => (row.key, row.value) = (key, Some(value)),
            }
        }
        Ok(())
    }

    /// Takes the moved rows that have waited for the end of the scan.
    pub(super) async fn take_moved(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let moved = std::mem::take(&mut self.locks.moved);
        cx.state.release(moved.iter().map(|(key, value)| key.len() + value.len()).sum());
        self.gather(scan, moved, true, cx).await
    }

    /// Keeps the rows that satisfy the conditions as they are now.
    async fn take_locked(
        &mut self,
        scan: &Scan,
        mut rows: Vec<LockedRow>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // A statement changes a row once.
        rows.retain(|row| row.value.is_some() && !cx.txn.is_hidden(&row.key));
        let mut rows = rows.into_iter().peekable();

        // A volatile condition is not asked twice about one version.
        while let Some(is_changed) = rows.peek().map(|row| row.is_changed) {
            let run = std::iter::from_fn(|| rows.next_if(|row| row.is_changed == is_changed));
            let run: Vec<(Key, Bytes)> =
                run.filter_map(|row| Some((row.key, row.value?))).collect();
            let is_tested = !scan.keys.is_point()
                || run.first().map(|(_, value)| value) == self.locks.tested.as_ref();
            if is_changed || !is_tested {
                self.gather(scan, run, true, cx).await?;
            } else {
                self.take_rows(scan, (run, Remaining::Nothing), cx).await?;
            }
        }
        Ok(())
    }
}

/// Whether a row may still be wanted after it has left its key. SKIP LOCKED leaves it out: its mover had locked it.
fn follows_rows(scan: &Scan, lock: RowLock) -> bool {
    let is_by_key = scan.index == PRIMARY_INDEX && scan.keys.is_point();
    let may_move = scan.table.is_partition() || (scan.table.has_updatable_key() && !is_by_key);
    may_move && lock.wait != LockWait::Skip && !Bug::MovedRowSkipped.is_planted()
}

fn contains(set: &KeySet, key: &Key) -> bool {
    match set {
        KeySet::Points(keys) => keys.binary_search(key).is_ok(),
        KeySet::Spans(spans) => spans
            .get(spans.partition_point(|span| span.end <= *key))
            .is_some_and(|span| span.contains(key)),
    }
}

fn held_row(locked: &TxnLocked) -> Option<&Bytes> {
    if let TxnLocked::Held { value, .. } = locked { value.as_ref() } else { None }
}
