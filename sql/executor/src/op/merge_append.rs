//! UNION ALL of sorted inputs, in their order.

use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::sort::key;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::physical::{Op, PhysicalPlan, SortSlot};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use types::SqlResult;

/// A running merge.
pub(super) struct MergeAppendOp {
    inputs: Vec<Box<dyn Operator>>,
    /// The batch at hand of each input.
    batches: Vec<Batch>,
    /// The next row of each batch: its key, the input, and the row.
    heads: BinaryHeap<Reverse<(Vec<u8>, usize, usize)>>,
    /// Inputs whose batches are used up. They are read only when more rows are asked for.
    drained: Vec<usize>,
}

impl MergeAppendOp {
    pub(super) fn new(inputs: Vec<Box<dyn Operator>>) -> MergeAppendOp {
        let (batches, drained) =
            (vec![Batch::default(); inputs.len()], (0..inputs.len()).rev().collect());
        MergeAppendOp { inputs, batches, heads: BinaryHeap::new(), drained }
    }

    fn offer(&mut self, input: usize, row: usize, order: &[SortSlot]) -> SqlResult<()> {
        if row == self.batches[input].rows {
            self.drained.push(input);
            return Ok(());
        }
        let mut key = Vec::new();
        key::put_row(&self.batches[input], row, order, &mut key)?;
        self.heads.push(Reverse((key, input, row)));
        Ok(())
    }
}

impl Step for MergeAppendOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Append { inputs, order, .. } = &node.op else { return mismatch() };
        while let Some(input) = self.drained.pop() {
            cx.state.release(std::mem::take(&mut self.batches[input]).memory());
            if let Some(batch) = self.inputs[input].next(&inputs[input], cx).await? {
                cx.state.charge(batch.memory())?;
                self.batches[input] = batch;
                self.offer(input, 0, order)?;
            }
        }

        let mut out = BatchBuilder::new(&node.types);
        while self.drained.is_empty() && out.rows() < BATCH_ROWS {
            let Some(Reverse((_, input, row))) = self.heads.pop() else { break };
            out.push(self.batches[input].values(row));
            self.offer(input, row + 1, order)?;
        }
        Ok((out.rows() > 0).then(|| out.finish()))
    }
}
