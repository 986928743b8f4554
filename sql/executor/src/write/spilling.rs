//! When a statement lets its transaction spill, and how it still knows afterwards which rows it has written.

use super::{has_triggers_before_rows, is_instead};
use crate::errors::ExecResult;
use crate::state::Cx;
use base::Key;
use plan::Plan;
use plan::batch::Batch;
use plan::physical::{Awaited, Op, PhysicalPlan, WriteTarget};
use std::collections::BTreeSet;
use txn::TxnMemory;
use types::Oid;

/// What a row counts towards a spill while its statement keeps it in a set or list.
const LISTED_ROW_BYTES: usize = 256;

/// What a run knows about that.
#[derive(Default)]
pub(crate) struct Spilling {
    is_allowed: Option<bool>,
    has_begun: bool,
    /// Writes are hidden although the plan does not ask for that.
    is_tracking: bool,
    /// Triggers run between the rows of an upsert, and the transaction knows which ones it has written.
    has_triggers: bool,
}

/// True if so many bytes are too many to keep, and the statement may spill.
pub(super) fn is_large(bytes: usize, cx: &mut Cx<'_>) -> bool {
    let state = &mut *cx.state;
    cx.txn.wants_spill(bytes)
        && (cx.txn.can_undo_spills()
            || *state.spilling.is_allowed.get_or_insert_with(|| is_allowed(&state.plan)))
}

/// The same of the transaction's buffer, together with changes that the statement still has itself.
pub(super) fn is_due(pending: usize, cx: &mut Cx<'_>) -> bool {
    let TxnMemory { unspilled_bytes, has_many_locks, .. } = cx.txn.memory();
    let bytes = pending + unspilled_bytes;
    is_large(bytes, cx) || bytes > 0 && has_many_locks
}

/// True if so many rows are too many to keep a list of.
pub(super) fn are_many(rows: usize, cx: &Cx<'_>) -> bool {
    rows > 0 && cx.txn.wants_spill(rows * LISTED_ROW_BYTES)
}

/// Before the first write of a large statement: its reads will not see its writes, and the transaction will know them.
pub(super) fn track_writes(cx: &mut Cx<'_>) {
    if !cx.state.plan.hides_writes && cx.txn.can_undo_spills() {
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
        cx.state.spilling.has_triggers = cx.txn.can_undo_spills();
    }
}

/// True if a trigger or function may change the earlier rows of an upsert. `Txn::is_hidden` tells those.
pub(super) fn may_free_keys(cx: &Cx<'_>) -> bool {
    cx.state.plan.row_by_row || cx.state.spilling.has_triggers
}

/// True if a set of so many rows that the transaction has got should be dropped: `Txn::is_hidden` tells them.
pub(super) fn may_forget(rows: usize, cx: &Cx<'_>) -> bool {
    (cx.state.spilling.is_tracking || cx.state.plan.hides_writes)
        && are_many(rows, cx)
        && cx.txn.can_undo_spills()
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

/// Below cluster version 7 a statement reads what it has spilled, and cannot run again. True if it minds neither.
fn is_allowed(plan: &Plan) -> bool {
    let Some(writes) = writes_of(&plan.root) else { return false };
    let targets = || writes.iter().flat_map(|write| targets_of(write));
    let mut written: BTreeSet<Oid> = targets().map(|target| target.table.oid).collect();
    for write in &writes {
        if let Op::Insert(insert) = &write.op {
            written.extend(
                insert.routes.iter().flat_map(|routes| routes.tree.leaves()).map(|leaf| leaf.oid),
            );
        }
    }

    // Triggers may write to any table that a subquery reads.
    let has_triggers = targets().any(has_triggers_before_rows);
    let is_harmless = |awaited: &Awaited| match awaited {
        Awaited::Call(function) => function.code.is_none(),
        Awaited::Query(query) => {
            !has_triggers && !may_read(&query.node, |table| written.contains(&table))
        }
    };

    // The write to the next partition begins when the one before it has spilled.
    let is_apart = |write: &&PhysicalPlan| {
        let own = targets_of(write).first().map(|target| target.table.oid);
        scanned_input(write).is_some() && !may_read(write, |table| Some(table) != own)
    };
    !targets().any(is_instead)
        && plan.awaited.iter().all(is_harmless)
        && (writes.len() == 1 || writes.iter().all(is_apart))
}

/// The writes at the top of a plan. `None` if it is no plain INSERT, UPDATE or DELETE.
fn writes_of(root: &PhysicalPlan) -> Option<Vec<&PhysicalPlan>> {
    let (mut writes, mut left) = (Vec::new(), vec![root]);
    while let Some(node) = left.pop() {
        match &node.op {
            Op::Project { .. } | Op::InheritedWrite(_) | Op::Append { .. } | Op::Empty => {
                left.extend(node.inputs())
            }
            Op::With { ctes, body } if ctes.iter().all(|cte| !cte.writes) => left.push(body),
            Op::Insert(_) | Op::Delete(_) => writes.push(node),
            Op::Update(update) if update.moves.is_none() => writes.push(node),
            _ => return None,
        }
    }
    Some(writes)
}

fn targets_of(write: &PhysicalPlan) -> Vec<&WriteTarget> {
    match &write.op {
        Op::Update(update) => vec![&update.target],
        Op::Delete(delete) => vec![&delete.target],
        Op::Insert(insert) => {
            let leaves = insert.routes.iter().flat_map(|routes| &routes.samples);
            leaves.map(|leaf| &*leaf.target).chain([&*insert.target]).collect()
        }
        _ => Vec::new(),
    }
}

/// The scan that finds and locks the rows of an UPDATE or DELETE by itself.
pub(super) fn scanned_input(write: &PhysicalPlan) -> Option<&plan::physical::Scan> {
    let mut node = *write.inputs().first()?;
    loop {
        match &node.op {
            Op::Filter { input, .. } | Op::Project { input, .. } => node = input,
            Op::Scan(scan) if scan.lock.is_some() => return Some(scan),
            _ => return None,
        }
    }
}

/// True if a part of a plan may read such a table, or lock rows and have the statement run again for them.
fn may_read(part: &PhysicalPlan, is_meant: impl Fn(Oid) -> bool) -> bool {
    part.descendants().any(|node| match &node.op {
        Op::Scan(scan) => is_meant(scan.table.oid),
        Op::LookupJoin(join) => is_meant(join.right.table.oid),
        Op::CteScan { .. } | Op::Function { .. } | Op::ProjectSet { .. } | Op::Lock { .. } => true,
        _ => false,
    })
}
