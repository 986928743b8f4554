//! Sorting, whole or only the first rows.

use super::limit::bounds;
use super::{Operator, Step, build, mismatch};
use crate::errors::ExecResult;
use crate::spill::{Sorter, SorterOutput};
use crate::state::Cx;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan};

/// A running sort.
pub(super) struct SortOp {
    input: Box<dyn Operator>,
    sorted: Option<SorterOutput>,
    /// Rows that OFFSET still leaves out.
    skip: usize,
}

impl SortOp {
    pub(super) fn new(input: Box<dyn Operator>) -> SortOp {
        SortOp { input, sorted: None, skip: 0 }
    }
}

impl Step for SortOp {
    fn reset(&mut self) -> bool {
        (self.sorted, self.skip) = (None, 0);
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        if self.sorted.is_none() {
            self.sorted = Some(self.sort(node, cx).await?);
        }
        let Some(sorted) = &mut self.sorted else { return mismatch() };

        while let Some(batch) = sorted.next(&node.types, cx.state).await? {
            let skipped = self.skip.min(batch.rows);
            self.skip -= skipped;
            if skipped < batch.rows {
                return Ok(Some(if skipped == 0 { batch } else { batch.slice_from(skipped) }));
            }
            cx.state.pause().await?;
        }
        Ok(None)
    }
}

impl SortOp {
    /// Sorts everything.
    async fn sort(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<SorterOutput> {
        let Op::Sort { input, keys, limit, .. } = &node.op else { return mismatch() };

        // With the limit known, the sort keeps only the first rows.
        let bounds = match limit {
            None => None,
            Some(exprs) => Some(cx.evaluate(|env| bounds(exprs, env)).await?),
        };
        let wanted = bounds.and_then(|bounds| bounds.wanted());
        let new_sorter =
            || Sorter::new(node.types.clone(), keys.clone(), wanted.map(|n| n as usize));
        let mut sorter = new_sorter();

        // LIMIT 0 reads no row.
        if bounds.is_some_and(|bounds| bounds.take == Some(0)) {
            return sorter.finish(Some(node.id), cx.state).await;
        }

        let (outer, memory) = (std::mem::take(&mut cx.state.search_round), cx.state.memory_mark());
        loop {
            while let Some(batch) = self.input.next(input, cx).await? {
                cx.state.search_round.count(&batch, keys.first().map(|key| key.slot));
                sorter.push(batch, cx.state).await?;
            }

            // A search for the nearest rows has to be wider if too few of them get here.
            let Some(round) = cx.state.search_round.next() else { break };
            (cx.state.search_round, self.input, sorter) = (round, build(input), new_sorter());
            cx.state.memory_reset(memory);
        }
        cx.state.search_round = outer;

        let mut sorted = sorter.finish(Some(node.id), cx.state).await?;
        self.skip = sorted.skip(bounds.map_or(0, |bounds| bounds.skip as usize));
        Ok(sorted)
    }
}
