//! The short way of an INSERT of one row, and of an UPDATE or DELETE by primary key: one operator and no batches, with
//! the same steps for the row as the long way has.

use super::changes::Changes;
use super::insert::single_row;
use super::inserter::Inserter;
use super::row::{check_policies, complete};
use super::{foreign, replacements};
use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::keys::KeySet;
use crate::op::{Operator, Step, key_set, mismatch};
use crate::point::below_projection;
use crate::rows::{RowDecoder, filters};
use crate::state::Cx;
use base::Key;
use base::api::lock::LockWait;
use base::layout::PRIMARY_INDEX;
use plan::Plan;
use plan::batch::{Batch, BatchBuilder};
use plan::eval::{self, eval_condition, eval_row, eval_scalars};
use plan::expr::Expr;
use plan::physical::{
    Awaited, DeleteNode, InsertNode, Op, PhysicalPlan, Scan, UpdateNode, WriteTarget,
};
use types::Datum;

/// A running point write. It stands for the whole plan.
pub(crate) struct PointWriteOp {
    is_done: bool,
}

impl PointWriteOp {
    /// `None` for plans of any other shape.
    pub(crate) fn of(plan: &Plan) -> Option<Box<dyn Operator>> {
        let (node, _) = below_projection(&plan.root);
        let is_plain = |target: &WriteTarget| target.triggers.is_none() && target.seen_by.is_none();
        let is_found =
            |input: &PhysicalPlan| plan.awaited.is_empty() && locked_point(input).is_some();
        let is_point = match &node.op {
            Op::Insert(insert) => {
                // Such as `nextval`.
                let is_built_in = |awaited: &Awaited| matches!(awaited, Awaited::Call(call) if call.code.is_none());
                let is_simple = insert.conflict.is_none() && insert.routes.is_none();
                is_plain(&insert.target)
                    && is_simple
                    && one_row(&insert.input).is_some()
                    && plan.awaited.iter().all(is_built_in)
            }
            Op::Update(update) => {
                is_plain(&update.target) && update.moves.is_none() && is_found(&update.input)
            }
            Op::Delete(delete) => is_plain(&delete.target) && is_found(&delete.input),
            _ => false,
        };
        let is_short = is_point && plan.explain.is_none() && !plan.row_by_row;
        is_short.then(|| Box::new(PointWriteOp { is_done: false }) as Box<dyn Operator>)
    }
}

impl Step for PointWriteOp {
    async fn step(&mut self, root: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        tracing::trace!(target: "statement", "PointWriteOp::step");
        if std::mem::replace(&mut self.is_done, true) {
            return Ok(None);
        }

        let (node, returning) = below_projection(root);
        let written = match &node.op {
            Op::Insert(plan) => Box::pin(insert(plan, cx)).await?,
            Op::Update(plan) => update(plan, cx).await?,
            Op::Delete(plan) => Box::pin(delete(plan, cx)).await?,
            _ => return mismatch(),
        };
        let Some(mut row) = written else { return Ok(None) };
        cx.state.affected += 1;
        if cx.state.plan.output.is_empty() {
            return Ok(None);
        }

        if let Some(exprs) = returning {
            row = cx.evaluate(|env| eval::values(exprs, &row[..], env)).await?;
        }
        let mut builder = BatchBuilder::new(&root.types);
        builder.push(row);
        Ok(Some(builder.finish()))
    }
}

/// The expressions of an input that is one row of values.
fn one_row(input: &PhysicalPlan) -> Option<&[Expr]> {
    match &input.op {
        Op::Unit => Some(&[]),
        Op::Values { rows } if rows.len() == 1 => Some(&rows[0]),
        Op::Project { input, exprs } if matches!(input.op, Op::Unit) => Some(exprs),
        _ => None,
    }
}

/// The scan of an input that locks one row by its primary key.
fn locked_point(input: &PhysicalPlan) -> Option<&Scan> {
    let Op::Scan(scan) = &input.op else { return None };
    let is_point = scan.index == PRIMARY_INDEX && scan.keys.is_point() && scan.search.is_none();
    let is_whole = scan.limit.is_none() && scan.partition.is_empty();
    (is_point && is_whole && scan.lock.is_some_and(|lock| lock.wait == LockWait::Block))
        .then_some(scan)
}

