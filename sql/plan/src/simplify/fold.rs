//! Constant folding: what depends on no row is computed before any is read.
//!
//! ```text
//! id = 2 + 3             id = 5
//! a AND false            false
//! x = 1 OR x = 2 …       x = ANY ('{1,2,…}')
//! ```
//!
//! It does not hold for functions that are only stable or volatile. One that fails is left alone, so that
//! its error comes when (and if) it is reached.

use crate::eval::{Env, HASHED_MIN, eval_scalar};
use crate::expr::equal::same_expr;
use crate::expr::{Callee, Expr, ExprKind};
use crate::walk::deep;
use functions::{self, Operator, Volatility};
use std::sync::Arc;
use types::oid::{BOOL, RECORD};
use types::{Array, Datum, RowType, Settings, SqlType};

/// Folds an expression, operands first.
pub fn fold_expr(expr: &mut Expr, settings: &Settings) {
    expr.rewrite(&mut |e| fold_node(e, settings));
}

/// Folds one node whose operands are folded.
pub fn fold_node(expr: &mut Expr, settings: &Settings) {
    super::ctid_text::compare_as_tid(expr);
    if let Some(bounds) = super::range_bounds::as_bounds(expr) {
        *expr = bounds;
    }
    if is_constant_construct(expr) {
        return compute(expr, settings);
    }

    match &mut expr.kind {
        // `a AND true` is `a`, and `a AND false` is false.
        ExprKind::And(parts) => {
            let parts = std::mem::take(parts);
            *expr = fold_and(parts);
        }
        ExprKind::Or(parts) => {
            let parts = std::mem::take(parts);
            *expr = fold_or(parts);
        }
        // `2 + 3`, but not `now()`.
        ExprKind::Call(callee, args) if is_immutable(callee) && all_const(args) => {
            compute(expr, settings);
        }
        // `f() + NULL` calls nothing, and `a = NULL` needs no row. `1 / 0 + NULL` keeps its error.
        ExprKind::Call(callee, args)
            if args.iter().any(Expr::is_null_const)
                && callee.is_strict()
                && !matches!(&*callee, Callee::Function(function) if function.variadic)
                && (args.iter().any(Expr::has_volatile)
                    || matches!(callee, Callee::Operator(_))
                        && args.iter().all(|arg| !arg.any(&is_unfolded))) =>
        {
            *expr = Expr::null(expr.ty);
        }
        // `5::text`, but not a cast to timestamptz, which depends on the time zone.
        ExprKind::Cast { arg, .. } if is_const(arg) && is_stable_cast(arg.ty, expr.ty) => {
            compute(expr, settings);
        }

        ExprKind::Coalesce(_) => fold_coalesce(expr),
        ExprKind::Case { .. } => fold_case(expr),
        ExprKind::InList { .. } => fold_in_list(expr),
        ExprKind::IsNull(arg, is_not) => {
            if let Some(tests) = null_tests(arg, *is_not) {
                *expr = tests;
            }
        }
        ExprKind::Not(arg) => {
            if let Some(opposite) = negated(arg) {
                *expr = opposite;
            }
        }
        ExprKind::Call(..) => fold_boolean_equality(expr),
        _ => {}
    }
}

/// What a custom plan makes of `coalesce($1, a)`.
fn fold_coalesce(expr: &mut Expr) {
    if let ExprKind::Coalesce(args) = &mut expr.kind
        && let Some(at) = args.iter().position(|arg| !arg.is_null_const())
        && (is_const(&args[at]) || at + 1 == args.len())
        && args[at].ty.oid == expr.ty.oid
    {
        // With its type, which tells a cast where to cut.
        *expr = args.swap_remove(at);
    }
}

