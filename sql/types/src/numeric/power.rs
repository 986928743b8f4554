//! Powers of `numeric`.

use super::arith::{DISPLAY_SCALE_MAX, SIGNIFICANT_DIGITS_MIN, is_integer, is_odd_integer};
use super::coefficient::big_power;
use super::convert::{exact_integer, to_f64};
use super::decimal_math::{exp_of, fraction, result_scale};
use super::fixed::Fixed;
use super::{Decimal, Numeric, overflow, round};
use crate::{PostgresVersion, SqlError, SqlResult, sqlstate};
use Numeric::{Finite, Infinity, NaN, NegInfinity};
use num_bigint::BigInt;
use num_traits::{One, Signed};

/// `power(base, exponent)`.
pub fn power(base: &Numeric, exponent: &Numeric, version: PostgresVersion) -> SqlResult<Numeric> {
    let (Finite(b), Finite(e)) = (base, exponent) else { return power_special(base, exponent) };

    let bad = |message| Err(SqlError::new(sqlstate::INVALID_ARGUMENT_FOR_POWER_FUNCTION, message));
    if base.is_zero() && exponent.signum() < 0 {
        return bad("zero raised to a negative power is undefined");
    }
    if base.signum() < 0 && !is_integer(e) {
        return bad("a negative number raised to a non-integer power yields a complex result");
    }

    if let Some(whole) = exact_integer(e).and_then(|whole| i32::try_from(whole).ok()) {
        return power_integer(b, whole, e, version);
    }

    if base.is_zero() {
        // `0 ^ 0.5` has sixteen digits behind the point, as in PostgreSQL.
        return round(&Numeric::ZERO, SIGNIFICANT_DIGITS_MIN);
    }

    // Any other power is e^(exponent * ln(base)). An odd integer that is too large for the path
    // above still needs its sign.
    let negative = base.signum() < 0 && is_odd_integer(e);
    let positive = Decimal { coefficient: b.coefficient.abs(), scale: b.scale };
    let (numerator, denominator) = fraction(&positive);
    let estimate = estimate(
        to_f64(&Finite(positive.clone())).unwrap_or(f64::INFINITY),
        to_f64(exponent).unwrap_or(f64::INFINITY),
    );

    // A large exponent multiplies the error of the logarithm: this takes more digits.
    let digits = i64::from(DISPLAY_SCALE_MAX.min(estimate.abs() as i32))
        + 60
        + i64::from(b.scale.max(e.scale))
        + e.coefficient.digits() as i64;

    let fixed = Fixed::with_digits(digits);
    let ln_base = fixed.ln(&numerator, &denominator);
    let (e_numerator, e_denominator) = fraction(e);
    let product = ln_base * e_numerator;
    let result = exp_of(&product, &(e_denominator * fixed.one()), estimate, &[b, e])?;

    Ok(if negative { super::neg(&result) } else { result })
}

/// The logarithm of a power, about as exactly as PostgreSQL estimates it: with eight digits of the base's own. They
/// decide on the scale of a result like `100 ^ 1.5`, which is a power of ten.
fn estimate(base: f64, exponent: f64) -> f64 {
    let ln = base.ln();
    let weight = ln.abs().log10();
    let weight = if (0.9..=1.1).contains(&base) { weight.floor() } else { weight.trunc() };
    let unit = 10f64.powf((8.0 - weight).max(0.0));

    let short = |value: f64| match (value * unit).round() / unit {
        short if short.is_finite() => short,
        _ => value,
    };
    short(short(ln) * exponent)
}

fn power_special(base: &Numeric, exponent: &Numeric) -> SqlResult<Numeric> {
    let one = Numeric::from(1);

    // `NaN ^ 0` and `1 ^ NaN` are 1, as POSIX defines it.
    if base.is_nan() {
        return Ok(if exponent.is_zero() { one } else { NaN });
    }
    if exponent.is_nan() {
        return Ok(if *base == one { one } else { NaN });
    }
    if base.is_zero() && exponent.signum() < 0 {
        return Err(SqlError::new(
            sqlstate::INVALID_ARGUMENT_FOR_POWER_FUNCTION,
            "zero raised to a negative power is undefined",
        ));
    }

    if let Finite(e) = exponent {
        return power_of_infinity(base, exponent, e);
    }

    // The exponent is infinite.
    let magnitude = base.abs().cmp(&one);
    if magnitude.is_eq() {
        return Ok(one);
    }

    // `2 ^ Infinity` grows, and `0.5 ^ -Infinity` does too.
    let grows = magnitude.is_gt() == (exponent.signum() > 0);
    Ok(if grows { Infinity } else { Numeric::ZERO })
}

