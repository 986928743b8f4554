//! `interval`: a span of months, days and microseconds.

mod decode;
mod format;
mod iso8601;
mod sum;
mod typmod;

pub use decode::parse_interval;
pub use format::format_interval;
pub use typmod::{apply_interval_typmod, display_interval_typmod, field};

use super::calendar::MICROS_PER_DAY;
use super::out_of_range;
use crate::{SqlError, SqlResult, sqlstate};

/// A span of time. Months, days and microseconds are separate, because a month has no fixed number
/// of days and a day no fixed number of hours.
///
/// Comparisons assume 30 days and 24 hours: `1 month` equals `30 days`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Interval {
    pub months: i32,
    pub days: i32,
    pub micros: i64,
    /// Infinity has the highest parts, and `-infinity` the lowest, as in PostgreSQL. The flag tells them from the finite
    /// intervals with these parts, which version 15 accepts and releases have stored.
    is_infinite: bool,
}

/// Days of a month, where a number must be assumed.
const DAYS_PER_MONTH: i128 = 30;

impl Interval {
    pub const fn new(months: i32, days: i32, micros: i64) -> Interval {
        Interval { months, days, micros, is_infinite: false }
    }

    pub const fn infinity(is_negative: bool) -> Interval {
        let (part, micros) = if is_negative { (i32::MIN, i64::MIN) } else { (i32::MAX, i64::MAX) };
        Interval { months: part, days: part, micros, is_infinite: true }
    }

    pub fn is_infinite(&self) -> bool {
        self.is_infinite
    }

    pub fn is_negative(&self) -> bool {
        self.span_micros() < 0
    }

    /// The length for comparisons and keys. Infinity lies one microsecond beyond all others.
    pub fn span_micros(&self) -> i128 {
        self.sum_of_parts() + i128::from(if self.is_infinite { self.months.signum() } else { 0 })
    }

    /// In microseconds, with 30 days per month and 24 hours per day.
    pub fn sum_of_parts(&self) -> i128 {
        let days = i128::from(self.months) * DAYS_PER_MONTH + i128::from(self.days);
        days * i128::from(MICROS_PER_DAY) + i128::from(self.micros)
    }

    /// The interval of a length, with as many months and days as possible.
    pub(crate) fn from_span(span: i128) -> Interval {
        let infinity = Interval::infinity(span < 0);
        if span == infinity.span_micros() {
            return infinity;
        }

        let days = span / i128::from(MICROS_PER_DAY);
        let micros = (span % i128::from(MICROS_PER_DAY)) as i64;
        let months = days / DAYS_PER_MONTH;
        match i32::try_from(months) {
            Ok(months) => Interval::new(months, (days % DAYS_PER_MONTH) as i32, micros),
            Err(_) => {
                // More months than fit: the rest goes back into days.
                let limit = if months > 0 { i32::MAX } else { i32::MIN };
                let rest = days - i128::from(limit) * DAYS_PER_MONTH;
                Interval::new(limit, rest as i32, micros)
            }
        }
    }
}

impl PartialEq for Interval {
    fn eq(&self, other: &Self) -> bool {
        self.span_micros() == other.span_micros()
    }
}

/// Appends the binary form.
pub fn encode_interval(value: Interval, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.micros.to_be_bytes());
    out.extend_from_slice(&value.days.to_be_bytes());
    out.extend_from_slice(&value.months.to_be_bytes());
}

/// Reads the binary form.
pub fn decode_interval(input: &[u8; 16]) -> Interval {
    let word =
        |at: usize| i32::from_be_bytes([input[at], input[at + 1], input[at + 2], input[at + 3]]);
    let micros = i64::from(word(0)) << 32 | i64::from(word(4) as u32);
    let (value, infinity) =
        (Interval::new(word(12), word(8), micros), Interval::infinity(micros < 0));
    if value.sum_of_parts() == infinity.sum_of_parts() { infinity } else { value }
}

/// The time part of the interval as a time of day.
pub fn interval_to_time(value: Interval) -> SqlResult<i64> {
    if value.is_infinite {
        return Err(SqlError::new(
            sqlstate::DATETIME_FIELD_OVERFLOW,
            "cannot convert infinite interval to time",
        ));
    }
    Ok(value.micros.rem_euclid(MICROS_PER_DAY))
}

/// `make_interval`.
pub fn make_interval(
    years: i32,
    months: i32,
    weeks: i32,
    days: i32,
    hours: i32,
    minutes: i32,
    seconds: f64,
) -> SqlResult<Interval> {
    let beyond = || out_of_range("interval");
    if !seconds.is_finite() {
        return Err(beyond());
    }

    // In 64 bits these products always fit.
    let months = i64::from(years) * 12 + i64::from(months);
    let days = i64::from(weeks) * 7 + i64::from(days);

    let second_micros = (seconds * 1_000_000.0).round_ties_even();
    // In 128 bits no step overflows, so only the sum is checked.
    let clock = (i128::from(hours) * 60 + i128::from(minutes)) * 60_000_000;

    Ok(Interval::new(
        i32::try_from(months).map_err(|_| beyond())?,
        i32::try_from(days).map_err(|_| beyond())?,
        i64::try_from(clock.saturating_add(second_micros as i128)).map_err(|_| beyond())?,
    ))
}
