//! Evaluation over one row.

use super::invoke::invoke;
use super::row_array::{array, element};
use super::row_choice::{case, coalesce, decide, distinct, extreme, in_list, null_if, quantified};
use super::{Env, Row};
use crate::plan::expr::{Callee, Expr, ExprKind};
use functions::{Operator, cast_value};
use std::sync::Arc;
use types::{Datum, Record, RowType, SqlError, SqlType};

pub(super) type Result<T> = std::result::Result<T, SqlError>;

/// Evaluates an expression that reads no row.
pub fn eval_scalar(expr: &Expr, env: &Env<'_>) -> Result<Datum> {
    let none: &[Datum] = &[];
    eval_row(expr, none, env)
}

/// Evaluates several expressions that read no row.
pub(in crate::exec) fn eval_scalars(exprs: &[Expr], env: &Env<'_>) -> Result<Vec<Datum>> {
    exprs.iter().map(|expr| eval_scalar(expr, env)).collect()
}

/// Whether a condition is true for a row. NULL counts as false.
#[inline]
pub fn eval_condition<R: Row + ?Sized>(condition: &Expr, row: &R, env: &Env<'_>) -> Result<bool> {
    Ok(is_true(&eval_row(condition, row, env)?))
}

/// Evaluates an expression over a row.
pub fn eval_row<R: Row + ?Sized>(expr: &Expr, row: &R, env: &Env<'_>) -> Result<Datum> {
    match &expr.kind {
        ExprKind::Const(value) => Ok(value.clone()),
        ExprKind::Slot(at) => Ok(row.slot(*at)),
        ExprKind::Param(at) => parameter(*at, env),
        ExprKind::Outer(at) => outer_value(*at, env),
        // An unknown answer ends this evaluation. `Cx::evaluate` finds it and begins again.
        ExprKind::Awaited { at, args, .. } => env.answers.get(*at, values(args, row, env)?),
        ExprKind::Call(callee, args) => call(callee, args, expr.ty, row, env),
        ExprKind::Cast { arg, explicit } => {
            let value = eval_row(arg, row, env)?;
            convert(value, arg.ty, expr.ty, *explicit, env)
        }
        ExprKind::And(parts) => decide(parts, false, row, env),
        ExprKind::Or(parts) => decide(parts, true, row, env),
        ExprKind::Not(arg) => Ok(not(eval_row(arg, row, env)?)),
        ExprKind::IsNull(arg, negated) => {
            let value = eval_row(arg, row, env)?;
            Ok(Datum::Bool(is_null(&value, *negated)))
        }
        ExprKind::IsBool { arg, value, negated } => {
            Ok(is_bool(&eval_row(arg, row, env)?, *value, *negated))
        }
        ExprKind::Distinct { eq, args, negated } => distinct(eq, args, *negated, row, env),
        ExprKind::Case { whens, otherwise } => case(whens, otherwise.as_deref(), row, env),
        ExprKind::Coalesce(args) => coalesce(args, row, env),
        ExprKind::Extreme(greatest, args) => extreme(*greatest, args, expr.ty, row, env),
        ExprKind::NullIf(eq, args) => null_if(eq, args, row, env),
        ExprKind::AnyAll { op, arg, array, all } => quantified(op, arg, array, *all, row, env),
        ExprKind::InList { eq, arg, list, negated } => in_list(eq, arg, list, *negated, row, env),
        ExprKind::Array(elements, nested) => array(elements, *nested, expr.ty, row, env),
        ExprKind::Row(row_type, fields) => Ok(record(row_type, values(fields, row, env)?)),
        ExprKind::Subscript(value, indexes) => element(value, indexes, expr.ty.oid, row, env),
        ExprKind::Field(value, at) => Ok(field(&eval_row(value, row, env)?, *at)),
        // Lowering replaces these by slots and awaited values.
        ExprKind::Column(..) | ExprKind::Subquery(_) | ExprKind::Host(..) => {
            Err(SqlError::internal("an expression was not lowered"))
        }
    }
}

#[inline]
fn parameter(at: usize, env: &Env<'_>) -> Result<Datum> {
    env.params
        .get(at)
        .cloned()
        .ok_or_else(|| SqlError::internal(format!("no value for parameter ${}", at + 1)))
}

