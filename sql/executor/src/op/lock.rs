//! Locks rows by the keys in a column: SELECT … FOR UPDATE over joins, sorts and the like. A row
//! that has changed since the snapshot sends the statement back to its start.

use super::limit::bounds;
use super::{Operator, Step, mismatch};
use crate::errors::{ExecError, ExecResult};
use crate::kv::{is_changed, lock_order};
use crate::state::Cx;
use base::Key;
use plan::batch::Batch;
use plan::logical::RowLock;
use plan::physical::{Op, PhysicalPlan};
use std::collections::BTreeSet;
use txn::TxnLocked;

/// A running lock.
pub(super) struct LockOp {
    input: Box<dyn Operator>,
    /// Rows that were not locked yet.
    pending: Option<Batch>,
    /// Rows still wanted.
    left: Option<Option<u64>>,
}

impl LockOp {
    pub(super) fn new(input: Box<dyn Operator>) -> LockOp {
        LockOp { input, pending: None, left: None }
    }
}

impl Step for LockOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Lock { input, key, lock, limit } = &node.op else { return mismatch() };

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
            let Some(batch) = self.chunk(input, left, cx).await? else { return Ok(None) };

            let Some(kept) = lock_batch(&batch, *key, *lock, cx).await? else {
                // The locks are kept. So the next attempt finds all rows as they are now, however many there are.
                if left.is_none() && !cx.state.is_paced(input.id) {
                    while let Some(batch) = self.input.next(input, cx).await? {
                        lock_batch(&batch, *key, *lock, cx).await?;
                    }
                }
                return Err(ExecError::Restart);
            };
            // Rows that were skipped do not count for the limit.
            if let Some(Some(left)) = &mut self.left {
                *left = left.saturating_sub(kept.len() as u64);
            }
            if !kept.is_empty() {
                return Ok(Some(batch.gather(&kept)));
            }
        }
    }
}

impl LockOp {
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

/// Locks the rows of a batch; answers which of them were not skipped, unless one has changed.
async fn lock_batch(
    batch: &Batch,
    key: usize,
    lock: RowLock,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<u32>>> {
    // A LEFT JOIN may have no row on this side.
    let keys: Vec<Option<Key>> = (0..batch.rows).map(|row| batch.key_at(key, row)).collect();

    let sorted = lock_order(keys.iter().flatten());
    let locked = cx.txn.lock(sorted.clone(), lock.strength, lock.wait).await?;
    let mut skipped = BTreeSet::new();
    for (key, found) in sorted.into_iter().zip(locked) {
        // A hidden row was changed by the statement itself, or by the transaction since the cursor was declared.
        // As in PostgreSQL such a row is passed over.
        if matches!(found, TxnLocked::Skipped) || cx.txn.is_hidden(&key) {
            skipped.insert(key);
        } else if is_changed(&found) {
            // The joins and sorts below have used the old version of the row.
            return Ok(None);
        }
    }

    let kept =
        keys.iter().enumerate().filter(|(_, k)| k.as_ref().is_none_or(|k| !skipped.contains(k)));
    Ok(Some(kept.map(|(row, _)| row as u32).collect()))
}
