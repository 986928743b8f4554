//! Puts the parts together that a text has had, and checks them.

use super::{Decoded, Decoder, Meridian, part};
use crate::TimeZone;
use crate::datetime::Problem;
use crate::datetime::calendar::{Civil, civil_of, days_in_month, days_of};

impl Decoder<'_> {
    pub(super) fn finish(mut self, time_only: bool) -> Result<Decoded, Problem> {
        // The number that belongs to a word like `y` has not come.
        if self.prefix.is_some() {
            return Err(Problem::Format);
        }

        // `now` has its date and time already.
        if self.special == Some(Decoded::Now) {
            return Ok(Decoded::Now);
        }

        self.validate_date()?;
        self.apply_meridian()?;
        if let Some(special) = self.special.take() {
            return Ok(special);
        }

        // PostgreSQL accepts second 60 and the time 24:00, but no moment after the end of the day.
        let micros = ((self.hour * 60 + self.minute) * 60 + self.second) * 1_000_000 + self.micros;
        let in_range = (0..=24).contains(&self.hour)
            && (0..60).contains(&self.minute)
            && (0..=60).contains(&self.second)
            && micros <= 86_400_000_000;
        if !in_range {
            return Err(Problem::Field);
        }

        if time_only {
            return self.time_of_day(micros);
        }

        if !self.has(part::DATE) {
            return Err(Problem::Format);
        }

        let date = Civil { year: self.year, month: self.month, day: self.day };
        Ok(Decoded::Moment { date, micros, zone: self.zone })
    }

    fn time_of_day(&self, micros: i64) -> Result<Decoded, Problem> {
        if !self.has(part::TIME) {
            return Err(Problem::Format);
        }

        // PostgreSQL refuses `15:36 America/New_York` here, but not with a date in front.
        let needs_date = matches!(&self.zone, Some(TimeZone::Named(tz)) if tz.abbreviation.is_none() && !tz.has_one_offset());
        if needs_date && !self.has(part::DATE) {
            return Err(Problem::Format);
        }
        // The offset of a place depends on the date.
        let day = match self.has(part::DATE) {
            true => days_of(Civil { year: self.year, month: self.month, day: self.day }),
            false => self.settings.transaction_timestamp.div_euclid(86_400_000_000),
        };

        let local = day.saturating_mul(86_400_000_000).saturating_add(micros);
        let zone =
            self.zone.as_ref().map(|zone| crate::datetime::timetz::offset_local(zone, local));
        Ok(Decoded::TimeOnly { micros, zone })
    }

    fn validate_date(&mut self) -> Result<(), Problem> {
        if self.has(part::YEAR) && !self.year_is_final {
            // There is no year 0 in a text. Inside, 1 BC is 0 and 2 BC is -1.
            if self.before_christ {
                if self.year <= 0 {
                    return Err(Problem::Field);
                }
                self.year = 1 - self.year;
            } else if self.two_digit_year {
                // Two digits name a year from 1970 to 2069.
                self.year += if self.year < 70 { 2000 } else { 1900 };
            } else if self.year <= 0 {
                return Err(Problem::Field);
            }
        }

        if self.has(part::DAY_OF_YEAR) {
            let first = days_of(Civil { year: self.year, month: 1, day: 1 });
            let date = civil_of(first + self.day_of_year - 1);
            (self.year, self.month, self.day) = (date.year, date.month, date.day);
        }

        // A month or a day that no calendar has may stand in the wrong order, so this error has a
        // hint about `datestyle`. A day that only this month lacks has none.
        if self.has(part::MONTH) && !(1..=12).contains(&self.month) {
            return Err(Problem::MonthDay);
        }
        if self.has(part::DAY) && !(1..=31).contains(&self.day) {
            return Err(Problem::MonthDay);
        }
        if self.has(part::DATE) && self.day > days_in_month(self.year, self.month) {
            return Err(Problem::Field);
        }
        Ok(())
    }

    fn apply_meridian(&mut self) -> Result<(), Problem> {
        if self.meridian == Meridian::Day24 {
            return Ok(());
        }

        if self.hour > 12 {
            return Err(Problem::Field);
        }

        // 12 AM is midnight and 12 PM is noon.
        match (self.meridian, self.hour) {
            (Meridian::Am, 12) => self.hour = 0,
            (Meridian::Pm, hour) if hour != 12 => self.hour += 12,
            _ => {}
        }
        Ok(())
    }
}
