//! Time zones: names, POSIX specifications, the offset of a local time.

use super::Problem;
use super::abbreviations::{self, Abbreviation};
use super::calendar::EPOCH_DAYS;
use super::decode::parse_offset;
use super::posix::PosixZone;
use super::tzdata::NamedZone;
use crate::{Settings, SqlError, SqlResult, TimeZone, sqlstate};
use std::sync::Arc;

/// Seconds between 1970 and 2000.
const EPOCH_SECONDS: i64 = EPOCH_DAYS * 86_400;

/// Reads a POSIX specification, as [`PosixZone`] explains them.
pub(crate) fn posix_zone(text: &str) -> Option<TimeZone> {
    PosixZone::parse(text).map(|zone| TimeZone::Posix(Arc::new(zone)))
}

/// The offset of a local time, in seconds east of UTC. When the clock is set forward, some local
/// times do not exist: like PostgreSQL, this takes the offset before the change. When it is set
/// back, some exist twice: this takes the offset after the change.
pub(crate) fn local_offset(zone: &TimeZone, local_seconds: i64) -> i32 {
    // The zone's own clock tells at which moment an abbreviation is looked up.
    if let TimeZone::Named(named) = zone
        && named.abbreviation.is_some()
    {
        let mut plain = *named;
        plain.abbreviation = None;
        let offset = local_offset(&TimeZone::Named(plain), local_seconds);
        return named.seconds_east_at(local_seconds - i64::from(offset));
    }

    let before = zone.seconds_east_at(local_seconds - 86_400);
    let after = zone.seconds_east_at(local_seconds + 86_400);
    if before == after {
        return before;
    }

    let holds = |offset: i32| zone.seconds_east_at(local_seconds - i64::from(offset)) == offset;
    match (holds(before), holds(after)) {
        (true, false) | (false, false) => before,
        (_, true) => after,
    }
}

/// Converts a local time to UTC. Both are microseconds since 2000-01-01.
pub(crate) fn to_utc(local: i64, zone: &TimeZone) -> Option<i64> {
    let seconds = local.div_euclid(1_000_000) + EPOCH_SECONDS;
    local.checked_sub(i64::from(zone.seconds_east_local(seconds)) * 1_000_000)
}

/// Converts UTC to a local time. Both are microseconds since 2000-01-01.
pub(crate) fn to_local(utc: i64, zone: &TimeZone) -> Option<i64> {
    utc.checked_add(i64::from(seconds_east_at(utc, zone)) * 1_000_000)
}

/// The offset that a zone has at a moment.
pub(crate) fn seconds_east_at(utc: i64, zone: &TimeZone) -> i32 {
    zone.seconds_east_at(utc.div_euclid(1_000_000) + EPOCH_SECONDS)
}

/// The offset and the abbreviation that a zone has at a moment.
pub(crate) fn offset_at(utc: i64, zone: &TimeZone) -> (i32, String) {
    zone.offset_at(utc.div_euclid(1_000_000) + EPOCH_SECONDS)
}

/// The zone of an abbreviation such as `CET`.
pub(crate) fn abbreviated_zone(name: &str) -> Option<TimeZone> {
    let lower = name.to_ascii_lowercase();
    match abbreviations::find(&lower)? {
        Abbreviation::Fixed(seconds_east) => {
            Some(TimeZone::Fixed { seconds_east, abbreviation: name.to_ascii_uppercase() })
        }
        Abbreviation::Zone(zone) => {
            let mut zone = NamedZone::find(zone)?;
            zone.abbreviation = abbreviations::all().map(|(own, _)| own).find(|own| *own == lower);
            Some(TimeZone::Named(zone))
        }
    }
}

/// Since PostgreSQL 18 the abbreviations of the session's zone go first: in Shanghai, `CST` is not Chicago's time.
pub(crate) fn session_abbreviation(name: &str, settings: &Settings) -> Option<TimeZone> {
    match &settings.time_zone {
        TimeZone::Named(zone) if settings.version.is_18() => {
            zone.abbreviated(name).map(TimeZone::Named)
        }
        _ => None,
    }
}

/// True if the session's zone gives an abbreviation another meaning than its default. `None` stands for any that is in use.
pub fn redefines_abbreviation(name: Option<&str>, settings: &Settings) -> bool {
    /// The middle of January and of July 2025.
    const SEASONS: [i64; 2] = [1_737_000_000, 1_752_600_000];

    SEASONS.iter().any(|at| {
        let current = settings.time_zone.offset_at(*at).1;
        let name = name.unwrap_or(&current);
        let offset = |zone: TimeZone| zone.offset_at(*at).0;
        let own = session_abbreviation(name, settings).map(offset);
        name.starts_with(char::is_alphabetic)
            && own.is_some()
            && own != abbreviated_zone(name).map(offset)
    })
}

/// Stands between a zone and one of its abbreviations. No text of a user has it.
const QUALIFIER: char = '\0';

/// An abbreviation of the session's zone as [`zone_of_text`] finds it without the session.
pub fn qualified_abbreviation(name: &str, settings: &Settings) -> Option<String> {
    let TimeZone::Named(zone) = session_abbreviation(name, settings)? else { return None };
    Some(format!("{}{QUALIFIER}{name}", zone.name()))
}

/// The zone of `AT TIME ZONE 'text'`: an abbreviation, a name or a POSIX specification.
pub fn zone_of_text(name: &str) -> Option<TimeZone> {
    if let Some((zone, abbreviation)) = name.split_once(QUALIFIER) {
        return NamedZone::find(zone)?.abbreviated(abbreviation).map(TimeZone::Named);
    }
    abbreviated_zone(name)
        .or_else(|| NamedZone::find(name).map(TimeZone::Named))
        .or_else(|| posix_zone(name))
        // Here a plain number is hours west, as if it had a sign.
        .or_else(|| posix_zone(&format!("+{name}")))
}

/// The zone of an offset such as `+02` or `-10:30`, whose `+` means east.
pub fn offset_zone(text: &str) -> SqlResult<TimeZone> {
    // Hours may be missing.
    let (sign, digits) = text.split_at(text.len().min(1));
    let zero = if digits.starts_with(|c: char| c.is_ascii_digit()) { "" } else { "0" };
    match parse_offset(&format!("{sign}{zero}{digits}")) {
        Ok(seconds_east) => Ok(TimeZone::fixed(seconds_east)),
        Err(Problem::Displacement) => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("numeric time zone \"{text}\" out of range"),
        )),
        Err(_) => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("time zone \"{text}\" not recognized"),
        )),
    }
}
