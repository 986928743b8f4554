//! Which expressions and plans are volatile or have effects.

use crate::expr::{Expr, ExprKind, SubqueryKind};
use crate::logical::{FunctionSource, LogicalPlan};
use crate::walk::deep;
use functions::{Function, Volatility};

/// A call whose result changes or that has effects.
pub fn is_volatile(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Call(callee, _) => callee.volatility() == Volatility::Volatile,
        ExprKind::Host(function, _) => function.volatility == Volatility::Volatile,
        ExprKind::Awaited { once: false, .. } => true,
        // Its own expressions are visited like operands. Without outer columns it runs once.
        ExprKind::Subquery(sub) => {
            any_operator(&sub.rel, calls_volatile) && !sub.rel.free_columns().is_empty()
        }
        _ => false,
    }
}

/// [`has_volatile`], apart from subqueries whose one value serves all rows.
pub fn is_volatile_by_row(expr: &Expr) -> bool {
    if let ExprKind::Subquery(sub) = &expr.kind {
        let is_value = matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array);
        return has_volatile(expr) && !(is_value && sub.rel.free_columns().is_empty());
    }
    let mut found = is_volatile(expr);
    expr.children(&mut |operand| found = found || deep(|| is_volatile_by_row(operand)));
    found
}

/// Nothing in it writes, locks, calls into the session or is volatile.
pub fn is_pure(rel: &LogicalPlan) -> bool {
    let mut pure = !rel.writes() && !any_operator(rel, is_impure);
    rel.visit_exprs(&mut |e| pure &= !is_effect(e));
    pure
}

/// Whether an expression is volatile, or has a subquery that is not pure.
pub fn has_effect(expr: &Expr) -> bool {
    expr.any(&is_effect)
}

fn is_effect(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Subquery(sub) => any_operator(&sub.rel, is_impure),
        _ => is_volatile(expr),
    }
}

/// A built-in function that changes the session, and is not awaited.
pub fn sets_state(function: &Function) -> bool {
    matches!(function.name, "set_config" | "setseed")
}

fn any_operator(rel: &LogicalPlan, test: fn(&LogicalPlan) -> bool) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| found |= test(rel));
    found
}

/// FOR UPDATE has an effect too: other transactions have to wait.
fn is_impure(rel: &LogicalPlan) -> bool {
    matches!(rel, LogicalPlan::Lock { .. }) || calls_volatile(rel)
}

/// Whether an operator itself calls a volatile function for its rows.
fn calls_volatile(rel: &LogicalPlan) -> bool {
    match rel {
        LogicalPlan::Function(scan) => is_changing(&scan.source),
        LogicalPlan::ProjectSet { calls, .. } => {
            calls.iter().any(|(_, source, _)| is_changing(source))
        }
        _ => false,
    }
}

/// A function whose rows change or that has effects.
pub fn is_changing(source: &FunctionSource) -> bool {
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
