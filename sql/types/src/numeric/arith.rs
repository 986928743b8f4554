//! Addition, multiplication, division and rounding of `numeric`. The results have the same scales
//! as in PostgreSQL.

use super::coefficient::Coefficient;
use super::rounding::{Rounding, drop_digits, rounds_away, step_away};
use super::{Decimal, Numeric, SCALE_MAX};
use crate::{SqlError, SqlResult};
use Numeric::{Finite, Infinity, NaN, NegInfinity};

/// The smallest number of significant digits of a quotient (`NUMERIC_MIN_SIG_DIGITS`).
pub(super) const SIGNIFICANT_DIGITS_MIN: i32 = 16;
/// The largest scale that a function chooses by itself (`NUMERIC_MAX_DISPLAY_SCALE`).
pub(super) const DISPLAY_SCALE_MAX: i32 = 1000;

/// `a + b`.
pub fn add(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    match (a, b) {
        (Finite(x), Finite(y)) => {
            let (scale, x, y) = align(x, y);
            Decimal::checked(x.add(&y), scale)
        }
        (NaN, _) | (_, NaN) | (Infinity, NegInfinity) | (NegInfinity, Infinity) => Ok(NaN),
        (Infinity, _) | (_, Infinity) => Ok(Infinity),
        (NegInfinity, _) | (_, NegInfinity) => Ok(NegInfinity),
    }
}

/// `a - b`.
pub fn sub(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    add(a, &neg(b))
}

/// `-a`.
pub fn neg(a: &Numeric) -> Numeric {
    match a {
        NaN => NaN,
        Infinity => NegInfinity,
        NegInfinity => Infinity,
        Finite(value) => {
            Finite(Decimal { coefficient: value.coefficient.neg(), scale: value.scale })
        }
    }
}

/// `a * b`. If the scale of the product is beyond the limit of the type, the product is rounded to
/// the limit.
pub fn mul(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    match (a, b) {
        (Finite(x), Finite(y)) => {
            let product = x.coefficient.mul(&y.coefficient);
            let scale = i32::from(x.scale) + i32::from(y.scale);
            if scale > SCALE_MAX {
                let kept = drop_digits(&product, (scale - SCALE_MAX) as u32, Rounding::HalfUp);
                return Decimal::checked(kept, SCALE_MAX);
            }
            Decimal::checked(product, scale)
        }
        (NaN, _) | (_, NaN) => Ok(NaN),
        // One side is infinite, so only the signs matter.
        _ => match a.signum() * b.signum() {
            // Infinity times 0 has no value.
            0 => Ok(NaN),
            1 => Ok(Infinity),
            _ => Ok(NegInfinity),
        },
    }
}

/// `a / b`.
pub fn div(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    if let Some(special) = div_special(a, b)? {
        return Ok(special);
    }

    let (Finite(x), Finite(y)) = (a, b) else { return Ok(NaN) };
    let scale = quotient_scale(x, y);
    divide(x, y, scale, Rounding::HalfUp)
}

/// `div(a, b)`: the quotient without its fraction.
pub fn div_trunc(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    if let Some(special) = div_special(a, b)? {
        return Ok(special);
    }
    let (Finite(x), Finite(y)) = (a, b) else { return Ok(NaN) };
    divide(x, y, 0, Rounding::Truncate)
}

fn div_special(a: &Numeric, b: &Numeric) -> SqlResult<Option<Numeric>> {
    if a.is_nan() || b.is_nan() {
        return Ok(Some(NaN));
    }
    match (a.is_finite(), b.is_finite()) {
        (true, true) if b.is_zero() => Err(SqlError::division_by_zero()),
        (true, true) => Ok(None),
        // Infinity divided by infinity has no value.
        (false, false) => Ok(Some(NaN)),
        (true, false) => Ok(Some(Numeric::ZERO)),
        (false, true) => match a.signum() * b.signum() {
            // Infinity divided by 0 is an error as well.
            0 => Err(SqlError::division_by_zero()),
            1 => Ok(Some(Infinity)),
            _ => Ok(Some(NegInfinity)),
        },
    }
}

