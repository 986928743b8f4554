//! Operators without much state: constants, filter, projection, append.

use super::portions::Portions;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::one_time::Rest;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::eval_scalars;
use plan::physical::{Op, PhysicalPlan};
use std::slice::from_ref;

/// One row, no row, or VALUES.
#[derive(Default)]
pub(super) struct ValuesOp {
    /// Rows given so far.
    given: usize,
}

impl Step for ValuesOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let batch = match &node.op {
            // SELECT without FROM has one row.
            Op::Unit if self.given == 0 => Batch::unit(),
            Op::Unit | Op::Empty => return Ok(None),
            Op::Values { rows } => {
                let mut builder = BatchBuilder::new(&node.types);

                // A function in a later row may see what the earlier rows have done.
                let most = if cx.state.plan.row_by_row || cx.state.is_paced(node.id) {
                    1
                } else {
                    BATCH_ROWS
                };
                for row in rows.iter().skip(self.given).take(most) {
                    builder.push(cx.evaluate(|env| eval_scalars(row, env)).await?);
                }
                builder.finish()
            }
            _ => return mismatch(),
        };

        self.given += batch.rows;
        Ok((batch.rows > 0).then_some(batch))
    }
}

/// Rows that satisfy a condition.
pub(super) struct FilterOp {
    pub input: Portions,
    /// What is left to check for each row.
    pub rest: Option<Rest>,
}

impl Step for FilterOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Filter { input, predicate } = &node.op else { return mismatch() };

        if self.rest.is_none() {
            self.rest = Some(cx.rest_of(predicate).await?);
        }
        let predicate = match &self.rest {
            // No row can pass, so there is no need to read any.
            Some(Rest::Never) => return Ok(None),
            Some(Rest::Part(rest)) => rest,
            _ => predicate,
        };
        while let Some(batch) = self.input.next(node, input, from_ref(predicate), cx).await? {
            let batch = cx.filtered(predicate, batch).await?;
            self.input.adapt(cx.state);
            if batch.rows > 0 {
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }
}

/// Computed columns.
pub(super) struct ProjectOp {
    pub input: Portions,
}

impl Step for ProjectOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Project { input, exprs } = &node.op else { return mismatch() };
        let Some(batch) = self.input.next(node, input, exprs, cx).await? else { return Ok(None) };
        let columns = cx.columns(exprs, &batch).await?;
        self.input.adapt(cx.state);
        Ok(Some(Batch::new(columns, batch.rows)))
    }
}

/// One input after the other.
pub(super) struct AppendOp {
    pub inputs: Vec<Box<dyn Operator>>,
    pub at: usize,
}

impl Step for AppendOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Append { inputs, .. } = &node.op else { return mismatch() };
        while let (Some(operator), Some(input)) =
            (self.inputs.get_mut(self.at), inputs.get(self.at))
        {
            if let Some(batch) = operator.next(input, cx).await? {
                return Ok(Some(batch));
            }
            self.at += 1;
        }
        Ok(None)
    }
}
