//! Greatest common divisors and least common multiples of `numeric`.

use super::arith::align;
use super::coefficient::Coefficient;
use super::{Decimal, Numeric};
use crate::SqlResult;
use Numeric::{Finite, NaN};
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::Signed;

/// `gcd(a, b)`.
pub fn gcd(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    let (Finite(x), Finite(y)) = (a, b) else { return Ok(NaN) };
    let (scale, x, y) = align(x, y);

    let divisor = match (&x, &y) {
        // The lowest number has no positive counterpart in 128 bits.
        (Coefficient::Small(x), Coefficient::Small(y)) if *x != i128::MIN && *y != i128::MIN => {
            Coefficient::Small(x.gcd(y))
        }
        _ => Coefficient::from_big(big_gcd(x.to_big(), y.to_big())),
    };

    Decimal::checked(divisor, scale)
}

/// A division first makes numbers of very different length alike: the rest takes as many steps as the
/// longer one has bits.
fn big_gcd(x: BigInt, y: BigInt) -> BigInt {
    let (large, small) = if x.bits() >= y.bits() { (x, y) } else { (y, x) };
    if small.bits() == 0 { large.abs() } else { small.gcd(&(large % &small)) }
}

/// `lcm(a, b)`.
pub fn lcm(a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
    let (Finite(x), Finite(y)) = (a, b) else { return Ok(NaN) };

    // The greatest common divisor of 0 and 0 is 0, by which nothing can be divided.
    if x.coefficient.is_zero() || y.coefficient.is_zero() {
        return Decimal::checked(Coefficient::Small(0), i32::from(x.scale.max(y.scale)));
    }

    let (scale, x, y) = align(x, y);
    let (x, y) = (x.to_big(), y.to_big());
    let multiple = &x / big_gcd(x.clone(), y.clone()) * y;
    Decimal::checked(Coefficient::from_big(multiple).abs(), scale)
}
