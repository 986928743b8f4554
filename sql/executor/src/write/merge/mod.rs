//! MERGE: which clause acts on each row of the join, and what RETURNING gets.
//!
//! Only rows that a clause acts on are locked. If one of them has changed since the snapshot, the statement runs
//! again, and all conditions see the new version.

mod actions;
mod pending;

use super::old_row;
use super::returning::ReturningRows;
use super::target_rows::{Locks, TargetRows};
use crate::errors::ExecResult;
use crate::large_values::resolve_replaced;
use crate::op::{Operator, Step, mismatch};
use crate::state::Cx;
use actions::{MatchedRow, MergeWriter};
use base::Key;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::{BatchRow, eval_condition};
use plan::logical::MergeAction;
use plan::physical::{MergeNode, Op, PhysicalPlan};
use schema::layout::RowReader;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use types::{Datum, SqlType};

/// A running MERGE.
pub(crate) struct MergeOp {
    input: Box<dyn Operator>,
    returned: ReturningRows,
    is_written: bool,
}

impl Step for MergeOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Merge(plan) = &node.op else { return mismatch() };
        if !self.is_written {
            Box::pin(self.write(node, plan, cx)).await?;
            self.is_written = true;
        }
        self.returned.next(node, cx).await
    }
}

impl MergeOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> MergeOp {
        MergeOp { input, returned: ReturningRows::default(), is_written: false }
    }

    async fn write(
        &mut self,
        node: &PhysicalPlan,
        plan: &MergeNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.returned.begin(node, cx);
        let mut writer = MergeWriter::new(plan, self.returned.has_columns());
        writer.begin(cx).await?;

        let locks = Locks { strength: writer.lock_strength(), row_key: plan.row_key };
        let mut known = VecDeque::new();
        let mut found =
            TargetRows::new((&mut self.input, &mut known), (node, &plan.input), locks, cx).await?;

        while let Some(batch) = &found.next(cx).await? {
            let held = held_rows(&writer, batch, cx).await?;
            for row in 0..batch.rows {
                cx.state.env().go_on(row)?;
                let here = BatchRow { batch, row };
                let Some(clause) = chosen_clause(plan, &here, cx).await? else { continue };

                let (action, matched) =
                    (&plan.clauses[clause].action, matched_row(plan, &held, &found, &here));
                if let Some(outcome) = writer.apply(action, matched, &here, cx).await? {
                    self.returned.push(outcome.chain(batch.values(row)));
                }
                if self.returned.is_pending() {
                    Box::pin(self.returned.compute(cx)).await?;
                }
                if self.returned.is_full() {
                    self.returned.store(node, cx).await?;
                }
            }
            if found.are_stored() || writer.is_spill_due(cx) {
                Box::pin(writer.end_portion(cx)).await?;
            }
        }
        writer.finish(cx).await
    }
}

/// The rows that a clause acts on, each with the number of that clause as its last column. Volatile conditions wait
/// for [`chosen_clause`].
pub(super) async fn choose_clauses(
    plan: &MergeNode,
    batch: Batch,
    cx: &mut Cx<'_>,
) -> ExecResult<Batch> {
    if plan.has_volatile_conditions {
        return Ok(batch);
    }

    let (mut rows, mut clauses) = (Vec::new(), BatchBuilder::new(&[SqlType::INT4]));
    for row in 0..batch.rows {
        cx.state.env().go_on(row)?;
        if let Some(clause) = acting_clause(plan, &BatchRow { batch: &batch, row }, cx).await? {
            rows.push(row as u32);
            clauses.push([Datum::Int4(clause as i32)]);
        }
    }

    let mut chosen = if rows.len() == batch.rows { batch } else { batch.gather(&rows) };
    chosen.columns.extend(clauses.finish().columns);
    Ok(chosen)
}

/// False if [`choose_clauses`] has given the row to another clause.
pub(super) fn may_act(plan: &MergeNode, clause: usize, batch: &Batch, row: usize) -> bool {
    plan.has_volatile_conditions
        || batch.get(batch.columns.len() - 1, row) == Datum::Int4(clause as i32)
}

async fn chosen_clause(
    plan: &MergeNode,
    here: &BatchRow<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<usize>> {
    if plan.has_volatile_conditions {
        return acting_clause(plan, here, cx).await;
    }
    match here.batch.get(here.batch.columns.len() - 1, here.row) {
        Datum::Int4(clause) => Ok(Some(clause as usize)),
        _ => mismatch(),
    }
}

/// The first clause that fits a row, unless that says DO NOTHING.
async fn acting_clause(
    plan: &MergeNode,
    here: &BatchRow<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<usize>> {
    let is_set = |slot: usize| !matches!(here.batch.get(slot, here.row), Datum::Null);
    let (has_source, has_target) = (plan.source_mark.is_none_or(is_set), is_set(plan.row_key));

    for (at, clause) in plan.clauses.iter().enumerate() {
        let fits = match &clause.condition {
            _ if !clause.is_for(has_source, has_target) => false,
            Some(condition) => cx.evaluate(|env| eval_condition(condition, here, env)).await?,
            None => true,
        };
        if fits {
            return Ok((!matches!(clause.action, MergeAction::Nothing)).then_some(at));
        }
    }
    Ok(None)
}

/// Stored rows by their keys, each behind the place of its table among the holders.
type HeldRows = BTreeMap<Key, (usize, Vec<Datum>)>;

/// The row of the target that a row of the join has.
fn matched_row(
    plan: &MergeNode,
    held: &HeldRows,
    found: &TargetRows<'_>,
    here: &BatchRow<'_>,
) -> Option<MatchedRow> {
    let key = here.batch.key_at(plan.row_key, here.row)?;
    let (table, old) = match held.get(&key) {
        Some(held) => held.clone(),
        None => (0, old_row(&plan.old, here.batch, here.row)),
    };
    Some(MatchedRow { previous: found.previous.get(&key).cloned(), key, old, table })
}

/// The input has the columns of the named table. Partitions and tables that inherit have their own, so their rows are
/// read again.
async fn held_rows(
    writer: &MergeWriter<'_>,
    batch: &Batch,
    cx: &mut Cx<'_>,
) -> ExecResult<HeldRows> {
    let (plan, mut out) = (writer.plan, HeldRows::new());
    let Some(spread) = &plan.spread else { return Ok(out) };
    let mut wanted: BTreeMap<usize, BTreeSet<Key>> = BTreeMap::new();
    for row in 0..batch.rows {
        if let Datum::Oid(table) = batch.get(spread.table_oid, row)
            && let Some(at) = writer.places.get(&table)
        {
            wanted.entry(*at).or_default().extend(batch.key_at(plan.row_key, row));
        }
    }

    for (at, keys) in wanted {
        let Some(holder) = spread.holders.get(at) else { return mismatch() };
        let keys: Vec<Key> = keys.into_iter().collect();
        for chunk in keys.chunks(BATCH_ROWS) {
            let reader = RowReader::new(&holder.target.table)?;
            let mut rows = cx.txn.get(chunk).await?;
            let columns = (&writer.tables[at].assigned[..], &plan.unread[..]);
            resolve_replaced(&holder.target, columns, &mut rows, cx.txn).await?;
            for (key, row) in chunk.iter().zip(rows) {
                if let Some(row) = row {
                    out.insert(key.clone(), (at, reader.read(&row)?));
                }
            }
        }
    }
    Ok(out)
}
