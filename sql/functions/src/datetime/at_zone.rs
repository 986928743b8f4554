//! `AT TIME ZONE`, and arithmetic in a named zone.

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
        return Err(not_an_offset(
            datum,
            if span.is_infinite() { "be finite" } else { "not include months or days" },
        ));
    }
    Ok((span.micros / 1_000_000) as i32)
}

fn not_an_offset(interval: &Datum, demand: &str) -> SqlError {
    let shown = types::text::to_string(interval, SqlType::INTERVAL, &Settings::default());
    invalid_parameter(format!("interval time zone \"{shown}\" must {demand}"))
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

/// `timezone(value)`: in the session's zone.
fn at_local(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    infinite(&args[0])?.map_or_else(|| convert(&context.settings.time_zone, &args[0]), Ok)
}

/// Settings for arithmetic in the zone that an argument names.
pub(crate) fn settings_in(zone: &Datum) -> SqlResult<Settings> {
    Ok(Settings { time_zone: zone_of(text_of(zone)?)?, ..Settings::default() })
}

/// `date_add(moment, interval [, zone])` and `date_subtract`.
fn shifted<const IS_BACK: bool>(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let named = args.get(2).map(settings_in).transpose()?;
    let span = interval_of(&args[1])?;
    let span = if IS_BACK { datetime::negate_interval(span)? } else { span };
    let settings = named.as_ref().unwrap_or(context.settings);
    datetime::add_timestamptz_interval(micros_of(&args[0])?, span, settings).map(Datum::Timestamptz)
}

/// Gives the name of a zone the meaning that it has in the session.
fn qualified(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let name = datetime::qualified_abbreviation(text_of(&args[0])?, context.settings);
    Ok(name.map_or_else(|| args[0].clone(), |name| Datum::Text(name.into())))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("timezone.qualified", &[INTERNAL], TEXT, qualified).stable(),
    Function::new("date_add", &[TIMESTAMPTZ, INTERVAL], TIMESTAMPTZ, shifted::<false>).stable(),
    Function::new("date_add", &[TIMESTAMPTZ, INTERVAL, TEXT], TIMESTAMPTZ, shifted::<false>),
    Function::new("date_subtract", &[TIMESTAMPTZ, INTERVAL], TIMESTAMPTZ, shifted::<true>).stable(),
    Function::new("date_subtract", &[TIMESTAMPTZ, INTERVAL, TEXT], TIMESTAMPTZ, shifted::<true>),
    Function::new("timezone", &[TIMESTAMPTZ], TIMESTAMP, at_local).stable(),
    Function::new("timezone", &[TIMESTAMP], TIMESTAMPTZ, at_local).stable(),
    Function::new("timezone", &[TEXT, TIMESTAMPTZ], TIMESTAMP, at_zone),
    Function::new("timezone", &[TEXT, TIMESTAMP], TIMESTAMPTZ, at_zone),
    Function::new("timezone", &[INTERVAL, TIMESTAMPTZ], TIMESTAMP, at_offset),
    Function::new("timezone", &[INTERVAL, TIMESTAMP], TIMESTAMPTZ, at_offset),
];
