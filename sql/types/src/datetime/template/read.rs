//! `to_date` and `to_timestamp`: from the fields of a text to a day and a time.

use super::scan::{FieldValues, field_range, scan};
use super::tokens::tokens_of;
use crate::datetime::calendar::{
    Civil, EPOCH_DAYS, EPOCH_JULIAN, civil_of, days_in_month, days_of, is_leap, iso_week_start,
};
use crate::datetime::date::{DATE_END, DATE_MIN};
use crate::datetime::round_timestamp;
use crate::datetime::timestamp::{TIMESTAMP_END, TIMESTAMP_MIN, local_to_utc};
use crate::{Settings, SqlError, SqlResult, TimeZone, sqlstate};

/// `to_date(text, template)`.
pub fn to_date(input: &str, template: &str, settings: &Settings) -> SqlResult<i32> {
    let found = scan(input, &tokens_of(template), false, settings)?;
    let day = day_of(&found, input)?;

    // A date has no time, but a wrong time is still an error.
    clock_of(&found, input)?;
    offset_of(&found, input)?;
    i32::try_from(day).ok().filter(|_| (DATE_MIN..DATE_END).contains(&day)).ok_or_else(|| {
        SqlError::new(sqlstate::DATETIME_FIELD_OVERFLOW, format!("date out of range: \"{input}\""))
    })
}

/// `to_timestamp(text, template)`.
pub fn to_timestamp(input: &str, template: &str, settings: &Settings) -> SqlResult<i64> {
    let found = scan(input, &tokens_of(template), false, settings)?;
    let day = day_of(&found, input)?;
    let clock = clock_of(&found, input)?;
    let zone = offset_of(&found, input)?.map(TimeZone::fixed);

    let local = day
        .checked_mul(86_400_000_000)
        .and_then(|midnight| midnight.checked_add(clock))
        .filter(|local| (TIMESTAMP_MIN..TIMESTAMP_END).contains(local))
        .ok_or_else(|| crate::datetime::out_of_range("timestamp"))?;

    // Without a zone the text is a local time of the session's zone.
    let moment = local_to_utc(local, zone.as_ref().unwrap_or(&settings.time_zone))?;
    Ok(found.precision.map_or(moment, |digits| round_timestamp(moment, digits as i32)))
}

/// Seconds east of Greenwich that the text names.
pub(super) fn offset_of(found: &FieldValues, input: &str) -> SqlResult<Option<i32>> {
    if found.zone_sign == 0 {
        // Some abbreviations have changed their meaning over time.
        let Some(zone) = &found.zone else { return Ok(None) };
        let day = day_of(found, input)?.clamp(DATE_MIN, DATE_END) + EPOCH_DAYS;
        return Ok(Some(
            zone.seconds_east_local(day * 86_400 + clock_of(found, input)? / 1_000_000),
        ));
    }
    if !(0..=15).contains(&found.zone_hour) || !(0..60).contains(&found.zone_minute) {
        return Err(SqlError::new(
            sqlstate::INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
            format!("time zone displacement out of range: \"{input}\""),
        ));
    }

    let seconds = (found.zone_hour * 60 + found.zone_minute) * 60;
    Ok(Some((seconds * found.zone_sign) as i32))
}

/// Microseconds since midnight.
pub(super) fn clock_of(found: &FieldValues, input: &str) -> SqlResult<i64> {
    // Fields of their own replace what the seconds of the day say.
    let part = |own: i64, of_day: i64| if own == 0 { of_day } else { own };
    let of_day = found.second_of_day;
    let mut hour = part(found.hour, of_day / 3600);
    let minute = part(found.minute, of_day / 60 % 60);
    let second = part(found.second, of_day % 60);

    if found.twelve_hours {
        if !(1..=12).contains(&hour) {
            return Err(SqlError::new(
                sqlstate::INVALID_DATETIME_FORMAT,
                format!("hour \"{hour}\" is invalid for the 12-hour clock"),
            )
            .with_hint("Use the 24-hour clock, or give an hour between 1 and 12."));
        }

        // 12 AM is midnight, and 12 PM is noon.
        match found.afternoon {
            true if hour < 12 => hour += 12,
            false if hour == 12 => hour = 0,
            _ => {}
        }
    }

    // A template may have both `MS` and `US`. PostgreSQL adds them.
    let micros = found.millis * 1000 + found.micros;
    let is_valid = (0..24).contains(&hour)
        && (0..60).contains(&minute)
        && (0..60).contains(&second)
        && (0..1_000_000).contains(&micros);
    if !is_valid {
        return Err(field_range(input));
    }
    Ok(((hour * 60 + minute) * 60 + second) * 1_000_000 + micros)
}

