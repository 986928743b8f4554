//! Angles.

use super::{Args, Context, F, FF, float, inexact};
use crate::Function;
use types::oid::FLOAT8;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Functions of a circle refuse infinite input.
macro_rules! circle {
    ($($name:ident = $expression:expr;)*) => {
        $(fn $name(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
            let value = float(args, 0)?;
            if value.is_infinite() {
                return Err(input_range());
            }
            let compute: fn(f64) -> f64 = $expression;
            Ok(Datum::Float8(compute(value)))
        })*
    };
}

circle! {
    sin = f64::sin;
    cos = f64::cos;
    tan = f64::tan;
    cot = |value| 1.0 / value.tan();
    sind = |angle| { let turn = Turn::of(angle); turn.odd * sin_quarter(turn.angle) };
    cosd = |angle| { let turn = Turn::of(angle); turn.even * cos_quarter(turn.angle) };
    tand = |angle| ratio(angle, sin_quarter, cos_quarter);
    cotd = |angle| ratio(angle, cos_quarter, sin_quarter);
}

/// An angle in degrees, moved into the first quarter of the circle.
struct Turn {
    angle: f64,
    /// Sign of an odd function such as the sine at the original angle.
    odd: f64,
    /// Sign of an even function such as the cosine.
    even: f64,
}

impl Turn {
    fn of(angle: f64) -> Turn {
        let mut turn = Turn { angle: angle % 360.0, odd: 1.0, even: 1.0 };

        // The steps below mirror the angle into the first quarter, and note where the sign changes.
        if turn.angle < 0.0 {
            turn = Turn { angle: -turn.angle, odd: -1.0, even: 1.0 };
        }
        if turn.angle > 180.0 {
            turn = Turn { angle: 360.0 - turn.angle, odd: -turn.odd, even: turn.even };
        }
        if turn.angle > 90.0 {
            turn = Turn { angle: 180.0 - turn.angle, odd: turn.odd, even: -turn.even };
        }
        turn
    }
}

// Scaled so that 0, 30, 60 and 90 degrees give exact results.

fn sin_small(angle: f64) -> f64 {
    angle.to_radians().sin() / 30f64.to_radians().sin() / 2.0
}

fn cos_small(angle: f64) -> f64 {
    1.0 - (1.0 - angle.to_radians().cos()) / (1.0 - 60f64.to_radians().cos()) / 2.0
}

fn sin_quarter(angle: f64) -> f64 {
    if angle <= 30.0 { sin_small(angle) } else { cos_small(90.0 - angle) }
}

fn cos_quarter(angle: f64) -> f64 {
    if angle <= 60.0 { cos_small(angle) } else { sin_small(90.0 - angle) }
}

/// The tangent or the cotangent, scaled so that it is 1 at 45 degrees.
fn ratio(angle: f64, above: fn(f64) -> f64, below: fn(f64) -> f64) -> f64 {
    let turn = Turn::of(angle);
    let unit = above(45.0) / below(45.0);
    let result = turn.odd * turn.even * (above(turn.angle) / below(turn.angle) / unit);
    // No negative zero.
    if result == 0.0 { 0.0 } else { result }
}

/// Inverse functions refuse what lies beyond ±1.
macro_rules! inverse {
    ($($name:ident = $expression:expr;)*) => {
        $(fn $name(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
            let value = float(args, 0)?;
            if !(-1.0..=1.0).contains(&value) && !value.is_nan() {
                return Err(input_range());
            }
            let compute: fn(f64) -> f64 = $expression;
            Ok(Datum::Float8(compute(value)))
        })*
    };
}

inverse! {
    asin = f64::asin;
    acos = f64::acos;
    asind = |value| value.signum() * asin_quarter(value.abs());
    acosd = |value| {
        if value >= 0.0 { acos_quarter(value) } else { 90.0 + asin_quarter(-value) }
    };
    atanh = inexact::atanh;
}

fn acosh(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = float(args, 0)?;
    if value < 1.0 { Err(input_range()) } else { Ok(Datum::Float8(inexact::acosh(value))) }
}

fn atand(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(arc_degrees(float(args, 0)?.atan())))
}

fn atan2d(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(arc_degrees(float(args, 0)?.atan2(float(args, 1)?))))
}

fn asin_quarter(value: f64) -> f64 {
    match value <= 0.5 {
        true => value.asin() / 0.5f64.asin() * 30.0,
        false => 90.0 - value.acos() / 0.5f64.acos() * 60.0,
    }
}

fn acos_quarter(value: f64) -> f64 {
    match value <= 0.5 {
        true => 90.0 - value.asin() / 0.5f64.asin() * 30.0,
        false => value.acos() / 0.5f64.acos() * 60.0,
    }
}

/// An arc in degrees, scaled so that 45 is exact.
fn arc_degrees(arc: f64) -> f64 {
    arc / 1f64.atan() * 45.0
}

fn input_range() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, "input is out of range")
}

fn atan2(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Float8(float(args, 0)?.atan2(float(args, 1)?)))
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("sin", F, FLOAT8, sin),
    Function::new("cos", F, FLOAT8, cos),
    Function::new("tan", F, FLOAT8, tan),
    Function::new("cot", F, FLOAT8, cot),
    Function::new("sind", F, FLOAT8, sind),
    Function::new("cosd", F, FLOAT8, cosd),
    Function::new("tand", F, FLOAT8, tand),
    Function::new("cotd", F, FLOAT8, cotd),
    Function::new("asin", F, FLOAT8, asin),
    Function::new("acos", F, FLOAT8, acos),
    Function::new("atan2", FF, FLOAT8, atan2),
    Function::new("asind", F, FLOAT8, asind),
    Function::new("acosd", F, FLOAT8, acosd),
    Function::new("atand", F, FLOAT8, atand),
    Function::new("atan2d", FF, FLOAT8, atan2d),
    Function::new("acosh", F, FLOAT8, acosh),
    Function::new("atanh", F, FLOAT8, atanh),
];
