//! The rows that a write gives back once it is done.

use crate::errors::ExecResult;
use crate::reuse;
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval;
use plan::physical::{PhysicalPlan, RowReturning};
use std::sync::Arc;
use types::Datum;

/// Rows without columns are only counted. Others go to a file if they are many.
#[derive(Default)]
pub(super) struct ReturningRows {
    width: usize,
    /// The latest rows, and their values one after the other.
    rows: usize,
    values: Vec<Datum>,
    /// The earlier ones, and the number of the batch that is given next.
    stored: Option<Box<(Store, usize)>>,
    computed: Option<Box<Computed>>,
}

/// For a write that computes its RETURNING itself: the written rows that are still to pass it.
struct Computed {
    plan: Arc<RowReturning>,
    pending: Vec<Vec<Datum>>,
}

impl ReturningRows {
    pub(super) fn begin(&mut self, write: &PhysicalPlan, cx: &Cx<'_>) {
        self.width = write.types.len();
        let plan = cx.state.plan.returning.get(&write.id).cloned();
        self.computed = plan.map(|plan| Box::new(Computed { plan, pending: Vec::new() }));
    }

    /// False if the values of rows do not matter.
    pub(super) fn has_columns(&self) -> bool {
        self.width > 0 || self.computed.is_some()
    }

    pub(super) fn push(&mut self, row: impl IntoIterator<Item = Datum>) {
        if let Some(Computed { plan, pending }) = self.computed.as_deref_mut() {
            return pending.push(row.into_iter().take(plan.width).collect());
        }
        self.rows += 1;
        self.values.extend(row.into_iter().take(self.width));
        debug_assert_eq!(self.values.len(), self.rows * self.width);
    }

    /// True if the write computes its RETURNING itself.
    pub(super) fn is_computed(&self) -> bool {
        self.computed.is_some()
    }

    /// True when [`ReturningRows::compute`] should be called, before the next row is made.
    pub(super) fn is_pending(&self) -> bool {
        self.computed.as_ref().is_some_and(|own| !own.pending.is_empty())
    }

    pub(super) async fn compute(&mut self, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(Computed { plan, pending }) = self.computed.as_deref_mut() else { return Ok(()) };
        for mut row in std::mem::take(pending) {
            for exprs in &plan.projections {
                row = cx.evaluate(|env| eval::values(exprs, &row[..], env)).await?;
            }
            self.rows += 1;
            self.values.append(&mut row);
        }
        Ok(())
    }

    /// True when [`ReturningRows::store`] should be called.
    pub(super) fn is_full(&self) -> bool {
        self.rows >= BATCH_ROWS && self.width > 0
    }

    pub(super) async fn store(&mut self, write: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<()> {
        for batch in self.take_batch(write, cx).parts() {
            Box::pin(self.stored.get_or_insert_default().0.push(batch, cx.state)).await?;
        }
        Ok(())
    }

    pub(super) async fn next(
        &mut self,
        write: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        if self.is_pending() {
            Box::pin(self.compute(cx)).await?;
        }
        if self.is_full() {
            self.store(write, cx).await?;
        }
        if let Some((store, next)) = self.stored.as_deref_mut() {
            if let Some(batch) = Box::pin(store.get(*next)).await? {
                *next += 1;
                return Ok(Some(batch));
            }
            store.clear(cx.state);
            self.stored = None;
        }

        let plan = &cx.state.plan;
        let is_unread =
            write.id == plan.root.id && plan.output.is_empty() && plan.explain.is_none();
        Ok((self.rows > 0 && !is_unread).then(|| self.take_batch(write, cx)))
    }

    fn take_batch(&mut self, write: &PhysicalPlan, cx: &mut Cx<'_>) -> Batch {
        // RETURNING may read no column, and still gives a row for each.
        if self.width == 0 {
            let rows = self.rows.min(BATCH_ROWS);
            self.rows -= rows;
            return Batch::new(Vec::new(), rows);
        }

        let (rows, mut values) = (std::mem::take(&mut self.rows), self.values.drain(..));
        if rows == 1 {
            return cx.state.pool.of_row(&write.types, values);
        }
        let mut builder = BatchBuilder::new(&write.types);
        for _ in 0..rows {
            builder.push(values.by_ref().take(self.width));
        }
        builder.finish()
    }

    pub(super) fn reset(&mut self) {
        (self.rows, self.stored, self.computed) = (0, None, None);
        reuse::clear(&mut self.values);
    }
}
