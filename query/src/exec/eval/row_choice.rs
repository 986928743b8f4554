//! Expressions over one row that compare or choose: AND and OR, CASE and its short forms, ANY and IN.
//!
//! `#[inline]` lets the compiler put these functions into `eval_row`, which runs for every row.

use super::row::{Result, eval_condition, eval_row, is_true, operator};
use super::{Env, Row};
use crate::plan::expr::{Expr, ExprKind};
use functions::Operator;
use std::cmp::Ordering;
use types::{Datum, SqlType, compare};

/// AND, which FALSE decides, or OR, which TRUE decides.
#[inline]
pub(super) fn decide<R: Row + ?Sized>(
    parts: &[Expr],
    by: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    // A NULL does not end the loop, because a later part may still decide.
    let mut unknown = false;
    for part in parts {
        match eval_row(part, row, env)? {
            Datum::Bool(value) if value == by => return Ok(Datum::Bool(by)),
            Datum::Bool(_) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(!by) })
}

/// IS [NOT] DISTINCT FROM.
#[inline]
pub(super) fn distinct<R: Row + ?Sized>(
    eq: &'static Operator,
    args: &[Expr; 2],
    negated: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let (a, b) = (eval_row(&args[0], row, env)?, eval_row(&args[1], row, env)?);

    // Unlike `=`, IS DISTINCT FROM takes two NULLs for the same.
    let same = match (&a, &b) {
        (Datum::Null, Datum::Null) => true,
        (Datum::Null, _) | (_, Datum::Null) => false,
        _ => is_true(&operator(eq, [a, b], args, env)?),
    };
    Ok(Datum::Bool(same == negated))
}

/// Only the chosen branch is evaluated: `CASE WHEN x <> 0 THEN 1 / x END` must not fail.
#[inline]
pub(super) fn case<R: Row + ?Sized>(
    whens: &[(Expr, Expr)],
    otherwise: Option<&Expr>,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    for (when, then) in whens {
        if eval_condition(when, row, env)? {
            return eval_row(then, row, env);
        }
    }
    otherwise.map_or(Ok(Datum::Null), |otherwise| eval_row(otherwise, row, env))
}

/// Later values are computed only if they are needed: `COALESCE(1, 1 / 0)` is 1.
#[inline]
pub(super) fn coalesce<R: Row + ?Sized>(args: &[Expr], row: &R, env: &Env<'_>) -> Result<Datum> {
    for arg in args {
        let value = eval_row(arg, row, env)?;
        if !matches!(value, Datum::Null) {
            return Ok(value);
        }
    }
    Ok(Datum::Null)
}

#[inline]
pub(super) fn null_if<R: Row + ?Sized>(
    eq: &'static Operator,
    args: &[Expr; 2],
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let (a, b) = (eval_row(&args[0], row, env)?, eval_row(&args[1], row, env)?);
    let equal = is_true(&operator(eq, [a.clone(), b], args, env)?);
    Ok(if equal { Datum::Null } else { a })
}

#[inline]
pub(super) fn extreme<R: Row + ?Sized>(
    greatest: bool,
    args: &[Expr],
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let wanted = if greatest { Ordering::Greater } else { Ordering::Less };
    let mut best = Datum::Null;
    for arg in args {
        let value = eval_row(arg, row, env)?;

        // GREATEST and LEAST ignore NULLs.
        if matches!(value, Datum::Null) {
            continue;
        }
        if matches!(best, Datum::Null) || compare::cmp_as(ty.oid, &value, &best) == wanted {
            best = value;
        }
    }

    Ok(best)
}

#[inline]
pub(super) fn quantified<R: Row + ?Sized>(
    op: &'static Operator,
    arg: &Expr,
    array: &Expr,
    all: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let value = eval_row(arg, row, env)?;
    let Datum::Array(list) = eval_row(array, row, env)? else { return Ok(Datum::Null) };

    // An array that is the same for all rows is worth a table of its elements.
    // The set of elements answers `= ANY` and `<> ALL` only.
    if let Some(searched) = env.searched.filter(|_| is_fixed(array) && all == (op.symbol == "<>"))
        && let Some(members) = searched.members(op, &list)?
    {
        let is_found = members.contain(&value, op.left)?;
        return Ok(is_found.map_or(Datum::Null, |is_found| Datum::Bool(is_found != all)));
    }

    let types = [arg.ty, SqlType::new(list.element_oid)];
    let context = env.context().typed(&types, SqlType::BOOL);
    let mut unknown = false;
    for element in &list.values {
        match op.eval(&[value.clone(), element.clone()], &context)? {
            // One true comparison decides ANY, one false comparison decides ALL.
            Datum::Bool(b) if b != all => return Ok(Datum::Bool(b)),
            Datum::Bool(_) => {}
            // `1 = ANY (ARRAY[2, NULL])` is NULL.
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(all) })
}

/// Whether an expression names a value that is the same for all rows.
#[inline]
fn is_fixed(expr: &Expr) -> bool {
    use ExprKind::{Awaited, Const, Outer, Param};
    matches!(expr.kind, Const(_) | Param(_) | Outer(_) | Awaited { once: true, .. })
}

#[inline]
pub(super) fn in_list<R: Row + ?Sized>(
    eq: &'static Operator,
    arg: &Expr,
    list: &[Expr],
    negated: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let value = eval_row(arg, row, env)?;

    // Without elements the answer is known even for NULL.
    if matches!(value, Datum::Null) {
        return Ok(if list.is_empty() { Datum::Bool(negated) } else { Datum::Null });
    }

    // A NULL among the elements leaves the answer open unless another element is equal.
    let mut unknown = false;
    for item in list {
        let element = eval_row(item, row, env)?;
        let types = [arg.ty, item.ty];
        let context = env.context().typed(&types, SqlType::BOOL);
        match eq.eval(&[value.clone(), element], &context)? {
            Datum::Bool(true) => return Ok(Datum::Bool(!negated)),
            Datum::Bool(false) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(negated) })
}
