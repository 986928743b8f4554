//! Rows of a table's past. They are the result of another plan, which reads in a transaction of its own.

use super::{Step, mismatch};
use crate::Execution;
use crate::errors::ExecResult;
use crate::state::Cx;
use plan::batch::Batch;
use plan::eval::{Env, eval_scalar};
use plan::physical::{Op, PastScan, PhysicalPlan};
use txn::Txn;
use types::{Datum, SqlResult};

#[derive(Default)]
pub(super) struct PastScanOp {
    run: Option<Box<(Execution, Txn)>>,
}

impl Step for PastScanOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::PastScan(scan) = &node.op else { return mismatch() };
        let (execution, txn) = match &mut self.run {
            Some(run) => &mut **run,
            none => &mut **none.insert(Box::new(begin(node.id, scan, cx).await?)),
        };
        Box::pin(execution.next_batch(txn)).await
    }
}

async fn begin(node: usize, scan: &PastScan, cx: &mut Cx<'_>) -> ExecResult<(Execution, Txn)> {
    let values = |env: &Env<'_>| -> SqlResult<(Datum, Vec<Datum>)> {
        let operands = scan.operands.iter().map(|operand| eval_scalar(operand, env));
        Ok((eval_scalar(&scan.time, env)?, operands.collect::<SqlResult<_>>()?))
    };
    let (time, operands) = cx.evaluate(values).await?;
    let time = if let Datum::Timestamptz(time) = time { Some(time) } else { None };

    // A join runs it again for each of its rows.
    let (host, state) = (cx.state.host.clone(), &mut *cx.state);
    let mut past = match state.pasts.remove(&node).filter(|(own, _)| *own == time) {
        Some((_, past)) => past,
        None => host.open_past(scan, time).await?,
    };
    let (plan, txn) = past.begin(scan, &operands, &state.settings)?;
    state.pasts.insert(node, (time, past));

    Ok((crate::start(&plan, operands.into(), state.context()), txn))
}
