//! Functions whose last digit depends on how they are computed. These take the same steps as the C library that
//! PostgreSQL uses on Linux, so that they give the same digits.

use std::f64::consts::LN_2;

/// From here on `sqrt(x * x + 1)` is `x`.
const LARGE: f64 = 268_435_456.0;

#[allow(clippy::excessive_precision, reason = "the digits that the library names")]
/// The cube root: a polynomial comes near, and one step of Halley's method nearer.
pub(super) fn cbrt(x: f64) -> f64 {
    const POLYNOMIAL: [f64; 7] = [
        -0.145_263_899_385_486_377,
        0.784_932_344_976_639_262,
        -1.834_692_774_836_130_86,
        2.446_931_225_635_344_30,
        -2.114_994_941_673_712_87,
        1.508_191_937_815_848_96,
        0.354_895_765_043_919_860,
    ];
    const ROOT_OF_2: f64 = 1.259_921_049_894_873_164_8;
    const ROOT_OF_4: f64 = 1.587_401_051_968_199_474_8;

    // These are their own roots.
    if x == 0.0 || !x.is_finite() {
        return x;
    }

    let (fraction, exponent) = taken_apart(x.abs());
    let near = POLYNOMIAL.iter().fold(0.0, |sum, factor| sum * fraction + factor);
    let cube = near * near * near;
    let root = near * (cube + 2.0 * fraction) / (2.0 * cube + fraction);

    // A third of the exponent is the exponent of the root. What remains becomes a factor.
    let rest = match exponent % 3 {
        -2 => 1.0 / ROOT_OF_4,
        -1 => 1.0 / ROOT_OF_2,
        1 => ROOT_OF_2,
        2 => ROOT_OF_4,
        _ => 1.0,
    };
    (root * rest * 2.0f64.powi(exponent / 3)).copysign(x)
}

/// A positive number as a fraction from 0.5 up to 1 and a power of two.
fn taken_apart(x: f64) -> (f64, i32) {
    const FRACTION_BITS: u32 = 52;
    // The smallest numbers have no exponent of their own.
    let (x, shift) = if x < f64::MIN_POSITIVE { (x * 2.0f64.powi(54), 54) } else { (x, 0) };
    let exponent = (x.to_bits() >> FRACTION_BITS) as i32 - 1022;
    let fraction = x.to_bits() & ((1 << FRACTION_BITS) - 1) | (1022 << FRACTION_BITS);
    (f64::from_bits(fraction), exponent - shift)
}

pub(super) fn asinh(x: f64) -> f64 {
    let size = x.abs();
    let value = if size < 1.0 / LARGE || !x.is_finite() {
        // For such numbers the result is the number itself, to the last digit.
        return x;
    } else if size > LARGE {
        // The square is so large that adding 1 changes nothing.
        size.ln() + LN_2
    } else if size > 2.0 {
        (2.0 * size + 1.0 / ((size * size + 1.0).sqrt() + size)).ln()
    } else {
        // Near 0 the logarithm of `1 + x` would lose the digits of `x`, which `ln_1p` keeps.
        let square = size * size;
        (size + square / (1.0 + (1.0 + square).sqrt())).ln_1p()
    };
    value.copysign(x)
}

/// For numbers from 1 on.
pub(super) fn acosh(x: f64) -> f64 {
    if x >= LARGE {
        x.ln() + LN_2
    } else if x > 2.0 {
        (2.0 * x - 1.0 / (x + (x * x - 1.0).sqrt())).ln()
    } else {
        let above = x - 1.0;
        (above + (2.0 * above + above * above).sqrt()).ln_1p()
    }
}

/// For numbers between -1 and 1.
pub(super) fn atanh(x: f64) -> f64 {
    let size = x.abs();
    let double = size + size;
    let value = if size < 1.0 / LARGE {
        return x;
    } else if size < 0.5 {
        0.5 * (double + double * size / (1.0 - size)).ln_1p()
    } else {
        0.5 * (double / (1.0 - size)).ln_1p()
    };
    value.copysign(x)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_digits_are_those_of_the_c_library() {
        assert_eq!(cbrt(27.0), 3.0000000000000004);
        assert_eq!(cbrt(2.0), 1.2599210498948734);
        assert_eq!(cbrt(-0.001), -0.1);
        assert_eq!(cbrt(1e-310), 4.641588833612775e-104);
        assert_eq!(asinh(1.0), 0.881373587019543);
        assert_eq!(atanh(-0.5), -0.5493061443340548);
    }
}
