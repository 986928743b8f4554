//! Roots, powers, logarithms and exponentials of `numeric`. The results are rounded to the same
//! scales as in PostgreSQL.
//!
//! Each function first estimates the size of its result, which decides the scale. Then it computes
//! with some more digits than that and rounds once.

use super::arith::{DISPLAY_SCALE_MAX, SIGNIFICANT_DIGITS_MIN, first_group};
use super::coefficient::{Coefficient, big_power};
use super::convert::to_f64;
use super::fixed::Fixed;
use super::{Decimal, Numeric, overflow, round};
use crate::{SqlError, SqlResult, sqlstate};
use Numeric::{Finite, Infinity, NaN, NegInfinity};
use num_bigint::BigInt;

/// log10(e).
const LOG10_E: f64 = std::f64::consts::LOG10_E;
/// Results below 10 to the minus this are zero (`NUMERIC_MAX_RESULT_SCALE`).
const RESULT_SCALE_MAX: f64 = 2000.0;
/// PostgreSQL refuses to raise e to this power or a higher one, although the type could hold some
/// of the results.
const EXPONENT_MAX: f64 = 6000.0;

/// The scale of a result: at least 16 significant digits, and not fewer digits after the point than
/// the inputs have.
pub(super) fn result_scale(digits_before: i32, inputs: &[&Decimal]) -> i32 {
    inputs
        .iter()
        .map(|input| i32::from(input.scale))
        .fold(SIGNIFICANT_DIGITS_MIN - digits_before, i32::max)
        .clamp(0, DISPLAY_SCALE_MAX)
}

/// `sqrt(a)`.
pub fn sqrt(a: &Numeric) -> SqlResult<Numeric> {
    let Finite(value) = a else {
        return if matches!(a, NegInfinity) { Err(sqrt_of_negative()) } else { Ok(a.clone()) };
    };

    if value.coefficient.signum() < 0 {
        return Err(sqrt_of_negative());
    }

    let weight = first_group(value).0;

    // A root has half as many digits before the point as the number itself.
    let digits_before = if weight >= 0 { weight * 4 / 2 + 1 } else { 1 - (1 - weight * 4) / 2 };

    sqrt_rounded(value, result_scale(digits_before, &[value]))
}

/// `sqrt(a)`, rounded to the given scale.
pub fn sqrt_at_scale(a: &Numeric, scale: i32) -> SqlResult<Numeric> {
    match a {
        Finite(value) if value.coefficient.signum() >= 0 => sqrt_rounded(value, scale),
        _ => sqrt(a),
    }
}

fn sqrt_rounded(value: &Decimal, scale: i32) -> SqlResult<Numeric> {
    // One digit more than wanted, and a sticky one, decide the rounding.
    let guard = scale + 2;
    let shift = 2 * guard - i32::from(value.scale);
    let mut radicand = value.coefficient.to_big();
    if shift >= 0 {
        radicand *= big_power(shift as u32);
    } else {
        radicand /= big_power(shift.unsigned_abs());
    }

    let root = radicand.sqrt();

    // An inexact root gets a last digit of 1, so that it is never taken for an exact half.
    let exact = &root * &root == radicand;
    let root = if exact { root * 10 } else { root * 10 + 1 };
    round(&Numeric::from_big(root, guard + 1)?, scale)
}

fn sqrt_of_negative() -> SqlError {
    SqlError::new(
        sqlstate::INVALID_ARGUMENT_FOR_POWER_FUNCTION,
        "cannot take square root of a negative number",
    )
}

/// The value as a fraction of integers.
pub(super) fn fraction(value: &Decimal) -> (BigInt, BigInt) {
    (value.coefficient.to_big(), big_power(u32::from(value.scale)))
}

/// `exp(a)`.
pub fn exp(a: &Numeric) -> SqlResult<Numeric> {
    let value = match a {
        NegInfinity => return Ok(Numeric::ZERO),
        Infinity | NaN => return Ok(a.clone()),
        Finite(value) => value,
    };

    let (numerator, denominator) = fraction(value);
    let estimate = to_f64(a).unwrap_or(f64::INFINITY.copysign(f64::from(a.signum())));
    exp_of(&numerator, &denominator, estimate, &[value])
}

/// Raises e to a fraction. `estimate` is the same fraction as a double.
pub(super) fn exp_of(
    numerator: &BigInt,
    denominator: &BigInt,
    estimate: f64,
    inputs: &[&Decimal],
) -> SqlResult<Numeric> {
    if estimate >= EXPONENT_MAX {
        return Err(overflow());
    }

    let decimal_weight = (estimate * LOG10_E).clamp(-RESULT_SCALE_MAX, f64::MAX);
    if decimal_weight > super::WHOLE_DIGITS_MAX as f64 {
        return Err(overflow());
    }

    let scale = result_scale(decimal_weight as i32, inputs);
    // Smaller results are zero at every scale that a result can have.
    if decimal_weight <= -RESULT_SCALE_MAX {
        return round(&Numeric::ZERO, scale);
    }

    // More digits than the result shows, so that only the last step rounds.
    let digits = i64::from(scale) + decimal_weight.abs() as i64 + 8;
    let fixed = Fixed::with_digits(digits);
    let x = fixed.ratio(numerator, denominator);
    let power = fixed.exp(&x).ok_or_else(overflow)?;
    Numeric::from_big(fixed.to_decimal(&power, scale), scale)
}

/// `factorial(n)`.
pub fn factorial(n: i64) -> SqlResult<Numeric> {
    if n < 0 {
        return Err(SqlError::new(
            sqlstate::NUMERIC_VALUE_OUT_OF_RANGE,
            "factorial of a negative number is undefined",
        ));
    }
    // 32178! has more digits than the type allows.
    if n > 32_177 {
        return Err(overflow());
    }

    let mut product = Coefficient::Small(1);
    for factor in 2..=n {
        product = product.mul(&Coefficient::Small(i128::from(factor)));
    }
    Decimal::checked(product, 0)
}
