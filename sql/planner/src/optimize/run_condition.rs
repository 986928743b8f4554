//! A bound on `row_number()` is a LIMIT: no later row can satisfy it. PostgreSQL calls it a run condition.
//!
//! ```text
//! Filter (n <= 20)                          Filter (n <= 20)
//!   Window (row_number() n)                   Limit 20
//!                                               Window (row_number() n)
//! ```
//!
//! For ranks and running counts the window itself stops behind the bound.
//! It does not hold with PARTITION BY, nor beside a window in another order.

use plan::eval::values::{integer, is_integer};
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr, ExprKind, turned};
use plan::logical::{FrameBound, LogicalPlan, SortKey, WindowCall, WindowFunction};
use plan::volatility::has_effect;
use plan::walk::deep;
use types::{Datum, SqlType};

/// Adds such limits throughout a plan.
pub(super) fn limit_windows(rel: &mut LogicalPlan) {
    deep(|| rel.inputs_mut(&mut limit_windows));
    let LogicalPlan::Filter { input, predicate } = rel else { return };
    let LogicalPlan::Window { calls, .. } = &**input else { return };
    if !has_one_order(calls) {
        return;
    }

    if let Some(limit) = predicate.and_parts().iter().find_map(|part| last_row(part, calls)) {
        **input = LogicalPlan::Limit {
            input: Box::new(input.take()),
            limit: Some(limit),
            offset: None,
            ties: 0,
        };
    }
}

/// The column of a window call that never falls, and the upper bound that one of these conditions gives it.
pub(crate) fn run_condition(window: &LogicalPlan, parts: &[Expr]) -> Option<(ColId, Expr)> {
    let LogicalPlan::Window { calls, .. } = window else { return None };
    let own = window.column_set();
    let is_known = |bound: &&Expr| bound.columns().is_disjoint(&own) && !has_effect(bound);
    calls.iter().filter(|call| never_falls(call) && has_one_order(calls)).find_map(|call| {
        let mut bounds = parts.iter().filter_map(|part| upper_bound(part, call.column));
        Some((call.column, bounds.find(is_known)?.clone()))
    })
}

fn never_falls(call: &WindowCall) -> bool {
    match call.function {
        WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank => true,
        WindowFunction::Aggregate(function) => {
            function.name == "count"
                && matches!(
                    (&call.frame.start, &call.frame.end),
                    (FrameBound::UnboundedPreceding, FrameBound::CurrentRow)
                )
                && call.frame.exclude.is_none()
                && !call.operands().any(has_effect)
        }
        _ => false,
    }
}

fn upper_bound(condition: &Expr, column: ColId) -> Option<&Expr> {
    let (symbol, bound) = match condition.as_binary()? {
        (op, value, bound) if value.as_column() == Some(column) => (op.symbol, bound),
        (op, bound, value) if value.as_column() == Some(column) => (turned(op.symbol)?, bound),
        _ => return None,
    };
    (matches!(symbol, "<" | "<=" | "=") && is_integer(bound.ty.oid)).then_some(bound)
}

fn has_one_order(calls: &[WindowCall]) -> bool {
    calls
        .iter()
        .all(|call| call.partition.is_empty() && is_same_order(&call.order, &calls[0].order))
}

fn is_same_order(a: &[SortKey], b: &[SortKey]) -> bool {
    let is_same = |(a, b): (&SortKey, &SortKey)| {
        same_expr(&a.expr, &b.expr) && (a.desc, a.nulls_first) == (b.desc, b.nulls_first)
    };
    a.len() == b.len() && a.iter().zip(b).all(is_same)
}

/// The number of the last row that may satisfy a condition.
fn last_row(condition: &Expr, calls: &[WindowCall]) -> Option<Expr> {
    let mut numbers =
        calls.iter().filter(|call| matches!(call.function, WindowFunction::RowNumber));
    let bound = numbers.find_map(|call| upper_bound(condition, call.column))?;

    // A LIMIT must not be negative, and NULL would be none.
    let count = |rows: i64| Expr::constant(Datum::Int8(rows), SqlType::INT8);
    match &bound.kind {
        ExprKind::Const(value) => Some(count(integer(value)?.max(0))),
        ExprKind::Param(_) => {
            let wide = Expr::new(
                ExprKind::Cast { arg: Box::new(bound.clone()), explicit: false },
                SqlType::INT8,
            );
            Some(Expr::new(ExprKind::Extreme(true, vec![wide, count(0)]), SqlType::INT8))
        }
        _ => None,
    }
}
