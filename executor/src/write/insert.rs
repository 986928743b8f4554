//! INSERT.

use super::inserter::Inserter;
use super::row::{check_policies, check_routed};
use super::triggers::{self, TriggerOp};
use super::{ENTRY_BYTES, ReturningRows, check_size, routed};
use crate::errors::ExecResult;
use crate::op::{Operator, Step, mismatch};
use crate::state::Cx;
use plan::batch::{Batch, row_count};
use plan::eval::{self, BatchRow};
use plan::physical::{Awaited, InsertNode, Op, PhysicalPlan};
use plan::routes::RoutesNode;
use types::Datum;

/// Batches that are written together. A row takes several times as much memory on its way as in a batch.
const PORTION_BATCHES: usize = 32;

/// A running INSERT.
pub(crate) struct InsertOp {
    input: Box<dyn Operator>,
    returned: Option<ReturningRows>,
}

impl InsertOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> InsertOp {
        InsertOp { input, returned: None }
    }
}

impl Step for InsertOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        tracing::trace!(target: "statement", "InsertOp::step");
        let Op::Insert(plan) = &node.op else { return mismatch() };
        if self.returned.is_none() {
            if plan.target.triggers.is_some() {
                triggers::before_statement(&plan.target, TriggerOp::INSERT, cx).await?;
                // As in PostgreSQL, these triggers run even if no row conflicts.
                if let Some(conflict) = plan.conflict.as_ref().filter(|c| c.update.is_some()) {
                    let assigned = conflict.assigned();
                    let trigger_op = TriggerOp::update(&assigned);
                    triggers::before_statement(&plan.target, trigger_op, cx).await?;
                }
            }

            // Functions that make a row may look for the rows before it.
            let mut returned = Vec::new();
            if cx.state.plan.row_by_row {
                let rows =
                    Rows::Made { plan, input: &mut self.input, batch: Batch::default(), at: 0 };
                returned
                    .extend(ReturningRows::new(&node.types, insert(plan, rows, cx).await?).batches);
            } else {
                let mut batches = gather(&mut self.input, plan, cx).await?.into_iter();
                let at_once = if goes_in_portions(plan, cx) { PORTION_BATCHES } else { usize::MAX };
                loop {
                    let portion: Vec<Batch> = batches.by_ref().take(at_once).collect();
                    let rows = Rows::Known(new_rows(plan, &portion, cx).await?.into_iter());
                    drop(portion);
                    let written = insert(plan, rows, cx).await?;
                    returned.extend(ReturningRows::new(&node.types, written).batches);
                    if batches.len() == 0 {
                        break;
                    }
                }
            }
            self.returned = Some(ReturningRows { batches: returned.into_iter() });
        }

        Ok(self.returned.as_mut().and_then(|r| r.batches.next()))
    }
}

