//! Dates and times in a path: `.datetime()`, and how its results compare.

use super::problem;
use crate::json::convert::with_minutes;
use std::cmp::Ordering;
use types::datetime::template::{Moment, parse_exactly};
use types::datetime::{
    date_to_timestamp, date_to_timestamptz, format_date, format_time, format_timestamp,
    format_timestamptz, format_timetz, time_to_timetz, timestamp_to_timestamptz,
};
use types::{Settings, SqlError, SqlResult, TimeZone, sqlstate};

const DATE: &str = "yyyy-mm-dd";
const CLOCKS: [&str; 2] = ["HH24:MI:SS", "HH24:MI:SS.US"];
const ZONES: [&str; 3] = ["", "TZH", "TZH:TZM"];
pub(super) const NEWER_ZONES: [&str; 2] = ["", "TZ"];

/// Stands for the `.datetime()` of PostgreSQL 18. It is no valid template.
const NEWER_FORMS: &str = "ISO 8601";

/// The printed text of a path, in which `.datetime()` also reads `Z` and other names of zones.
pub(in crate::json) fn with_newer_forms(path: &str) -> String {
    let (mut out, mut is_quoted, mut is_escaped) =
        (String::with_capacity(path.len()), false, false);
    for c in path.chars() {
        if c == ')' && !is_quoted && out.ends_with(".datetime(") {
            out.extend(["\"", NEWER_FORMS, "\""]);
        }
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        out.push(c);
    }
    out
}

/// The text's value by a template, or by one of the forms of ISO 8601.
pub(super) fn read(text: &str, template: Option<&str>, is_newer: bool) -> SqlResult<Moment> {
    if template == Some(NEWER_FORMS) {
        return read(text, None, true);
    }
    if template == Some("") {
        let message = "datetime format is not dated and not timed";
        return Err(SqlError::new(sqlstate::INVALID_DATETIME_FORMAT, message));
    }
    if let Some(template) = template {
        return parse_exactly(text, template);
    }

    // PostgreSQL 15 knows no `Z` here, and its filters pass over such texts.
    read_iso(text, if is_newer { &NEWER_ZONES } else { &ZONES }).ok_or_else(|| unknown_format(text))
}

/// The forms of ISO 8601 that PostgreSQL knows, with one of these templates for the zone.
pub(super) fn read_iso(text: &str, zones: &[&str]) -> Option<Moment> {
    if let Ok(date) = parse_exactly(text, DATE) {
        return Some(date);
    }

    for start in ["", "yyyy-mm-dd ", "yyyy-mm-dd\"T\""] {
        for clock in CLOCKS {
            for zone in zones {
                if let Ok(moment) = parse_exactly(text, &format!("{start}{clock}{zone}")) {
                    return Some(moment);
                }
            }
        }
    }
    None
}

fn unknown_format(text: &str) -> SqlError {
    let message = format!("datetime format is not recognized: \"{text}\"");
    problem(sqlstate::INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION, message)
        .with_hint("Use a datetime template argument to specify the input data format.")
}

/// The moment in ISO 8601.
pub(super) fn text(moment: Moment) -> String {
    // A moment is shown at its own offset, not at the session's.
    let settings =
        |seconds_east| Settings { time_zone: TimeZone::fixed(seconds_east), ..Settings::default() };
    let mut out = String::new();
    match moment {
        Moment::Date(day) => format_date(day, &settings(0), &mut out),
        Moment::Time(micros) => format_time(micros, &mut out),
        Moment::ZonedTime(time) => {
            format_timetz(time, &mut out);
            out = with_minutes(out);
        }
        Moment::Timestamp(micros) => {
            format_timestamp(micros, &settings(0), &mut out);
            // ISO 8601 has a `T` between date and time.
            out = out.replacen(' ', "T", 1);
        }
        Moment::ZonedTimestamp { utc, seconds_east } => {
            format_timestamptz(utc, &settings(seconds_east), &mut out);
            out = with_minutes(out.replacen(' ', "T", 1));
        }
    }

    out
}

/// What `.type()` says.
pub(super) fn type_name(moment: Moment) -> &'static str {
    match moment {
        Moment::Date(_) => "date",
        Moment::Time(_) => "time without time zone",
        Moment::ZonedTime(_) => "time with time zone",
        Moment::Timestamp(_) => "timestamp without time zone",
        Moment::ZonedTimestamp { .. } => "timestamp with time zone",
    }
}

/// The order of two moments; `None` if one is a time of day and the other has a date. `session` is
/// there if the caller allows the session's zone where a value has none.
pub(super) fn compare(
    a: Moment,
    b: Moment,
    session: Option<&Settings>,
) -> SqlResult<Option<Ordering>> {
    // With the type that has less first, there are half as many cases.
    if rank(a) > rank(b) {
        return Ok(compare(b, a, session)?.map(Ordering::reverse));
    }

    let zone = |from: &str, to: &str| session.ok_or_else(|| no_zone(from, to));

    Ok(Some(match (a, b) {
        (Moment::Time(a), Moment::Time(b)) => a.cmp(&b),
        (Moment::Time(a), Moment::ZonedTime(b)) => {
            let a = time_to_timetz(a, zone("time", "timetz")?)?;

            // These bytes sort as the type does.
            a.to_bytes().cmp(&b.to_bytes())
        }
        (Moment::ZonedTime(a), Moment::ZonedTime(b)) => a.to_bytes().cmp(&b.to_bytes()),
        (Moment::Date(a), Moment::Date(b)) => a.cmp(&b),
        (Moment::Date(a), Moment::Timestamp(b)) => clamp(date_to_timestamp(a), a).cmp(&b),
        (Moment::Date(a), Moment::ZonedTimestamp { utc, .. }) => {
            clamp(date_to_timestamptz(a, zone("date", "timestamptz")?), a).cmp(&utc)
        }
        (Moment::Timestamp(a), Moment::Timestamp(b)) => a.cmp(&b),
        (Moment::Timestamp(a), Moment::ZonedTimestamp { utc, .. }) => {
            let session = zone("timestamp", "timestamptz")?;
            clamp(timestamp_to_timestamptz(a, session), a.signum() as i32).cmp(&utc)
        }
        (Moment::ZonedTimestamp { utc: a, .. }, Moment::ZonedTimestamp { utc: b, .. }) => a.cmp(&b),
        _ => return Ok(None),
    }))
}

/// Only functions like `jsonb_path_query_tz` may use the session's zone.
pub(super) fn no_zone(from: &str, to: &str) -> SqlError {
    SqlError::not_supported(format!(
        "cannot convert value from {from} to {to} without time zone usage"
    ))
    .with_hint("Use *_tz() function for time zone support.")
}

/// What lies beyond the range of a type is before or behind all its values.
fn clamp(found: SqlResult<i64>, day: i32) -> i64 {
    found.unwrap_or(if day < 0 { i64::MIN } else { i64::MAX })
}

fn rank(moment: Moment) -> u8 {
    match moment {
        Moment::Time(_) => 0,
        Moment::ZonedTime(_) => 1,
        Moment::Date(_) => 2,
        Moment::Timestamp(_) => 3,
        Moment::ZonedTimestamp { .. } => 4,
    }
}
