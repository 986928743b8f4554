//! INSERT.

use super::defaults::{expect_values, is_computed, value_of};
use super::inherited_write::InheritedRows;
use super::inserter::Inserter;
use super::row_writer::{Destination, RowWriter};
use super::{ENTRY_BYTES, check_size, has_triggers_before_rows, spilling};
use crate::errors::ExecResult;
use crate::op::{Operator, Step, mismatch};
use crate::reuse;
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::Batch;
use plan::eval::{BatchRow, eval_row};
use plan::expr::Expr;
use plan::physical::{InsertNode, Op, PhysicalPlan};
use plan::routes::LeafNode;
use std::mem::take;
use types::Datum;

/// A running INSERT.
pub(crate) struct InsertOp {
    input: Box<dyn Operator>,
    /// The whole input, unless it is large.
    batches: Vec<Batch>,
    writer: RowWriter,
    /// The positions of the values, in the order in which they are computed.
    order: Vec<usize>,
    is_written: bool,
}

impl Step for InsertOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Insert(plan) = &node.op else { return mismatch() };
        if !self.is_written {
            tracing::trace!(target: "statement", "InsertOp::step");
            let outer = begin_statement(plan, cx).await?;
            spilling::track_upsert(node, cx);
            self.writer.output.returned.begin(node, cx);
            self.write_input(node, plan, cx).await?;
            end_statement(&mut self.writer, plan, outer, cx).await?;
            self.is_written = true;
        }
        self.writer.output.returned.next(node, cx).await
    }

    fn reset(&mut self) -> bool {
        take(&mut self.is_written) && {
            reuse::clear(&mut self.batches);
            self.writer.reset();
            self.input.reset()
        }
    }
}

/// Runs the triggers BEFORE the statement. Partitions will tell what they write; what an outer write was told is the
/// answer, and stays apart until [`end_statement`].
pub(super) async fn begin_statement(
    plan: &InsertNode,
    cx: &mut Cx<'_>,
) -> ExecResult<InheritedRows> {
    if plan.target.triggers.is_some() {
        Inserter::of(plan).before_statement(cx).await?;
    }
    Ok(std::mem::replace(&mut cx.state.seen, InheritedRows::new(&plan.target)))
}

pub(super) async fn end_statement(
    writer: &mut RowWriter,
    plan: &InsertNode,
    outer: InheritedRows,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    writer.finish(&Destination::of(plan), cx).await?;
    cx.state.affected += writer.output.count;

    // Triggers for rows ran with the partitions, those for the statement are the table's own.
    let seen = std::mem::replace(&mut cx.state.seen, outer);
    if plan.routes.is_some() && plan.target.triggers.is_some() {
        Inserter::of(plan).note_triggers(&seen.inserted, &seen.updated, cx).await?;
    }
    Ok(())
}

impl InsertOp {
    pub(crate) fn new(input: Box<dyn Operator>) -> InsertOp {
        let (batches, order) = (Vec::new(), Vec::new());
        InsertOp { input, batches, writer: RowWriter::default(), order, is_written: false }
    }

    async fn write_input(
        &mut self,
        node: &PhysicalPlan,
        plan: &InsertNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Functions that make a row may look for the rows before it, and a single row waits for no others.
        if cx.state.plan.row_by_row || matches!(plan.input.op, Op::Unit) {
            self.writer.expected = Some(1);
            while let Some(batch) = self.input.next(&plan.input, cx).await? {
                self.write_batch(node, plan, batch, cx).await?;
            }
            return Ok(());
        }

        if let Some(mut store) = self.gather(plan, cx).await? {
            self.writer.expected = None;
            expect_rows(plan, &plan.values, (0..store.len()).map(|at| store.rows(at)).sum(), cx);
            if !writes_every_row(plan) {
                spilling::track_writes(cx);
            }
            for at in 0..store.len() {
                let Some(batch) = Box::pin(store.get(at)).await? else { return mismatch() };
                self.write_batch(node, plan, batch, cx).await?;
            }
            store.clear(cx.state);
        }
        for at in 0..self.batches.len() {
            let batch = take(&mut self.batches[at]);
            cx.state.release(batch.memory());
            self.write_batch(node, plan, batch, cx).await?;
        }
        Ok(())
    }

