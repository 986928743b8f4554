//! Writes moments in the style that the session has chosen.

use super::split;
use crate::datetime::calendar::{Civil, MONTHS, WEEKDAYS, civil_of, day_of_week};
use crate::datetime::date::{display_year, push_two, write_iso};
use crate::datetime::time::write_clock;
use crate::datetime::zone;
use crate::{DateOrder, DateStyle, Settings, TimeZone};
use std::fmt::Write as _;

pub(super) fn infinity_name(value: i64) -> Option<&'static str> {
    match value {
        i64::MAX => Some("infinity"),
        i64::MIN => Some("-infinity"),
        _ => None,
    }
}

/// Appends the text form of a timestamp.
pub fn format_timestamp(value: i64, settings: &Settings, out: &mut String) {
    match infinity_name(value) {
        Some(name) => out.push_str(name),
        None => write_moment(value, None, settings, out),
    }
}

/// Appends the text form of a timestamp with time zone, in the session's zone.
pub fn format_timestamptz(value: i64, settings: &Settings, out: &mut String) {
    if let Some(name) = infinity_name(value) {
        return out.push_str(name);
    }
    // This style shows no abbreviation, which would have to be copied.
    if settings.date_style == DateStyle::Iso {
        let seconds_east = match settings.time_zone == TimeZone::UTC {
            true => 0,
            false => zone::seconds_east_at(value, &settings.time_zone),
        };
        let local = value.saturating_add(i64::from(seconds_east) * 1_000_000);
        return write_moment(local, Some((seconds_east, String::new())), settings, out);
    }

    let (seconds_east, abbreviation) = zone::offset_at(value, &settings.time_zone);
    let local = value.saturating_add(i64::from(seconds_east) * 1_000_000);
    write_moment(local, Some((seconds_east, abbreviation)), settings, out);
}

fn write_moment(local: i64, zone: Option<(i32, String)>, settings: &Settings, out: &mut String) {
    let (days, clock) = split(local);
    let date = civil_of(days);

    match settings.date_style {
        DateStyle::Iso => {
            write_iso(date, out);
            out.push(' ');
            write_clock(clock, out);

            // Only this style shows the offset. The others have the zone's abbreviation.
            if let Some((seconds_east, _)) = zone {
                write_offset(seconds_east, out);
            }
        }
        DateStyle::Postgres => write_postgres(days, date, clock, zone, settings, out),
        DateStyle::Sql | DateStyle::German => write_numbers(date, clock, zone, settings, out),
    }

    // The era comes last, even behind the zone.
    if date.year <= 0 {
        out.push_str(" BC");
    }
}

/// `01/31/2000 10:00:00 UTC`, `31.01.2000 10:00:00 UTC`.
fn write_numbers(
    date: Civil,
    clock: i64,
    zone: Option<(i32, String)>,
    settings: &Settings,
    out: &mut String,
) {
    // As in PostgreSQL, the order `YMD` counts as month first here.
    let (separator, day_first) = match settings.date_style {
        DateStyle::German => ('.', true),
        _ => ('/', settings.date_order == DateOrder::Dmy),
    };
    let (first, second) = if day_first { (date.day, date.month) } else { (date.month, date.day) };
    // Writing to a String does not fail.
    let year = display_year(date.year);
    let _ = write!(out, "{first:02}{separator}{second:02}{separator}{year:04} ");
    write_clock(clock, out);
    write_zone_name(zone, out);
}

/// `Mon Jan 31 10:00:00 2000 UTC`.
fn write_postgres(
    days: i64,
    date: Civil,
    clock: i64,
    zone: Option<(i32, String)>,
    settings: &Settings,
    out: &mut String,
) {
    let weekday = &WEEKDAYS[day_of_week(days) as usize][..3];
    let month = &MONTHS[(date.month - 1) as usize][..3];
    // Writing to a String does not fail.
    let _ = if settings.date_order == DateOrder::Dmy {
        write!(out, "{weekday} {:02} {month} ", date.day)
    } else {
        write!(out, "{weekday} {month} {:02} ", date.day)
    };
    write_clock(clock, out);

    // In this style the year stands behind the time.
    let _ = write!(out, " {:04}", display_year(date.year));
    write_zone_name(zone, out);
}

fn write_zone_name(zone: Option<(i32, String)>, out: &mut String) {
    match zone {
        None => {}
        Some((_, abbreviation)) if abbreviation.starts_with(|c: char| c.is_ascii_alphabetic()) => {
            out.push(' ');
            out.push_str(&abbreviation);
        }
        Some((seconds_east, abbreviation)) if abbreviation.is_empty() && seconds_east == 0 => {
            out.push_str(" UTC");
        }
        // A zone such as `<+03>-03` has no letters to show.
        Some((seconds_east, _)) => {
            out.push(' ');
            write_offset(seconds_east, out);
        }
    }
}

/// `+05`, `-03:30`, `+00:09:21`.
pub(in crate::datetime) fn write_offset(seconds_east: i32, out: &mut String) {
    out.push(if seconds_east < 0 { '-' } else { '+' });
    let seconds = seconds_east.unsigned_abs();

    // A POSIX zone may be up to 168 hours away.
    if seconds / 3600 >= 100 {
        out.push_str(&(seconds / 3600 / 100).to_string());
    }
    push_two(seconds / 3600 % 100, out);
    if !seconds.is_multiple_of(3600) {
        out.push(':');
        push_two(seconds / 60 % 60, out);
    }
    if !seconds.is_multiple_of(60) {
        out.push(':');
        push_two(seconds % 60, out);
    }
}
