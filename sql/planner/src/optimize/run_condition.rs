//! A bound on `row_number()` is a LIMIT: no later row can satisfy it. PostgreSQL calls it a run condition.
//!
//! ```text
//! Filter (n <= 20)                          Filter (n <= 20)
//!   Window (row_number() n)                   Limit 20
//!                                               Window (row_number() n)
//! ```
//!
//! It does not hold with PARTITION BY, nor beside a window in another order.

use plan::eval::values::{integer, is_integer};
use plan::expr::equal::same_expr;
use plan::expr::{Expr, ExprKind, turned};
use plan::logical::{LogicalPlan, SortKey, WindowCall, WindowFunction};
use plan::walk::deep;
use types::{Datum, SqlType};

/// Adds such limits throughout a plan.
pub(super) fn limit_windows(rel: &mut LogicalPlan) {
    deep(|| rel.inputs_mut(&mut limit_windows));
    let LogicalPlan::Filter { input, predicate } = rel else { return };
    let LogicalPlan::Window { calls, .. } = &**input else { return };
    if !calls
        .iter()
        .all(|call| call.partition.is_empty() && is_same_order(&call.order, &calls[0].order))
    {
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

fn is_same_order(a: &[SortKey], b: &[SortKey]) -> bool {
    let is_same = |(a, b): (&SortKey, &SortKey)| {
        same_expr(&a.expr, &b.expr) && (a.desc, a.nulls_first) == (b.desc, b.nulls_first)
    };
    a.len() == b.len() && a.iter().zip(b).all(is_same)
}

/// The number of the last row that may satisfy a condition.
fn last_row(condition: &Expr, calls: &[WindowCall]) -> Option<Expr> {
    let is_number = |expr: &Expr| {
        calls.iter().any(|call| {
            matches!(call.function, WindowFunction::RowNumber)
                && expr.as_column() == Some(call.column)
        })
    };
    let (symbol, bound) = match condition.as_binary()? {
        (op, number, bound) if is_number(number) => (op.symbol, bound),
        (op, bound, number) if is_number(number) => (turned(op.symbol)?, bound),
        _ => return None,
    };
    if !matches!(symbol, "<" | "<=" | "=") || !is_integer(bound.ty.oid) {
        return None;
    }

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
