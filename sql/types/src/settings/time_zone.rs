//! Time zones, and the difference between their clocks and UTC.

use crate::datetime::{NamedZone, PosixZone};
use std::sync::Arc;

/// A time zone: one of the IANA database, or a fixed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimeZone {
    Named(NamedZone),
    /// A specification with an offset, and maybe with rules for summer time.
    Posix(Arc<PosixZone>),
    /// Seconds east of UTC and the abbreviation that SHOW and verbose styles print.
    Fixed {
        seconds_east: i32,
        abbreviation: String,
    },
}

impl TimeZone {
    pub const UTC: TimeZone = TimeZone::Named(NamedZone::UTC);

    /// Reads a zone as in `SET TimeZone`: an IANA name, a number of hours, or a POSIX specification
    /// like `<+03>-03` or `CST6CDT,M3.2.0,M11.1.0`.
    pub fn parse(text: &str) -> Option<TimeZone> {
        let text = text.trim();
        if let Ok(hours) = text.parse::<f64>() {
            // PostgreSQL allows less than a week.
            if hours.abs() > 167.0 {
                return None;
            }
            return Some(TimeZone::fixed((hours * 3600.0).round() as i32));
        }

        // `EST5EDT` is a name as well as a specification. The name counts.
        if let Some(tz) = NamedZone::find(text) {
            return Some(TimeZone::Named(tz));
        }

        crate::datetime::posix_zone(text)
    }

    /// A fixed offset, with the name that PostgreSQL gives to the zone of `SET TIME ZONE -3`.
    pub fn fixed(seconds_east: i32) -> TimeZone {
        let sign = if seconds_east < 0 { '-' } else { '+' };
        let seconds = seconds_east.unsigned_abs();

        let mut abbreviation = format!("{sign}{:02}", seconds / 3600);

        // `+05` is five hours, and `+05:30` half an hour more.
        if !seconds.is_multiple_of(3600) {
            abbreviation.push_str(&format!(":{:02}", seconds / 60 % 60));
        }
        if !seconds.is_multiple_of(60) {
            abbreviation.push_str(&format!(":{:02}", seconds % 60));
        }

        TimeZone::Fixed { seconds_east, abbreviation }
    }

    /// True if its clocks have always shown UTC.
    pub fn is_utc(&self) -> bool {
        const NAMES: [&str; 10] = [
            "UTC",
            "UTC0",
            "UCT",
            "GMT",
            "GMT0",
            "GMT+0",
            "GMT-0",
            "Greenwich",
            "Universal",
            "Zulu",
        ];
        matches!(self, TimeZone::Fixed { seconds_east: 0, .. })
            || NAMES.contains(&self.name().trim_start_matches("Etc/"))
    }

    /// The name that SHOW returns.
    pub fn name(&self) -> String {
        match self {
            TimeZone::Named(tz) => tz.name().to_owned(),
            TimeZone::Posix(zone) => zone.name.clone(),
            TimeZone::Fixed { seconds_east, abbreviation } => {
                // POSIX counts west of Greenwich as positive.
                let opposite = match TimeZone::fixed(-seconds_east) {
                    TimeZone::Fixed { abbreviation, .. } => abbreviation,
                    other => other.name(),
                };
                let opposite =
                    if *seconds_east < 0 { opposite } else { opposite.replacen("+00", "-00", 1) };
                format!("<{abbreviation}>{opposite}")
            }
        }
    }

    /// The offset in seconds east of UTC, and the abbreviation, at a moment in seconds since 1970.
    pub fn offset_at(&self, unix_seconds: i64) -> (i32, String) {
        match self {
            TimeZone::Fixed { seconds_east, abbreviation } => (*seconds_east, abbreviation.clone()),
            TimeZone::Posix(zone) => {
                let (seconds_east, abbreviation) = zone.at(unix_seconds);
                (seconds_east, abbreviation.to_owned())
            }
            TimeZone::Named(tz) => {
                let (seconds_east, abbreviation, _) = tz.at(unix_seconds);
                (seconds_east, abbreviation)
            }
        }
    }

    /// The offset at a moment. Unlike [`TimeZone::offset_at`] it allocates nothing.
    pub fn seconds_east_at(&self, unix_seconds: i64) -> i32 {
        match self {
            TimeZone::Fixed { seconds_east, .. } => *seconds_east,
            TimeZone::Posix(zone) => zone.at(unix_seconds).0,
            TimeZone::Named(tz) => tz.seconds_east_at(unix_seconds),
        }
    }

    /// Seconds east of UTC for a local time (seconds since 1970 as if the clock showed UTC). In a
    /// gap or an overlap PostgreSQL takes the offset that was in force before the change as
    /// standard time; so does this.
    pub fn seconds_east_local(&self, local_seconds: i64) -> i32 {
        match self {
            TimeZone::Fixed { seconds_east, .. } => *seconds_east,
            TimeZone::Named(tz) if tz.is_utc() => 0,
            TimeZone::Named(_) | TimeZone::Posix(_) => {
                crate::datetime::local_offset(self, local_seconds)
            }
        }
    }
}