/// What a custom plan makes of `CASE WHEN $1 IS NULL THEN …`.
fn fold_case(expr: &mut Expr) {
    let ExprKind::Case { whens, otherwise } = &mut expr.kind else { return };
    let open = whens.iter().position(|(when, _)| !is_const(when) || when.is_true_const());
    let chosen = match open {
        Some(at) if whens[at].0.is_true_const() => Some(&mut whens[at].1),
        Some(_) => return,
        None => otherwise.as_deref_mut(),
    };

    match chosen {
        Some(value) if value.ty.oid != expr.ty.oid => {}
        Some(value) => *expr = std::mem::replace(value, Expr::bool(true)),
        None => *expr = Expr::null(expr.ty),
    }
}

fn fold_in_list(expr: &mut Expr) {
    let ExprKind::InList { eq, arg, list, negated } = &mut expr.kind else { return };
    if eq.strict
        && list.iter().all(Expr::is_null_const)
        && !list.is_empty()
        && !arg.any(&is_unfolded)
    {
        *expr = Expr::null(expr.ty);
    } else if list.len() >= HASHED_MIN
        && all_const(list)
        && let Some(kind) = as_array(eq, arg, list, *negated)
    {
        // A hash table of a long list is faster than one comparison after the other.
        expr.kind = kind;
    }
}

/// `(a = 5) = true`, as some libraries write it. Indexes know the comparisons of a plain column.
fn fold_boolean_equality(expr: &mut Expr) {
    let ExprKind::Call(Callee::Operator(op), args) = &mut expr.kind else { return };
    if op.left != BOOL || !matches!(op.symbol, "=" | "<>") {
        return;
    }

    let at = usize::from(is_const(&args[0]));
    if let Some(&Datum::Bool(value)) = args[1 - at].as_const()
        && args[at].ty.oid == BOOL
        && is_condition(&args[at])
    {
        if value == (op.symbol == "=") {
            *expr = args.swap_remove(at);
        } else if let Some(opposite) = negated(&args[at]) {
            *expr = opposite;
        }
    }
}

fn is_condition(expr: &Expr) -> bool {
    !matches!(expr.kind, ExprKind::Column(..) | ExprKind::Slot(_) | ExprKind::Param(_))
}

/// True for an immutable construct of the grammar over constants. Calls and casts have rules of their own.
fn is_constant_construct(expr: &Expr) -> bool {
    let mut is_constant = match &expr.kind {
        ExprKind::NullIf(op, _)
        | ExprKind::Distinct { eq: op, .. }
        | ExprKind::InList { eq: op, .. }
        | ExprKind::AnyAll { op, .. } => op.volatility == Volatility::Immutable,
        ExprKind::Array(..)
        | ExprKind::Coalesce(_)
        | ExprKind::Extreme(..)
        | ExprKind::Subscript(..)
        | ExprKind::Field(..)
        | ExprKind::Not(_)
        | ExprKind::IsNull(..)
        | ExprKind::IsBool { .. } => true,
        _ => return false,
    };

    expr.children(&mut |operand| is_constant &= is_const(operand));
    is_constant
}

/// True for an operation on constants that is left, perhaps because it fails.
fn is_unfolded(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Call(callee, args) => is_immutable(callee) && all_const(args),
        ExprKind::Cast { arg, .. } => is_const(arg),
        _ => false,
    }
}

/// `ROW(f(), g()) IS NULL` field by field: volatile calls after the field that decides are not made.
fn null_tests(row: &Expr, is_not: bool) -> Option<Expr> {
    let ExprKind::Row(_, fields) = &row.kind else { return None };
    let test = |field: &Expr| {
        if is_const(field) {
            return Expr::bool(field.is_null_const() != is_not);
        }

        // A field that is a row of NULLs is not NULL itself, so each stays inside a row.
        let row_type = Arc::new(RowType::unnamed(std::iter::once(field.ty)));
        let alone = Expr::new(ExprKind::Row(row_type, vec![field.clone()]), SqlType::new(RECORD));
        Expr::new(ExprKind::IsNull(Box::new(alone), is_not), SqlType::BOOL)
    };
    (fields.len() > 1 && row.has_volatile()).then(|| fold_and(fields.iter().map(test).collect()))
}

