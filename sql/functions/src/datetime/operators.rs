//! `+ - * /` with dates, times and intervals, and `OVERLAPS`.

use super::{Args, Context, date_of, interval_of, micros_of, midnight_of, time_of};
use crate::native::{Native, int4_of};
use crate::{Function, Operator};
use types::oid::*;
use types::{Datum, Interval, SqlResult, compare, datetime};

/// Calls a function with its first two arguments swapped.
macro_rules! swapped {
    ($($name:ident = $original:ident;)*) => {
        $(fn $name(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
            $original(&[args[1].clone(), args[0].clone()], context)
        })*
    };
}

swapped! {
    integer_plus_date = date_plus_integer;
    interval_plus_date = date_plus_interval;
    time_plus_date = date_plus_time;
    interval_plus_time = time_plus_interval;
    interval_plus_timestamp = timestamp_plus_interval;
    interval_plus_timestamptz = timestamptz_plus_interval;
    float_times_interval = interval_times_float;
}

fn date_plus_integer(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::add_date_days(date_of(&args[0])?, i64::from(int4_of(&args[1])?)).map(Datum::Date)
}

fn date_minus_integer(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::add_date_days(date_of(&args[0])?, -i64::from(int4_of(&args[1])?)).map(Datum::Date)
}

fn date_minus_date(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::date_diff(date_of(&args[0])?, date_of(&args[1])?).map(Datum::Int4)
}

fn date_plus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let midnight = midnight_of(&args[0])?;
    datetime::add_timestamp_interval(midnight, interval_of(&args[1])?).map(Datum::Timestamp)
}

fn date_minus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let midnight = midnight_of(&args[0])?;
    let back = negated_interval(&args[1])?;
    datetime::add_timestamp_interval(midnight, back).map(Datum::Timestamp)
}

fn date_plus_time(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let midnight = midnight_of(&args[0])?;
    if datetime::is_infinite(midnight) {
        return Ok(Datum::Timestamp(midnight));
    }
    datetime::check_timestamp(midnight + time_of(&args[1])?).map(Datum::Timestamp)
}

fn time_minus_time(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let micros = time_of(&args[0])? - time_of(&args[1])?;
    Ok(Datum::Interval(Interval::new(0, 0, micros)))
}

fn time_plus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::shift_time(time_of(&args[0])?, interval_of(&args[1])?, false).map(Datum::Time)
}

fn time_minus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::shift_time(time_of(&args[0])?, interval_of(&args[1])?, true).map(Datum::Time)
}

fn timestamp_plus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::add_timestamp_interval(micros_of(&args[0])?, interval_of(&args[1])?)
        .map(Datum::Timestamp)
}

fn timestamp_minus_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let back = negated_interval(&args[1])?;
    datetime::add_timestamp_interval(micros_of(&args[0])?, back).map(Datum::Timestamp)
}

fn timestamptz_plus_interval(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let span = interval_of(&args[1])?;
    datetime::add_timestamptz_interval(micros_of(&args[0])?, span, context.settings)
        .map(Datum::Timestamptz)
}

fn timestamptz_minus_interval(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let back = negated_interval(&args[1])?;
    datetime::add_timestamptz_interval(micros_of(&args[0])?, back, context.settings)
        .map(Datum::Timestamptz)
}

fn timestamp_minus_timestamp(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::sub_timestamps(micros_of(&args[0])?, micros_of(&args[1])?).map(Datum::Interval)
}

fn interval_plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::add_interval(interval_of(&args[0])?, interval_of(&args[1])?).map(Datum::Interval)
}

fn interval_minus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::interval_diff(interval_of(&args[0])?, interval_of(&args[1])?).map(Datum::Interval)
}

fn interval_negate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    negated_interval(&args[0]).map(Datum::Interval)
}

fn negated_interval(datum: &Datum) -> SqlResult<Interval> {
    datetime::negate_interval(interval_of(datum)?)
}

fn interval_times_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::mul_interval(interval_of(&args[0])?, f64::get(&args[1])?).map(Datum::Interval)
}

fn interval_over_float(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::div_interval(interval_of(&args[0])?, f64::get(&args[1])?).map(Datum::Interval)
}

