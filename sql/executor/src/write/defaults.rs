//! The values of a new row: given ones and defaults.

use crate::errors::ExecResult;
use crate::op::call_host;
use crate::state::Cx;
use functions::Volatility;
use plan::Plan;
use plan::catalog_view::HostFunction;
use plan::eval::{Row, eval_row};
use plan::expr::{Expr, ExprKind};
use plan::physical::Awaited;
use types::{Datum, oid};

/// False for constants and parameters, and for what follows from them.
pub(super) fn is_computed(expr: &Expr) -> bool {
    expr.any(&|part| match &part.kind {
        ExprKind::Call(callee, _) => callee.volatility() != Volatility::Immutable,
        kind => !matches!(kind, ExprKind::Const(_) | ExprKind::Param(_) | ExprKind::Cast { .. }),
    })
}

/// False for a default that is the same for all rows of a statement.
pub(super) fn varies(expr: &Expr) -> bool {
    expr.any(&|part| match &part.kind {
        ExprKind::Call(callee, _) => callee.volatility() == Volatility::Volatile,
        kind => matches!(kind, ExprKind::Awaited { .. }),
    })
}

/// Evaluates one of them. A sequence is asked at once, without the failed first attempt of [`Cx::evaluate`].
pub(super) async fn value_of<R: Row + Sync + ?Sized>(
    plan: &Plan,
    expr: &Expr,
    input: &R,
    cx: &mut Cx<'_>,
) -> ExecResult<Datum> {
    let Some((nextval, sequence)) = serial(plan, expr) else {
        return cx.evaluate(|env| eval_row(expr, input, env)).await;
    };
    let value = call_host(nextval, vec![sequence.clone()], cx).await?;
    Ok(types::cast::cast(value, types::SqlType::INT8, expr.ty, false, &cx.state.settings)?)
}

/// Announces the sequence values that evaluating the expressions so many times will take.
pub(crate) fn expect_values<'a>(
    exprs: impl IntoIterator<Item = &'a Expr>,
    times: usize,
    cx: &Cx<'_>,
) {
    // Another function might wait between two of them, or look at the sequence.
    let plan: &Plan = &cx.state.plan;
    let is_other = |own: &Awaited| matches!(own, Awaited::Call(call) if !is_nextval(call) && call.volatility == Volatility::Volatile);
    if plan.awaited.is_empty() || plan.awaited.iter().any(is_other) {
        return;
    }

    for expr in exprs {
        if let Some((_, Datum::Oid(sequence))) = serial(plan, expr) {
            cx.state.host.expect_values(*sequence, times);
        }
    }
}

fn is_nextval(function: &HostFunction) -> bool {
    function.code.is_none() && function.name == "nextval"
}

/// The function and its argument, for the default of a serial or identity column.
fn serial<'a>(plan: &'a Plan, expr: &'a Expr) -> Option<(&'a HostFunction, &'a Datum)> {
    let call: &Expr = match &expr.kind {
        ExprKind::Cast { arg, .. } if matches!(expr.ty.oid, oid::INT2 | oid::INT4) => arg,
        _ => expr,
    };
    let ExprKind::Awaited { at, args, .. } = &call.kind else { return None };
    let Awaited::Call(function) = plan.awaited.get(*at)? else { return None };
    let [Expr { kind: ExprKind::Const(sequence), .. }] = &args[..] else { return None };
    let function: &HostFunction = function;
    is_nextval(function).then_some((function, sequence))
}
