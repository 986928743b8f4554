//! A hash join for each batch of left rows, whose right side runs anew and reads only the rows with their keys.

use super::HashJoinOp;
use crate::errors::ExecResult;
use crate::op::{Operator, Step, build, mismatch};
use crate::state::{Cx, State};
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::eval_batch;
use plan::eval::values::flat_array;
use plan::physical::{HashJoin, Op, PhysicalPlan};
use types::SqlResult;

/// A running batched join.
pub(crate) struct BatchedJoinOp {
    left: Box<dyn Operator>,
    /// Left rows that were read and not joined yet.
    rest: Option<Batch>,
    current: Option<HashJoinOp>,
    /// Bytes that it has charged.
    held: usize,
}

/// Gives one batch.
struct Given(Option<Batch>);

impl Step for Given {
    async fn step(&mut self, _: &PhysicalPlan, _: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        Ok(self.0.take())
    }
}

impl BatchedJoinOp {
    pub(crate) fn new(left: Box<dyn Operator>) -> BatchedJoinOp {
        BatchedJoinOp { left, rest: None, current: None, held: 0 }
    }
}

impl Step for BatchedJoinOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::HashJoin(plan) = &node.op else { return mismatch() };
        loop {
            if let Some(current) = &mut self.current {
                let before = cx.state.memory_mark();
                let joined = current.next(node, cx).await?;
                self.held = (self.held + cx.state.memory_mark()).saturating_sub(before);
                if joined.is_some() {
                    return Ok(joined);
                }
                self.current = None;
                cx.state.release(std::mem::take(&mut self.held));
            }

            let mut batch = match self.rest.take() {
                Some(rest) => rest,
                None => match self.left.next(&plan.left, cx).await? {
                    Some(batch) if batch.rows == 0 => continue,
                    Some(batch) => batch,
                    None => return Ok(None),
                },
            };

            // The values of several keys multiply.
            let most = (BATCH_ROWS as f64).powf(1.0 / plan.batch_keys.len() as f64) as usize;
            if batch.rows > most {
                self.rest = Some(batch.slice_from(most));
                batch = batch.slice(0, most);
            }
            hand_in(plan, &batch, cx.state)?;
            self.current = Some(HashJoinOp::new(Box::new(Given(Some(batch))), build(&plan.right)));
        }
    }
}

/// Puts the keys of left rows where the right side finds them.
fn hand_in(plan: &HashJoin, left: &Batch, state: &mut State) -> SqlResult<()> {
    for (outer, at) in &plan.batch_keys {
        let key = &plan.left_keys[*at];
        let column = eval_batch(key, left, &state.env())?;
        let values = (0..left.rows).filter(|row| !column.is_null(*row)).map(|row| column.get(row));
        state.outer[*outer] = flat_array(types::base_oid(key.ty.oid), values.collect());
    }
    Ok(())
}
