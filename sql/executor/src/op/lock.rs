//! Locks rows by the keys in a column: SELECT … FOR UPDATE over joins, sorts and the like. A row
//! that has changed since the snapshot is checked again, or sends the statement back to its start.

use super::limit::bounds;
use super::misses::{Misses, RUN_ROWS_MAX};
use super::{Operator, Step, build, mismatch};
use crate::errors::{ExecError, ExecResult};
use crate::kv::lock_order;
use crate::large_values::resolve;
use crate::portions::{Portion, Portions};
use crate::rows::RowDecoder;
use crate::state::Cx;
use crate::write::changes_key;
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use base::layout::table_of;
use bytes::Bytes;
use plan::batch::{Batch, BatchBuilder};
use plan::logical::RowLock;
use plan::physical::{LockTarget, Op, PhysicalPlan, Recheck};
use schema::Table;
use schema::large_values::with_deferred_values;
use schema::layout::RowReader;
use std::collections::BTreeMap;
use txn::{LockAnswers, LockMethod, RowFate, RowLockRequest, TxnLocked};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// A running lock.
pub(super) struct LockOp {
    input: Box<dyn Operator>,
    /// Rows that were not locked yet.
    pending: Option<Batch>,
    /// Rows still wanted.
    left: Option<Option<u64>>,
    misses: Misses,
}

impl LockOp {
    pub(super) fn new(input: Box<dyn Operator>) -> LockOp {
        LockOp { input, pending: None, left: None, misses: Misses::default() }
    }
}

impl Step for LockOp {
    fn reset(&mut self) -> bool {
        (self.pending, self.left, self.misses) = (None, None, Misses::default());
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Lock { input, targets, recheck, limit, .. } = &node.op else { return mismatch() };

        // Rows beyond the limit must stay unlocked, so the limit is needed here too.
        if self.left.is_none() {
            let wanted = match limit {
                None => None,
                Some(exprs) => cx.evaluate(|env| bounds(exprs, env)).await?.wanted(),
            };
            self.left = Some(wanted);
        }

        loop {
            let left = self.left.flatten();
            if left == Some(0) {
                return Ok(None);
            }
            let kept = if let ([target], Some(recheck)) = (&targets[..], recheck)
                && recheck.is_pure
                && self.misses.is_behind(target.lock.wait)
                && left.is_some_and(|left| left < RUN_ROWS_MAX as u64)
                && let Some(batch) = self.pending.take()
            {
                Box::pin(self.catch_up(batch, target, node, cx)).await?
            } else {
                let Some(batch) = self.chunk(input, left, cx).await? else { return Ok(None) };
                self.lock_chunk(batch, node, cx).await?
            };

            // Rows that were skipped do not count for the limit.
            if let Some(Some(left)) = &mut self.left {
                *left = left.saturating_sub(kept.rows as u64);
            }
            if kept.rows > 0 {
                return Ok(Some(kept));
            }
        }
    }
}

