//! Whether a condition follows from others: what lets a query read a partial index.
//!
//! ```text
//! a = 5 AND b > 7        a > 0,  a IS NOT NULL,  b >= 7 OR c
//! ```

use super::nulls::rejects_nulls;
use crate::expr::equal::same_expr;
use crate::expr::{Callee, Expr, ExprKind, turned};
use crate::walk::deep;
use std::cmp::Ordering;
use std::slice::from_ref;
use types::{Datum, SqlType, compare};

/// Longer lists of values are not looked at one by one.
const LISTED_MAX: usize = 100;

/// True when each row for which all of `known` are true is one for which `wanted` is true.
pub fn is_implied_by(wanted: &Expr, known: &[Expr]) -> bool {
    deep(|| match &wanted.kind {
        ExprKind::Const(Datum::Bool(true)) => true,
        ExprKind::And(parts) => parts.iter().all(|part| is_implied_by(part, known)),
        ExprKind::Or(parts) if parts.iter().any(|part| is_implied_by(part, known)) => true,
        _ => known.iter().any(|known| implies(known, wanted)),
    })
}

fn implies(known: &Expr, wanted: &Expr) -> bool {
    if same_expr(known, wanted) {
        return true;
    }
    match &known.kind {
        ExprKind::And(parts) => return is_implied_by(wanted, parts),
        // It is not known which arm is true, so each one must lead to it.
        ExprKind::Or(arms) => return arms.iter().all(|arm| is_implied_by(wanted, from_ref(arm))),
        _ => {}
    }

    // Each of the values has to lead to it.
    if let Some(cases) = cases(known)
        && cases.iter().all(|case| implies(case, wanted))
    {
        return true;
    }
    is_of_same_truth(known, wanted) || is_not_null(known, wanted) || is_in_bounds(known, wanted)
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

/// What a condition says of a boolean expression: `NOT done` is `done = false`.
fn truth(condition: &Expr) -> (&Expr, bool) {
    match &condition.kind {
        // `NOT (x IS TRUE)` also holds where `x` is NULL, so it does not mean `x = false`.
        ExprKind::Not(arg) if matches!(arg.kind, ExprKind::IsBool { .. }) => (&**arg, false),
        ExprKind::Not(arg) => {
            let (expr, value) = truth(arg);
            (expr, !value)
        }
        ExprKind::IsBool { arg, value, negated: false } => (&**arg, *value),
        ExprKind::Call(Callee::Operator(op), args) if op.symbol == "=" => match args.as_slice() {
            [arg, Expr { kind: ExprKind::Const(Datum::Bool(value)), .. }]
            | [Expr { kind: ExprKind::Const(Datum::Bool(value)), .. }, arg] => (arg, *value),
            _ => (condition, true),
        },
        _ => (condition, true),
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

    match &arg.kind {
        ExprKind::Column(id, _) => rejects_nulls(known, &[*id].into()),
        _ => match &known.kind {
            ExprKind::Call(Callee::Operator(op), args) => {
                // A strict operator is never true for a NULL.
                op.strict && args.iter().any(|operand| same_expr(operand, arg))
            }
            _ => false,
        },
    }
}

/// An expression compared with a constant.
struct Comparison<'a> {
    arg: &'a Expr,
    symbol: &'a str,
    value: &'a Datum,
    ty: SqlType,
}

fn comparison(condition: &Expr) -> Option<Comparison<'_>> {
    let ExprKind::Call(Callee::Operator(op), args) = &condition.kind else { return None };
    let [left, right] = args.as_slice() else { return None };
    let (arg, symbol, constant) = match (&left.kind, &right.kind) {
        (ExprKind::Const(_), ExprKind::Const(_)) => return None,
        (_, ExprKind::Const(_)) => (left, op.symbol, right),
        (ExprKind::Const(_), _) => (right, turned(op.symbol).unwrap_or(op.symbol), left),
        _ => return None,
    };

    // Geometric types compare their areas.
    let is_ordered = types::type_by_oid(constant.ty.oid).is_some_and(|info| info.category != 'G');
    match &constant.kind {
        ExprKind::Const(value) if is_ordered && !matches!(value, Datum::Null) => {
            Some(Comparison { arg, symbol, value, ty: constant.ty })
        }
        _ => None,
    }
}

/// `x = 5` is within `x > 0`.
fn is_in_bounds(known: &Expr, wanted: &Expr) -> bool {
    let (Some(known), Some(wanted)) = (comparison(known), comparison(wanted)) else {
        return false;
    };
    if known.ty.oid != wanted.ty.oid || !same_expr(known.arg, wanted.arg) {
        return false;
    }

    // `x < 5` implies `x < 7`: the known value comes first.
    let order = compare::cmp_as(known.ty.oid, known.value, wanted.value);
    match (known.symbol, wanted.symbol) {
        ("=", "=") | ("<>", "<>") => order == Ordering::Equal,
        ("=", "<>") => order != Ordering::Equal,
        ("<", "<" | "<=" | "<>") | ("<=" | "=", "<=") => order != Ordering::Greater,
        ("<=" | "=", "<") | ("<=", "<>") => order == Ordering::Less,
        (">", ">" | ">=" | "<>") | (">=" | "=", ">=") => order != Ordering::Less,
        (">=" | "=", ">") | (">=", "<>") => order == Ordering::Greater,
        _ => false,
    }
}
