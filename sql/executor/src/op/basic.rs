//! Operators without much state: constants, filter, projection, append.

use super::portions::Portions;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::one_time::Rest;
use crate::state::Cx;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::{Env, eval_scalar, eval_scalars};
use plan::physical::{Op, PhysicalPlan, prunable};
use std::slice::from_ref;
use types::{Datum, SqlResult};

/// No rows, and no memory.
pub(super) struct EndedOp;

impl Step for EndedOp {
    async fn step(&mut self, _: &PhysicalPlan, _: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        Ok(None)
    }
}

/// One row, no row, or VALUES.
#[derive(Default)]
pub(super) struct ValuesOp {
    /// Rows given so far.
    given: usize,
    row: Vec<Datum>,
}

impl Step for ValuesOp {
    fn reset(&mut self) -> bool {
        self.given = 0;
        crate::reuse::clear(&mut self.row);
        true
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let batch = match &node.op {
            // SELECT without FROM has one row.
            Op::Unit if self.given == 0 => Batch::unit(),
            Op::Unit | Op::Empty => return Ok(None),
            Op::Values { rows } if self.given >= rows.len() => return Ok(None),
            Op::Values { rows } if rows.len() == 1 => {
                let fill = |env: &Env<'_>| -> SqlResult<()> {
                    self.row.clear();
                    for expr in &rows[0] {
                        self.row.push(eval_scalar(expr, env)?);
                    }
                    Ok(())
                };
                cx.evaluate(fill).await?;
                cx.state.pool.of_row(&node.types, self.row.drain(..))
            }
            Op::Values { rows } => {
                let mut builder = BatchBuilder::new(&node.types);

                // A function in a later row may see what the earlier rows have done.
                let most = if cx.state.plan.row_by_row
                    || cx.state.is_paced(node.id)
                    || cx.state.gives_rows_before_error
                {
                    1
                } else {
                    BATCH_ROWS
                };
                if !cx.state.is_paced(node.id) && self.given.is_multiple_of(BATCH_ROWS) {
                    crate::write::expect_values(
                        rows.iter().skip(self.given).take(BATCH_ROWS).flatten(),
                        1,
                        cx,
                    );
                }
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
    fn reset(&mut self) -> bool {
        self.rest = None;
        self.input.reset()
    }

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
            let batch = match cx.filtered(predicate, batch).await {
                Err(_) if self.input.repeat_singly() => continue,
                filtered => filtered?,
            };
            self.input.adapt(cx.state);
            if batch.rows > 0 {
                return Ok(Some(batch));
            }
            cx.state.pool.recycle(batch);
        }
        Ok(None)
    }
}

/// Computed columns.
pub(super) struct ProjectOp {
    pub input: Portions,
}

impl Step for ProjectOp {
    fn reset(&mut self) -> bool {
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Project { input, exprs } = &node.op else { return mismatch() };
        while let Some(batch) = self.input.next(node, input, exprs, cx).await? {
            if batch.rows > 1 {
                crate::write::expect_values(exprs, batch.rows, cx);
            }
            let columns = match cx.columns(exprs, &batch).await {
                Err(_) if self.input.repeat_singly() => continue,
                columns => columns?,
            };
            self.input.adapt(cx.state);
            let out = Batch::new(columns, batch.rows);
            cx.state.pool.recycle(batch);
            return Ok(Some(out));
        }
        Ok(None)
    }
}

/// One input after the other.
pub(super) struct AppendOp {
    pub inputs: Vec<Box<dyn Operator>>,
    pub at: usize,
    /// The input at hand has given rows.
    pub has_begun: bool,
}

impl Step for AppendOp {
    fn reset(&mut self) -> bool {
        (self.at, self.has_begun) = (0, false);
        self.inputs.iter_mut().all(|input| input.reset())
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Append { inputs, partitions, .. } = &node.op else { return mismatch() };
        loop {
            if !self.has_begun {
                self.at = partitions.next_input(inputs, self.at, &cx.state.env());
            }
            let (Some(operator), Some(input)) = (self.inputs.get_mut(self.at), inputs.get(self.at))
            else {
                return Ok(None);
            };

            // After an error the scan decides for itself.
            let is_pruned = match prunable(input).filter(|_| !self.has_begun) {
                Some(scan) => matches!(cx.evaluate(|env| scan.is_pruned(env)).await, Ok(true)),
                None => false,
            };
            if !is_pruned && let Some(batch) = operator.next(input, cx).await? {
                self.has_begun = true;
                return Ok(Some(batch));
            }
            (self.at, self.has_begun) = (self.at + 1, false);
        }
    }
}
