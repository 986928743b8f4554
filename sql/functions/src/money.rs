//! Operators of `money`. The value is a number of cents.

use super::native::integer_of;
use super::{EvalContext, Operator};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn cents(value: Option<i64>) -> SqlResult<Datum> {
    value.map(Datum::Int8).ok_or_else(|| SqlError::out_of_range("money"))
}

/// A number of any kind as a float; money counts in cents.
fn float_of(datum: &Datum) -> SqlResult<f64> {
    match datum {
        Datum::Float4(value) => Ok(f64::from(*value)),
        Datum::Float8(value) => Ok(*value),
        other => Ok(integer_of(other)? as f64),
    }
}

fn rounded(value: f64) -> SqlResult<Datum> {
    let rounded = value.round_ties_even();
    let fits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&rounded);
    if fits { Ok(Datum::Int8(rounded as i64)) } else { Err(SqlError::out_of_range("money")) }
}

fn add(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    cents(integer_of(&args[0])?.checked_add(integer_of(&args[1])?))
}

fn subtract(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    cents(integer_of(&args[0])?.checked_sub(integer_of(&args[1])?))
}

fn times_integer(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    cents(integer_of(&args[0])?.checked_mul(integer_of(&args[1])?))
}

fn times_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    rounded(float_of(&args[0])? * float_of(&args[1])?)
}

fn by_integer(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match integer_of(&args[1])? {
        0 => Err(SqlError::division_by_zero()),
        divisor => cents(integer_of(&args[0])?.checked_div(divisor)),
    }
}

fn by_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let divisor = float_of(&args[1])?;
    if divisor == 0.0 {
        return Err(SqlError::division_by_zero());
    }
    rounded(float_of(&args[0])? / divisor)
}

fn ratio(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match integer_of(&args[1])? {
        0 => Err(SqlError::division_by_zero()),
        divisor => Ok(Datum::Float8(integer_of(&args[0])? as f64 / divisor as f64)),
    }
}

macro_rules! with {
    ($number:ident, $times:ident, $by:ident) => {
        [
            Operator::new("*", MONEY, $number, MONEY, $times),
            Operator::new("*", $number, MONEY, MONEY, $times),
            Operator::new("/", MONEY, $number, MONEY, $by),
        ]
    };
}

pub(super) const OPERATORS: &[&[Operator]] = &[
    &[
        Operator::new("+", MONEY, MONEY, MONEY, add),
        Operator::new("-", MONEY, MONEY, MONEY, subtract),
        Operator::new("/", MONEY, MONEY, FLOAT8, ratio),
    ],
    &with!(INT2, times_integer, by_integer),
    &with!(INT4, times_integer, by_integer),
    &with!(INT8, times_integer, by_integer),
    &with!(FLOAT4, times_float, by_float),
    &with!(FLOAT8, times_float, by_float),
];