#[inline]
fn outer_value(at: usize, env: &Env<'_>) -> Result<Datum> {
    env.outer.get(at).cloned().ok_or_else(|| SqlError::internal("no value for an outer reference"))
}

/// `IS [NOT] TRUE` and `IS [NOT] FALSE`.
#[inline]
fn is_bool(value: &Datum, wanted: bool, negated: bool) -> Datum {
    // `NULL IS TRUE` is false, and not NULL.
    let found = matches!(value, Datum::Bool(b) if *b == wanted);
    Datum::Bool(found != negated)
}

#[inline]
fn record(row_type: &Arc<RowType>, values: Vec<Datum>) -> Datum {
    Datum::Record(Arc::new(Record { row_type: row_type.clone(), values }))
}

/// A field of a record.
#[inline]
fn field(value: &Datum, at: usize) -> Datum {
    match value {
        Datum::Record(record) => record.values.get(at).cloned().unwrap_or(Datum::Null),
        _ => Datum::Null,
    }
}

/// Evaluates several expressions over a row.
#[inline]
pub(in crate::exec) fn values<R: Row + ?Sized>(
    exprs: &[Expr],
    row: &R,
    env: &Env<'_>,
) -> Result<Vec<Datum>> {
    exprs.iter().map(|expr| eval_row(expr, row, env)).collect()
}

fn call<R: Row + ?Sized>(
    callee: &Callee,
    args: &[Expr],
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    // Most calls have one or two arguments: no allocation for those.
    match args {
        [a] => invoke(callee, &[eval_row(a, row, env)?], &[a.ty], ty, env),
        [a, b] => {
            let values = [eval_row(a, row, env)?, eval_row(b, row, env)?];
            invoke(callee, &values, &[a.ty, b.ty], ty, env)
        }
        _ => {
            let values = values(args, row, env)?;
            let types: Vec<SqlType> = args.iter().map(|a| a.ty).collect();
            invoke(callee, &values, &types, ty, env)
        }
    }
}

#[inline]
pub(super) fn operator(
    op: &'static Operator,
    values: [Datum; 2],
    args: &[Expr; 2],
    env: &Env<'_>,
) -> Result<Datum> {
    let types = [args[0].ty, args[1].ty];
    op.eval(&values, &env.context().typed(&types, SqlType::BOOL))
}

/// Converts a value; types whose text names objects ask the session.
pub(super) fn convert(
    value: Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    env: &Env<'_>,
) -> Result<Datum> {
    if let (Datum::Text(text), true) = (&value, types::is_reg(to.oid)) {
        // `'1259'::regclass` names an object by its number.
        if let Ok(number) = text.trim().parse::<u32>() {
            return Ok(Datum::Oid(number));
        }
        return match env.functions.reg_lookup(to.oid, text)? {
            Some(found) => Ok(Datum::Oid(found)),
            None => Err(env.functions.reg_missing(to.oid, text)),
        };
    }
    // Only strings need the name, and its search takes long.
    let is_string = || types::type_by_oid(to.oid).is_some_and(|t| t.category == 'S');
    if let Datum::Oid(object) = &value
        && types::is_reg(from.oid)
        && is_string()
    {
        // Built-in types are named without a catalog.
        if let Some(name) = env.functions.reg_name(from.oid, *object) {
            return Ok(Datum::Text(name.into()));
        }
    }
    cast_value(value, (from, to), explicit, env.settings, env.functions)
}

/// TRUE, not FALSE or NULL.
#[inline]
pub fn is_true(value: &Datum) -> bool {
    matches!(value, Datum::Bool(true))
}

/// IS [NOT] NULL.
pub(super) fn is_null(value: &Datum, negated: bool) -> bool {
    match value {
        // A row is null when all its fields are, and not null when none is.
        Datum::Record(row) if negated => row.values.iter().all(|f| !matches!(f, Datum::Null)),
        Datum::Record(row) => row.values.iter().all(|f| matches!(f, Datum::Null)),
        value => matches!(value, Datum::Null) != negated,
    }
}

fn not(value: Datum) -> Datum {
    match value {
        Datum::Bool(b) => Datum::Bool(!b),
        _ => Datum::Null,
    }
}
