//! Logarithms of `numeric`.

use super::arith::first_group;
use super::convert::to_f64;
use super::decimal_math::{fraction, result_scale};
use super::fixed::Fixed;
use super::{Decimal, Numeric};
use crate::{SqlError, SqlResult, sqlstate};
use Numeric::{Finite, Infinity, NaN};
use num_bigint::BigInt;

/// The decimal exponent of ln(value), estimated as in PostgreSQL. It decides the scale of results.
fn ln_weight(value: &Decimal) -> i32 {
    let number = to_f64(&Finite(value.clone()));
    if let Some(number) = number.filter(|number| (0.9..=1.1).contains(number)) {
        // ln(1 + x) is about x.
        let one = Numeric::from(1);
        if let Ok(Finite(rest)) = super::sub(&Finite(value.clone()), &one) {
            if rest.coefficient.is_zero() {
                return 0;
            }
            let (weight, first) = first_group(&rest);
            return weight * 4 + f64::from(first).log10() as i32;
        }
        return (number - 1.0).abs().log10() as i32;
    }

    // A big number may not fit a double, so the logarithm of its first digits is taken.
    let digits = value.coefficient.to_digits();
    let leading: f64 = digits[..digits.len().min(8)].parse().unwrap_or(1.0);
    let exponent = digits.len() as i32 - digits.len().min(8) as i32 - i32::from(value.scale);

    let ln = leading.ln() + f64::from(exponent) * std::f64::consts::LN_10;
    ln.abs().log10() as i32
}

fn log_problem(value: &Numeric) -> Option<SqlError> {
    let message = match value.signum() {
        0 => "cannot take logarithm of zero",
        -1 => "cannot take logarithm of a negative number",
        _ => return None,
    };
    Some(SqlError::new(sqlstate::INVALID_ARGUMENT_FOR_LOG, message))
}

/// `ln(a)`.
pub fn ln(a: &Numeric) -> SqlResult<Numeric> {
    if a.is_nan() {
        return Ok(NaN);
    }

    if let Some(problem) = log_problem(a) {
        return Err(problem);
    }

    let Finite(value) = a else { return Ok(Infinity) };
    let scale = result_scale(ln_weight(value), &[value]);

    // With a few digits more than are shown, the last shown one is rounded correctly.
    let fixed = Fixed::with_digits(i64::from(scale) + 8);
    let (numerator, denominator) = fraction(value);
    Numeric::from_big(fixed.to_decimal(&fixed.ln(&numerator, &denominator), scale), scale)
}

/// `log(a)`: to base 10.
pub fn log10(a: &Numeric) -> SqlResult<Numeric> {
    log(&Numeric::from(10), a)
}

/// `log(base, a)`.
pub fn log(base: &Numeric, a: &Numeric) -> SqlResult<Numeric> {
    if base.is_nan() || a.is_nan() {
        return Ok(NaN);
    }

    if let Some(problem) = log_problem(base).or_else(|| log_problem(a)) {
        return Err(problem);
    }

    let (Finite(b), Finite(x)) = (base, a) else {
        // The limits: a finite number has the logarithm 0 to an infinite base.
        return Ok(match (base.is_finite(), a.is_finite()) {
            (false, false) => NaN,
            (false, true) => Numeric::ZERO,
            _ => Infinity,
        });
    };

    let (base_weight, weight) = (ln_weight(b), ln_weight(x));
    let scale = result_scale(weight - base_weight, &[b, x]);

    // A logarithm near 0 loses digits in the division, so some more are computed.
    let digits = i64::from(scale) + 2 * i64::from(base_weight.abs()) + i64::from(weight.abs()) + 16;

    let fixed = Fixed::with_digits(digits);
    let (numerator, denominator) = fraction(b);
    let ln_base = fixed.ln(&numerator, &denominator);
    let (numerator, denominator) = fraction(x);
    let ln_a = fixed.ln(&numerator, &denominator);

    // The base is 1.
    if ln_base == BigInt::ZERO {
        return Err(SqlError::division_by_zero());
    }
    Numeric::from_big(fixed.to_decimal(&fixed.ratio(&ln_a, &ln_base), scale), scale)
}
