//! When a statement lets its transaction spill. From then on its own reads would see what it has written, and it
//! cannot run again. So only statements do that which read none of that, and have all their locks or need no second run.

use super::{has_triggers_before_rows, is_instead};
use crate::errors::ExecResult;
use crate::state::Cx;
use plan::Plan;
use plan::physical::{Awaited, Op, PhysicalPlan, WriteTarget};
use std::collections::BTreeSet;
use types::Oid;

/// What a run knows about that.
#[derive(Default)]
pub(crate) struct Spilling {
    /// The size of the transaction's buffer before the first write, or after the last spill.
    base: Option<usize>,
    is_allowed: Option<bool>,
    has_begun: bool,
}

/// True if so many bytes are too many to keep, and the statement may spill.
pub(super) fn is_large(bytes: usize, cx: &mut Cx<'_>) -> bool {
    let state = &mut *cx.state;
    cx.txn.is_spill_due(bytes)
        && *state.spilling.is_allowed.get_or_insert_with(|| is_allowed(&state.plan))
}

/// The same of what the statement has put into the buffer, together with changes that it still has itself.
pub(super) fn is_due(pending: usize, cx: &mut Cx<'_>) -> bool {
    let buffered = cx.txn.buffered_bytes();
    let base = *cx.state.spilling.base.get_or_insert(buffered);
    is_large(pending + buffered.saturating_sub(base), cx)
}

pub(super) async fn spill(cx: &mut Cx<'_>) -> ExecResult<()> {
    cx.state.spilling.has_begun = true;
    cx.txn.spill().await?;
    cx.state.spilling.base = Some(cx.txn.buffered_bytes());
    Ok(())
}

/// Waits for what the statement has spilled: a duplicate key comes before all that follows the writes.
pub(super) async fn settle(cx: &mut Cx<'_>) -> ExecResult<()> {
    if std::mem::take(&mut cx.state.spilling.has_begun) {
        cx.txn.settle().await?;
    }
    Ok(())
}

fn is_allowed(plan: &Plan) -> bool {
    let Some(writes) = writes_of(&plan.root) else { return false };
    let targets = || writes.iter().flat_map(|write| targets_of(write));
    let written: BTreeSet<Oid> = targets().map(|target| target.table.oid).collect();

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
            let leaves = insert.routes.iter().flat_map(|routes| &routes.leaves);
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