fn power_of_infinity(base: &Numeric, exponent: &Numeric, digits: &Decimal) -> SqlResult<Numeric> {
    if exponent.is_zero() {
        return Ok(Numeric::from(1));
    }
    if matches!(base, NegInfinity) && !is_integer(digits) {
        return Err(SqlError::new(
            sqlstate::INVALID_ARGUMENT_FOR_POWER_FUNCTION,
            "a negative number raised to a non-integer power yields a complex result",
        ));
    }
    if exponent.signum() < 0 {
        return Ok(Numeric::ZERO);
    }
    if matches!(base, NegInfinity) {
        return Ok(if is_odd_integer(digits) { NegInfinity } else { Infinity });
    }
    Ok(Infinity)
}

/// Raises to an integer power by repeated squaring. It computes more digits than it returns and
/// rounds once.
fn power_integer(
    base: &Decimal,
    exponent: i32,
    typed_exponent: &Decimal,
    version: PostgresVersion,
) -> SqlResult<Numeric> {
    let Some(decimal_exponent) = base.exponent() else {
        let zero_to_zero = if exponent == 0 { Numeric::from(1) } else { Numeric::ZERO };
        let scale = result_scale(0, &[base, typed_exponent]);
        return round(&zero_to_zero, scale);
    };

    // Sixteen digits are enough to estimate how long the result is.
    let digits = base.coefficient.to_digits();
    let leading: f64 = digits[..digits.len().min(16)].parse().unwrap_or(1.0);
    let shift = f64::from(decimal_exponent) - digits.len().min(16) as f64 + 1.0;
    let weight = f64::from(exponent) * (leading.log10() + shift);

    if weight > super::WHOLE_DIGITS_MAX as f64 {
        return Err(overflow());
    }
    // Sixteen digits: significant ones in 18, and behind the point in 15.
    let digits_before =
        if version.is_18() { weight.max(-f64::from(DISPLAY_SCALE_MAX)) as i32 } else { 0 };
    let scale = result_scale(digits_before, &[base, typed_exponent]);
    if weight + 1.0 < -f64::from(DISPLAY_SCALE_MAX) {
        return round(&Numeric::ZERO, scale);
    }

    let magnitude = i64::from(exponent).unsigned_abs();
    let negative = base.coefficient.signum() < 0 && exponent & 1 == 1;

    let digits = weight.abs() as u64 + scale as u64 + GUARD_DIGITS;
    let (raised, raised_scale) = raise(base, magnitude, digits);
    let unit = |places: i64| big_power(places.max(0) as u32);

    // With a negative scale, zeros are missing at the end of the mantissa.
    let (numerator, denominator) = (raised * unit(-raised_scale), unit(raised_scale));

    let result = if exponent >= 0 {
        divide_big(numerator, denominator, scale)?
    } else {
        divide_big(denominator, numerator, scale)?
    };
    Ok(if negative { super::neg(&result) } else { result })
}

/// Additional digits for the computation of powers. The truncation in each step costs about as many
/// digits as the exponent has.
const GUARD_DIGITS: u64 = 40;

/// Computes |base|^magnitude by repeated squaring. Returns mantissa and scale. After each step the
/// mantissa is shortened to this many digits.
fn raise(base: &Decimal, magnitude: u64, digits: u64) -> (BigInt, i64) {
    let cut = |(value, scale): (BigInt, i64)| {
        // The number of decimal digits, estimated from the bits: to count them would take longer.
        let excess = (value.bits() as f64 * std::f64::consts::LOG10_2) as u64;
        match excess.checked_sub(digits).filter(|excess| *excess > 0) {
            Some(excess) => (value / big_power(excess as u32), scale - excess as i64),
            None => (value, scale),
        }
    };

    let mut square = (base.coefficient.abs().to_big(), i64::from(base.scale));
    let mut result = (BigInt::one(), 0);
    let mut rest = magnitude;

    while rest > 0 {
        if rest & 1 == 1 {
            result = cut((result.0 * &square.0, result.1 + square.1));
        }
        rest >>= 1;
        // The last square would not be used.
        if rest > 0 {
            square = cut((&square.0 * &square.0, square.1 * 2));
        }
    }
    result
}

/// `numerator / denominator`, rounded to a scale.
fn divide_big(numerator: BigInt, denominator: BigInt, scale: i32) -> SqlResult<Numeric> {
    let negative = numerator.is_negative();
    // Twice the quotient and one more, divided by two, is the rounded quotient.
    let scaled = numerator.abs() * big_power(scale as u32) * 2;
    let quotient: BigInt = (scaled / &denominator + 1) / 2;
    Numeric::from_big(if negative { -quotient } else { quotient }, scale)
}
