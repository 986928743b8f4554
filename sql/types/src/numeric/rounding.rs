//! Rounding of `numeric`.

use super::coefficient::Coefficient;
use super::{Decimal, Numeric, SCALE_MAX};
use crate::SqlResult;
use Numeric::Finite;

/// The direction of rounding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// To the nearest value. Halves are rounded away from zero.
    HalfUp,
    /// Toward zero.
    Truncate,
    /// Toward negative infinity.
    Floor,
    /// Toward positive infinity.
    Ceiling,
}

/// `round(a, places)`. A negative number of places rounds before the point.
pub fn round(a: &Numeric, places: i32) -> SqlResult<Numeric> {
    rescale(a, places, Rounding::HalfUp)
}

/// `trunc(a, places)`.
pub fn trunc(a: &Numeric, places: i32) -> SqlResult<Numeric> {
    rescale(a, places, Rounding::Truncate)
}

/// `floor(a)`.
pub fn floor(a: &Numeric) -> SqlResult<Numeric> {
    rescale(a, 0, Rounding::Floor)
}

/// `ceil(a)`.
pub fn ceil(a: &Numeric) -> SqlResult<Numeric> {
    rescale(a, 0, Rounding::Ceiling)
}

fn rescale(a: &Numeric, places: i32, rounding: Rounding) -> SqlResult<Numeric> {
    let Finite(value) = a else { return Ok(a.clone()) };
    // No number has digits beyond these places, and a larger shift could overflow.
    let places = places.clamp(-(SCALE_MAX + super::WHOLE_DIGITS_MAX as i32), SCALE_MAX);

    let dropped = i32::from(value.scale) - places;
    if dropped <= 0 {
        let coefficient = value.coefficient.scale_up(dropped.unsigned_abs());
        return Decimal::checked(coefficient, places);
    }

    let kept = drop_digits(&value.coefficient, dropped as u32, rounding);
    if places >= 0 {
        return Decimal::checked(kept, places);
    }
    Decimal::checked(kept.scale_up(places.unsigned_abs()), 0)
}

/// Divides by 10^n and rounds.
pub(super) fn drop_digits(value: &Coefficient, n: u32, rounding: Rounding) -> Coefficient {
    // Fewer digits than are dropped: the result is zero, and 10^n might be huge.
    if n > value.digits() + 1 && matches!(rounding, Rounding::HalfUp | Rounding::Truncate) {
        return Coefficient::Small(0);
    }

    let negative = value.signum() < 0;
    let (quotient, remainder) = value.div_power(n);
    let unit = Coefficient::Small(1).scale_up(n);

    let away = rounds_away(&remainder, &unit, negative, rounding);
    step_away(quotient, away, negative)
}

pub(super) fn rounds_away(
    remainder: &Coefficient,
    divisor: &Coefficient,
    negative: bool,
    rounding: Rounding,
) -> bool {
    if remainder.is_zero() {
        return false;
    }

    match rounding {
        Rounding::Truncate => false,
        // The quotient was cut toward zero. Only a negative one is above its floor.
        Rounding::Floor => negative,
        Rounding::Ceiling => !negative,
        Rounding::HalfUp => {
            // Twice the remainder is compared, because half of the divisor may be no integer.
            let twice = remainder.abs().mul(&Coefficient::Small(2));
            twice.cmp(&divisor.abs()) != std::cmp::Ordering::Less
        }
    }
}

pub(super) fn step_away(value: Coefficient, away: bool, negative: bool) -> Coefficient {
    match (away, negative) {
        (false, _) => value,
        (true, false) => value.add(&Coefficient::Small(1)),
        (true, true) => value.add(&Coefficient::Small(-1)),
    }
}
