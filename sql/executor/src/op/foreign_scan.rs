//! Rows of a table on another server, which the session fetches from a cursor.

use super::{Step, mismatch};
use crate::errors::ExecResult;
use crate::host::{ForeignCursor, RemoteOperands};
use crate::state::Cx;
use plan::batch::{Batch, BatchBuilder};
use plan::eval::{Env, eval_scalar};
use plan::physical::{Op, PhysicalPlan, RemoteCondition};
use types::{Datum, SqlResult};

#[derive(Default)]
pub(super) struct ForeignScanOp {
    cursor: Option<Box<dyn ForeignCursor>>,
}

impl Step for ForeignScanOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::ForeignScan(scan) = &node.op else { return mismatch() };
        let cursor = match &mut self.cursor {
            Some(cursor) => cursor,
            none => {
                let all = |env: &Env<'_>| -> SqlResult<Vec<RemoteOperands>> {
                    scan.conditions.iter().map(|condition| operands(condition, env)).collect()
                };
                let (operands, host) = (cx.evaluate(all).await?, cx.state.host.clone());
                none.insert(host.open_foreign(scan, &operands).await?)
            }
        };

        let rows = cursor.fetch(&cx.state.settings).await?;
        if rows.is_empty() {
            return Ok(None);
        }
        let mut out = BatchBuilder::new(&node.types);
        rows.into_iter().for_each(|row| out.push(row));
        Ok(Some(out.finish()))
    }
}

fn operands(condition: &RemoteCondition, env: &Env<'_>) -> SqlResult<RemoteOperands> {
    let mut out = Vec::with_capacity(condition.values.len());
    for expr in &condition.values {
        match eval_scalar(expr, env)? {
            Datum::Array(array) if condition.is_array => {
                out.extend(array.values.iter().map(|value| (value.clone(), array.element_oid)));
            }
            value => out.push((value, expr.ty.oid)),
        }
    }
    Ok(out)
}
