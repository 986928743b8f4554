//! INSERT.

use super::inserter::Inserter;
use super::row::{check_policies, check_routed};
use super::triggers::{self, TriggerOp};
use super::{ENTRY_BYTES, ReturningRows, check_size, routed, spilling};
use crate::errors::ExecResult;
use crate::op::{Operator, Step, mismatch};
use crate::spill::Store;
use crate::state::Cx;
use functions::Volatility;
use plan::batch::{Batch, row_count};
use plan::eval::{self, BatchRow};
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, InsertNode, Op, PhysicalPlan, WriteTarget};
use plan::routes::{LeafNode, RoutesNode};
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
                let (batches, rest) = gather(&mut self.input, plan, cx).await?;
                let at_once = if goes_in_portions(plan, cx) { PORTION_BATCHES } else { usize::MAX };
                let mut batches = batches.into_iter();
                loop {
                    let portion: Vec<Batch> = batches.by_ref().take(at_once).collect();
                    returned.extend(insert_portion(node, plan, portion, cx).await?.batches);
                    if batches.len() == 0 {
                        break;
                    }
                }
                if let Some(rest) = rest {
                    returned.extend(Box::pin(insert_stored(node, plan, *rest, cx)).await?);
                }
            }
            self.returned = Some(ReturningRows { batches: returned.into_iter() });
        }

        Ok(self.returned.as_mut().and_then(|r| r.batches.next()))
    }
}

/// Pulls all rows from the input. Too many of them fail now, if each is sure to be written; unless the transaction can
/// spill: then they are the second answer.
async fn gather(
    input: &mut Box<dyn Operator>,
    plan: &InsertNode,
    cx: &mut Cx<'_>,
) -> ExecResult<(Vec<Batch>, Option<Box<Store>>)> {
    let (mut out, mut rows, mut bytes) = (Vec::new(), 0, 0);
    while let Some(batch) = input.next(&plan.input, cx).await? {
        rows += batch.rows;
        if is_plain(plan) {
            check_size(rows * ENTRY_BYTES, cx)?;
        }
        if batch.rows > 0 {
            bytes += batch.memory();
            cx.state.charge(batch.memory())?;
            out.push(batch);
        }

        if spilling::is_large(bytes + rows * ENTRY_BYTES, cx) && is_plain(plan) {
            cx.state.release(bytes);
            return Ok((Vec::new(), Some(Box::new(Box::pin(store(out, input, plan, cx)).await?))));
        }
    }
    Ok((out, None))
}

/// Keeps the first rows and all others, in a file if need be.
async fn store(
    first: Vec<Batch>,
    input: &mut Box<dyn Operator>,
    plan: &InsertNode,
    cx: &mut Cx<'_>,
) -> ExecResult<Store> {
    let mut store = Store::default();
    for batch in first {
        store.push(batch, cx.state).await?;
    }
    while let Some(batch) = input.next(&plan.input, cx).await? {
        store.push(batch, cx.state).await?;
    }
    Ok(store)
}

async fn insert_stored(
    node: &PhysicalPlan,
    plan: &InsertNode,
    mut store: Store,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Batch>> {
    let (mut returned, mut next) = (Vec::new(), 0);
    while let Some(batch) = store.get(next).await? {
        returned.extend(insert_portion(node, plan, vec![batch], cx).await?.batches);
        cx.state.pause().await?;
        next += 1;
    }
    store.clear(cx.state);
    Ok(returned)
}

/// Makes rows and writes them.
async fn insert_portion(
    node: &PhysicalPlan,
    plan: &InsertNode,
    portion: Vec<Batch>,
    cx: &mut Cx<'_>,
) -> ExecResult<ReturningRows> {
    let rows = Rows::Known(new_rows(plan, &portion, cx).await?.into_iter());
    drop(portion);

    // Before the rows, so that the last ones stay in the buffer: a small statement spills nothing.
    if spilling::is_due(0, cx) && is_plain(plan) {
        Box::pin(spilling::spill(cx)).await?;
    }
    Ok(ReturningRows::new(&node.types, insert(plan, rows, cx).await?))
}

/// True if no trigger and no conflict has a say about the rows.
fn is_plain(plan: &InsertNode) -> bool {
    let has_triggers = |target: &WriteTarget| target.triggers.is_some() || target.seen_by.is_some();
    let mut leaves = plan.routes.iter().flat_map(|routes| &routes.leaves);
    let has_say = |leaf: &LeafNode| has_triggers(&leaf.target) || leaf.conflict.is_some();
    !has_triggers(&plan.target) && plan.conflict.is_none() && !leaves.any(has_say)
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
    if here.batch.columns.is_empty() {
        return single_row(plan, &[], cx).await;
    }
    cx.evaluate(|env| eval::values(&plan.values, &here, env)).await
}

/// The same for the one row of VALUES.
pub(super) async fn single_row(
    plan: &InsertNode,
    input: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Datum>> {
    if cx.state.plan.awaited.is_empty() {
        return cx.evaluate(|env| eval::values(&plan.values, input, env)).await;
    }

    // PostgreSQL computes constants and parameters as it plans, so a bad one fails before a sequence is drawn from.
    let is_computed = |part: &Expr| match &part.kind {
        ExprKind::Call(callee, _) => callee.volatility() != Volatility::Immutable,
        kind => !matches!(kind, ExprKind::Const(_) | ExprKind::Param(_) | ExprKind::Cast { .. }),
    };
    let mut row = vec![Datum::Null; plan.values.len()];
    for is_late in [false, true] {
        cx.evaluate(|env| {
            for (value, expr) in row.iter_mut().zip(&plan.values) {
                if expr.any(&is_computed) == is_late {
                    *value = eval::eval_row(expr, input, env)?;
                }
            }
            Ok(())
        })
        .await?;
    }
    Ok(row)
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
