//! The integer part of a decimal number's representation. It uses 128 bits as long as they suffice.

use num_bigint::BigInt;
use num_traits::{Pow, Signed, ToPrimitive, Zero};
use std::cmp::Ordering;

/// An integer. It is `Big` only if it does not fit `Small`, so equal integers have equal
/// representations.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Coefficient {
    Small(i128),
    Big(BigInt),
}

use Coefficient::{Big, Small};

/// The powers of ten that fit 128 bits.
const POWERS: [i128; 39] = {
    let mut powers = [1i128; 39];
    let mut n = 1;
    while n < 39 {
        powers[n] = powers[n - 1] * 10;
        n += 1;
    }
    powers
};

/// 10^n, if it fits 128 bits.
pub(super) fn small_power(n: u32) -> Option<i128> {
    POWERS.get(n as usize).copied()
}

/// 10^n.
pub(super) fn big_power(n: u32) -> BigInt {
    match small_power(n) {
        Some(power) => BigInt::from(power),
        None => BigInt::from(10u8).pow(n),
    }
}

impl Coefficient {
    pub(super) fn from_big(value: BigInt) -> Self {
        match value.to_i128() {
            Some(small) => Small(small),
            None => Big(value),
        }
    }

    pub(super) fn to_big(&self) -> BigInt {
        match self {
            Small(value) => BigInt::from(*value),
            Big(value) => value.clone(),
        }
    }

    pub(super) fn is_zero(&self) -> bool {
        matches!(self, Small(0))
    }

    pub(super) fn signum(&self) -> i32 {
        match self {
            Small(value) => value.signum() as i32,
            Big(value) => {
                if value.is_negative() {
                    -1
                } else {
                    1
                }
            }
        }
    }

    pub(super) fn neg(&self) -> Self {
        match self {
            Small(value) => match value.checked_neg() {
                Some(negated) => Small(negated),
                None => Self::from_big(-BigInt::from(*value)),
            },
            Big(value) => Self::from_big(-value),
        }
    }

    pub(super) fn add(&self, other: &Self) -> Self {
        if let (Small(a), Small(b)) = (self, other)
            && let Some(sum) = a.checked_add(*b)
        {
            return Small(sum);
        }
        Self::from_big(self.to_big() + other.to_big())
    }

    pub(super) fn mul(&self, other: &Self) -> Self {
        if let (Small(a), Small(b)) = (self, other)
            && let Some(product) = a.checked_mul(*b)
        {
            return Small(product);
        }
        Self::from_big(self.to_big() * other.to_big())
    }

    /// Multiplies by 10^n.
    pub(super) fn scale_up(&self, n: u32) -> Self {
        if n == 0 || self.is_zero() {
            return self.clone();
        }

        // Most products fit 128 bits, and big numbers need memory.
        if let (Small(value), Some(power)) = (self, small_power(n))
            && let Some(product) = value.checked_mul(power)
        {
            return Small(product);
        }

        Self::from_big(self.to_big() * big_power(n))
    }

    /// Returns the quotient, rounded toward zero, and the remainder.
    pub(super) fn div_rem(&self, divisor: &Self) -> (Self, Self) {
        if let (Small(a), Small(b)) = (self, divisor) {
            // The processor divides 64 bits itself.
            let narrow = i64::try_from(*a).ok().zip(i64::try_from(*b).ok());
            let quotient = narrow.and_then(|(a, b)| a.checked_div(b)).map(i128::from);
            if let Some(quotient) = quotient.or_else(|| a.checked_div(*b)) {
                return (Small(quotient), Small(a.wrapping_sub(quotient.wrapping_mul(*b))));
            }
        }

        // Divided by -1, the lowest small number is a big one.
        let (a, b) = (self.to_big(), divisor.to_big());
        let quotient = &a / &b;
        let remainder = a - &quotient * b;
        (Self::from_big(quotient), Self::from_big(remainder))
    }

    /// Divides by 10^n. Returns quotient and remainder.
    pub(super) fn div_power(&self, n: u32) -> (Self, Self) {
        match small_power(n) {
            Some(power) => self.div_rem(&Small(power)),
            None => match self {
                // No 128-bit number has 39 digits after its first.
                Small(_) if n > 40 => (Small(0), self.clone()),
                _ => self.div_rem(&Self::from_big(big_power(n))),
            },
        }
    }

