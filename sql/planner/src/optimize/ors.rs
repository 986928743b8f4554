//! What an OR says for certain is taken out of it, to where joins, indexes and scans find it.
//!
//! Conditions that stand in all of its arms stand beside it:
//!
//! ```text
//! (a.x = b.y AND a.z < 1) OR (a.x = b.y AND b.z > 9)      a.x = b.y AND (a.z < 1 OR b.z > 9)
//! a.x = b.y OR (a.x = b.y AND b.z > 9)                    a.x = b.y
//! ```
//!
//! And an OR over a join, each of whose arms restricts the rows of one side, restricts that side:
//!
//! ```text
//! a JOIN b ON (a.n = 'x' AND b.n = 'y') OR (a.n = 'y' AND b.n = 'x')
//! (a WHERE a.n = 'x' OR a.n = 'y') JOIN (b WHERE b.n = 'y' OR b.n = 'x') ON the same
//! ```
//!
//! Neither holds for a condition that waits for something: it would be asked more often than it was written.
//! A volatile one is never copied, but as in PostgreSQL it is asked once if all arms have it.

use plan::expr::equal::same_expr;
use plan::expr::{Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::walk::each_rel;
use types::SqlType;

/// Takes common conditions out of the ORs of all filters and joins of a plan.
pub(super) fn take_out(rel: &mut LogicalPlan) {
    each_rel(rel, &mut |rel| {
        if let LogicalPlan::Filter { predicate, .. } | LogicalPlan::Join { on: predicate, .. } = rel
        {
            let whole = std::mem::replace(predicate, Expr::bool(true));
            *predicate = without_common(whole);
        }
    });
}

fn without_common(expr: Expr) -> Expr {
    match expr.kind {
        ExprKind::And(parts) => Expr::and(parts.into_iter().map(without_common).collect()),
        ExprKind::Or(arms) => factored(arms),
        kind => Expr::new(kind, expr.ty),
    }
}

/// An OR with what its arms have in common beside it.
fn factored(arms: Vec<Expr>) -> Expr {
    let mut arms: Vec<Vec<Expr>> =
        arms.into_iter().map(|arm| without_common(arm).into_conjuncts()).collect();

    // What all arms have in common is also in the first one.
    let first = arms.first().cloned().unwrap_or_default();
    let mut common = Vec::new();
    for part in first {
        let is_in = |arm: &Vec<Expr>| arm.iter().any(|other| same_expr(other, &part));
        if (can_move(&part) || part.has_volatile()) && arms.iter().all(is_in) {
            arms.iter_mut().for_each(|arm| arm.retain(|other| !same_expr(other, &part)));
            common.push(part);
        }
    }

    // An arm that says nothing else makes the others needless.
    if !arms.iter().any(Vec::is_empty) {
        common.push(any_of(arms));
    }
    Expr::and(common)
}

/// What an OR over a join says of the rows of one side alone. `is_of_side` tells whether a condition
/// is over that side.
pub(super) fn restriction(expr: &Expr, is_of_side: &dyn Fn(&Expr) -> bool) -> Option<Expr> {
    let ExprKind::Or(arms) = &expr.kind else { return None };
    let mut restricted = Vec::with_capacity(arms.len());
    for arm in arms {
        let parts = arm.clone().into_conjuncts().into_iter();
        let own: Vec<Expr> = parts.filter(|part| is_of_side(part) && can_move(part)).collect();

        // An arm that says nothing of this side lets all its rows pass.
        if own.is_empty() {
            return None;
        }
        restricted.push(own);
    }
    Some(any_of(restricted))
}

fn any_of(arms: Vec<Vec<Expr>>) -> Expr {
    let mut arms: Vec<Expr> = arms.into_iter().map(Expr::and).collect();
    match arms.len() {
        1 => arms.swap_remove(0),
        _ => Expr::new(ExprKind::Or(arms), SqlType::BOOL),
    }
}

fn can_move(part: &Expr) -> bool {
    !part.waits() && !part.has_volatile()
}
