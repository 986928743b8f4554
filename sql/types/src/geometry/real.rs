//! Arithmetic and comparison of coordinates, with PostgreSQL's rules: what overflows is an error, and
//! small differences do not count.

use crate::{SqlError, SqlResult, sqlstate};

/// Differences up to this do not count.
const EPSILON: f64 = 1.0e-6;

fn out_of_range(what: &str) -> SqlError {
    SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, format!("value out of range: {what}"))
}

/// A result, unless it is infinite although no operand is.
fn checked(result: f64, a: f64, b: f64) -> SqlResult<f64> {
    match result.is_infinite() && !a.is_infinite() && !b.is_infinite() {
        true => Err(out_of_range("overflow")),
        false => Ok(result),
    }
}

pub(super) fn add(a: f64, b: f64) -> SqlResult<f64> {
    checked(a + b, a, b)
}

pub(super) fn sub(a: f64, b: f64) -> SqlResult<f64> {
    checked(a - b, a, b)
}

pub(super) fn mul(a: f64, b: f64) -> SqlResult<f64> {
    let result = checked(a * b, a, b)?;
    match result == 0.0 && a != 0.0 && b != 0.0 {
        true => Err(out_of_range("underflow")),
        false => Ok(result),
    }
}

pub(super) fn div(a: f64, b: f64) -> SqlResult<f64> {
    // In PostgreSQL NaN / 0 is NaN, and no error.
    if b == 0.0 && !a.is_nan() {
        return Err(SqlError::division_by_zero());
    }

    let result = a / b;
    if result.is_infinite() && !a.is_infinite() {
        return Err(out_of_range("overflow"));
    }
    match result == 0.0 && a != 0.0 && !b.is_infinite() {
        true => Err(out_of_range("underflow")),
        false => Ok(result),
    }
}

/// The length of a diagonal. PostgreSQL has a formula of its own, whose last digit may differ from
/// that of `f64::hypot`.
pub(crate) fn hypot(x: f64, y: f64) -> SqlResult<f64> {
    // Infinity counts more than NaN, as in C.
    if x.is_infinite() || y.is_infinite() {
        return Ok(f64::INFINITY);
    }
    if x.is_nan() || y.is_nan() {
        return Ok(f64::NAN);
    }

    let (long, short) = (x.abs().max(y.abs()), x.abs().min(y.abs()));
    if short == 0.0 {
        return Ok(long);
    }

    // The square of the ratio is at most 1, so it cannot overflow.
    let ratio = short / long;
    let result = long * (1.0 + ratio * ratio).sqrt();
    if result.is_infinite() {
        return Err(out_of_range("overflow"));
    }
    if result == 0.0 { Err(out_of_range("underflow")) } else { Ok(result) }
}

pub(super) fn is_zero(a: f64) -> bool {
    a.abs() <= EPSILON
}

pub(super) fn eq(a: f64, b: f64) -> bool {
    a == b || (a - b).abs() <= EPSILON
}

pub(super) fn lt(a: f64, b: f64) -> bool {
    a + EPSILON < b
}

pub(super) fn le(a: f64, b: f64) -> bool {
    a <= b + EPSILON
}

pub(super) fn gt(a: f64, b: f64) -> bool {
    lt(b, a)
}

pub(super) fn ge(a: f64, b: f64) -> bool {
    le(b, a)
}

/// The smaller one; NaN is above all numbers.
pub(super) fn min(a: f64, b: f64) -> f64 {
    if crate::compare::cmp_float(a, b).is_lt() { a } else { b }
}

/// The larger one; NaN is above all numbers.
pub(super) fn max(a: f64, b: f64) -> f64 {
    if crate::compare::cmp_float(a, b).is_gt() { a } else { b }
}
