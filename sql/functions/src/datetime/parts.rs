//! `extract`, `date_part`, `date_trunc`, `date_bin`.

use super::make::zone_of;
use super::zoned_time::zoned_of;
use super::{interval_of, micros_of, midnight_of};
use crate::native::{mismatch, numeric, text_of};
use crate::{Call, Code, EvalContext, Function, Value};
use types::datetime::PartOf;
use types::oid::*;
use types::{Datum, Settings, SqlResult, datetime};

fn whole_of(datum: &Datum) -> SqlResult<PartOf> {
    Ok(match datum {
        Datum::Date(days) => PartOf::Date(*days),
        Datum::Time(micros) => PartOf::Time(*micros),
        Datum::Bytea(_) => PartOf::ZonedTime(zoned_of(datum)?),
        Datum::Timestamp(micros) => PartOf::Timestamp(*micros),
        Datum::Timestamptz(micros) => PartOf::Timestamptz(*micros),
        Datum::Interval(span) => PartOf::Interval(*span),
        other => return Err(mismatch("date, time or interval", other)),
    })
}

fn extract(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let part = datetime::extract(args.text(0)?, whole_of(&args.datum(1))?, context.settings)?;
    Ok(part.map_or(Value::NULL, Value::from))
}

fn date_part(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let part = datetime::extract_float(text_of(&args[0])?, whole_of(&args[1])?, context.settings)?;
    Ok(part.map_or(Datum::Null, Datum::Float8))
}

/// Since PostgreSQL 18 the quarters of a negative interval count from -1.
fn negative_quarter(args: &[Datum]) -> SqlResult<Option<i32>> {
    let (unit, span) = (text_of(&args[0])?, interval_of(&args[1])?);
    let is_quarter = ["quarter", "qtr"].iter().any(|own| own.eq_ignore_ascii_case(unit));
    Ok((is_quarter && span.months < 0).then_some(span.months % 12 / 3 - 1))
}

fn newer_extract(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    match (Code::Borrowing(extract).call(args, context)?, negative_quarter(args)?) {
        (part @ Datum::Null, _) | (part, None) => Ok(part),
        (_, Some(quarter)) => numeric(types::Numeric::from(i64::from(quarter))),
    }
}

fn newer_date_part(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    match (date_part(args, context)?, negative_quarter(args)?) {
        (part @ Datum::Null, _) | (part, None) => Ok(part),
        (_, Some(quarter)) => Ok(Datum::Float8(quarter.into())),
    }
}

/// `date_part` of a date goes by the timestamp of its midnight, as PostgreSQL's does.
fn date_part_of_date(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let midnight = midnight_of(&args[1])?;
    date_part(&[args[0].clone(), Datum::Timestamp(midnight)], context)
}

/// Nothing can be cut off an infinite moment, so the other arguments are not looked at.
fn is_infinite(moment: &Datum) -> SqlResult<bool> {
    Ok(datetime::is_infinite(micros_of(moment)?))
}

fn trunc_timestamp(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    if is_infinite(&args[1])? {
        return Ok(args[1].clone());
    }
    datetime::date_trunc(text_of(&args[0])?, micros_of(&args[1])?, "timestamp without time zone")
        .map(Datum::Timestamp)
}

fn trunc_zoned(name: &str, utc: i64, settings: &Settings) -> SqlResult<Datum> {
    let local = datetime::timestamptz_to_timestamp(utc, settings)?;
    let cut = datetime::date_trunc(name, local, "timestamp with time zone")?;
    // Parts of an hour are the same everywhere, and going through the local time would jump in
    // the hour that a clock change repeats.
    if datetime::is_hour_or_less(name) {
        return Ok(Datum::Timestamptz(utc - (local - cut)));
    }
    datetime::timestamp_to_timestamptz(cut, settings).map(Datum::Timestamptz)
}

fn trunc_timestamptz(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    if is_infinite(&args[1])? {
        return Ok(args[1].clone());
    }
    trunc_zoned(text_of(&args[0])?, micros_of(&args[1])?, context.settings)
}

fn trunc_in_zone(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    if is_infinite(&args[1])? {
        return Ok(args[1].clone());
    }
    let time_zone = zone_of(text_of(&args[2])?)?;
    let settings = Settings { time_zone, ..context.settings.clone() };
    trunc_zoned(text_of(&args[0])?, micros_of(&args[1])?, &settings)
}

fn trunc_interval(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    datetime::date_trunc_interval(text_of(&args[0])?, interval_of(&args[1])?).map(Datum::Interval)
}

fn bin(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let (stride, value, origin) =
        (interval_of(&args[0])?, micros_of(&args[1])?, micros_of(&args[2])?);
    let bin = datetime::date_bin(stride, value, origin)?;
    Ok(match &args[1] {
        Datum::Timestamp(_) => Datum::Timestamp(bin),
        _ => Datum::Timestamptz(bin),
    })
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("extract", &[TEXT, DATE], NUMERIC, extract),
    Function::borrowing("extract", &[TEXT, TIME], NUMERIC, extract),
    Function::borrowing("extract", &[TEXT, TIMETZ], NUMERIC, extract),
    Function::borrowing("extract", &[TEXT, TIMESTAMP], NUMERIC, extract),
    Function::borrowing("extract", &[TEXT, TIMESTAMPTZ], NUMERIC, extract).stable(),
    Function::borrowing("extract", &[TEXT, INTERVAL], NUMERIC, extract),
    Function::new("date_part", &[TEXT, DATE], FLOAT8, date_part_of_date),
    Function::new("date_part", &[TEXT, TIME], FLOAT8, date_part),
    Function::new("date_part", &[TEXT, TIMETZ], FLOAT8, date_part),
    Function::new("date_part", &[TEXT, TIMESTAMP], FLOAT8, date_part),
    Function::new("date_part", &[TEXT, TIMESTAMPTZ], FLOAT8, date_part).stable(),
    Function::new("date_part", &[TEXT, INTERVAL], FLOAT8, date_part),
    Function::new("extract.newer", &[INTERNAL], NUMERIC, newer_extract),
    Function::new("date_part.newer", &[INTERNAL], FLOAT8, newer_date_part),
    Function::new("date_trunc", &[TEXT, TIMESTAMP], TIMESTAMP, trunc_timestamp),
    Function::new("date_trunc", &[TEXT, TIMESTAMPTZ], TIMESTAMPTZ, trunc_timestamptz).stable(),
    Function::new("date_trunc", &[TEXT, TIMESTAMPTZ, TEXT], TIMESTAMPTZ, trunc_in_zone).stable(),
    Function::new("date_trunc", &[TEXT, INTERVAL], INTERVAL, trunc_interval),
    Function::new("date_bin", &[INTERVAL, TIMESTAMP, TIMESTAMP], TIMESTAMP, bin),
    Function::new("date_bin", &[INTERVAL, TIMESTAMPTZ, TIMESTAMPTZ], TIMESTAMPTZ, bin),
];
