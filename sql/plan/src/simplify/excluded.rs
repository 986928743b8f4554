//! Comparisons with constants that no row of a partition satisfies: `day = '2020-01-01'` where it begins in 2021.

use crate::expr::{ColId, Expr, ExprKind, turned};
use crate::partition::Limits;
use crate::walk::deep;
use functions::Operator;
use std::sync::Arc;
use types::Datum;

/// True if no row satisfies a condition whose columns have these limits.
pub fn is_excluded(condition: &Expr, limits: &dyn Fn(ColId) -> Option<Arc<Limits>>) -> bool {
    // The limits and a value can be compared only if both have the column's type.
    let of = |column: &Expr, op: &Operator| {
        limits(column.as_column()?)
            .filter(|limits| op.left == op.right && op.left == limits.ty().oid)
    };

    deep(|| match &condition.kind {
        ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" => {
            let (Some(limits), Some(Datum::Array(array))) = (of(arg, op), array.as_const()) else {
                return false;
            };
            !array.values.iter().any(|value| limits.allows("=", value))
        }
        ExprKind::InList { eq, arg, list, negated: false } => of(arg, eq).is_some_and(|limits| {
            list.iter().all(|item| item.as_const().is_some_and(|value| !limits.allows("=", value)))
        }),
        ExprKind::Or(parts) => parts.iter().all(|part| is_excluded(part, limits)),
        ExprKind::And(parts) => parts.iter().any(|part| is_excluded(part, limits)),
        _ => condition.as_binary().is_some_and(|(op, left, right)| {
            let (limits, symbol, value) = match (of(left, op), of(right, op)) {
                (Some(limits), _) => (limits, op.symbol, right),
                (_, Some(limits)) => (limits, turned(op.symbol).unwrap_or(op.symbol), left),
                _ => return false,
            };
            value.as_const().is_some_and(|value| !limits.allows(symbol, value))
        }),
    })
}
