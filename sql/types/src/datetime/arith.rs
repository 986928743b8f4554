//! Arithmetic with dates, times and intervals.

use super::calendar::{Civil, MICROS_PER_DAY, civil_of, days_in_month, days_of};
use super::date::{DATE_END, DATE_MIN};
use super::timestamp::{local_to_utc, split, utc_to_local};
use super::{Interval, check_timestamp, out_of_range};
use crate::{Settings, SqlError, SqlResult, sqlstate};

fn interval_range() -> SqlError {
    out_of_range("interval")
}

fn is_infinite(value: i64) -> bool {
    value == i64::MAX || value == i64::MIN
}

/// `interval + interval`.
pub fn add_interval(a: Interval, b: Interval) -> SqlResult<Interval> {
    match (a.is_infinite(), b.is_infinite()) {
        (true, true) if a != b => return Err(interval_range()),
        (true, _) => return Ok(a),
        (_, true) => return Ok(b),
        _ => {}
    }
    Ok(Interval::new(
        a.months.checked_add(b.months).ok_or_else(interval_range)?,
        a.days.checked_add(b.days).ok_or_else(interval_range)?,
        a.micros.checked_add(b.micros).ok_or_else(interval_range)?,
    ))
}

/// `interval - interval`.
pub fn interval_diff(a: Interval, b: Interval) -> SqlResult<Interval> {
    match (a.is_infinite(), b.is_infinite()) {
        (_, true) => return add_interval(a, Interval::infinity(!b.is_negative())),
        (true, _) => return Ok(a),
        _ => {}
    }
    Ok(Interval::new(
        a.months.checked_sub(b.months).ok_or_else(interval_range)?,
        a.days.checked_sub(b.days).ok_or_else(interval_range)?,
        a.micros.checked_sub(b.micros).ok_or_else(interval_range)?,
    ))
}

/// `- interval`.
pub fn negate_interval(a: Interval) -> SqlResult<Interval> {
    interval_diff(Interval::default(), a)
}

/// `interval * number`. Fractions of months become days, 30 per month, and fractions of days become
/// time.
pub fn mul_interval(a: Interval, factor: f64) -> SqlResult<Interval> {
    if a.is_infinite() || factor.is_infinite() {
        return infinite_product(a, factor);
    }
    scale_interval(a, |part| part * factor)
}

/// `interval / number`.
pub fn div_interval(a: Interval, divisor: f64) -> SqlResult<Interval> {
    if divisor == 0.0 {
        return Err(SqlError::division_by_zero());
    }
    match a.is_infinite() {
        true => infinite_product(a, divisor.recip()),
        false => scale_interval(a, |part| part / divisor),
    }
}

/// One of the two is infinite. Intervals have no NaN, so the other cannot be zero.
fn infinite_product(a: Interval, factor: f64) -> SqlResult<Interval> {
    if a.span_micros() == 0 || factor == 0.0 || factor.is_nan() {
        return Err(interval_range());
    }
    Ok(Interval::infinity(a.is_negative() != (factor < 0.0)))
}

/// `timestamp + interval` where one of the two is infinite.
fn infinite_sum(value: i64, span: Interval) -> SqlResult<i64> {
    match span.is_infinite() {
        false => Ok(value),
        true if is_infinite(value) && value != span.micros => Err(out_of_range("timestamp")),
        true => Ok(span.micros),
    }
}

