//! Whether a condition follows from others: what lets a query read a partial index.
//!
//! ```text
//! a = 5 AND b > 7        a > 0,  a IS NOT NULL,  a IN (4, 5),  b NOT IN (1, 2),  b >= 7 OR c
//! ```

use super::nulls::rejects_nulls;
use crate::bounds::key_compatible;
use crate::eval::values::as_key_value;
use crate::expr::comparison::{Comparison, truth};
use crate::expr::equal::same_expr;
use crate::expr::{Callee, Expr, ExprKind, turned};
use crate::walk::deep;
use std::cmp::Ordering;
use std::slice::from_ref;
use types::collation::Rules;
use types::{Datum, SqlType, compare};

/// Longer lists of values are not looked at one by one.
const LISTED_MAX: usize = 100;

/// Two lists are compared if they make no more pairs than this.
const PAIRS_MAX: usize = 100_000;

/// True when each row for which all of `known` are true is one for which `wanted` is true.
pub fn is_implied_by(wanted: &Expr, known: &[Expr]) -> bool {
    deep(|| match &wanted.kind {
        ExprKind::Const(Datum::Bool(true)) => true,
        ExprKind::And(parts) => parts.iter().all(|part| is_implied_by(part, known)),
        ExprKind::Or(parts) if parts.iter().any(|part| is_implied_by(part, known)) => true,
        _ => known.iter().any(|known| implies(known, wanted)) || is_in_bounds(wanted, known),
    })
}

fn implies(known: &Expr, wanted: &Expr) -> bool {
    if same_expr(known, wanted) || is_commuted(known, wanted) {
        return true;
    }
    match &known.kind {
        ExprKind::And(parts) => return is_implied_by(wanted, parts),
        // It is not known which arm is true, so each one must lead to it.
        ExprKind::Or(arms) => return arms.iter().all(|arm| is_implied_by(wanted, from_ref(arm))),
        _ => {}
    }

    // Each of the values has to lead to it.
    if matches!(wanted.kind, ExprKind::Or(_) | ExprKind::IsNull(..))
        && let Some(cases) = cases(known)
        && cases.iter().all(|case| is_implied_by(wanted, from_ref(case)))
    {
        return true;
    }
    is_of_same_truth(known, wanted) || is_not_null(known, wanted)
}

/// `a < b` is `b > a`.
fn is_commuted(known: &Expr, wanted: &Expr) -> bool {
    known.as_binary().zip(wanted.as_binary()).is_some_and(|((op, a, b), (other, c, d))| {
        let is_mirror =
            turned(op.symbol) == Some(other.symbol) || [op.symbol, other.symbol] == ["<>"; 2];
        is_mirror && same_expr(a, d) && same_expr(b, c)
    })
}

/// `x IN (1, 2)` as `x = 1` and `x = 2`.
fn cases(known: &Expr) -> Option<Vec<Expr>> {
    let case = |op, arg: &Expr, value: Expr| {
        let kind = ExprKind::Call(Callee::Operator(op), vec![arg.clone(), value]);
        Expr::new(kind, SqlType::BOOL)
    };
    match &known.kind {
        // Each value is compared on its own, which takes too long for many.
        ExprKind::InList { eq, arg, list, negated: false } if list.len() <= LISTED_MAX => {
            Some(list.iter().map(|value| case(*eq, arg, value.clone())).collect())
        }
        ExprKind::AnyAll { op, arg, array, all: false } => match &array.kind {
            ExprKind::Const(Datum::Array(array)) if array.values.len() <= LISTED_MAX => {
                let ty = SqlType::new(array.element_oid);
                let value = |value: &Datum| case(*op, arg, Expr::constant(value.clone(), ty));
                Some(array.values.iter().map(value).collect())
            }
            _ => None,
        },
        _ => None,
    }
}

fn is_of_same_truth(known: &Expr, wanted: &Expr) -> bool {
    let ((known, value), (wanted, wanted_value)) = (truth(known), truth(wanted));
    value == wanted_value && same_expr(known, wanted)
}

/// `x = 5` is not true where `x` is NULL.
fn is_not_null(known: &Expr, wanted: &Expr) -> bool {
    let ExprKind::IsNull(arg, true) = &wanted.kind else { return false };

    // Of a row, IS NOT NULL asks that no field is NULL. Rows with such fields can still be equal.
    if types::is_row_type(types::base_oid(arg.ty.oid)) {
        return false;
    }

    let arg = arg.uncast();
    match &arg.kind {
        ExprKind::Column(id, _) => rejects_nulls(known, &[*id].into()),
        _ => match &known.kind {
            ExprKind::Call(Callee::Operator(op), args) => {
                // A strict operator is never true for a NULL.
                op.strict
                    && args.iter().any(|operand| same_expr(operand.without_label().uncast(), arg))
            }
            _ => false,
        },
    }
}

/// A comparison with constants, and their values.
fn with_constants(condition: &Expr) -> Option<(Comparison<'_>, Vec<&Datum>)> {
    let comparison = Comparison::of(condition, &|value| value.as_const().is_some())?;
    let values = comparison.constants()?;
    Some((comparison, values))
}

/// `x = 5` is within `x > 0`, and within `x IN (4, 5)`.
fn is_in_bounds(wanted: &Expr, known: &[Expr]) -> bool {
    let Some((wanted, targets)) = with_constants(wanted) else { return false };
    let mut known: Vec<_> = known.iter().filter_map(with_constants).collect();
    known.retain(|(own, values)| {
        // Texts with equal bytes are equal under any rules.
        let is_comparable = match (own.rules, wanted.rules) {
            (None, None) => key_compatible(wanted.value_type, own.value_type),
            (None, Some(_)) => own.symbol == "=",
            (rules, other) => rules == other,
        };
        is_comparable
            && values.len() * targets.len() <= PAIRS_MAX
            && same_expr(own.operand, wanted.operand)
    });

    let ty = wanted.rules.map_or(SqlType::new(wanted.value_type), Rules::sql_type);
    let has_one_of = |targets: &[&Datum]| {
        known.iter().any(|(own, values)| {
            let leads_there = |value: &&Datum| {
                let Some(value) = as_key_value(value, ty) else { return false };
                targets.iter().filter(|target| !matches!(target, Datum::Null)).any(|target| {
                    follows(own.symbol, wanted.symbol, compare::cmp_as(ty.oid, &value, target))
                })
            };
            if own.is_all { values.iter().any(leads_there) } else { values.iter().all(leads_there) }
        })
    };
    if wanted.is_all { targets.chunks(1).all(has_one_of) } else { has_one_of(&targets) }
}

/// `x < 5` implies `x < 7`. `order`: that of the known value to the wanted one.
fn follows(known: &str, wanted: &str, order: Ordering) -> bool {
    match (known, wanted) {
        ("=", "=") | ("<>", "<>") => order == Ordering::Equal,
        ("=", "<>") => order != Ordering::Equal,
        ("<", "<" | "<=" | "<>") | ("<=" | "=", "<=") => order != Ordering::Greater,
        ("<=" | "=", "<") | ("<=", "<>") => order == Ordering::Less,
        (">", ">" | ">=" | "<>") | (">=" | "=", ">=") => order != Ordering::Less,
        (">=" | "=", ">") | (">=", "<>") => order == Ordering::Greater,
        _ => false,
    }
}
