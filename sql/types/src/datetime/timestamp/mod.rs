//! `timestamp` and `timestamptz`.

mod format;

pub(super) use format::write_offset;
pub use format::{format_timestamp, format_timestamptz};

use super::calendar::{EPOCH_DAYS, MICROS_PER_DAY, days_of};
use super::date::year_is_possible;
use super::decode::{Decoded, decode};
use super::{Problem, out_of_range, zone};
use crate::{Settings, SqlError, SqlResult, TimeZone, sqlstate};
use format::infinity_name;

/// 4714-11-24 00:00 BC.
pub(crate) const TIMESTAMP_MIN: i64 = -211_813_488_000_000_000;
/// The first moment after 294276-12-31.
pub(crate) const TIMESTAMP_END: i64 = 9_223_371_331_200_000_000;

fn is_valid(value: i64) -> bool {
    (TIMESTAMP_MIN..TIMESTAMP_END).contains(&value)
}

/// Reads the text of a `timestamp`. A time zone in the text is ignored, as the SQL standard
/// requires.
pub fn parse_timestamp(input: &str, settings: &Settings) -> SqlResult<i64> {
    parse_moment(input, "timestamp", settings, |local, _| Some(local))
}

/// Reads the text of a `timestamptz`.
pub fn parse_timestamptz(input: &str, settings: &Settings) -> SqlResult<i64> {
    parse_moment(input, "timestamp with time zone", settings, |local, named| {
        zone::to_utc(local, named.unwrap_or(&settings.time_zone))
    })
}

fn parse_moment(
    input: &str,
    type_name: &str,
    settings: &Settings,
    place: impl Fn(i64, Option<&TimeZone>) -> Option<i64>,
) -> SqlResult<i64> {
    let beyond = || {
        SqlError::new(
            sqlstate::DATETIME_FIELD_OVERFLOW,
            format!("timestamp out of range: \"{input}\""),
        )
    };

    let decoded =
        decode(input, settings, false).map_err(|problem| problem.error(type_name, input))?;

    match decoded {
        Decoded::Infinity => Ok(i64::MAX),
        Decoded::NegInfinity => Ok(i64::MIN),
        // Moments count from 2000, so 1970 is negative.
        Decoded::Epoch => Ok(-EPOCH_DAYS * MICROS_PER_DAY),
        Decoded::TimeOnly { .. } => Err(Problem::Format.error(type_name, input)),
        Decoded::Now => {
            // It is treated like a moment written in the session's zone: `place` makes UTC of it
            // where the type needs that.
            let utc = settings.transaction_timestamp;
            let local = zone::to_local(utc, &settings.time_zone);
            local.and_then(|local| place(local, None)).ok_or_else(beyond)
        }
        Decoded::Moment { date, micros, zone } => {
            if !year_is_possible(date.year) {
                return Err(beyond());
            }

            // `24:00` is the next midnight, so the sum may lie in the next day.
            let local = days_of(date)
                .checked_mul(MICROS_PER_DAY)
                .and_then(|midnight| midnight.checked_add(micros));
            local
                .and_then(|local| place(local, zone.as_ref()))
                .filter(|&value| is_valid(value))
                .ok_or_else(beyond)
        }
    }
}

/// Checks a value that comes from a binary message or a calculation.
pub fn check_timestamp(value: i64) -> SqlResult<i64> {
    if is_valid(value) || value == i64::MAX || value == i64::MIN {
        Ok(value)
    } else {
        Err(out_of_range("timestamp"))
    }
}

/// Splits a moment into the number of its day and the microseconds since midnight.
pub(super) fn split(value: i64) -> (i64, i64) {
    (value.div_euclid(MICROS_PER_DAY), value.rem_euclid(MICROS_PER_DAY))
}

/// Rounds to a number of fractional digits. Infinite values stay.
pub fn round_timestamp(value: i64, digits: i32) -> i64 {
    if value == i64::MAX || value == i64::MIN { value } else { round_micros(value, digits) }
}