/// The year, where 0 is 1 BC.
fn year_of(found: &FieldValues) -> i64 {
    let era = if found.before_christ { -1 } else { 1 };
    let century = found.century * era;
    if found.year == 0 {
        // The first year of a century.
        return match century {
            0 => 0,
            1.. => (century - 1) * 100 + 1,
            _ => century * 100 + 1,
        };
    }

    // `CC` and `YY`: year 5 of century 21 is 2005.
    if century != 0 && found.year_digits <= 2 {
        return match (found.year % 100, century > 0) {
            (0, true) => century * 100,
            (0, false) => century * 100 + 1,
            (year, true) => (century - 1) * 100 + year,
            (year, false) => (century + 1) * 100 - year + 1,
        };
    }

    let year = found.year * era;
    if year < 0 { year + 1 } else { year }
}

/// Days since 2000-01-01.
pub(super) fn day_of(found: &FieldValues, input: &str) -> SqlResult<i64> {
    let year = year_of(found);
    let mut date = Civil { year, month: 1, day: 1 };
    if found.julian != 0 {
        date = civil_of(found.julian - EPOCH_JULIAN);
    }

    let mut day_of_year = found.day_of_year;
    if found.week != 0 && found.is_iso() {
        // The slot counts from Sunday; ISO weeks begin on Monday.
        let weekday = match found.weekday {
            0 => 0,
            1 => 6,
            weekday => weekday - 2,
        };
        date = civil_of(iso_week_start(year, found.week) + weekday);
    } else if found.week != 0 {
        // Outside of ISO 8601, week 1 begins on January 1.
        day_of_year = (found.week - 1) * 7 + 1;
    }

    // `W` alone gives the first day of that week: week 2 begins on the 8th.
    let day = match found.week_of_month {
        0 => found.day,
        week => (week - 1) * 7 + 1,
    };

    let small = |number: i64| i32::try_from(number).map_err(|_| field_range(input));
    if day != 0 {
        date.day = small(day)?;
    }
    if found.month != 0 {
        date.month = small(found.month)?;
    }

    // A month and a day are more exact than a count of days.
    if day_of_year != 0 && (date.month <= 1 || date.day <= 1) {
        date = by_day_of_year(found, date, day_of_year, input)?;
    }

    let is_valid = (1..=12).contains(&date.month)
        && (1..=days_in_month(date.year, date.month)).contains(&date.day);
    if is_valid { Ok(days_of(date)) } else { Err(field_range(input)) }
}

/// The date of a day of the year.
fn by_day_of_year(
    found: &FieldValues,
    mut date: Civil,
    day_of_year: i64,
    input: &str,
) -> SqlResult<Civil> {
    let year = year_of(found);
    if year == 0 && !found.before_christ {
        return Err(SqlError::new(
            sqlstate::INVALID_DATETIME_FORMAT,
            "cannot calculate day of year without year information",
        ));
    }
    if found.is_iso() {
        return Ok(civil_of(iso_week_start(year, 1) + day_of_year - 1));
    }

    if !(1..=365 + i64::from(is_leap(year))).contains(&day_of_year) {
        return Err(field_range(input));
    }
    // A month or a day of their own stay.
    let counted = civil_of(days_of(Civil { year, month: 1, day: 1 }) + day_of_year - 1);
    if date.month <= 1 {
        date.month = counted.month;
    }
    if date.day <= 1 {
        date.day = counted.day;
    }
    Ok(date)
}
