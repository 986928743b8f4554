//! Pseudoconstant conditions of a join guard its keys, as in `ON $1 <> '' AND b.day = $1::date + a.n`.
//!
//! PostgreSQL tests them first, and then has no inner rows for which to compute a key. Our joins compute keys before any
//! other condition, so the key becomes `CASE WHEN $1 <> '' THEN $1::date + a.n END`.

use super::leaks;
use plan::expr::{Callee, Expr, ExprKind};

/// `parts`: the conjuncts of ON. `is_fixed` tells the expressions that read neither side.
pub(super) fn guard_keys(parts: &mut [Expr], is_fixed: &dyn Fn(&Expr) -> bool) {
    let is_pseudoconstant =
        |expr: &Expr| expr.as_const().is_none() && is_fixed(expr) && !expr.has_volatile();
    let guards: Vec<Expr> =
        parts.iter().filter(|part| is_pseudoconstant(part) && !part.waits()).cloned().collect();
    if guards.is_empty() {
        return;
    }

    let guard = Expr::and(guards);
    let is_comparison = |part: &Expr| {
        matches!(
            part.kind,
            ExprKind::Call(Callee::Operator(_), _)
                | ExprKind::AnyAll { .. }
                | ExprKind::InList { .. }
        )
    };
    for part in parts.iter_mut().filter(|part| is_comparison(part) && !is_fixed(part)) {
        // Operands of columns and constants alone stay: an index may hold them.
        part.children_mut(&mut |operand| {
            if operand.any(&leaks) && operand.any(&is_pseudoconstant) {
                let whens = vec![(guard.clone(), operand.clone())];
                operand.kind = ExprKind::Case { whens, otherwise: None };
            }
        });
    }
}
