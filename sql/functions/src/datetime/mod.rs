//! Functions and operators of dates, times and intervals.

mod age;
mod at_zone;
mod make;
mod now;
mod operators;
mod parts;
mod template;
mod zoned_time;
mod zones;

pub(super) use at_zone::settings_in;

use super::{EvalContext, Function, Operator};

pub(super) const FUNCTIONS: &[&[Function]] = &[
    make::FUNCTIONS,
    now::FUNCTIONS,
    age::FUNCTIONS,
    at_zone::FUNCTIONS,
    operators::FUNCTIONS,
    parts::FUNCTIONS,
    template::FUNCTIONS,
    zoned_time::FUNCTIONS,
    zones::FUNCTIONS,
];

pub(super) const OPERATORS: &[&[Operator]] = &[operators::OPERATORS, zoned_time::OPERATORS];

use super::native::mismatch;
use types::{Datum, Interval, SqlResult, datetime};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// A date argument.
fn date_of(datum: &Datum) -> SqlResult<i32> {
    match datum {
        Datum::Date(days) => Ok(*days),
        other => Err(mismatch("date", other)),
    }
}

/// The timestamp at which the day of a date argument begins.
fn midnight_of(datum: &Datum) -> SqlResult<i64> {
    datetime::date_to_timestamp(date_of(datum)?)
}

/// Microseconds of a time argument.
fn time_of(datum: &Datum) -> SqlResult<i64> {
    match datum {
        Datum::Time(micros) => Ok(*micros),
        other => Err(mismatch("time", other)),
    }
}

/// Microseconds of a timestamp argument, with or without zone.
fn micros_of(datum: &Datum) -> SqlResult<i64> {
    match datum {
        Datum::Timestamp(micros) | Datum::Timestamptz(micros) => Ok(*micros),
        other => Err(mismatch("timestamp", other)),
    }
}

/// An interval argument.
fn interval_of(datum: &Datum) -> SqlResult<Interval> {
    match datum {
        Datum::Interval(span) => Ok(*span),
        other => Err(mismatch("interval", other)),
    }
}