/// `a / b`, rounded to the given scale.
pub(super) fn divide(
    x: &Decimal,
    y: &Decimal,
    scale: i32,
    rounding: Rounding,
) -> SqlResult<Numeric> {
    // x.c / 10^xs / (y.c / 10^ys) * 10^scale
    let shift = scale - i32::from(x.scale) + i32::from(y.scale);
    let (numerator, denominator) = if shift >= 0 {
        (x.coefficient.scale_up(shift as u32), y.coefficient.clone())
    } else {
        (x.coefficient.clone(), y.coefficient.scale_up(shift.unsigned_abs()))
    };

    let negative = numerator.signum() * denominator.signum() < 0;
    let (quotient, remainder) = numerator.div_rem(&denominator);

    // The quotient is cut toward zero. Rounding can only move it away from there.
    let away = rounds_away(&remainder, &denominator, negative, rounding);

    Decimal::checked(step_away(quotient, away, negative), scale)
}

/// The scale of a quotient (`select_div_scale`): at least 16 significant digits, and not fewer
/// digits after the point than either input has.
///
/// PostgreSQL estimates the size of the quotient from the first base-10000 digits of the inputs.
/// This must do the same, to get the same number of digits.
fn quotient_scale(x: &Decimal, y: &Decimal) -> i32 {
    let (x_weight, x_first) = first_group(x);
    let (y_weight, y_first) = first_group(y);

    let mut weight = x_weight - y_weight;
    if x_first <= y_first {
        weight -= 1;
    }

    (SIGNIFICANT_DIGITS_MIN - weight * 4)
        .max(i32::from(x.scale))
        .max(i32::from(y.scale))
        .clamp(0, DISPLAY_SCALE_MAX)
}

/// The weight and the value of the first base-10000 digit. Both are 0 for zero.
pub(super) fn first_group(value: &Decimal) -> (i32, i32) {
    let Some(exponent) = value.exponent() else { return (0, 0) };

    let weight = exponent.div_euclid(4);
    // How many decimal digits of the number lie in the first group.
    let wanted = exponent.rem_euclid(4) as u32 + 1;
    let digits = value.coefficient.digits();

    let first = if digits >= wanted {
        value.coefficient.abs().div_power(digits - wanted).0
    } else {
        value.coefficient.abs().scale_up(wanted - digits)
    };

    match first {
        Coefficient::Small(group) => (weight, group as i32),
        // At most four digits were taken, so this cannot be.
        Coefficient::Big(_) => (weight, 9999),
    }
}

/// `a % b`, with the sign of `a`.
pub fn rem(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    match (a, b) {
        (NaN, _) | (_, NaN) => Ok(NaN),
        // Infinity has no remainder.
        (Infinity | NegInfinity, other) => {
            if other.is_zero() {
                Err(SqlError::division_by_zero())
            } else {
                Ok(NaN)
            }
        }
        // A finite number is smaller than infinity, so all of it is the remainder.
        (Finite(_), Infinity | NegInfinity) => Ok(a.clone()),
        (Finite(x), Finite(y)) => {
            if y.coefficient.is_zero() {
                return Err(SqlError::division_by_zero());
            }
            let (scale, x, y) = align(x, y);
            Decimal::checked(x.div_rem(&y).1, scale)
        }
    }
}

/// Both coefficients, brought to the larger scale.
pub(super) fn align(x: &Decimal, y: &Decimal) -> (i32, Coefficient, Coefficient) {
    let scale = x.scale.max(y.scale);
    let at = |value: &Decimal| value.coefficient.scale_up(u32::from(scale - value.scale));
    (i32::from(scale), at(x), at(y))
}

/// True if the value is an odd integer.
pub(super) fn is_odd_integer(value: &Decimal) -> bool {
    let (whole, fraction) = value.coefficient.div_power(u32::from(value.scale));
    fraction.is_zero() && whole.is_odd()
}

/// True if the value has no fraction.
pub(super) fn is_integer(value: &Decimal) -> bool {
    value.coefficient.div_power(u32::from(value.scale)).1.is_zero()
}
