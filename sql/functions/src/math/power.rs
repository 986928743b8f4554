//! Roots, powers and logarithms of floats.

use super::{Args, Context, float};
use crate::arithmetic::{check_overflow, check_underflow};
use types::{Datum, SqlError, SqlResult, sqlstate};

fn power_problem(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_ARGUMENT_FOR_POWER_FUNCTION, message)
}

pub(super) fn sqrt_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    if value < 0.0 {
        return Err(power_problem("cannot take square root of a negative number"));
    }
    Ok(Datum::Float8(value.sqrt()))
}

pub(super) fn exp_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    // `exp(1000)` is an error, `exp('Infinity')` is not.
    let result = check_overflow(value.exp(), value.is_finite())?;
    check_underflow(result, value.is_finite()).map(Datum::Float8)
}

fn log_input(value: f64) -> SqlResult<f64> {
    let message = if value == 0.0 {
        "cannot take logarithm of zero"
    } else if value < 0.0 {
        "cannot take logarithm of a negative number"
    } else {
        return Ok(value);
    };
    Err(SqlError::new(sqlstate::INVALID_ARGUMENT_FOR_LOG, message))
}

pub(super) fn ln_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(log_input(float(args, 0)?)?.ln()))
}

pub(super) fn log10_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(log_input(float(args, 0)?)?.log10()))
}

pub(super) fn power_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (base, exponent) = (float(args, 0)?, float(args, 1)?);
    if base == 0.0 && exponent < 0.0 {
        return Err(power_problem("zero raised to a negative power is undefined"));
    }

    // The fraction of infinity is NaN, which would count as one here.
    if base < 0.0 && exponent.is_finite() && exponent.fract() != 0.0 {
        let message = "a negative number raised to a non-integer power yields a complex result";
        return Err(power_problem(message));
    }

    // For infinite arguments infinity and 0 are right results.
    let finite = base.is_finite() && exponent.is_finite();
    let result = check_overflow(base.powf(exponent), finite)?;
    check_underflow(result, finite && base != 0.0).map(Datum::Float8)
}