fn scale_interval(a: Interval, scale: impl Fn(f64) -> f64) -> SqlResult<Interval> {
    let to_i32 = |value: f64| {
        let fits = value > -2_147_483_649.0 && value < 2_147_483_648.0;
        if fits { Ok(value as i32) } else { Err(interval_range()) }
    };
    // Noise below a microsecond must not turn into a different number of days.
    let round = |value: f64| (value * 1e6).round_ties_even() / 1e6;

    let exact_months = scale(f64::from(a.months));
    let exact_days = scale(f64::from(a.days));
    let months = to_i32(exact_months)?;
    let mut days = to_i32(exact_days)?;

    // Part of a month becomes days of 30 to a month, and part of such a day becomes time.
    let days_of_month_rest = round((exact_months - f64::from(months)) * 30.0);
    let day_rest = exact_days - f64::from(days) + days_of_month_rest - days_of_month_rest.trunc();

    // Rounding may make a whole day of the rest.
    let mut seconds = round(day_rest * 86_400.0);
    if seconds.abs() >= 86_400.0 {
        let whole = (seconds / 86_400.0).trunc();
        days = days.checked_add(whole as i32).ok_or_else(interval_range)?;
        seconds -= whole * 86_400.0;
    }

    days = days.checked_add(days_of_month_rest as i32).ok_or_else(interval_range)?;

    let micros = (scale(a.micros as f64) + seconds * 1e6).round_ties_even();

    // As a `f64` the largest `i64` would be rounded up, so the upper limit is exclusive.
    let fits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&micros);
    if !fits {
        return Err(interval_range());
    }

    Ok(Interval::new(months, days, micros as i64))
}

/// `timestamp + interval`. Months are added first, then days, then the time. If the new month has
/// no such day, its last day is taken: January 31 plus one month is February 28 or 29.
pub fn add_timestamp_interval(value: i64, span: Interval) -> SqlResult<i64> {
    if is_infinite(value) || span.is_infinite() {
        return infinite_sum(value, span);
    }

    let beyond = || out_of_range("timestamp");
    let moved = add_calendar(value, span)?;
    let sum = moved.checked_add(span.micros).ok_or_else(beyond)?;
    check_finite(sum)
}

/// `timestamptz + interval`. Months and days follow the calendar of the session's zone, so a day
/// may have 23 or 25 hours. The time part is real time.
pub fn add_timestamptz_interval(value: i64, span: Interval, settings: &Settings) -> SqlResult<i64> {
    if is_infinite(value) || span.is_infinite() {
        return infinite_sum(value, span);
    }

    // `interval '24 hours'` needs no zone, but `interval '1 day'` may have 23 or 25 hours there.
    let moved = if span.months == 0 && span.days == 0 {
        value
    } else {
        let local = utc_to_local(value, &settings.time_zone)?;
        local_to_utc(add_calendar(local, span)?, &settings.time_zone)?
    };

    let sum = moved.checked_add(span.micros).ok_or_else(|| out_of_range("timestamp"))?;
    check_finite(sum)
}

fn check_finite(value: i64) -> SqlResult<i64> {
    if is_infinite(value) { Err(out_of_range("timestamp")) } else { check_timestamp(value) }
}

fn add_calendar(local: i64, span: Interval) -> SqlResult<i64> {
    if span.months == 0 && span.days == 0 {
        return Ok(local);
    }

    let (mut day, clock) = split(local);

    // Months go first: the days are counted from the date that the new month has.
    if span.months != 0 {
        let date = civil_of(day);
        let months = date.year * 12 + i64::from(date.month - 1) + i64::from(span.months);

        // For years BC the number may be negative, but the month must not.
        let year = months.div_euclid(12);
        let month = months.rem_euclid(12) as i32 + 1;
        let last = days_in_month(year, month);
        day = days_of(Civil { year, month, day: date.day.min(last) });
    }

    day += i64::from(span.days);
    let moved = day.checked_mul(MICROS_PER_DAY).and_then(|midnight| midnight.checked_add(clock));
    moved.ok_or_else(|| out_of_range("timestamp"))
}

/// `timestamp - timestamp`, in days and time.
pub fn sub_timestamps(a: i64, b: i64) -> SqlResult<Interval> {
    if is_infinite(a) || is_infinite(b) {
        return if a == b { Err(interval_range()) } else { Ok(Interval::infinity(a < b)) };
    }

    let micros = a.checked_sub(b).ok_or_else(interval_range)?;
    // PostgreSQL returns days and a time here, but no months.
    justify_hours(Interval::new(0, 0, micros))
}

