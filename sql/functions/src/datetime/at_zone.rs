//! `AT TIME ZONE`.

use super::make::zone_of;
use super::{Args, Context, interval_of, micros_of};
use crate::Function;
use crate::errors::invalid_parameter;
use crate::native::text_of;
use types::oid::*;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, TimeZone, datetime};

/// `timezone(zone, moment)`, which `moment AT TIME ZONE zone` means.
fn at_zone(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if let Some(infinite) = infinite(&args[1])? {
        return Ok(infinite);
    }
    convert(&zone_of(text_of(&args[0])?)?, &args[1])
}

/// `timezone(interval, moment)`.
fn at_offset(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if let Some(infinite) = infinite(&args[1])? {
        // An infinite moment is the same at every offset.
        return Ok(infinite);
    }
    convert(&TimeZone::fixed(offset_of(&args[0])?), &args[1])
}

/// Seconds east of Greenwich.
pub(super) fn offset_of(datum: &Datum) -> SqlResult<i32> {
    let span = interval_of(datum)?;
    if span.months != 0 || span.days != 0 {
        // A month or a day has no fixed length, so it cannot be an offset.
        return Err(not_an_offset(datum));
    }
    Ok((span.micros / 1_000_000) as i32)
}

fn not_an_offset(interval: &Datum) -> SqlError {
    let shown = types::text::to_string(interval, SqlType::INTERVAL, &Settings::default());
    invalid_parameter(format!("interval time zone \"{shown}\" must not include months or days"))
}

/// An infinite moment is the same in every zone, even in one that there is not.
fn infinite(moment: &Datum) -> SqlResult<Option<Datum>> {
    Ok(match moment {
        Datum::Timestamp(micros) if datetime::is_infinite(*micros) => {
            Some(Datum::Timestamptz(*micros))
        }
        Datum::Timestamp(_) => None,
        other => {
            Some(micros_of(other)?).filter(|m| datetime::is_infinite(*m)).map(Datum::Timestamp)
        }
    })
}

fn convert(zone: &TimeZone, moment: &Datum) -> SqlResult<Datum> {
    match moment {
        Datum::Timestamp(local) => {
            datetime::at_time_zone(*local, zone, true).map(Datum::Timestamptz)
        }
        other => datetime::at_time_zone(micros_of(other)?, zone, false).map(Datum::Timestamp),
    }
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("timezone", &[TEXT, TIMESTAMPTZ], TIMESTAMP, at_zone),
    Function::new("timezone", &[TEXT, TIMESTAMP], TIMESTAMPTZ, at_zone),
    Function::new("timezone", &[INTERVAL, TIMESTAMPTZ], TIMESTAMP, at_offset),
    Function::new("timezone", &[INTERVAL, TIMESTAMP], TIMESTAMPTZ, at_offset),
];
