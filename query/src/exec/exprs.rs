//! Small questions about expressions, which many operators ask.

use crate::optimize::is_volatile;
use crate::plan::expr::{Expr, ExprKind};

/// The parts of an AND. Any other condition is its own only part.
pub(super) fn and_parts(condition: &Expr) -> &[Expr] {
    match &condition.kind {
        ExprKind::And(parts) => parts,
        _ => std::slice::from_ref(condition),
    }
}

/// Whether some part of an expression may have another value each time it is computed.
pub(super) fn has_volatile(expr: &Expr) -> bool {
    expr.any(&is_volatile)
}
