//! MERGE.

use super::merge_work::{Matched, Work};
use super::triggers::{self, Doing};
use super::{keys_in, lock_found, old_row};
use crate::exec::batch::{BATCH_ROWS, Batch};
use crate::exec::errors::ExecResult;
use crate::exec::eval::{BatchRow, eval_condition};
use crate::exec::op::{Operator, Step, drain, mismatch};
use crate::exec::state::Cx;
use crate::plan::physical::{MergeNode, MergeSpread, MergeStep, Node, Op};
use crate::plan::rel::MergeAction;
use base::Key;
use base::api::lock::LockStrength;
use catalog::layout::RowReader;
use std::collections::{BTreeMap, BTreeSet};
use types::Datum;

/// A running MERGE.
pub(crate) struct MergeOp {
    input: Box<dyn Operator>,
    is_done: bool,
}

impl MergeOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> MergeOp {
        MergeOp { input, is_done: false }
    }
}

impl Step for MergeOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Merge(plan) = &node.op else { return mismatch() };
        if self.is_done {
            return Ok(None);
        }
        self.is_done = true;

        // As in PostgreSQL, triggers for the statement run for each kind of clause, even if it
        // changes no row.
        let assigned = assigned(plan);
        for doing in doings(plan, &assigned) {
            triggers::before_statement(&plan.target, doing, cx).await?;
        }

        let batches = drain(&mut self.input, &plan.input, cx).await?;
        lock_found(&keys_in(&batches, plan.row_key), LockStrength::Exclusive, cx).await?;

        // The input has the columns of the named table. Tables that inherit from it may have more.
        let held = match &plan.spread {
            Some(spread) => held_rows(spread, plan.row_key, &batches, cx).await?,
            None => BTreeMap::new(),
        };

        let mut work = Work::new(plan);
        for batch in &batches {
            for at in 0..batch.rows {
                cx.state.env().go_on(at)?;
                let here = BatchRow { batch, row: at };
                let matched = matched_row(plan, &held, batch, at);

                // Only the first clause that fits a row is carried out.
                if let Some(step) = fitting(plan, matched.is_some(), &here, cx).await? {
                    work.apply(plan, &step.action, matched, &here, cx).await?;
                }
            }
        }

        work.finish(plan, doings(plan, &assigned), cx).await?;
        Ok(None)
    }
}

/// The row of the table that a row of the input has found.
fn matched_row(
    plan: &MergeNode,
    held: &BTreeMap<Key, (usize, Vec<Datum>)>,
    batch: &Batch,
    at: usize,
) -> Option<Matched> {
    let key = batch.key_at(plan.row_key, at)?;
    let (holder, old) = match held.get(&key) {
        Some(held) => held.clone(),
        None => (0, old_row(&plan.old, batch, at)),
    };
    Some(Matched { key, old, holder })
}

/// The positions of all columns that the clauses assign to.
fn assigned(plan: &MergeNode) -> Vec<usize> {
    let updates = plan.steps.iter().filter_map(|step| match &step.action {
        MergeAction::Update(assignments) => Some(assignments),
        _ => None,
    });
    updates.flatten().map(|(position, _)| *position).collect()
}

/// What the clauses do, for triggers.
fn doings<'a>(plan: &MergeNode, assigned: &'a [usize]) -> Vec<Doing<'a>> {
    let has = |is_meant: fn(&MergeAction) -> bool| {
        plan.target.triggers.is_some() && plan.steps.iter().any(|step| is_meant(&step.action))
    };

    let mut out = Vec::new();
    if has(|action| matches!(action, MergeAction::Insert(_))) {
        out.push(Doing::INSERT);
    }
    if has(|action| matches!(action, MergeAction::Update(_))) {
        out.push(Doing::update(assigned));
    }
    if has(|action| matches!(action, MergeAction::Delete)) {
        out.push(Doing::DELETE);
    }
    out
}

/// The first clause that fits a row.
async fn fitting<'p>(
    plan: &'p MergeNode,
    is_matched: bool,
    row: &BatchRow<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<&'p MergeStep>> {
    for step in plan.steps.iter().filter(|step| step.matched == is_matched) {
        // A clause without AND fits every row of its kind.
        let Some(condition) = &step.condition else { return Ok(Some(step)) };
        if cx.evaluate(|env| eval_condition(condition, row, env)).await? {
            return Ok(Some(step));
        }
    }
    Ok(None)
}

/// The rows as they are that several tables hold, by their keys.
async fn held_rows(
    spread: &MergeSpread,
    row_key: usize,
    batches: &[Batch],
    cx: &mut Cx<'_>,
) -> ExecResult<BTreeMap<Key, (usize, Vec<Datum>)>> {
    let mut out = BTreeMap::new();
    for (at, holder) in spread.holders.iter().enumerate() {
        // Each table has its own columns, so a row is read by the table that holds it.
        let table = Datum::Oid(holder.target.table.oid);
        let is_here = |batch: &Batch, row: usize| batch.get(spread.table_oid, row) == table;
        let mut keys = BTreeSet::new();
        for batch in batches {
            let rows = (0..batch.rows).filter(|row| is_here(batch, *row));
            keys.extend(rows.filter_map(|row| batch.key_at(row_key, row)));
        }

        let keys: Vec<Key> = keys.into_iter().collect();
        let reader = RowReader::new(&holder.target.table)?;
        for chunk in keys.chunks(BATCH_ROWS) {
            let rows = cx.txn.get(chunk).await?;
            for (key, row) in chunk.iter().zip(rows) {
                if let Some(row) = row {
                    out.insert(key.clone(), (at, reader.read(&row)?));
                }
            }
        }
    }
    Ok(out)
}
