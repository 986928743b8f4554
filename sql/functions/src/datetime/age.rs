//! `age` and `justify_*`.

use super::now::local_now;
use super::{Args, Context, interval_of, micros_of};
use crate::Function;
use types::oid::*;
use types::{Datum, SqlResult, datetime};

/// `has_infinity`: the age of an infinite timestamp is infinite, as it is since PostgreSQL 17.
fn between(a: i64, b: i64, has_infinity: bool) -> SqlResult<Datum> {
    let is_infinite = has_infinity && (datetime::is_infinite(a) || datetime::is_infinite(b));
    let age = if is_infinite { datetime::sub_timestamps(a, b) } else { datetime::age(a, b) };
    age.map(Datum::Interval)
}

fn age<const HAS_INFINITY: bool>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    between(micros_of(&args[0])?, micros_of(&args[1])?, HAS_INFINITY)
}

fn age_zoned<const HAS_INFINITY: bool>(
    args: Args<'_>,
    context: Context<'_, '_>,
) -> SqlResult<Datum> {
    let local = |arg: &Datum| datetime::timestamptz_to_timestamp(micros_of(arg)?, context.settings);
    between(local(&args[0])?, local(&args[1])?, HAS_INFINITY)
}

/// Midnight of the current day in the session's zone.
fn today(context: Context<'_, '_>) -> SqlResult<i64> {
    let local = local_now(context)?;
    datetime::date_to_timestamp(datetime::timestamp_to_date(local))
}

fn age_today(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let moment = match &args[0] {
        Datum::Timestamptz(utc) => datetime::timestamptz_to_timestamp(*utc, context.settings)?,
        local => micros_of(local)?,
    };
    between(today(context)?, moment, context.settings.version.is_18())
}

fn justify_hours(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::justify_hours(interval_of(&args[0])?).map(Datum::Interval)
}

fn justify_days(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::justify_days(interval_of(&args[0])?).map(Datum::Interval)
}

fn justify_interval(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    datetime::justify_interval(interval_of(&args[0])?).map(Datum::Interval)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("age", &[TIMESTAMP, TIMESTAMP], INTERVAL, age::<false>),
    Function::new("age.infinite", &[INTERNAL], INTERVAL, age::<true>),
    Function::new("age", &[TIMESTAMPTZ, TIMESTAMPTZ], INTERVAL, age_zoned::<false>).stable(),
    Function::new("age.infinite_zoned", &[INTERNAL], INTERVAL, age_zoned::<true>).stable(),
    Function::new("age", &[TIMESTAMP], INTERVAL, age_today).stable(),
    Function::new("age", &[TIMESTAMPTZ], INTERVAL, age_today).stable(),
    Function::new("justify_hours", &[INTERVAL], INTERVAL, justify_hours),
    Function::new("justify_days", &[INTERVAL], INTERVAL, justify_days),
    Function::new("justify_interval", &[INTERVAL], INTERVAL, justify_interval),
];
