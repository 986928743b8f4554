//! Conditions that no row of a partition satisfies.

use super::PhysicalPlanner;
use functions::Operator;
use plan::expr::{Callee, Expr, ExprKind, turned};
use plan::partition::Limits;
use std::sync::Arc;
use types::Datum;

impl PhysicalPlanner<'_> {
    /// True for a condition that no row of a partition satisfies: `day = '2020-01-01'` where the partition
    /// begins in 2021.
    pub(super) fn is_never_true(&self, part: &Expr) -> bool {
        match &part.kind {
            ExprKind::Call(Callee::Operator(op), args) => self.is_outside(op, args),
            ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" => {
                let (Some(limits), ExprKind::Const(Datum::Array(values))) =
                    (self.limits(arg), &array.kind)
                else {
                    return false;
                };
                compares_own_type(op, &limits)
                    && !values.values.iter().any(|value| limits.allows("=", value))
            }
            ExprKind::InList { eq, arg, list, negated: false } => {
                let Some(limits) = self.limits(arg) else { return false };
                let may_be = |item: &Expr| match &item.kind {
                    ExprKind::Const(value) => limits.allows("=", value),
                    // The value of a parameter is not known yet.
                    _ => true,
                };
                compares_own_type(eq, &limits) && !list.iter().any(may_be)
            }
            // An OR is impossible only if all its parts are, an AND if one of them is.
            ExprKind::Or(parts) => parts.iter().all(|part| self.is_never_true(part)),
            ExprKind::And(parts) => parts.iter().any(|part| self.is_never_true(part)),
            _ => false,
        }
    }

    /// The limits of a column whose table is a partition.
    fn limits(&self, expr: &Expr) -> Option<Arc<Limits>> {
        self.columns[expr.as_column()?.0 as usize].limits.clone()
    }

    /// True for a comparison that no value within the limits of a column satisfies.
    fn is_outside(&self, op: &Operator, args: &[Expr]) -> bool {
        let [left, right] = args else { return false };
        let (limits, symbol, value) = match (self.limits(left), self.limits(right)) {
            (Some(limits), _) => (limits, op.symbol, right),
            (_, Some(limits)) => (limits, turned(op.symbol).unwrap_or(op.symbol), left),
            _ => return false,
        };
        let ExprKind::Const(value) = &value.kind else { return false };

        compares_own_type(op, &limits) && !limits.allows(symbol, value)
    }
}

fn compares_own_type(op: &Operator, limits: &Limits) -> bool {
    // The limits and the value can be compared only if both have the column's type.
    op.left == op.right && op.left == limits.ty().oid
}