    /// Pulls all rows from the input. Too many of them fail now, if each is sure to be written; unless the transaction
    /// can spill: then they are the answer.
    async fn gather(
        &mut self,
        plan: &InsertNode,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Box<Store>>> {
        let (mut rows, mut bytes) = (0, 0);
        while let Some(batch) = self.input.next(&plan.input, cx).await? {
            rows += batch.rows;
            bytes += batch.memory();
            cx.state.charge(batch.memory())?;
            self.batches.push(batch);

            if cx.txn.wants_spill(bytes + rows * ENTRY_BYTES) {
                cx.state.release(bytes);
                return Box::pin(self.store(plan, cx)).await.map(Some);
            }
            if writes_every_row(plan) {
                check_size(rows * ENTRY_BYTES, cx)?;
            }
        }
        self.writer.expected = Some(rows as u64);
        if rows > 1 {
            expect_rows(plan, &plan.values, rows, cx);
        }
        Ok(None)
    }

    /// Keeps the first rows and all others, in a file if need be.
    async fn store(&mut self, plan: &InsertNode, cx: &mut Cx<'_>) -> ExecResult<Box<Store>> {
        let mut store = Box::new(Store::of_write());
        for batch in take(&mut self.batches) {
            store.push(batch, cx.state).await?;
        }
        while let Some(batch) = self.input.next(&plan.input, cx).await? {
            store.push(batch, cx.state).await?;
        }
        Ok(store)
    }

    async fn write_batch(
        &mut self,
        node: &PhysicalPlan,
        plan: &InsertNode,
        batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let to = Destination::of(plan);
        for row in 0..batch.rows {
            // Before a row, so that the last ones stay in the buffer: a small statement spills nothing.
            if self.writer.is_full() || spilling::is_due(self.writer.pending_bytes(), cx) {
                Box::pin(self.end_portion(&to, cx)).await?;
            }
            if self.writer.output.returned.is_full() {
                self.writer.output.returned.store(node, cx).await?;
            }

            self.make_row(plan, BatchRow { batch: &batch, row }, cx).await?;
            self.writer.write(&to, cx).await?;
            if self.writer.output.returned.is_pending() {
                Box::pin(self.writer.output.returned.compute(cx)).await?;
            }
        }
        cx.state.pool.recycle(batch);
        Ok(())
    }

    async fn end_portion(&mut self, to: &Destination<'_>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let is_due = spilling::is_due(self.writer.pending_bytes(), cx);
        self.writer.flush(to, cx).await?;
        if is_due {
            spilling::spill(cx).await?;
        }
        cx.state.pause().await
    }

    /// Gives the writer the values of a row, by position.
    async fn make_row(
        &mut self,
        plan: &InsertNode,
        here: BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let row = &mut self.writer.row;
        row.clear();
        row.reserve(plan.values.len());
        if cx.state.plan.awaited.is_empty() {
            let env = cx.state.env();
            for expr in &plan.values {
                row.push(eval_row(expr, &here, &env)?);
            }
            return Ok(());
        }

        // PostgreSQL computes constants and parameters as it plans, so a bad one fails before a sequence is drawn from.
        if self.order.is_empty() {
            self.order.extend(0..plan.values.len());
            self.order.sort_by_key(|at| is_computed(&plan.values[*at]));
        }
        let whole = cx.state.plan.clone();
        row.resize(plan.values.len(), Datum::Null);
        for at in &self.order {
            row[*at] = value_of(&whole, &plan.values[*at], &here, cx).await?;
        }
        Ok(())
    }
}

/// Announces the sequence values of so many rows, unless a trigger runs between them: what it reads would make them expire.
pub(super) fn expect_rows<'a>(
    plan: &InsertNode,
    values: impl IntoIterator<Item = &'a Expr>,
    rows: usize,
    cx: &Cx<'_>,
) {
    let leaves = plan.routes.iter().flat_map(|routes| &routes.samples).map(|leaf| &leaf.target);
    if !leaves.chain([&plan.target]).any(|target| has_triggers_before_rows(target)) {
        expect_values(values, rows, cx);
    }
}

/// True if no trigger and no conflict may leave rows out.
fn writes_every_row(plan: &InsertNode) -> bool {
    let mut leaves = plan.routes.iter().flat_map(|routes| &routes.samples);
    let has_say = |leaf: &LeafNode| leaf.target.triggers.is_some() || leaf.conflict.is_some();
    plan.target.triggers.is_none() && plan.conflict.is_none() && !leaves.any(has_say)
}
