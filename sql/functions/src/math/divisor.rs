//! Greatest common divisors and least common multiples.

use super::{Args, Context};
use crate::native::{integer_of, numeric, numeric_of};
use types::{Datum, SqlError, SqlResult, numeric as math};

/// Euclid's algorithm on absolute values.
fn gcd_of(a: i64, b: i64) -> u64 {
    let (mut a, mut b) = (a.unsigned_abs(), b.unsigned_abs());
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

fn fit_integer(like: &Datum, value: u64) -> SqlResult<Datum> {
    match like {
        Datum::Int4(_) => {
            i32::try_from(value).map(Datum::Int4).map_err(|_| SqlError::out_of_range("integer"))
        }
        _ => i64::try_from(value).map(Datum::Int8).map_err(|_| SqlError::out_of_range("bigint")),
    }
}

pub(super) fn gcd(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    fit_integer(&args[0], gcd_of(integer_of(&args[0])?, integer_of(&args[1])?))
}

pub(super) fn lcm(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (integer_of(&args[0])?, integer_of(&args[1])?);
    if a == 0 || b == 0 {
        return fit_integer(&args[0], 0);
    }
    let multiple = (a.unsigned_abs() / gcd_of(a, b)).checked_mul(b.unsigned_abs());
    fit_integer(&args[0], multiple.unwrap_or(u64::MAX))
}

pub(super) fn gcd_numeric(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::gcd(numeric_of(&args[0])?, numeric_of(&args[1])?)?)
}

pub(super) fn lcm_numeric(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    numeric(math::lcm(numeric_of(&args[0])?, numeric_of(&args[1])?)?)
}