/// `date + integer`.
pub fn add_date_days(value: i32, days: i64) -> SqlResult<i32> {
    if value == i32::MAX || value == i32::MIN {
        return Ok(value);
    }
    let sum = i64::from(value) + days;
    if (DATE_MIN..DATE_END).contains(&sum) { Ok(sum as i32) } else { Err(out_of_range("date")) }
}

/// `date - date`.
pub fn date_diff(a: i32, b: i32) -> SqlResult<i32> {
    let infinite = |value: i32| value == i32::MAX || value == i32::MIN;
    if infinite(a) || infinite(b) {
        return Err(SqlError::new(
            sqlstate::DATETIME_FIELD_OVERFLOW,
            "cannot subtract infinite dates",
        ));
    }
    Ok(a.wrapping_sub(b))
}

/// `time + interval`, or `time - interval`. Only the time part of the interval counts. The result wraps around at
/// midnight.
pub fn shift_time(value: i64, span: Interval, subtracts: bool) -> SqlResult<i64> {
    if span.is_infinite() {
        let message = if subtracts {
            "cannot subtract infinite interval from time"
        } else {
            "cannot add infinite interval to time"
        };
        return Err(SqlError::new(sqlstate::DATETIME_FIELD_OVERFLOW, message));
    }
    let shift = span.micros % MICROS_PER_DAY;
    Ok((value + if subtracts { -shift } else { shift }).rem_euclid(MICROS_PER_DAY))
}

/// `justify_hours`: turns 24 hours into a day.
pub fn justify_hours(value: Interval) -> SqlResult<Interval> {
    if value.is_infinite() {
        return Ok(value);
    }
    let whole = (value.micros / MICROS_PER_DAY) as i32;
    let mut micros = value.micros % MICROS_PER_DAY;
    let mut days = value.days.checked_add(whole).ok_or_else(interval_range)?;

    // The signs may differ when `days` was not 0 before.
    (days, micros) = same_sign(days, micros, MICROS_PER_DAY);
    Ok(Interval::new(value.months, days, micros))
}

/// `justify_days`: turns 30 days into a month.
pub fn justify_days(value: Interval) -> SqlResult<Interval> {
    if value.is_infinite() {
        return Ok(value);
    }
    let months = value.months.checked_add(value.days / 30).ok_or_else(interval_range)?;
    let (months, days) = same_sign(months, i64::from(value.days % 30), 30);
    Ok(Interval::new(months, days as i32, value.micros))
}

/// If a large and a small part have different signs, moves one unit between them so that they
/// agree.
fn same_sign(large: i32, small: i64, unit: i64) -> (i32, i64) {
    if large > 0 && small < 0 {
        (large - 1, small + unit)
    } else if large < 0 && small > 0 {
        (large + 1, small - unit)
    } else {
        (large, small)
    }
}

/// `justify_interval`: turns hours into days and days into months, and gives all parts the same
/// sign.
pub fn justify_interval(value: Interval) -> SqlResult<Interval> {
    if value.is_infinite() {
        return Ok(value);
    }
    // In 64 bits, because the days may be too many before they become months.
    let days = i64::from(value.days) + value.micros / MICROS_PER_DAY;
    let mut micros = value.micros % MICROS_PER_DAY;
    let months = i64::from(value.months) + days / 30;
    let mut months = i32::try_from(months).map_err(|_| interval_range())?;
    let mut days = (days % 30) as i32;

    // `1 mon -1 day` becomes `29 days`.
    if months > 0 && (days < 0 || (days == 0 && micros < 0)) {
        days += 30;
        months -= 1;
    } else if months < 0 && (days > 0 || (days == 0 && micros > 0)) {
        days -= 30;
        months += 1;
    }

    (days, micros) = same_sign(days, micros, MICROS_PER_DAY);
    Ok(Interval::new(months, days, micros))
}
