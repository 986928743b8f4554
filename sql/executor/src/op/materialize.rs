//! Rows that are kept for all runs of the plan around them.

use super::{Step, mismatch};
use crate::errors::ExecResult;
use crate::state::Cx;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan};

/// One reading of the rows.
#[derive(Default)]
pub(super) struct MaterializeOp {
    at: usize,
}

impl Step for MaterializeOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Materialize { input } = &node.op else { return mismatch() };
        self.at += 1;
        cx.steady_batch(node.id, input, self.at - 1).await
    }
}