/// `NOT (a > 5)` as `a <= 5`, which an index can serve. `None` if NOT has to stay in front of the whole condition.
fn negated(condition: &Expr) -> Option<Expr> {
    let all = |parts: &[Expr]| {
        let not = |part: &Expr| Expr::new(ExprKind::Not(Box::new(part.clone())), SqlType::BOOL);
        parts.iter().map(|part| deep(|| negated(part)).unwrap_or_else(|| not(part))).collect()
    };
    let kind = match &condition.kind {
        ExprKind::Not(arg) => return Some(Expr::clone(arg)),
        ExprKind::Or(parts) => return Some(Expr::and(all(parts))),
        ExprKind::And(parts) => ExprKind::Or(all(parts)),
        // A row may be neither NULL nor NOT NULL.
        ExprKind::IsNull(arg, is_not) if !types::is_row_type(types::base_oid(arg.ty.oid)) => {
            ExprKind::IsNull(arg.clone(), !is_not)
        }
        ExprKind::Call(Callee::Operator(op), args) => {
            ExprKind::Call(Callee::Operator(negator(op)?), args.clone())
        }
        ExprKind::InList { eq, arg, list, negated } => {
            ExprKind::InList { eq, arg: arg.clone(), list: list.clone(), negated: !negated }
        }
        ExprKind::AnyAll { op, arg, array, all } => {
            ExprKind::AnyAll { op: negator(op)?, arg: arg.clone(), array: array.clone(), all: !all }
        }
        _ => return None,
    };
    Some(Expr::new(kind, SqlType::BOOL))
}

/// The operator that is true where this one is false.
fn negator(op: &Operator) -> Option<&'static Operator> {
    const OPPOSITES: [[&str; 2]; 3] = [["=", "<>"], ["<", ">="], [">", "<="]];
    let pair = OPPOSITES.iter().find(|pair| pair.contains(&op.symbol))?;

    // Geometric types compare within a tolerance. Numbers, strings, times, addresses and bits have a total order.
    let category = types::type_by_oid(op.left)?.category;
    let is_exact = if pair[0] == "=" { category != 'G' } else { "NSDTIV".contains(category) };
    let opposite = pair[usize::from(pair[0] == op.symbol)];
    functions::operator(opposite, op.left, op.right).filter(|_| is_exact)
}

/// A long list of constants as `= ANY (array)`, or `<> ALL (array)`: such an array is hashed once.
fn as_array(
    eq: &'static Operator,
    arg: &mut Expr,
    list: &mut Vec<Expr>,
    negated: bool,
) -> Option<ExprKind> {
    let element = list.first()?.ty.oid;
    let array_type = types::array_of(element)?;

    // `NOT IN` is `<> ALL`.
    let op = if negated { functions::operator("<>", eq.left, eq.right)? } else { eq };
    let values = std::mem::take(list).into_iter().filter_map(|item| match item.kind {
        ExprKind::Const(value) => Some(value),
        _ => None,
    });
    let array = Datum::Array(Arc::new(Array::one_dimensional(element, values.collect())));
    let array = Box::new(Expr::constant(array, SqlType::new(array_type)));
    let arg = Box::new(std::mem::replace(arg, Expr::bool(true)));
    Some(ExprKind::AnyAll { op, arg, array, all: negated })
}

fn compute(expr: &mut Expr, settings: &Settings) {
    if let Ok(value) = eval_scalar(expr, &Env::bare(settings)) {
        *expr = Expr::constant(value, expr.ty);
    }
}

pub fn is_const(expr: &Expr) -> bool {
    matches!(expr.kind, ExprKind::Const(_))
}

pub fn all_const(args: &[Expr]) -> bool {
    args.iter().all(is_const)
}

/// Calls whose result depends on their arguments alone.
pub fn is_immutable(callee: &Callee) -> bool {
    callee.volatility() == Volatility::Immutable
}

