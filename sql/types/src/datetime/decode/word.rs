//! Reads words: months, zones, `now`, `BC` and others.

use super::{Decoded, Decoder, Meridian, Step, part};
use crate::TimeZone;
use crate::datetime::Problem;
use crate::datetime::calendar::civil_of;
use crate::datetime::tokens::{Field, Shape};
use crate::datetime::tzdata::NamedZone;
use crate::datetime::words::{DateWord, date_word};
use crate::datetime::zone::{abbreviated_zone, posix_zone, session_abbreviation};

impl Decoder<'_> {
    /// True if a word with punctuation is the name of a zone, although no date has been read yet.
    pub(super) fn is_zone(&self, text: &str) -> bool {
        text.starts_with(|c: char| c.is_ascii_alphabetic())
            && self.has(part::TIME)
            && (NamedZone::find(text).is_some() || posix_zone(text).is_some())
    }

    pub(super) fn zone_name(&mut self, text: &str) -> Step {
        let zone = match NamedZone::find(text) {
            Some(zone) => TimeZone::Named(zone),
            None => posix_zone(text).ok_or_else(|| Problem::Zone(text.to_owned()))?,
        };
        self.zone = Some(zone);
        Ok(part::ZONE)
    }

    pub(super) fn word(
        &mut self,
        text: &str,
        next: Option<&Field>,
        last: bool,
        time_only: bool,
    ) -> Step {
        // A word of the calendar is no zone: `sat` is Saturday, whatever abbreviations there are.
        if (date_word(text).is_none() || matches!(text, "sat" | "z"))
            && let Some(zone) = session_abbreviation(text, self.settings)
                .filter(|_| next.is_none_or(|next| next.text != "dst"))
                .or_else(|| abbreviated_zone(text))
                .filter(|_| text != "sat")
        {
            self.zone = Some(zone);
            return Ok(part::ZONE);
        }

        // The name of a zone may be a single word, such as `Japan`.
        let Some(word) = date_word(text) else {
            return match NamedZone::find(text) {
                Some(zone) => {
                    self.zone = Some(TimeZone::Named(zone));
                    Ok(part::ZONE)
                }
                None => Err(Problem::Format),
            };
        };

        self.calendar_word(word, next, last, time_only)
    }

    fn calendar_word(
        &mut self,
        word: DateWord,
        next: Option<&Field>,
        last: bool,
        time_only: bool,
    ) -> Step {
        match word {
            DateWord::Ignored => Ok(0),
            DateWord::Month(_) | DateWord::Weekday if time_only => Err(Problem::Format),
            DateWord::Month(month) => Ok(self.month_name(month)),
            // PostgreSQL does not check that the date is on this weekday.
            DateWord::Weekday => Ok(part::WEEKDAY),
            DateWord::Am => {
                self.meridian = Meridian::Am;
                Ok(part::MERIDIAN)
            }
            DateWord::Pm => {
                self.meridian = Meridian::Pm;
                Ok(part::MERIDIAN)
            }
            DateWord::Ad => Ok(part::ERA),
            DateWord::Bc => {
                self.before_christ = true;
                Ok(part::ERA)
            }
            // `MET DST` is one hour ahead of `MET`.
            DateWord::DaylightModifier => {
                if let Some(TimeZone::Fixed { seconds_east, .. }) = &mut self.zone {
                    *seconds_east += 3600;
                }
                Ok(part::DAYLIGHT)
            }
            DateWord::Unit(_) | DateWord::Julian => {
                // The next number belongs to this word: `y2024`.
                self.prefix = Some(word);
                if last { Err(Problem::Format) } else { Ok(0) }
            }
            DateWord::IsoTime => self.iso_time(word, next, time_only),
            // The others are moments, such as `now`.
            _ => self.named_moment(word, time_only),
        }
    }

    /// Takes the name of a month. Answers which part that makes known.
    fn month_name(&mut self, month: i32) -> u32 {
        // Already a month, from a number: then that number was the day.
        let is_number = self.has(part::MONTH) && !self.text_month;
        let added = if is_number && !self.has(part::DAY) && (1..=31).contains(&self.month) {
            self.day = self.month;
            part::DAY
        } else {
            part::MONTH
        };
        self.text_month = true;
        self.month = month;
        added
    }

    /// Reads the `t` between a date and a time.
    fn iso_time(&mut self, word: DateWord, next: Option<&Field>, time_only: bool) -> Step {
        // A `time` may begin with it: `T10:30`.
        if !time_only && !self.has(part::DATE) {
            return Err(Problem::Format);
        }

        match next.map(|field| field.shape) {
            // Digits without colons may follow: `T101530`.
            Some(Shape::Number | Shape::Time | Shape::Date) => {
                self.prefix = Some(word);
                Ok(0)
            }
            _ => Err(Problem::Format),
        }
    }

    fn named_moment(&mut self, word: DateWord, time_only: bool) -> Step {
        // Days are those of the session's zone.
        let today = || {
            let local = crate::datetime::zone::to_local(
                self.settings.transaction_timestamp,
                &self.settings.time_zone,
            );
            local.unwrap_or(0).div_euclid(86_400_000_000)
        };

        match word {
            DateWord::Now => {
                self.special = Some(Decoded::Now);
                Ok(part::DATE | part::TIME | part::ZONE)
            }
            // A time may follow: `tomorrow 10:00`.
            DateWord::Today | DateWord::Tomorrow | DateWord::Yesterday if !time_only => {
                let day = match word {
                    DateWord::Today => today(),
                    DateWord::Tomorrow => today() + 1,
                    _ => today() - 1,
                };
                self.set_date(civil_of(day));
                Ok(part::DATE)
            }
            // `allballs` is midnight in UTC.
            DateWord::AllBalls => {
                self.zone = Some(TimeZone::UTC);
                Ok(part::TIME | part::ZONE)
            }
            DateWord::Epoch if !time_only => self.whole(Decoded::Epoch),
            DateWord::Infinity if !time_only => self.whole(Decoded::Infinity),
            DateWord::NegInfinity if !time_only => self.whole(Decoded::NegInfinity),
            _ => Err(Problem::Format),
        }
    }

    pub(super) fn whole(&mut self, moment: Decoded) -> Step {
        self.special = Some(moment);
        Ok(part::WHOLE)
    }
}
