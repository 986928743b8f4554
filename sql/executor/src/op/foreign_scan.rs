//! Rows of a table on another server, which the session fetches from a cursor.

use super::limit::bounds;
use super::{Step, mismatch};
use crate::errors::ExecResult;
use crate::host::{ForeignCursor, RemoteOperands, RemoteValues};
use crate::state::Cx;
use plan::batch::{Batch, BatchBuilder};
use plan::eval::{Env, eval_scalar};
use plan::physical::{ForeignScan, Op, PhysicalPlan, RemoteTest};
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
                let mut values = cx.evaluate(|env| values_of(scan, env)).await?;
                let keys = cx.state.runtime_filters.of_remote(node.id);
                values.keys.extend(keys.map(|(slot, keys)| (scan.columns[slot], keys.clone())));

                let host = cx.state.host.clone();
                none.insert(host.open_foreign(scan, &values).await?)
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

fn values_of(scan: &ForeignScan, env: &Env<'_>) -> SqlResult<RemoteValues> {
    let operands = scan.tests.iter().map(|test| operands(test, env)).collect::<SqlResult<_>>()?;
    let limit = scan.first.as_ref().map(|(_, limit)| bounds(limit, env)).transpose()?;
    Ok(RemoteValues { operands, keys: Vec::new(), limit: limit.and_then(|own| own.wanted()) })
}

fn operands(test: &RemoteTest, env: &Env<'_>) -> SqlResult<RemoteOperands> {
    let mut out = Vec::with_capacity(test.values.len());
    for expr in &test.values {
        match eval_scalar(expr, env)? {
            Datum::Array(array) if test.is_array => {
                out.extend(array.values.iter().map(|value| (value.clone(), array.element_oid)));
            }
            value => out.push((value, expr.ty.oid)),
        }
    }
    Ok(out)
}
