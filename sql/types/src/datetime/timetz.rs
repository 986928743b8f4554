//! `time with time zone`: a time of day and an offset.
//!
//! The value is stored as bytes whose order is the order of the type: first the time in UTC, then
//! the offset west of Greenwich.

use super::calendar::MICROS_PER_DAY;
use super::decode::{Decoded, decode};
use super::time::write_clock;
use super::{Problem, out_of_range, zone};
use crate::{Settings, SqlError, SqlResult, TimeZone, binary};

/// Length of the stored form.
const BYTES: usize = 12;

/// A time of day with its offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ZonedTime {
    /// Microseconds since midnight, as the clock shows it.
    pub micros: i64,
    pub seconds_east: i32,
}

impl ZonedTime {
    /// Returns the stored form.
    pub fn to_bytes(self) -> Vec<u8> {
        // PostgreSQL orders these values by the time in UTC, then by the offset.
        let utc = self.micros - i64::from(self.seconds_east) * 1_000_000;
        let mut out = Vec::with_capacity(BYTES);
        out.extend(((utc as u64) ^ (1 << 63)).to_be_bytes());
        out.extend(((-self.seconds_east as u32) ^ (1 << 31)).to_be_bytes());
        out
    }

    /// Reads the stored form.
    pub fn from_bytes(bytes: &[u8]) -> Option<ZonedTime> {
        let (utc, west) = bytes.split_first_chunk::<8>()?;
        let utc = (u64::from_be_bytes(*utc) ^ (1 << 63)) as i64;
        let west = (u32::from_be_bytes(west.try_into().ok()?) ^ (1 << 31)) as i32;
        Some(ZonedTime { micros: utc - i64::from(west) * 1_000_000, seconds_east: -west })
    }

    /// The same moment as a clock with another offset shows it.
    pub fn at_offset(self, seconds_east: i32) -> ZonedTime {
        let moved = self.micros + i64::from(seconds_east - self.seconds_east) * 1_000_000;
        ZonedTime { micros: moved.rem_euclid(MICROS_PER_DAY), seconds_east }
    }
}

/// Reads the text form.
pub fn parse_timetz(input: &str, settings: &Settings) -> SqlResult<ZonedTime> {
    const NAME: &str = "time with time zone";
    let decoded = decode(input, settings, true).map_err(|problem| problem.error(NAME, input))?;

    let (micros, zone) = match decoded {
        Decoded::TimeOnly { micros, zone } => (micros, zone),
        Decoded::Now => return timestamptz_to_timetz(settings.transaction_timestamp, settings),
        Decoded::Moment { .. } | Decoded::Epoch | Decoded::Infinity | Decoded::NegInfinity => {
            return Err(Problem::Format.error(NAME, input));
        }
    };

    // A time without an offset is one of the session's zone, as it is today.
    let seconds_east = match zone {
        Some(seconds_east) => seconds_east,
        None => time_offset(micros, settings)?,
    };
    Ok(ZonedTime { micros, seconds_east })
}

/// The offset that the session's zone has today at this time.
fn time_offset(micros: i64, settings: &Settings) -> SqlResult<i32> {
    let now = super::timestamptz_to_timestamp(settings.transaction_timestamp, settings)?;
    let local = now - now.rem_euclid(MICROS_PER_DAY) + micros;
    Ok(offset_local(&settings.time_zone, local))
}

/// The offset of a zone at a local moment, in seconds east of UTC.
pub(super) fn offset_local(zone: &TimeZone, local: i64) -> i32 {
    let utc = zone::to_utc(local, zone).unwrap_or(local);
    ((local - utc) / 1_000_000) as i32
}

/// Appends the text form.
pub fn format_timetz(value: ZonedTime, out: &mut String) {
    write_clock(value.micros, out);
    super::timestamp::write_offset(value.seconds_east, out);
}

/// A time of day in the session's zone.
pub fn time_to_timetz(micros: i64, settings: &Settings) -> SqlResult<ZonedTime> {
    Ok(ZonedTime { micros, seconds_east: time_offset(micros, settings)? })
}

/// The time of day in the session's zone at this moment.
pub fn timestamptz_to_timetz(value: i64, settings: &Settings) -> SqlResult<ZonedTime> {
    let local = super::timestamptz_to_timestamp(value, settings)?;
    let seconds_east = ((local - value) / 1_000_000) as i32;
    Ok(ZonedTime { micros: local.rem_euclid(MICROS_PER_DAY), seconds_east })
}

/// Reads the binary form: the time, then seconds west of Greenwich.
pub fn decode_timetz(input: &[u8]) -> SqlResult<ZonedTime> {
    const ZONE_MAX: i32 = 16 * 3600;
    let bytes: [u8; BYTES] = binary::fixed(input)?;
    let (micros, west) = bytes.split_first_chunk::<8>().ok_or_else(binary::short)?;
    let micros = super::check_time(i64::from_be_bytes(*micros))?;
    let west = i32::from_be_bytes(west.try_into().map_err(|_| binary::short())?);

    if !(-ZONE_MAX < west && west < ZONE_MAX) {
        return Err(SqlError::new(
            crate::sqlstate::INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
            "time zone displacement out of range",
        ));
    }
    if !(0..=MICROS_PER_DAY).contains(&micros) {
        return Err(out_of_range("time"));
    }

    // The message counts seconds west of Greenwich, the value counts them east.
    Ok(ZonedTime { micros, seconds_east: -west })
}

/// Appends the binary form.
pub fn encode_timetz(value: ZonedTime, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.micros.to_be_bytes());
    out.extend_from_slice(&(-value.seconds_east).to_be_bytes());
}
