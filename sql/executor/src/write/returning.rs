//! The rows that a write gives back once it is done.

use crate::errors::ExecResult;
use crate::reuse;
use crate::spill::Store;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::physical::PhysicalPlan;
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
}

impl ReturningRows {
    pub(super) fn begin(&mut self, write: &PhysicalPlan) {
        self.width = write.types.len();
    }

    /// False if the values of rows do not matter.
    pub(super) fn has_columns(&self) -> bool {
        self.width > 0
    }

    pub(super) fn push(&mut self, row: impl IntoIterator<Item = Datum>) {
        self.rows += 1;
        self.values.extend(row.into_iter().take(self.width));
        debug_assert_eq!(self.values.len(), self.rows * self.width);
    }

    /// True when [`ReturningRows::store`] should be called.
    pub(super) fn is_full(&self) -> bool {
        self.rows >= BATCH_ROWS && self.has_columns()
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
        if !self.has_columns() {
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
        (self.rows, self.stored) = (0, None);
        reuse::clear(&mut self.values);
    }
}