    pub(super) fn abs(&self) -> Self {
        if self.signum() < 0 { self.neg() } else { self.clone() }
    }

    pub(super) fn is_odd(&self) -> bool {
        match self {
            Small(value) => value & 1 == 1,
            Big(value) => value.bit(0),
        }
    }

    /// The number of decimal digits. Zero has one.
    pub(super) fn digits(&self) -> u32 {
        match self {
            Small(value) => match u64::try_from(value.unsigned_abs()) {
                Ok(narrow) => narrow.checked_ilog10().unwrap_or(0) + 1,
                Err(_) => value.unsigned_abs().ilog10() + 1,
            },
            Big(value) => big_digits(value),
        }
    }

    /// Decimal digits of the absolute value.
    pub(super) fn to_digits(&self) -> String {
        match self {
            Small(value) => value.unsigned_abs().to_string(),
            Big(value) => value.magnitude().to_string(),
        }
    }

    /// Appends them.
    pub(super) fn push_digits(&self, out: &mut String) {
        if let Small(value) = self
            && let Ok(narrow) = i64::try_from(value.unsigned_abs())
        {
            return crate::int::format(narrow, out);
        }
        out.push_str(&self.to_digits());
    }

    /// Removes up to `limit` trailing zeros. Returns how many were removed.
    pub(super) fn strip_zeros(&self, limit: u32) -> (Self, u32) {
        let mut value = self.clone();
        let mut dropped = 0;
        if value.is_zero() {
            // Zero has no digit that must stay.
            return (value, limit);
        }

        // Big integers are divided in larger steps first, because each division is expensive.
        while dropped < limit {
            let step = if limit - dropped >= 16 && matches!(value, Big(_)) { 16 } else { 1 };
            let (quotient, remainder) = value.div_power(step);

            // With fewer than sixteen zeros left, go on one by one.
            let (quotient, remainder, step) = if remainder.is_zero() || step == 1 {
                (quotient, remainder, step)
            } else {
                let (quotient, remainder) = value.div_power(1);
                (quotient, remainder, 1)
            };

            if !remainder.is_zero() {
                break;
            }

            value = quotient;
            dropped += step;
        }
        (value, dropped)
    }

    pub(super) fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Small(a), Small(b)) => a.cmp(b),
            (Big(a), Big(b)) => a.cmp(b),
            // A big one lies beyond every small one, on the side of its sign.
            (Small(_), Big(b)) => {
                if b.is_negative() {
                    Ordering::Greater
                } else {
                    Ordering::Less
                }
            }
            (Big(a), Small(_)) => {
                if a.is_negative() {
                    Ordering::Less
                } else {
                    Ordering::Greater
                }
            }
        }
    }
}

/// The number of digits of a big integer. It is estimated from the number of bits and then
/// corrected.
fn big_digits(value: &BigInt) -> u32 {
    let bits = value.bits();
    let estimate = ((bits - 1) as f64 * std::f64::consts::LOG10_2).floor() as u32;

    let magnitude = value.magnitude();
    // The estimate counts the digits of a power of two: it is exact or one or two too low.
    let mut digits = estimate.max(1);
    let mut power = BigInt::from(10u8).pow(digits);
    while magnitude >= power.magnitude() {
        power *= 10u8;
        digits += 1;
    }

    debug_assert!(!value.is_zero());
    digits
}

/// Compares a / 10^a_scale with b / 10^b_scale.
pub(super) fn cmp_scaled(a: &Coefficient, a_scale: u16, b: &Coefficient, b_scale: u16) -> Ordering {
    match a_scale.cmp(&b_scale) {
        Ordering::Equal => a.cmp(b),
        _ if a.signum() != b.signum() => a.signum().cmp(&b.signum()),
        Ordering::Less => a.scale_up(u32::from(b_scale - a_scale)).cmp(b),
        Ordering::Greater => a.cmp(&b.scale_up(u32::from(a_scale - b_scale))),
    }
}
