//! Arithmetic of floats.

use super::{Args, Context};
use crate::native::Native;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// `value out of range: overflow` and `underflow`.
pub(crate) fn float_problem(what: &str) -> SqlError {
    SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, format!("value out of range: {what}"))
}

/// Refuses an infinite result of finite inputs.
pub(crate) fn check_overflow<T: Copy + Into<f64>>(result: T, inputs_finite: bool) -> SqlResult<T> {
    if result.into().is_infinite() && inputs_finite {
        return Err(float_problem("overflow"));
    }
    Ok(result)
}

/// Refuses a result of 0 where the exact result is not 0.
pub(crate) fn check_underflow<T: Copy + Into<f64>>(result: T, is_nonzero: bool) -> SqlResult<T> {
    if result.into() == 0.0 && is_nonzero {
        return Err(float_problem("underflow"));
    }
    Ok(result)
}

/// A float type.
pub(super) trait Float: Native + Copy + Into<f64> {
    fn wide(self) -> f64;
    /// Rounds to the type and refuses what overflows.
    fn narrow(value: f64, inputs_finite: bool) -> SqlResult<Self>;
}

impl Float for f64 {
    fn wide(self) -> f64 {
        self
    }
    fn narrow(value: f64, inputs_finite: bool) -> SqlResult<f64> {
        check_overflow(value, inputs_finite)
    }
}

impl Float for f32 {
    fn wide(self) -> f64 {
        f64::from(self)
    }
    fn narrow(value: f64, inputs_finite: bool) -> SqlResult<f32> {
        check_overflow(value as f32, inputs_finite)
    }
}

fn floats<L: Float, R: Float>(args: Args<'_>) -> SqlResult<(f64, f64)> {
    Ok((L::get(&args[0])?.wide(), R::get(&args[1])?.wide()))
}

pub(super) fn float_add<L: Float, R: Float, O: Float>(
    args: Args<'_>,
    _: Context<'_, '_>,
) -> SqlResult<Datum> {
    let (a, b) = floats::<L, R>(args)?;
    O::narrow(a + b, a.is_finite() && b.is_finite()).map(O::put)
}

pub(super) fn float_sub<L: Float, R: Float, O: Float>(
    args: Args<'_>,
    _: Context<'_, '_>,
) -> SqlResult<Datum> {
    let (a, b) = floats::<L, R>(args)?;
    O::narrow(a - b, a.is_finite() && b.is_finite()).map(O::put)
}

pub(super) fn float_mul<L: Float, R: Float, O: Float>(
    args: Args<'_>,
    _: Context<'_, '_>,
) -> SqlResult<Datum> {
    let (a, b) = floats::<L, R>(args)?;
    let product = O::narrow(a * b, a.is_finite() && b.is_finite())?;
    check_underflow(product, a != 0.0 && b != 0.0).map(O::put)
}

pub(super) fn float_div<L: Float, R: Float, O: Float>(
    args: Args<'_>,
    _: Context<'_, '_>,
) -> SqlResult<Datum> {
    let (a, b) = floats::<L, R>(args)?;
    if b == 0.0 && !a.is_nan() {
        return Err(SqlError::division_by_zero());
    }

    let quotient = O::narrow(a / b, a.is_finite())?;

    // Only a quotient too small for the type becomes 0 here: 1 / Infinity is rightly 0.
    check_underflow(quotient, a != 0.0 && !b.is_infinite()).map(O::put)
}

pub(super) fn float_neg<T: Float>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = -T::get(&args[0])?.wide();
    T::narrow(value, false).map(T::put)
}
