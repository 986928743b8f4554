//! `date`, `time`, `timestamp`, `timestamptz` and `interval`.
//!
//! As in PostgreSQL, moments count from 2000-01-01: dates in days, the other types in microseconds.
//! For example, the date 2000-01-03 is 2. `timestamptz` is a moment in UTC. The time zone of the
//! session matters only for its text and its calendar.

mod abbreviations;
mod age;
mod arith;
pub mod calendar;
mod date;
mod decode;
pub mod interval;
mod part;
mod posix;
pub mod template;
mod time;
mod timestamp;
mod timetz;
mod tokens;
mod trunc;
mod tzdata;
mod words;
mod zone;
mod zones;

pub use age::age;
pub use arith::{
    add_date_days, add_interval, add_timestamp_interval, add_timestamptz_interval, date_diff,
    div_interval, interval_diff, justify_days, justify_hours, justify_interval, mul_interval,
    negate_interval, shift_time, sub_timestamps,
};
pub use date::{
    check_date, date_to_timestamp, date_to_timestamptz, format_date, make_date, parse_date,
    timestamp_to_date,
};
pub use interval::{
    Interval, apply_interval_typmod, decode_interval, display_interval_typmod, encode_interval,
    field, format_interval, interval_to_time, make_interval, parse_interval,
};
pub use part::{PartOf, extract, extract_float};
pub use posix::PosixZone;
pub use time::{check_time, format_time, make_time, parse_time, round_time};
pub use timestamp::{
    at_time_zone, check_timestamp, format_timestamp, format_timestamptz, from_unix_seconds,
    is_infinite, parse_timestamp, parse_timestamptz, round_timestamp, timestamp_to_time,
    timestamp_to_timestamptz, timestamptz_to_timestamp,
};
pub use timetz::{
    ZonedTime, decode_timetz, encode_timetz, format_timetz, parse_timetz, time_to_timetz,
    timestamptz_to_timetz,
};
pub use trunc::{date_bin, date_trunc, date_trunc_interval};
pub use tzdata::{NamedZone, TZDATA_VERSION};
pub use words::{Unit, is_hour_or_less};
pub(crate) use zone::{local_offset, posix_zone};
pub use zone::{offset_zone, qualified_abbreviation, redefines_abbreviation, zone_of_text};
pub use zones::{ZoneAt, abbreviations_at, zones_at};

use crate::{SqlError, sqlstate};

/// The reason why a text is no valid date, time or interval.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Problem {
    /// The text does not have the form of the type.
    Format,
    /// A part is beyond its range.
    Field,
    /// A month or a day is beyond its range. Perhaps the text has another order of day and month.
    MonthDay,
    /// A part of an interval is beyond its range.
    Interval,
    /// Years and months together are beyond the range of months.
    IntervalRange,
    /// A zone offset is beyond its range.
    Displacement,
    /// The time zone is unknown.
    Zone(String),
}

impl Problem {
    fn error(self, type_name: &str, input: &str) -> SqlError {
        let field = || {
            SqlError::new(
                sqlstate::DATETIME_FIELD_OVERFLOW,
                format!("date/time field value out of range: \"{input}\""),
            )
        };

        match self {
            Problem::Format => SqlError::new(
                sqlstate::INVALID_DATETIME_FORMAT,
                format!("invalid input syntax for type {type_name}: \"{input}\""),
            ),
            Problem::Field => field(),
            // `31/12/2000` fails only where the setting expects the month first.
            Problem::MonthDay => {
                field().with_hint("Perhaps you need a different \"datestyle\" setting.")
            }
            Problem::Interval => SqlError::new(
                sqlstate::INTERVAL_FIELD_OVERFLOW,
                format!("interval field value out of range: \"{input}\""),
            ),
            // The text was valid but its value is not, so PostgreSQL does not show it.
            Problem::IntervalRange => out_of_range("interval"),
            Problem::Displacement => SqlError::new(
                sqlstate::INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
                format!("time zone displacement out of range: \"{input}\""),
            ),
            Problem::Zone(name) => SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!("time zone \"{name}\" not recognized"),
            ),
        }
    }
}

/// The error `timestamp out of range`, `date out of range` and so on (22008).
pub(crate) fn out_of_range(type_name: &str) -> SqlError {
    SqlError::new(sqlstate::DATETIME_FIELD_OVERFLOW, format!("{type_name} out of range"))
}
