//! Which conditions cannot be true when certain columns are NULL. Above an outer join such a condition
//! drops the padded rows, and an inner join is enough:
//!
//! ```text
//! a LEFT JOIN b ON a.id = b.a WHERE b.x > 3      a JOIN b ON a.id = b.a WHERE b.x > 3
//! ```
//!
//! It does not hold for `b.x IS NULL`, nor for `b.x > ALL (array)`, which is true without elements.

use crate::expr::{ColId, Expr, ExprKind};
use std::collections::BTreeSet;

/// True when the condition is not true whenever all of these columns are NULL.
pub fn rejects_nulls(predicate: &Expr, columns: &BTreeSet<ColId>) -> bool {
    match &predicate.kind {
        // AND is not true if one part is not. OR needs that of all parts.
        ExprKind::And(parts) => parts.iter().any(|p| rejects_nulls(p, columns)),
        ExprKind::Or(parts) => parts.iter().all(|p| rejects_nulls(p, columns)),
        ExprKind::IsNull(arg, true) => null_in_null_out(arg, columns),
        ExprKind::IsBool { arg, negated: false, .. } => null_in_null_out(arg, columns),
        // NULL against any element is not true, and without elements nothing is.
        ExprKind::AnyAll { arg, all: false, .. } => null_in_null_out(arg, columns),
        _ => null_in_null_out(predicate, columns),
    }
}

/// True when the value is NULL whenever all of these columns are.
pub fn null_in_null_out(expr: &Expr, columns: &BTreeSet<ColId>) -> bool {
    match &expr.kind {
        ExprKind::Column(id, _) => columns.contains(id),
        ExprKind::Call(callee, args) => {
            // A strict function returns NULL as soon as one argument is NULL.
            callee.is_strict() && args.iter().any(|a| null_in_null_out(a, columns))
        }
        ExprKind::Cast { arg, .. } | ExprKind::Not(arg) => null_in_null_out(arg, columns),
        ExprKind::InList { arg, .. } => null_in_null_out(arg, columns),
        _ => false,
    }
}
