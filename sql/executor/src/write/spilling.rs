//! When a statement lets its transaction spill, and how it still knows afterwards which rows it has written.

use super::has_triggers_before_rows;
use crate::errors::ExecResult;
use crate::state::Cx;
use base::Key;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan};
use txn::TxnMemory;

/// What a row counts towards a spill while its statement keeps it in a set or list.
const LISTED_ROW_BYTES: usize = 256;

/// What a run knows about that.
#[derive(Default)]
pub(crate) struct Spilling {
    has_begun: bool,
    /// Writes are hidden although the plan does not ask for that.
    is_tracking: bool,
    /// Triggers run between the rows of an upsert, and the transaction knows which ones it has written.
    has_triggers: bool,
}

/// True if the transaction's buffer is too large to keep, together with changes that the statement still has itself.
pub(super) fn is_due(pending: usize, cx: &Cx<'_>) -> bool {
    let TxnMemory { unspilled_bytes, has_many_locks, .. } = cx.txn.memory();
    let bytes = pending + unspilled_bytes;
    cx.txn.wants_spill(bytes) || bytes > 0 && has_many_locks
}

/// True if so many rows are too many to keep a list of.
pub(super) fn are_many(rows: usize, cx: &Cx<'_>) -> bool {
    rows > 0 && cx.txn.wants_spill(rows * LISTED_ROW_BYTES)
}

/// Before the first write of a large statement: its reads will not see its writes, and the transaction will know them.
pub(super) fn track_writes(cx: &mut Cx<'_>) {
    if !cx.state.plan.hides_writes {
        cx.txn.hide_later_writes();
        cx.state.spilling.is_tracking = true;
    }
}

/// Before the first row of an upsert: see [`may_free_keys`].
pub(super) fn track_upsert(node: &PhysicalPlan, cx: &mut Cx<'_>) {
    let Op::Insert(insert) = &node.op else { return };
    let mut leaves = insert.routes.iter().flat_map(|routes| &routes.samples);
    if insert.conflict.is_some()
        && !matches!(insert.input.op, Op::Unit)
        && (has_triggers_before_rows(&insert.target)
            || leaves.any(|leaf| has_triggers_before_rows(&leaf.target)))
    {
        track_writes(cx);
        cx.state.spilling.has_triggers = true;
    }
}

/// True if a trigger or function may change the earlier rows of an upsert. `Txn::is_hidden` tells those.
pub(super) fn may_free_keys(cx: &Cx<'_>) -> bool {
    cx.state.plan.row_by_row || cx.state.spilling.has_triggers
}

/// True if a set of so many rows that the transaction has got should be dropped: `Txn::is_hidden` tells them.
pub(super) fn may_forget(rows: usize, cx: &Cx<'_>) -> bool {
    (cx.state.spilling.is_tracking || cx.state.plan.hides_writes) && are_many(rows, cx)
}

/// Comes before a question whether a locked row was written, if there may have been a spill since its lock.
pub(super) async fn recall(key: &Key, cx: &mut Cx<'_>) -> ExecResult<()> {
    let Some(answer) = cx.txn.recall(&mut std::iter::once(key).cloned()) else { return Ok(()) };
    Ok(answer.await?)
}

/// The same for a column of row keys, with one request.
pub(super) async fn recall_all(batch: &Batch, column: usize, cx: &mut Cx<'_>) -> ExecResult<()> {
    let mut keys = (0..batch.rows).filter_map(|row| batch.key_at(column, row));
    let Some(answer) = cx.txn.recall(&mut keys) else { return Ok(()) };
    Ok(answer.await?)
}

/// At a point where the transaction may spill, if it wants to.
pub(crate) async fn make_room(cx: &mut Cx<'_>) -> ExecResult<()> {
    cx.state.spilling.has_begun |= cx.txn.make_room().await?;
    Ok(())
}

/// After [`is_due`], once the statement has handed its changes over.
pub(super) async fn spill(cx: &mut Cx<'_>) -> ExecResult<()> {
    cx.state.spilling.has_begun = true;
    Ok(cx.txn.spill_user_rows().await?)
}

/// Waits for what the statement has spilled: a duplicate key comes before all that follows the writes.
pub(crate) async fn settle(cx: &mut Cx<'_>) -> ExecResult<()> {
    if std::mem::take(&mut cx.state.spilling.is_tracking) {
        cx.txn.begin_command(false);
    }
    if std::mem::take(&mut cx.state.spilling.has_begun) {
        Box::pin(cx.txn.settle_spilled()).await?;
    }
    Ok(())
}