impl LockOp {
    /// Locks rows, and returns the output for those that still qualify.
    async fn lock_chunk(
        &mut self,
        batch: Batch,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Batch> {
        let Op::Lock { input, targets, emit, recheck, .. } = &node.op else { return mismatch() };
        let (batch, mut locked) = lock_batch(batch, targets, cx).await?;
        if !locked.iter().flat_map(LockedRows::values).any(|row| row.is_changed) {
            self.misses.note(false);
            return Ok(cx.state.pool.project(batch, emit));
        }

        let Some(recheck) = recheck else {
            // The locks are kept. So the next attempt finds all rows as they are now, however many there are.
            if self.left.flatten().is_none() && !cx.state.is_paced(input.id) {
                while let Some(batch) = self.input.next(input, cx).await? {
                    lock_batch(batch, targets, cx).await?;
                }
            }
            return Err(ExecError::Restart);
        };

        Box::pin(follow(&mut locked, targets, recheck, cx)).await?;
        let kept = Box::pin(recheck_batch(&batch, &locked, node, cx)).await?;
        self.misses.note(kept.rows == 0);
        Ok(kept)
    }

    /// Passes the changed rows with which a batch begins, up to the first that still qualifies. Returns the output for that one.
    async fn catch_up(
        &mut self,
        batch: Batch,
        target: &LockTarget,
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Batch> {
        crate::write::make_room(cx).await?;
        let count = batch.rows.min(RUN_ROWS_MAX);
        let keys: Vec<Key> = (0..count).map_while(|row| batch.key_at(target.key, row)).collect();
        let mut run = cx.txn.lock_changed_rows(keys, target.lock.mode()).await?;

        let (mut kept, mut row) = (BatchBuilder::new(&node.types).finish(), 0);
        while kept.rows == 0
            && let Some((key, value)) = run.next()
        {
            let newest = value.map(|value| (key.clone(), value));
            let locked = [LockedRows::from([(key, LockedRow { newest, is_changed: true })])];
            kept = recheck_batch(&batch.slice(row, 1), &locked, node, cx).await?;
            row += 1;
        }

        let used = run.finish(cx.txn).await;
        self.pending = (used < batch.rows).then(|| batch.slice_from(used));
        self.misses.note(used == count && kept.rows == 0);
        Ok(kept)
    }

    /// The next rows to lock: no more than are wanted, so that others keep theirs.
    async fn chunk(
        &mut self,
        input: &PhysicalPlan,
        left: Option<u64>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let batch = match self.pending.take() {
            Some(batch) => batch,
            None => match self.input.next(input, cx).await? {
                Some(batch) => batch,
                None => return Ok(None),
            },
        };

        // SKIP LOCKED may leave out some of these rows. Then the next ones are asked for.
        let wanted = left.map_or(batch.rows, |l| batch.rows.min(l as usize));
        if wanted < batch.rows {
            self.pending = Some(batch.slice_from(wanted));
            return Ok(Some(batch.slice(0, wanted)));
        }
        Ok(Some(batch))
    }
}

/// The locked rows of a target, by their keys at the snapshot.
type LockedRows = BTreeMap<Key, LockedRow>;

struct LockedRow {
    /// Its key and value; `None` if it is gone.
    newest: Option<(Key, Bytes)>,
    is_changed: bool,
}

/// Locks the rows of a batch; answers those that were not skipped, and what each target has found.
async fn lock_batch(
    batch: Batch,
    targets: &[LockTarget],
    cx: &mut Cx<'_>,
) -> ExecResult<(Batch, Vec<LockedRows>)> {
    crate::write::make_room(cx).await?;
    let may_wait = match targets {
        _ if targets.iter().all(|target| target.lock.wait != LockWait::Block) => true,
        [only] => (0..batch.rows).filter_map(|row| batch.key_at(only.key, row)).is_sorted(),
        _ => false,
    };

    let mut all: Vec<LockedRows> = targets.iter().map(|_| LockedRows::new()).collect();
    let (mut portions, mut kept) = (Portions::new(batch.rows, may_wait), Vec::new());
    while let Some(portion) = portions.next(cx.txn) {
        let result = lock_portion(&batch, &portion, targets, cx).await;
        let Some((rows, found)) = portions.end(portion, result, cx.txn).await? else { continue };
        kept.extend(rows);
        all.iter_mut().zip(found).for_each(|(all, found)| all.extend(found));
    }
    Ok((batch.gather(&kept), all))
}

/// The same for some of its rows, which it answers by their places.
async fn lock_portion(
    batch: &Batch,
    portion: &Portion,
    targets: &[LockTarget],
    cx: &mut Cx<'_>,
) -> ExecResult<(Vec<u32>, Vec<LockedRows>)> {
    let mut kept: Vec<u32> = portion.rows.clone().map(|row| row as u32).collect();
    let mut all = Vec::with_capacity(targets.len());
    for LockTarget { key, lock } in targets {
        // A LEFT JOIN may have no row on this side.
        let keys: Vec<Option<Key>> =
            kept.iter().map(|row| batch.key_at(*key, *row as usize)).collect();

        // A hidden row was changed by the statement itself, or by the transaction since the cursor was declared.
        // As in PostgreSQL such a row is passed over.
        let sorted = lock_order(keys.iter().flatten().filter(|key| !cx.txn.is_hidden(key)));
        let locked = lock_rows(&sorted, within(portion, *lock), cx).await?;
        let mut rows = LockedRows::new();
        for (key, found) in sorted.into_iter().zip(locked) {
            let (value, is_changed) = match found {
                // Of a write that has spilled, only the lock tells.
                _ if cx.txn.is_hidden(&key) => continue,
                TxnLocked::Held { value, changed } => (value, changed),
                TxnLocked::Younger => (None, true),
                TxnLocked::Skipped => continue,
            };
            rows.insert(
                key.clone(),
                LockedRow { newest: value.map(|value| (key, value)), is_changed },
            );
        }

        // A write must fail at a row that a function has changed, so it has to see that row.
        let goes_on = |key: &Key| {
            rows.contains_key(key) || !lock.is_lock_only && cx.txn.is_changed_by_function(key)
        };
        let mut keys = keys.iter();
        kept.retain(|_| keys.next().and_then(Option::as_ref).is_none_or(goes_on));
        all.push(rows);
    }
    Ok((kept, all))
}

fn within(portion: &Portion, lock: RowLock) -> RowLock {
    if lock.wait == LockWait::Block { RowLock { wait: portion.wait, ..lock } } else { lock }
}

/// Like [`lock_rows`], but it waits in the order of the list.
pub(super) async fn lock_rows_in_order(
    keys: &[Key],
    lock: RowLock,
    cx: &mut Cx<'_>,
) -> ExecResult<LockAnswers> {
    let (mut portions, mut answers) = (Portions::new(keys.len(), false), LockAnswers::new());
    while let Some(portion) = portions.next(cx.txn) {
        let result = lock_rows(&keys[portion.rows.clone()], within(&portion, lock), cx).await;
        answers.extend(portions.end(portion, result, cx.txn).await?.into_iter().flatten());
    }
    Ok(answers)
}

/// Locks rows of the snapshot in key order.
pub(super) async fn lock_rows(
    keys: &[Key],
    lock: RowLock,
    cx: &mut Cx<'_>,
) -> ExecResult<LockAnswers> {
    let host = &cx.state.host;
    let same_keys = |key: &Key, versions: [&[u8]; 2]| {
        host.table_of_key(key)
            .is_some_and(|table| have_same_keys(&table, versions).unwrap_or(false))
    };
    let method = match lock.strength {
        LockStrength::KeyShared => LockMethod::Snapshot(&same_keys),
        _ => LockMethod::Newest,
    };
    Ok(cx
        .txn
        .lock_rows(RowLockRequest { keys, mode: lock.mode(), wait: lock.wait, method })
        .await?)
}

fn have_same_keys(table: &Table, [old, new]: [&[u8]; 2]) -> SqlResult<bool> {
    let reader = RowReader::new(table)?;
    let read = |row: &[u8]| reader.read(&with_deferred_values(table.storage_id, row, |_| true)?);
    Ok(!changes_key(table, &read(old)?, &read(new)?))
}

/// Finds the changed rows that have got other keys. SKIP LOCKED leaves them out: their mover had locked them.
async fn follow(
    locked: &mut [LockedRows],
    targets: &[LockTarget],
    recheck: &Recheck,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    for (at, LockTarget { lock, .. }) in targets.iter().enumerate() {
        let may_move = recheck.tables.iter().any(|own| {
            own.target == at && (own.table.is_partition() || own.table.has_updatable_key())
        });
        if !may_move || lock.wait == LockWait::Skip {
            continue;
        }

        let changed: Vec<_> = locked[at].iter_mut().filter(|(_, row)| row.is_changed).collect();
        let keys = changed.iter().map(|(key, _)| Key::clone(key)).collect();
        let fates = Box::pin(cx.txn.follow_rows(keys, lock.mode(), lock.wait)).await?;
        for ((_, row), fate) in changed.into_iter().zip(fates) {
            match fate {
                RowFate::InPlace => {}
                RowFate::Unknown if row.newest.is_some() => {}
                RowFate::Unknown => return Err(ExecError::Restart),
                RowFate::InOtherPartition => return Err(left_partition().into()),
                RowFate::Moved(key, value) if !cx.txn.is_hidden(&key) => {
                    row.newest = Some((key, value))
                }
                RowFate::Moved(..) | RowFate::Deleted => row.newest = None,
            }
        }
    }
    Ok(())
}

/// A query that has given no row yet runs again after this.
fn left_partition() -> SqlError {
    let message =
        "tuple to be locked was already moved to another partition due to concurrent update";
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message)
}

/// The output for a batch of which some rows have changed. These keep their places.
async fn recheck_batch(
    batch: &Batch,
    locked: &[LockedRows],
    node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<Batch> {
    let Op::Lock { targets, emit, recheck: Some(recheck), .. } = &node.op else {
        return mismatch();
    };
    let mut out = BatchBuilder::new(&node.types);
    for row in 0..batch.rows {
        let found: Vec<Option<&LockedRow>> = targets
            .iter()
            .zip(locked)
            .map(|(target, rows)| rows.get(&batch.key_at(target.key, row)?))
            .collect();
        if !found.iter().flatten().any(|found| found.is_changed) {
            out.push(emit.iter().map(|slot| batch.get(*slot, row)));
            continue;
        }

        hand_in(recheck, &found, cx).await?;
        for (outer, slot) in &recheck.copies {
            cx.state.outer[*outer] = batch.get(*slot, row);
        }
        let (mark, mut operator) = (cx.state.memory_mark(), build(&recheck.node));
        while let Some(newest) = operator.next(&recheck.node, cx).await? {
            if newest.rows > 0 {
                out.push(newest.row(0));
                break;
            }
        }
        cx.state.memory_reset(mark);
    }
    Ok(out.finish())
}

/// Puts the newest version of each target's row among the outer values.
async fn hand_in(
    recheck: &Recheck,
    found: &[Option<&LockedRow>],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    for own in &recheck.tables {
        match found[own.target].and_then(|row| row.newest.as_ref()) {
            Some((key, value)) if table_of(key) == Some(own.table.storage_id) => {
                let (mut row, columns) =
                    (value.clone(), || own.columns.iter().map(|c| c.id).collect());
                resolve(own.table.storage_id, [&mut row], columns, cx.txn).await?;

                let mut decoder = RowDecoder::new(&own.columns, true);
                for (place, value) in own.outer.iter().zip(decoder.decode(key, &row)?) {
                    cx.state.outer[*place] = value.clone();
                }
            }
            _ => own.outer.iter().for_each(|place| cx.state.outer[*place] = Datum::Null),
        }
    }
    Ok(())
}