/// `(a, b) OVERLAPS (c, d)`; NULLs are allowed at some places.
fn overlaps(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // Order each pair; NULL stands last.
    let pair = |a: &Datum, b: &Datum| -> Option<(Datum, Datum)> {
        match (a, b) {
            (Datum::Null, Datum::Null) => None,
            (Datum::Null, one) | (one, Datum::Null) => Some((one.clone(), Datum::Null)),
            (a, b) if compare::cmp(a, b).is_gt() => Some((b.clone(), a.clone())),
            (a, b) => Some((a.clone(), b.clone())),
        }
    };
    let (Some(first), Some(second)) = (pair(&args[0], &args[1]), pair(&args[2], &args[3])) else {
        return Ok(Datum::Null);
    };

    let (early, late) =
        if compare::cmp(&first.0, &second.0).is_gt() { (second, first) } else { (first, second) };
    if compare::eq(&early.0, &late.0) {
        // Both begin at the same moment, which is enough if the ends are known.
        let unknown = matches!(early.1, Datum::Null) || matches!(late.1, Datum::Null);
        return Ok(if unknown { Datum::Null } else { Datum::Bool(true) });
    }
    // The late one starts within the early one, or not.
    Ok(match &early.1 {
        Datum::Null => Datum::Null,
        end if compare::cmp(&late.0, end).is_lt() => Datum::Bool(true),
        _ if matches!(late.1, Datum::Null) => Datum::Null,
        _ => Datum::Bool(false),
    })
}

fn is_finite(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(match &args[0] {
        Datum::Date(days) => *days != i32::MAX && *days != i32::MIN,
        Datum::Interval(span) => !span.is_infinite(),
        other => !datetime::is_infinite(micros_of(other)?),
    }))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("overlaps", &[TIMESTAMP, TIMESTAMP, TIMESTAMP, TIMESTAMP], BOOL, overlaps)
        .null_aware(),
    Function::new(
        "overlaps",
        &[TIMESTAMPTZ, TIMESTAMPTZ, TIMESTAMPTZ, TIMESTAMPTZ],
        BOOL,
        overlaps,
    )
    .null_aware(),
    Function::new("overlaps", &[TIME, TIME, TIME, TIME], BOOL, overlaps).null_aware(),
    Function::new("overlaps", &[TIMETZ, TIMETZ, TIMETZ, TIMETZ], BOOL, overlaps).null_aware(),
    Function::new("isfinite", &[DATE], BOOL, is_finite),
    Function::new("isfinite", &[TIMESTAMP], BOOL, is_finite),
    Function::new("isfinite", &[TIMESTAMPTZ], BOOL, is_finite),
    Function::new("isfinite", &[INTERVAL], BOOL, is_finite),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("+", DATE, INT4, DATE, date_plus_integer),
    Operator::new("+", INT4, DATE, DATE, integer_plus_date),
    Operator::new("-", DATE, INT4, DATE, date_minus_integer),
    Operator::new("-", DATE, DATE, INT4, date_minus_date),
    Operator::new("+", DATE, INTERVAL, TIMESTAMP, date_plus_interval),
    Operator::new("+", INTERVAL, DATE, TIMESTAMP, interval_plus_date),
    Operator::new("-", DATE, INTERVAL, TIMESTAMP, date_minus_interval),
    Operator::new("+", DATE, TIME, TIMESTAMP, date_plus_time),
    Operator::new("+", TIME, DATE, TIMESTAMP, time_plus_date),
    Operator::new("-", TIME, TIME, INTERVAL, time_minus_time),
    Operator::new("+", TIME, INTERVAL, TIME, time_plus_interval),
    Operator::new("+", INTERVAL, TIME, TIME, interval_plus_time),
    Operator::new("-", TIME, INTERVAL, TIME, time_minus_interval),
    Operator::new("+", TIMESTAMP, INTERVAL, TIMESTAMP, timestamp_plus_interval),
    Operator::new("+", INTERVAL, TIMESTAMP, TIMESTAMP, interval_plus_timestamp),
    Operator::new("-", TIMESTAMP, INTERVAL, TIMESTAMP, timestamp_minus_interval),
    Operator::new("+", TIMESTAMPTZ, INTERVAL, TIMESTAMPTZ, timestamptz_plus_interval).stable(),
    Operator::new("+", INTERVAL, TIMESTAMPTZ, TIMESTAMPTZ, interval_plus_timestamptz).stable(),
    Operator::new("-", TIMESTAMPTZ, INTERVAL, TIMESTAMPTZ, timestamptz_minus_interval).stable(),
    Operator::new("-", TIMESTAMP, TIMESTAMP, INTERVAL, timestamp_minus_timestamp),
    Operator::new("-", TIMESTAMPTZ, TIMESTAMPTZ, INTERVAL, timestamp_minus_timestamp),
    Operator::new("+", INTERVAL, INTERVAL, INTERVAL, interval_plus),
    Operator::new("-", INTERVAL, INTERVAL, INTERVAL, interval_minus),
    Operator::prefix("-", INTERVAL, INTERVAL, interval_negate),
    Operator::new("*", INTERVAL, FLOAT8, INTERVAL, interval_times_float),
    Operator::new("*", FLOAT8, INTERVAL, INTERVAL, float_times_interval),
    Operator::new("/", INTERVAL, FLOAT8, INTERVAL, interval_over_float),
];
