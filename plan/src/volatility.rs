//! Which expressions and plans are volatile or have effects.

use crate::expr::{Expr, ExprKind};
use crate::logical::{FunctionSource, LogicalPlan};
use functions::Volatility;

/// A call whose result changes or that has effects.
pub fn is_volatile(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Call(callee, _) => callee.volatility() == Volatility::Volatile,
        ExprKind::Host(function, _) => function.volatility == Volatility::Volatile,
        ExprKind::Awaited { once: false, .. } => true,
        _ => false,
    }
}

/// Nothing in it writes, locks, calls into the session or is volatile.
pub fn is_pure(rel: &LogicalPlan) -> bool {
    let mut pure = !rel.writes();
    rel.visit(&mut |r| pure &= !has_effect(r));
    rel.visit_exprs(&mut |e| pure &= !is_volatile(e));
    pure
}

/// Whether an operator itself locks rows, or calls a volatile function for its rows.
fn has_effect(rel: &LogicalPlan) -> bool {
    match rel {
        // FOR UPDATE has an effect: other transactions have to wait.
        LogicalPlan::Lock { .. } => true,
        LogicalPlan::Function(scan) => is_changing(&scan.source),
        LogicalPlan::ProjectSet { calls, .. } => {
            calls.iter().any(|(_, source, _)| is_changing(source))
        }
        _ => false,
    }
}

/// A function whose rows change or that has effects.
fn is_changing(source: &FunctionSource) -> bool {
    match source {
        FunctionSource::Scalar => false,
        FunctionSource::Set(function) => function.volatility == Volatility::Volatile,
        FunctionSource::Host(function) => function.volatility == Volatility::Volatile,
    }
}

/// Whether some part of an expression may have another value each time it is computed.
pub fn has_volatile(expr: &Expr) -> bool {
    expr.any(&is_volatile)
}
