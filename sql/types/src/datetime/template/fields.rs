//! Reads the fields that a template can have.

use super::reader::Reader;
use super::scan::FieldValues;
use super::tokens::Field;
use crate::datetime::zone::{abbreviated_zone, session_abbreviation};
use crate::{SqlError, SqlResult, sqlstate};

/// No abbreviation of a time zone is longer.
const ABBREVIATION_MAX: usize = 10;

const ROMAN: [(&str, i64); 12] = [
    ("XII", 12),
    ("XI", 11),
    ("X", 10),
    ("IX", 9),
    ("VIII", 8),
    ("VII", 7),
    ("VI", 6),
    ("V", 5),
    ("IV", 4),
    ("III", 3),
    ("II", 2),
    ("I", 1),
];

impl Reader<'_> {
    pub(super) fn field(&mut self, field: Field, found: &mut FieldValues) -> SqlResult<()> {
        match field {
            Field::YearComma => self.year_with_comma(found),
            Field::Year(digits) | Field::IsoYear(digits) => {
                let year = self.year(digits)?;
                found.year_digits = digits;
                self.set(&mut found.year, year)
            }
            Field::Century => self.number_into(2, &mut found.century),
            Field::MonthName
            | Field::MonthShort
            | Field::MonthRoman
            | Field::DayName
            | Field::DayShort => self.name(field, found),
            Field::Month => self.number_into(2, &mut found.month),
            Field::DayOfWeek => self.number_into(1, &mut found.weekday),
            Field::IsoDayOfWeek => {
                // ISO counts from Monday; `weekday` has Sunday as 1.
                let day = self.number(2)?;
                self.set(&mut found.weekday, if day >= 7 { 1 } else { day + 1 })
            }
            Field::Day => self.number_into(2, &mut found.day),
            Field::DayOfYear => self.number_into(3, &mut found.day_of_year),
            Field::IsoDayOfYear => self.number_into(4, &mut found.day_of_year),
            Field::Week | Field::IsoWeek => self.number_into(2, &mut found.week),
            Field::WeekOfMonth => self.number_into(1, &mut found.week_of_month),
            // PostgreSQL reads the quarter and ignores it, because it names no date.
            Field::Quarter => self.number(1).map(drop),
            // The day has as many digits as there are, although the template has one letter.
            Field::Julian => self.number_into(1, &mut found.julian),
            Field::Era { points } => {
                let words = if points { ["A.D.", "B.C."] } else { ["AD", "BC"] };
                found.before_christ = self.word(words)? == 1;
                Ok(())
            }
            _ => self.clock_field(field, found),
        }
    }

    /// `Y,YYY`.
    fn year_with_comma(&mut self, found: &mut FieldValues) -> SqlResult<()> {
        let comma = || {
            SqlError::new(sqlstate::INVALID_DATETIME_FORMAT, "invalid input string for \"Y,YYY\"")
        };
        let (thousands, rest) = self.rest.split_once(',').ok_or_else(comma)?;
        let digits = rest.bytes().take(3).take_while(u8::is_ascii_digit).count();
        let (years, rest) = rest.split_at(digits);
        let thousands: i64 = thousands.parse().map_err(|_| comma())?;
        let years: i64 = years.parse().map_err(|_| comma())?;
        self.set(&mut found.year, thousands.saturating_mul(1000) + years)?;

        // The century is known, so it is not guessed as for `YY`.
        found.year_digits = 4;
        self.rest = rest;
        Ok(())
    }

    pub(super) fn name(&mut self, field: Field, found: &mut FieldValues) -> SqlResult<()> {
        match field {
            Field::MonthName => {
                let month = self.word(self.locale.months(false).iter().copied())? + 1;
                self.set(&mut found.month, month)
            }
            Field::MonthShort => {
                let month = self.word(self.locale.months(true).iter().copied())? + 1;
                self.set(&mut found.month, month)
            }
            Field::MonthRoman => {
                // Longer numbers stand first in the list, because `XII` begins with `XI`.
                let at = self.word(ROMAN.map(|(name, _)| name))?;
                self.set(&mut found.month, ROMAN[at as usize].1)
            }
            Field::DayName => {
                let day = self.word(self.locale.weekdays(false).iter().copied())? + 1;
                self.set(&mut found.weekday, day)
            }
            _ => {
                let day = self.word(self.locale.weekdays(true).iter().copied())? + 1;
                self.set(&mut found.weekday, day)
            }
        }
    }

    fn clock_field(&mut self, field: Field, found: &mut FieldValues) -> SqlResult<()> {
        match field {
            Field::Hour24 => self.number_into(2, &mut found.hour),
            Field::Hour12 => {
                found.twelve_hours = true;
                self.number_into(2, &mut found.hour)
            }
            Field::Minute => self.number_into(2, &mut found.minute),
            Field::Second => self.number_into(2, &mut found.second),
            Field::SecondOfDay => self.number_into(self.name.len(), &mut found.second_of_day),
            Field::Fraction(3) if self.name.eq_ignore_ascii_case("MS") => {
                let millis = self.fraction(3, 3)?;
                self.set(&mut found.millis, millis)
            }
            Field::Fraction(digits) => {
                // `FF1` to `FF6` also set the precision of the result.
                if !self.name.eq_ignore_ascii_case("US") {
                    found.precision = Some(digits);
                }
                let micros = self.fraction(digits, 6)?;
                self.set(&mut found.micros, micros)
            }
            Field::Meridian { points } => {
                let words = if points { ["A.M.", "P.M."] } else { ["AM", "PM"] };
                found.afternoon = self.word(words)? == 1;

                // The hour counts from 1 to 12 now, even if it was read by `HH24`.
                found.twelve_hours = true;
                Ok(())
            }
            Field::ZoneHour | Field::ZoneMinute => self.zone_field(field, found),
            _ => self.whole_zone(field, found),
        }
    }

    /// `OF` reads `+02` or `+02:30`, and `TZ` also an abbreviation.
    fn whole_zone(&mut self, field: Field, found: &mut FieldValues) -> SqlResult<()> {
        let rest = self.rest;
        let letters =
            rest.bytes().take(ABBREVIATION_MAX).take_while(u8::is_ascii_alphabetic).count();
        if field == Field::ZoneName && letters > 0 {
            let zone_of =
                |name| session_abbreviation(name, self.settings).or_else(|| abbreviated_zone(name));
            let longest = (1..=letters).rev().find_map(|end| Some((zone_of(&rest[..end])?, end)));
            let unknown =
                || self.invalid(rest).with_detail("Time zone abbreviation is not recognized.");
            let (zone, end) = longest.ok_or_else(unknown)?;
            (found.zone, found.zone_sign, self.rest) = (Some(zone), 0, &rest[end..]);
            return Ok(());
        }

        self.zone_field(Field::ZoneHour, found)?;
        let Some(minutes) = self.rest.strip_prefix(':') else { return Ok(()) };
        self.rest = minutes;
        self.zone_field(Field::ZoneMinute, found)
    }

    fn zone_field(&mut self, field: Field, found: &mut FieldValues) -> SqlResult<()> {
        match field {
            Field::ZoneHour => {
                let after_minus = self.after_minus;
                found.zone_sign = match self.rest.as_bytes().first() {
                    Some(sign @ (b'-' | b'+')) => {
                        self.rest = &self.rest[1..];
                        if *sign == b'-' { -1 } else { 1 }
                    }
                    // The sign was read as a separator.
                    _ if after_minus => -1,
                    _ => 1,
                };
                self.number_into(2, &mut found.zone_hour)
            }
            _ => {
                // Minutes alone are east of Greenwich.
                if found.zone_sign == 0 {
                    found.zone_sign = 1;
                }
                self.number_into(2, &mut found.zone_minute)
            }
        }
    }

    /// Reads a year. Years with fewer than four digits are taken to be near 2020.
    fn year(&mut self, digits: u32) -> SqlResult<i64> {
        let before = self.rest.len();
        let value = self.number(digits as usize)?;
        let read = before - self.rest.len();
        Ok(match (digits, read) {
            (4, _) | (_, 4..) => value,
            _ if value < 70 => value + 2000,
            _ if value < 100 => value + 1900,
            _ if value < 520 => value + 2000,
            _ if value < 1000 => value + 1000,
            _ => value,
        })
    }

    /// Reads digits behind the point: `5` is a half.
    fn fraction(&mut self, width: u32, digits: u32) -> SqlResult<i64> {
        let before = self.rest.len();
        let value = self.number(width as usize)?;
        let read = (before - self.rest.len()) as u32;
        Ok(value * 10i64.pow(digits.saturating_sub(read)))
    }
}