/// Each of the three answers what its operator of the long way would.
async fn insert(plan: &InsertNode, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Datum>>> {
    let Some(exprs) = one_row(&plan.input) else { return mismatch() };
    let input = cx.evaluate(|env| eval_scalars(exprs, env)).await?;
    let row = single_row(plan, &input, cx).await?;
    Ok(Inserter::of(plan).write(vec![row], cx).await?.pop().map(|(_, row)| row))
}

async fn delete(plan: &DeleteNode, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Datum>>> {
    let Some((key, found)) = find(&plan.input, false, cx).await? else { return Ok(None) };
    let old = old_row(&plan.old, &found);

    let mut changes = Changes::default();
    changes.delete(&plan.target, key, &old, &cx.state.env())?;
    changes.lock_freed(cx).await?;
    changes.apply(cx)?;
    if plan.target.is_watched() {
        foreign::note_deleted(&plan.target, &[old], cx);
    }
    Ok(Some(found))
}

async fn update(plan: &UpdateNode, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Datum>>> {
    let target = &plan.target;
    let is_blind = cx.state.plan.output.is_empty() && !tests_rows(target);
    let Some((key, found)) = find(&plan.input, is_blind, cx).await? else { return Ok(None) };
    let old = old_row(&plan.old, &found);

    // An error tells of the old row, and so may the entries of indexes.
    let mut changes = Changes::default();
    let new = replace(plan, key, (&found, &old), &mut changes, cx).await;
    if new.is_err() || !changes.is_one_put() {
        cx.txn.confirm().await?;
    }
    let new = new?;
    if !changes.is_one_put() {
        Box::pin(changes.lock_freed(cx)).await?;
    }
    changes.apply(cx)?;

    let mut returned = Vec::new();
    if !cx.state.plan.output.is_empty() {
        returned.extend(new.iter().cloned().chain(found));
        returned.extend(plan.tells_place.then_some(Datum::Oid(target.table.oid)));
    }
    if target.compares_rows() || target.is_watched() {
        let changed = [(old, new)];
        foreign::note_written(target, replacements(&changed), cx)?;
        foreign::note_changed(target, &changed, cx);
    }
    Ok(Some(returned))
}

/// Makes the new row, and the changes that it means.
async fn replace(
    plan: &UpdateNode,
    key: Key,
    (found, old): (&[Datum], &[Datum]),
    changes: &mut Changes,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Datum>> {
    let (target, mut new) = (&plan.target, old.to_vec());
    for (position, expr) in &plan.assignments {
        new[*position] = eval_row(expr, found, &cx.state.env())?;
    }
    if !target.policy_checks.is_empty() {
        Box::pin(check_policies(target, &target.policy_checks, &new, cx)).await?;
    }
    complete(target, &mut new, cx).await?;

    changes.update(target, key, old, &new, &cx.state.env())?;
    changes.check_size(cx)?;
    Ok(new)
}

/// True if a write that succeeds tells something about the values of the row.
fn tests_rows(target: &WriteTarget) -> bool {
    let has_checks = !target.checks.is_empty() || !target.view_checks.is_empty();
    has_checks || !target.policy_checks.is_empty() || !target.memberships.is_empty()
}

/// Locks the row. Answers its key and what the scan emits of it, if it is there and satisfies the conditions.
async fn find(
    input: &PhysicalPlan,
    is_blind: bool,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<(Key, Vec<Datum>)>> {
    let Some((scan, lock)) = locked_point(input).and_then(|scan| Some((scan, scan.lock?))) else {
        return mismatch();
    };
    let KeySet::Points(mut keys) = key_set(scan, &cx.state.env())? else { return mismatch() };
    cx.state.host.count(TableUse::Read { scan, scans: 1, rows: keys.len() as u64 });
    let Some(key) = keys.pop() else { return Ok(None) };

    // Only a row that satisfies the conditions is waited for.
    let mut tested = None;
    if filters(scan).next().is_some() {
        let candidate = cx.txn.read_candidate(key.clone(), lock.strength).await?;
        match (matching(scan, &key, candidate.value.as_deref(), cx)?, candidate.mark) {
            (Some(row), _) if candidate.is_locked => return Ok(Some((key, row))),
            (Some(row), _) => tested = Some((candidate.value, row)),
            (None, Some(mark)) => return Ok(cx.txn.reject_candidate(mark).await.map(|()| None)?),
            (None, None) => return Ok(None),
        }
    }

    let value = cx.txn.lock_point(key.clone(), lock.strength, is_blind && tested.is_none()).await?;
    let row = match tested {
        Some((seen, row)) if seen == value => Some(row),
        _ => matching(scan, &key, value.as_deref(), cx)?,
    };
    Ok(row.map(|row| (key, row)))
}

/// What the scan emits of a row that satisfies its conditions.
fn matching(
    scan: &Scan,
    key: &Key,
    value: Option<&[u8]>,
    cx: &Cx<'_>,
) -> ExecResult<Option<Vec<Datum>>> {
    let Some(value) = value.filter(|_| !cx.txn.is_hidden(key)) else { return Ok(None) };
    let mut decoder = RowDecoder::new(&scan.columns, true);
    let slots = decoder.decode(key, value)?;
    for filter in filters(scan) {
        if !eval_condition(filter, slots, &cx.state.env())? {
            return Ok(None);
        }
    }
    Ok(Some(scan.emit.iter().map(|slot| slots[*slot].clone()).collect()))
}

/// The stored row by position. Columns without a slot are NULL.
fn old_row(slots: &[Option<usize>], found: &[Datum]) -> Vec<Datum> {
    slots.iter().map(|slot| slot.map_or(Datum::Null, |slot| found[slot].clone())).collect()
}
