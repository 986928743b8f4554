//! Reads numbers. The meaning of a number follows from its length and from the parts that are
//! already known.

use super::text::parse_fraction;
use super::{Decoder, Step, part};
use crate::DateOrder;
use crate::datetime::Problem;
use crate::datetime::calendar::{Civil, EPOCH_JULIAN, civil_of};
use crate::datetime::words::{DateWord, Unit};

impl Decoder<'_> {
    pub(super) fn number_field(&mut self, text: &str) -> Step {
        if let Some(prefix) = self.prefix.take() {
            return self.prefixed_number(prefix, text);
        }

        let (whole, has_point) = match text.find('.') {
            Some(at) => (at, true),
            None => (text.len(), false),
        };

        // Numbers with points are a date while there is none: `3.2.2024`.
        if has_point && self.found & part::DATE == 0 {
            return self.date(text);
        }
        if has_point && whole > 2 {
            // Several digits before the point: a concatenated date or time.
            return self.concatenated(text, self.found);
        }

        // Six digits or more are the date or the time that is still missing.
        if text.len() >= 6 && (!self.has_any(part::DATE) || !self.has_any(part::TIME)) {
            return self.concatenated(text, self.found);
        }

        self.number(text, self.found)
    }

    /// Reads a number if a time of day is wanted. Its digits can only be hours, minutes and
    /// seconds.
    pub(super) fn number_field_of_time(&mut self, text: &str) -> Step {
        if let Some(prefix) = self.prefix.take() {
            return match prefix {
                DateWord::IsoTime => self.concatenated(text, self.found | part::DATE),
                _ => Err(Problem::Format),
            };
        }

        match text.find('.') {
            // `040506.5` is a time, but `04.5` is none.
            Some(whole) if whole <= 2 => Err(Problem::Format),
            _ => self.concatenated(text, self.found | part::DATE),
        }
    }

    /// Reads a number after one of the words `y`, `m`, `d`, `h`, `mm`, `s`, `t` or `j`.
    fn prefixed_number(&mut self, prefix: DateWord, text: &str) -> Step {
        match prefix {
            DateWord::Julian => self.julian(text),
            DateWord::IsoTime => {
                // The date counts as known, so that the digits are read as a time.
                let added = self.concatenated(text, self.found | part::DATE)?;
                if added & part::TIME != part::TIME { Err(Problem::Format) } else { Ok(added) }
            }
            DateWord::Unit(unit) => {
                let (whole, fraction) = match text.split_once('.') {
                    Some((whole, fraction)) => (whole, Some(fraction)),
                    None => (text, None),
                };

                // PostgreSQL reads fractions of seconds only.
                if fraction.is_some() && unit != Unit::Second {
                    return Err(Problem::Format);
                }
                let value: i32 = whole.parse().map_err(|_| Problem::Field)?;
                self.unit(unit, value, fraction)
            }
            _ => Err(Problem::Format),
        }
    }

    pub(super) fn unit(&mut self, unit: Unit, value: i32, fraction: Option<&str>) -> Step {
        match unit {
            Unit::Year => {
                self.year = value.into();
                Ok(part::YEAR)
            }
            // After a date and an hour, `m` means minutes.
            Unit::Month if self.has(part::MONTH) && self.has(part::HOUR) => {
                self.minute = value.into();
                Ok(part::MINUTE)
            }
            Unit::Month => {
                self.month = value;
                Ok(part::MONTH)
            }
            // Whether the month has this day is checked at the end, when the year is known.
            Unit::Day => {
                self.day = value;
                Ok(part::DAY)
            }
            Unit::Hour => {
                self.hour = value.into();
                Ok(part::HOUR)
            }
            Unit::Minute => {
                self.minute = value.into();
                Ok(part::MINUTE)
            }
            // Only seconds are left: no word in front of a number names another unit.
            _ => {
                self.second = value.into();
                if let Some(fraction) = fraction {
                    self.micros = parse_fraction(fraction)?;
                }
                Ok(part::SECOND)
            }
        }
    }

    pub(super) fn julian(&mut self, text: &str) -> Step {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let day: i64 = whole.parse().map_err(|_| Problem::Field)?;

        // PostgreSQL counts Julian days in 32 bits.
        if day > i64::from(i32::MAX) {
            return Err(Problem::Field);
        }

        self.set_date(civil_of(day - EPOCH_JULIAN));

        // A fraction is the part of the day that has passed.
        if text.contains('.') {
            let share: f64 = format!("0.{fraction}").parse().map_err(|_| Problem::Format)?;
            let micros = (share * 86_400_000_000.0) as i64;
            self.set_time_of_day(micros);
            return Ok(part::DATE | part::TIME);
        }
        Ok(part::DATE)
    }

    pub(super) fn set_date(&mut self, date: Civil) {
        (self.year, self.month, self.day) = (date.year, date.month, date.day);
        self.year_is_final = true;
    }

    fn set_time_of_day(&mut self, micros: i64) {
        self.hour = micros / 3_600_000_000;
        self.minute = micros / 60_000_000 % 60;
        self.second = micros / 1_000_000 % 60;
        self.micros = micros % 1_000_000;
    }

    /// Reads one number. Its meaning follows from the parts that are already known.
    pub(super) fn number(&mut self, text: &str, found: u32) -> Step {
        let (digits, value) = leading_number(text)?;

        match &text[digits..] {
            "" => {}
            fraction if fraction.starts_with('.') => {
                // A long number with a fraction is a time in one piece: `040506.789`.
                if digits > 2 {
                    return self.concatenated(text, found | part::DATE);
                }
                self.micros = parse_fraction(&fraction[1..])?;
            }
            _ => return Err(Problem::Format),
        }

        let length = text.len();
        let known = found & part::DATE;

        // Three digits after a year count its days: `1999.008`.
        if length == 3 && known == part::YEAR && (1..=366).contains(&value) {
            self.day_of_year = value;
            return Ok(part::DAY_OF_YEAR | part::MONTH | part::DAY);
        }

        // The parts that are known decide the meaning. `datestyle` decides only where that leaves a
        // choice.
        let order = self.settings.date_order;

        match known {
            0 if length >= 3 || order == DateOrder::Ymd => self.set_year(value, length),
            0 if order == DateOrder::Dmy => self.set_day(value),
            0 | part::YEAR => self.set_month(value),
            part::MONTH if self.text_month && (length >= 3 || order == DateOrder::Ymd) => {
                self.set_year(value, length)
            }
            part::MONTH => self.set_day(value),
            known if known == part::YEAR | part::MONTH => self.last_part(value, length),
            part::DAY => self.set_month(value),
            known if known == part::MONTH | part::DAY => self.set_year(value, length),
            part::DATE => self.concatenated(text, found),
            _ => Err(Problem::Format),
        }
    }

    /// The third part of a date whose year and month are known.
    fn last_part(&mut self, value: i64, length: usize) -> Step {
        if self.text_month && length >= 3 && self.two_digit_year {
            // DD-MON-YYYY though years were expected first.
            self.day = i32::try_from(self.year).map_err(|_| Problem::Field)?;
            self.year = value;
            self.two_digit_year = false;
            return Ok(part::DAY);
        }
        self.set_day(value)
    }

    fn set_year(&mut self, value: i64, length: usize) -> Step {
        self.year = value;
        self.two_digit_year = length <= 2;
        Ok(part::YEAR)
    }

    fn set_month(&mut self, value: i64) -> Step {
        self.month = value as i32;
        Ok(part::MONTH)
    }

    fn set_day(&mut self, value: i64) -> Step {
        self.day = value as i32;
        Ok(part::DAY)
    }
}

/// How many digits a text begins with, and their value.
fn leading_number(text: &str) -> Result<(usize, i64), Problem> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if digits == 0 {
        return Err(Problem::Format);
    }

    let value: i64 = text[..digits].parse().map_err(|_| Problem::Field)?;
    if value > i64::from(i32::MAX) {
        return Err(Problem::Field);
    }
    Ok((digits, value))
}
