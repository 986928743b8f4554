//! Reads the text of intervals. The fields are read from right to left, because a unit follows its
//! number.

use super::sum::Sum;
use super::typmod::{field, range_of};
use super::{Interval, apply_interval_typmod, iso8601};
use crate::datetime::Problem;
use crate::datetime::decode::{TimeText, parse_time_text};
use crate::datetime::tokens::{Field, Shape, split};
use crate::datetime::words::{Unit, unit};
use crate::{IntervalStyle, Settings, SqlResult};

/// Reads the text, and applies the type's modifier.
pub fn parse_interval(input: &str, typmod: i32, settings: &Settings) -> SqlResult<Interval> {
    let word = input.trim_ascii();
    if word
        .strip_prefix(['+', '-'])
        .unwrap_or(word)
        .trim_ascii_start()
        .eq_ignore_ascii_case("infinity")
    {
        return Ok(Interval::infinity(word.starts_with('-')));
    }

    let value = match decode(input, range_of(typmod), settings) {
        // PostgreSQL tries the form of ISO 8601 last.
        Err(Problem::Format) => iso8601::decode(input),
        other => other,
    };

    let value = value.map_err(|problem| {
        let problem = if problem == Problem::Field { Problem::Interval } else { problem };
        problem.error("interval", input)
    })?;

    apply_interval_typmod(value, typmod)
}

/// The state of reading.
struct Reader<'a> {
    sum: Sum,
    /// The unit of the next number to the left.
    unit: Option<Unit>,
    /// The units that were read, one bit each. None may occur twice.
    seen: u32,
    range: i32,
    force_negative: bool,
    /// True after `ago`: the next field to the left must be a unit, or have one by its form.
    after_ago: bool,
    fields: &'a [Field],
}

fn decode(input: &str, range: i32, settings: &Settings) -> Result<Interval, Problem> {
    let fields = split(input).ok_or(Problem::Format)?;
    // In the SQL standard's style one leading minus covers all parts, unless others have signs.
    let signed = |field: &Field| matches!(field.shape, Shape::Offset | Shape::Special);
    let force_negative = settings.interval_style == IntervalStyle::SqlStandard
        && fields.first().is_some_and(|field| field.text.starts_with('-'))
        && !fields.iter().skip(1).any(signed);

    let mut reader = Reader {
        sum: Sum::default(),
        unit: None,
        seen: 0,
        range,
        force_negative,
        after_ago: false,
        fields: &fields,
    };

    let ago = reader.read()?;

    // `ago` alone is no interval.
    if reader.seen == 0 {
        return Err(Problem::Format);
    }

    let mut sum = reader.sum;
    if ago {
        // The lowest number has no opposite.
        let smallest = i64::from(i32::MIN);
        if sum.months == smallest || sum.days == smallest {
            return Err(Problem::Field);
        }
        sum.negate()?;
    }
    sum.finish()
}

const CLOCK: u32 = 1 << 31;