/// Casts whose result depends on no setting and no name. The digits of a float as text are a setting.
pub fn is_stable_cast(from: SqlType, to: SqlType) -> bool {
    use types::oid as o;

    // An array is cast element by element.
    if let (Some(from), Some(to)) = (types::element_of(from.oid), types::element_of(to.oid)) {
        return is_stable_cast(SqlType::new(from), SqlType::new(to));
    }
    let plain = |t: SqlType| {
        matches!(
            t.oid,
            o::BOOL
                | o::INT2
                | o::INT4
                | o::INT8
                | o::FLOAT4
                | o::FLOAT8
                | o::NUMERIC
                | o::TEXT
                | o::VARCHAR
                | o::BPCHAR
                | o::NAME
                | o::CHAR
                | o::UUID
                | o::JSON
                | o::JSONB
                | o::OID
        )
    };

    // `timestamptz` is left out: its casts depend on the time zone.
    let dated = |t: SqlType| matches!(t.oid, o::DATE | o::TIMESTAMP | o::TIME | o::INTERVAL);
    let digits = |t: SqlType| matches!(t.oid, o::FLOAT4 | o::FLOAT8);
    let number = |t: SqlType| {
        matches!(t.oid, o::INT2 | o::INT4 | o::INT8 | o::FLOAT4 | o::FLOAT8 | o::NUMERIC)
    };
    let is_plain = plain(from) && plain(to) && (!digits(from) || number(to));

    // The text of an OID may be octal, by the session's version.
    let parses_oid = to.oid == o::OID && from.oid != o::OID && !number(from);
    is_plain && !parses_oid || (dated(from) && dated(to))
}

/// `x = 1 OR x = 2 OR …` over one column, as if it had been written with IN.
fn one_of(parts: &[Expr]) -> Option<Expr> {
    let (mut arg, eq, _) = parts.first().and_then(equality)?;
    if parts.len() < HASHED_MIN {
        return None;
    }

    let mut values = Vec::with_capacity(parts.len());
    for part in parts {
        let (column, op, value) = equality(part)?;

        // IN has one operand, so all arms must compare the same column.
        if !std::ptr::eq(op, eq) || !same_expr(&column, &arg) {
            return None;
        }
        values.push(value);
    }

    let kind = as_array(eq, &mut arg, &mut values, false)?;
    Some(Expr::new(kind, SqlType::BOOL))
}

/// The parts of `column = constant`.
fn equality(expr: &Expr) -> Option<(Expr, &'static Operator, Expr)> {
    let (op, column, value) = expr.as_binary()?;
    let is_one = op.symbol == "=" && matches!(column.kind, ExprKind::Column(..)) && is_const(value);
    is_one.then(|| (column.clone(), op, value.clone()))
}

fn fold_and(parts: Vec<Expr>) -> Expr {
    if parts.iter().any(|p| matches!(p.kind, ExprKind::Const(Datum::Bool(false)))) {
        return Expr::bool(false);
    }
    Expr::and(parts)
}

fn fold_or(parts: Vec<Expr>) -> Expr {
    if parts.iter().any(Expr::is_true_const) {
        return Expr::bool(true);
    }

    // Operands that are ORs themselves are taken in, so that all equalities become one list.
    let mut flat = Vec::with_capacity(parts.len());
    for part in parts {
        match part.kind {
            ExprKind::Or(inner) => flat.extend(inner),
            // `a OR false` is `a`.
            ExprKind::Const(Datum::Bool(false)) => {}
            _ => flat.push(part),
        }
    }

    // `x = 1 OR x = 2` becomes a search in a list, which an index can serve.
    if let Some(list) = one_of(&flat) {
        return list;
    }
    match flat.len() {
        0 => Expr::bool(false),
        1 => flat.swap_remove(0),
        _ => Expr::new(ExprKind::Or(flat), SqlType::BOOL),
    }
}