/// Pulls all rows from the input. Too many of them fail now, if each is sure to be written.
async fn gather(
    input: &mut Box<dyn Operator>,
    plan: &InsertNode,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Batch>> {
    let (mut out, mut rows) = (Vec::new(), 0);
    while let Some(batch) = input.next(&plan.input, cx).await? {
        rows += batch.rows;
        if is_plain(plan) {
            check_size(rows * ENTRY_BYTES, cx)?;
        }
        if batch.rows > 0 {
            cx.state.charge(batch.memory())?;
            out.push(batch);
        }
    }
    Ok(out)
}

/// True if no trigger and no conflict has a say about the rows.
fn is_plain(plan: &InsertNode) -> bool {
    let target = &plan.target;
    let has_triggers = target.triggers.is_some() || target.seen_by.is_some();
    !has_triggers && plan.conflict.is_none() && plan.routes.is_none()
}

/// True if nothing could tell that some rows are written before the next ones are made.
fn goes_in_portions(plan: &InsertNode, cx: &Cx<'_>) -> bool {
    let reads_no_table =
        |awaited: &Awaited| matches!(awaited, Awaited::Call(function) if function.code.is_none());
    is_plain(plan) && cx.state.plan.awaited.iter().all(reads_no_table)
}

/// Writes rows, and returns those that were written.
async fn insert(plan: &InsertNode, rows: Rows<'_>, cx: &mut Cx<'_>) -> ExecResult<Vec<Vec<Datum>>> {
    let written: Vec<_> = match &plan.routes {
        None => {
            Inserter::of(plan).write_all(rows, cx).await?.into_iter().map(|(_, row)| row).collect()
        }
        Some(routes) => insert_routed(plan, routes, rows, cx).await?,
    };
    cx.state.affected += written.len() as u64;
    Ok(written)
}

/// Inserts rows of a partitioned table into its partitions.
async fn insert_routed(
    plan: &InsertNode,
    routes: &RoutesNode,
    mut rows: Rows<'_>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    // The partitions note what they write. Notes of an outer statement stay apart from these.
    let outer = std::mem::take(&mut cx.state.seen);
    let tells = (plan.tells_replaced, plan.tells_place);
    let mut written = Vec::new();
    while let Some(part) = rows.next_part(cx).await? {
        for row in &part {
            check_policies(&plan.target, &plan.target.policy_checks, row, cx).await?;
            check_routed(&plan.target, row, cx).await?;
        }
        let part = routed::insert(routes, part, tells, cx).await?;
        written.extend(part.into_iter().map(|(_, row)| row));
    }
    let seen = std::mem::replace(&mut cx.state.seen, outer);

    // Triggers for rows ran with the partitions, those for the statement are the table's own.
    if plan.target.triggers.is_some() {
        Inserter::of(plan).note_triggers(&seen.inserted, &seen.updated, cx).await?;
    }
    Ok(written)
}

// The rows that an INSERT writes, from its input.

/// The rows to insert.
pub(super) enum Rows<'a> {
    Known(std::vec::IntoIter<Vec<Datum>>),
    /// Each is made when those before it are inserted, as the functions that make it may look for them.
    Made {
        plan: &'a InsertNode,
        input: &'a mut Box<dyn Operator>,
        batch: Batch,
        at: usize,
    },
}

impl Rows<'_> {
    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Datum>>> {
        match self {
            Rows::Known(rows) => Ok(rows.next()),
            Rows::Made { plan, input, batch, at } => {
                while *at == batch.rows {
                    let Some(next) = input.next(&plan.input, cx).await? else { return Ok(None) };
                    (*batch, *at) = (next, 0);
                }
                *at += 1;
                new_row(plan, BatchRow { batch, row: *at - 1 }, cx).await.map(Some)
            }
        }
    }

    /// Those that can be written together.
    async fn next_part(&mut self, cx: &mut Cx<'_>) -> ExecResult<Option<Vec<Vec<Datum>>>> {
        match self {
            Rows::Known(rows) => {
                let all: Vec<Vec<Datum>> = rows.collect();
                Ok((!all.is_empty()).then_some(all))
            }
            // Functions that make the next row may have to see this one in the table.
            Rows::Made { .. } => Ok(self.next(cx).await?.map(|row| vec![row])),
        }
    }

    /// How many rows there are, if that is known.
    pub(super) fn count(&self) -> Option<usize> {
        match self {
            Rows::Known(rows) => Some(rows.len()),
            Rows::Made { .. } => None,
        }
    }
}

/// The values of a row to insert, by position.
async fn new_row(plan: &InsertNode, here: BatchRow<'_>, cx: &mut Cx<'_>) -> ExecResult<Vec<Datum>> {
    cx.evaluate(|env| eval::values(&plan.values, &here, env)).await
}

/// The values of the rows to insert, by position.
async fn new_rows(
    plan: &InsertNode,
    batches: &[Batch],
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Vec<Datum>>> {
    let mut out = Vec::with_capacity(row_count(batches));
    for batch in batches {
        for at in 0..batch.rows {
            cx.state.env().go_on(at)?;
            out.push(new_row(plan, BatchRow { batch, row: at }, cx).await?);
        }
    }
    Ok(out)
}