impl Reader<'_> {
    /// Reads all fields. Returns true if the text says `ago`.
    fn read(&mut self) -> Result<bool, Problem> {
        let mut ago = false;
        for field in self.fields.iter().rev() {
            match field.shape {
                Shape::Time => self.clock(&field.text, false)?,
                // `-04:05` has the form of a zone's offset; here it is a time with a sign.
                Shape::Offset if field.text[1..].contains(':') => {
                    self.clock(&field.text[1..], field.text.starts_with('-'))?;
                }
                Shape::Offset | Shape::Date | Shape::Number => self.number(&field.text)?,
                Shape::Word | Shape::Special if field.text == "ago" => {
                    ago = true;
                    self.unit = None;
                    self.after_ago = true;
                }
                Shape::Word | Shape::Special => {
                    // Quarters exist in `extract` and `date_trunc`, but not in intervals.
                    let named = unit(&field.text).filter(|unit| *unit != Unit::Quarter);
                    self.unit = Some(named.ok_or(Problem::Format)?);
                    self.after_ago = false;
                }
            }
        }

        Ok(ago)
    }

    fn mark(&mut self, bits: u32) -> Result<(), Problem> {
        if self.seen & bits != 0 {
            return Err(Problem::Format);
        }
        self.seen |= bits;
        Ok(())
    }

    fn clock(&mut self, text: &str, negative: bool) -> Result<(), Problem> {
        let mut time = parse_time_text(text)?;
        if self.range == field::MINUTE | field::SECOND && text.matches(':').count() == 1 {
            // "12:34" of `interval minute to second`.
            if !text.contains('.') {
                time = TimeText { hour: 0, minute: time.hour, second: time.minute, micros: 0 };
            }
        }

        let seconds = time
            .hour
            .checked_mul(3600)
            .and_then(|hours| {
                hours.checked_add(time.minute.checked_mul(60)?)?.checked_add(time.second)
            })
            .ok_or(Problem::Field)?;
        let micros = seconds
            .checked_mul(1_000_000)
            .and_then(|micros| micros.checked_add(time.micros))
            .ok_or(Problem::Field)?;

        let micros = if negative || self.force_negative { -micros } else { micros };

        // No field may count these units again: `10:00 5 hours` is an error.
        self.mark(CLOCK | bit(Unit::Hour) | bit(Unit::Minute) | seconds_bits())?;
        // What fractions of days to its right have given is lost, as in PostgreSQL: `10:00 1.5 days` has 10 hours.
        self.sum.micros = micros;

        // A number to the left of a clock counts days.
        self.unit = Some(Unit::Day);
        self.after_ago = false;
        Ok(())
    }

    fn number(&mut self, text: &str) -> Result<(), Problem> {
        let (count, fraction) = self.amount(text)?;

        // `1-2 ago` says by its form what it counts, `5 ago` does not.
        if self.after_ago && self.unit.is_none() {
            return Err(Problem::Format);
        }
        let unit = self.unit.unwrap_or_else(|| rightmost_unit(self.range));

        // Seconds with a fraction also count as milliseconds and microseconds, so none of these
        // units may occur again.
        let bits = match unit {
            Unit::Second if fraction != 0.0 => seconds_bits(),
            unit => bit(unit),
        };
        self.mark(bits)?;
        self.sum.add(unit, count, fraction)?;

        // "1 2 hours" is one day and two hours.
        self.unit = Some(if unit == Unit::Hour { Unit::Day } else { unit });
        Ok(())
    }

    /// Returns the whole and the fractional part of a number. For the form `years-months` it
    /// returns months, and changes the unit.
    fn amount(&mut self, text: &str) -> Result<(i64, f64), Problem> {
        let negative = text.starts_with('-');

        // The first character may be a sign.
        let digits_end =
            text[1..].find(|c: char| !c.is_ascii_digit()).map_or(text.len(), |at| at + 1);
        let starts_with_point = text.starts_with('.');
        let (whole, rest) = if starts_with_point { ("0", text) } else { text.split_at(digits_end) };

        let digits = whole.strip_prefix(['-', '+']).unwrap_or(whole);
        if digits.is_empty() || !digits.bytes().all(|b| b.is_ascii_digit()) {
            return Err(Problem::Format);
        }

        let mut count: i64 = whole.parse().map_err(|_| Problem::Field)?;
        let mut fraction = 0.0;
        // `1-2` is one year and two months, as the SQL standard writes it.
        if let Some(months) = rest.strip_prefix('-') {
            let months = months_of_year(months)?;

            self.unit = Some(Unit::Month);
            let months = if negative { -months } else { months };
            count = count
                .checked_mul(12)
                .and_then(|years| years.checked_add(months))
                .ok_or(Problem::Field)?;
        } else if rest.starts_with('.') {
            fraction = parse_fraction(rest)?;
            if negative {
                fraction = -fraction;
            }
        } else if !rest.is_empty() {
            return Err(Problem::Format);
        }

        // A minus at the start of the text is valid for all its numbers.
        if self.force_negative {
            (count, fraction) = (-count.abs(), -fraction.abs());
        }
        Ok((count, fraction))
    }
}

/// Reads a fraction like `.5`. A single point is 0.
pub(super) fn parse_fraction(text: &str) -> Result<f64, Problem> {
    if text == "." {
        return Ok(0.0);
    }

    // The first character is the point.
    if !text[1..].bytes().all(|b| b.is_ascii_digit()) {
        return Err(Problem::Format);
    }
    format!("0{text}").parse().map_err(|_| Problem::Format)
}

fn months_of_year(text: &str) -> Result<i64, Problem> {
    // `1-` is one year.
    let months: i64 = match if text.is_empty() { "0" } else { text }.parse() {
        Ok(months) => months,
        Err(_) if text.bytes().all(|b| b.is_ascii_digit()) && !text.is_empty() => {
            return Err(Problem::Field);
        }
        Err(_) => return Err(Problem::Format),
    };

    if !(0..12).contains(&months) {
        return Err(Problem::Field);
    }
    Ok(months)
}

fn bit(unit: Unit) -> u32 {
    1 << unit as u32
}

fn seconds_bits() -> u32 {
    bit(Unit::Second) | bit(Unit::Millisecond) | bit(Unit::Microsecond)
}

/// The unit of a number that has none.
fn rightmost_unit(range: i32) -> Unit {
    // `interval '2' year` has two years, but `interval '2' year to month` has two months.
    match range {
        field::YEAR => Unit::Year,
        range if range == field::MONTH || range == field::YEAR | field::MONTH => Unit::Month,
        field::DAY => Unit::Day,
        range if range == field::HOUR || range == field::DAY | field::HOUR => Unit::Hour,
        range
            if range != field::ALL && range & field::MINUTE != 0 && range & field::SECOND == 0 =>
        {
            Unit::Minute
        }
        _ => Unit::Second,
    }
}
