//! Leakproof conditions: those that may see rows which the session must not know of.

use functions::postgres;
use plan::expr::parts::keeps_bytes;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::Get;
use plan::volatility::has_effect;
use plan::walk::deep;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use types::{Oid, oid};

/// PostgreSQL's may fail in the catalog, and are not leakproof. Ours cannot fail.
const ENUM_COMPARISONS: RangeInclusive<Oid> = 3516..=3521;

/// True when evaluating a condition tells nothing but whether it holds: no error, no side effect.
pub fn is_leakproof(condition: &Expr) -> bool {
    // What reads no columns says nothing about rows.
    condition.columns().is_empty() && !condition.has_subquery() || cannot_fail(condition)
}

/// The same for the rows with these columns. As in PostgreSQL, what reads none of them may be anything: `owner = me()`.
pub(super) fn is_leakproof_for(condition: &Expr, hidden: &BTreeSet<ColId>) -> bool {
    is_leakproof(condition)
        || (!condition.columns().is_disjoint(hidden) && keeps_secret(condition, hidden))
}

/// Whether a condition on a table may be checked before those in front of it.
pub(crate) fn may_go_first(condition: &Expr, get: &Get) -> bool {
    if get.is_guarded { cannot_fail(condition) } else { is_leakproof(condition) }
}

fn keeps_secret(expr: &Expr, hidden: &BTreeSet<ColId>) -> bool {
    if leaks(expr) {
        return expr.columns().is_disjoint(hidden) && !has_effect(expr);
    }
    let mut all = true;
    deep(|| expr.children(&mut |operand| all = all && keeps_secret(operand, hidden)));
    all
}

/// True when no value makes an expression fail.
pub(super) fn cannot_fail(expr: &Expr) -> bool {
    !expr.any(&leaks)
}

/// Whether this part of an expression may fail, or tell a value in another way.
pub fn leaks(expr: &Expr) -> bool {
    match &expr.kind {
        // These cannot fail, so no error shows a value.
        ExprKind::Const(_)
        | ExprKind::Param(_)
        | ExprKind::Column(..)
        | ExprKind::Slot(_)
        | ExprKind::Outer(_)
        | ExprKind::And(_)
        | ExprKind::Or(_)
        | ExprKind::Not(_)
        | ExprKind::IsNull(..)
        | ExprKind::IsBool { .. }
        | ExprKind::Case { .. }
        | ExprKind::Coalesce(_)
        | ExprKind::Row(..) => false,
        ExprKind::Call(Callee::Function(function), _) => {
            ![functions::collation::RELABEL, functions::ROW_PLACE.name].contains(&function.name)
                && !postgres::is_leakproof(function.oid())
        }
        ExprKind::Call(Callee::Operator(eq), _)
        | ExprKind::Distinct { eq, .. }
        | ExprKind::NullIf(eq, _)
        | ExprKind::AnyAll { op: eq, .. }
        | ExprKind::InList { eq, .. } => {
            !postgres::is_leakproof_operator(eq.oid) && !ENUM_COMPARISONS.contains(&eq.oid)
        }
        ExprKind::Cast { arg, .. } => {
            // Values that only get another name cannot fail.
            let (from, to) = (arg.ty.oid, expr.ty.oid);
            from != to && !takes_all_values(from, to) && !keeps_bytes(arg.ty, expr.ty)
        }
        // The error of a cast, for example, may show the value.
        _ => true,
    }
}

/// True for casts that take every value: between texts, to wider integers, and from a row's key to its `ctid`.
fn takes_all_values(from: Oid, to: Oid) -> bool {
    let is_text = |ty: Oid| matches!(ty, oid::TEXT | oid::VARCHAR | oid::NAME | oid::BPCHAR);
    let width = |ty: Oid| match ty {
        oid::INT2 => 1,
        oid::INT4 => 2,
        oid::INT8 => 3,
        _ => 0,
    };
    (from, to) == (oid::BYTEA, oid::TID)
        || (is_text(from) && is_text(to))
        || (width(from) > 0 && width(from) < width(to))
}
