//! Functions and operators of `time with time zone`.

use super::at_zone::offset_of;
use super::make::zone_of;
use super::{interval_of, midnight_of};
use crate::native::{bytes_of, text_of};
use crate::{EvalContext, Function, Operator};
use types::datetime::ZonedTime;
use types::oid::*;
use types::{Datum, SqlError, SqlResult, datetime};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

pub(super) fn zoned_of(datum: &Datum) -> SqlResult<ZonedTime> {
    ZonedTime::from_bytes(bytes_of(datum)?)
        .ok_or_else(|| SqlError::internal("a time with zone of the wrong length"))
}

fn value(time: ZonedTime) -> SqlResult<Datum> {
    Ok(Datum::Bytea(time.to_bytes().into()))
}

fn moved(time: &Datum, span: &Datum, sign: i64) -> SqlResult<Datum> {
    let time = zoned_of(time)?;
    value(ZonedTime {
        micros: datetime::shift_time(time.micros, interval_of(span)?, sign < 0)?,
        ..time
    })
}

fn add(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], 1)
}

fn add_to(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[1], &args[0], 1)
}

fn subtract(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moved(&args[0], &args[1], -1)
}

/// A date and a time of day with its offset are a moment.
fn moment(date: &Datum, time: &Datum) -> SqlResult<Datum> {
    let (midnight, time) = (midnight_of(date)?, zoned_of(time)?);
    if datetime::is_infinite(midnight) {
        return Ok(Datum::Timestamptz(midnight));
    }
    let utc = midnight + time.micros - i64::from(time.seconds_east) * 1_000_000;
    datetime::check_timestamp(utc).map(Datum::Timestamptz)
}

fn date_plus(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moment(&args[0], &args[1])
}

fn plus_date(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    moment(&args[1], &args[0])
}

fn at_zone(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (zone, time) = match args {
        [zone, time] => (zone_of(text_of(zone)?)?, time),
        _ => (context.settings.time_zone.clone(), &args[0]),
    };
    let now = context.settings.transaction_timestamp;
    let seconds = now.div_euclid(1_000_000) + 946_684_800;
    value(zoned_of(time)?.at_offset(zone.seconds_east_at(seconds)))
}

fn at_offset(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    value(zoned_of(&args[1])?.at_offset(offset_of(&args[0])?))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("timezone", &[TIMETZ], TIMETZ, at_zone).stable(),
    Function::new("timezone", &[TEXT, TIMETZ], TIMETZ, at_zone).stable(),
    Function::new("timezone", &[INTERVAL, TIMETZ], TIMETZ, at_offset),
    Function::new("timestamptz", &[DATE, TIMETZ], TIMESTAMPTZ, date_plus),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("+", TIMETZ, INTERVAL, TIMETZ, add),
    Operator::new("+", INTERVAL, TIMETZ, TIMETZ, add_to),
    Operator::new("-", TIMETZ, INTERVAL, TIMETZ, subtract),
    Operator::new("+", DATE, TIMETZ, TIMESTAMPTZ, date_plus),
    Operator::new("+", TIMETZ, DATE, TIMESTAMPTZ, plus_date),
];