/// Rounds microseconds to a number of fractional digits of a second, halves away from zero.
pub(super) fn round_micros(value: i64, digits: i32) -> i64 {
    if !(0..6).contains(&digits) {
        return value;
    }
    let unit = 10i64.pow(6 - digits as u32);
    if value >= 0 {
        value.saturating_add(unit / 2) / unit * unit
    } else {
        // Not negated first: the lowest number has no opposite.
        value.saturating_sub(unit / 2) / unit * unit
    }
}

/// `infinity` and `-infinity` stand behind all other moments.
pub fn is_infinite(value: i64) -> bool {
    value == i64::MAX || value == i64::MIN
}

/// The time of day. `None` for infinite values.
pub fn timestamp_to_time(value: i64) -> Option<i64> {
    (!is_infinite(value)).then(|| value.rem_euclid(MICROS_PER_DAY))
}

/// Converts a local time of the session's zone.
pub fn timestamp_to_timestamptz(value: i64, settings: &Settings) -> SqlResult<i64> {
    local_to_utc(value, &settings.time_zone)
}

/// Returns the local time in the session's zone.
pub fn timestamptz_to_timestamp(value: i64, settings: &Settings) -> SqlResult<i64> {
    utc_to_local(value, &settings.time_zone)
}

/// Converts a local time of a zone to UTC.
pub(super) fn local_to_utc(value: i64, time_zone: &TimeZone) -> SqlResult<i64> {
    if infinity_name(value).is_some() {
        return Ok(value);
    }
    zone::to_utc(value, time_zone)
        .filter(|&utc| is_valid(utc))
        .ok_or_else(|| out_of_range("timestamp"))
}

/// Converts UTC to the local time of a zone.
pub(super) fn utc_to_local(value: i64, time_zone: &TimeZone) -> SqlResult<i64> {
    if infinity_name(value).is_some() {
        return Ok(value);
    }
    zone::to_local(value, time_zone)
        .filter(|&local| is_valid(local))
        .ok_or_else(|| out_of_range("timestamp"))
}

/// `value AT TIME ZONE zone`. Converts to UTC if `from_local` is true, and from UTC otherwise.
pub fn at_time_zone(value: i64, time_zone: &TimeZone, from_local: bool) -> SqlResult<i64> {
    if from_local { local_to_utc(value, time_zone) } else { utc_to_local(value, time_zone) }
}

/// `to_timestamp(seconds since 1970)`.
pub fn from_unix_seconds(seconds: f64) -> SqlResult<i64> {
    let beyond = || {
        // PostgreSQL prints this number with `%g`: six digits.
        let mut shown = String::new();
        crate::float::format_float8(seconds, -9, &mut shown);
        SqlError::new(
            sqlstate::DATETIME_FIELD_OVERFLOW,
            format!("timestamp out of range: \"{shown}\""),
        )
    };

    if seconds.is_nan() {
        return Err(SqlError::new(sqlstate::DATETIME_FIELD_OVERFLOW, "timestamp cannot be NaN"));
    }
    if seconds.is_infinite() {
        return Ok(if seconds > 0.0 { i64::MAX } else { i64::MIN });
    }

    // The range is checked in seconds first: a larger number of microseconds would not fit 64 bits.
    let low = (TIMESTAMP_MIN / 1_000_000 + EPOCH_DAYS * 86_400) as f64;
    let high = (TIMESTAMP_END / 1_000_000 + EPOCH_DAYS * 86_400) as f64;
    if seconds < low || seconds >= high {
        return Err(beyond());
    }

    // Moments count from 2000, not from 1970.
    let shifted = seconds - (EPOCH_DAYS * 86_400) as f64;
    let value = (shifted * 1_000_000.0).round_ties_even() as i64;
    if is_valid(value) { Ok(value) } else { Err(beyond()) }
}
