//! Reads the text of dates and times. PostgreSQL's grammar has no fixed order: the meaning of a
//! field follows from its form, and from the parts that are still missing.
//!
//! For example, in `Feb 3 2024` the word is the month. Then 3 must be the day, and 2024 the year.

mod date;
mod finish;
mod number;
mod text;
mod word;

pub(super) use text::{TimeText, parse_offset, parse_time_text};

use super::Problem;
use super::calendar::Civil;
use super::tokens::{Field, Shape, split};
use super::words::DateWord;
use crate::{Settings, TimeZone};

/// The parts that a text can have, one bit each.
mod part {
    pub(super) const YEAR: u32 = 1;
    pub(super) const MONTH: u32 = 1 << 1;
    pub(super) const DAY: u32 = 1 << 2;
    pub(super) const DATE: u32 = YEAR | MONTH | DAY;
    pub(super) const HOUR: u32 = 1 << 3;
    pub(super) const MINUTE: u32 = 1 << 4;
    pub(super) const SECOND: u32 = 1 << 5;
    pub(super) const TIME: u32 = HOUR | MINUTE | SECOND;
    pub(super) const ZONE: u32 = 1 << 6;
    pub(super) const DAY_OF_YEAR: u32 = 1 << 7;
    pub(super) const WEEKDAY: u32 = 1 << 8;
    pub(super) const ERA: u32 = 1 << 9;
    pub(super) const MERIDIAN: u32 = 1 << 10;
    pub(super) const DAYLIGHT: u32 = 1 << 11;
    /// A word such as `epoch` that names the whole moment.
    pub(super) const WHOLE: u32 = 1 << 12;
}

/// The meaning of a text.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Decoded {
    /// A date, perhaps with a time and a zone.
    Moment {
        date: Civil,
        micros: i64,
        zone: Option<TimeZone>,
    },
    /// Only a time of day, perhaps with an offset (seconds east of UTC).
    TimeOnly {
        micros: i64,
        zone: Option<i32>,
    },
    /// The start of the transaction.
    Now,
    Epoch,
    Infinity,
    NegInfinity,
}

/// The half of the day.
#[derive(Clone, Copy, PartialEq)]
enum Meridian {
    Am,
    Pm,
    Day24,
}

struct Decoder<'a> {
    settings: &'a Settings,
    found: u32,
    year: i64,
    month: i32,
    day: i32,
    day_of_year: i64,
    hour: i64,
    minute: i64,
    second: i64,
    micros: i64,
    zone: Option<TimeZone>,
    meridian: Meridian,
    before_christ: bool,
    /// The year comes from a Julian day or a word like `today`, so it needs no interpretation.
    year_is_final: bool,
    two_digit_year: bool,
    text_month: bool,
    special: Option<Decoded>,
    /// A word that decides the meaning of the next number.
    prefix: Option<DateWord>,
}

type Step = Result<u32, Problem>;

/// Reads the text of a date or a timestamp, or of a time of day if `time_only` is true.
pub(super) fn decode(
    input: &str,
    settings: &Settings,
    time_only: bool,
) -> Result<Decoded, Problem> {
    let fields = split(input).ok_or(Problem::Format)?;
    let mut decoder = Decoder::new(settings);

    for at in 0..fields.len() {
        // The meaning of a field depends on those before it.
        let added = decoder.field(&fields, at, time_only)?;

        // No part may occur twice.
        if added & decoder.found != 0 {
            return Err(Problem::Format);
        }
        decoder.found |= added;
    }

    decoder.finish(time_only)
}

impl Decoder<'_> {
    fn new(settings: &Settings) -> Decoder<'_> {
        Decoder {
            settings,
            found: 0,
            year: 0,
            month: 0,
            day: 0,
            day_of_year: 0,
            hour: 0,
            minute: 0,
            second: 0,
            micros: 0,
            zone: None,
            // All 24 hours, until the text has `AM` or `PM`.
            meridian: Meridian::Day24,
            before_christ: false,
            year_is_final: false,
            two_digit_year: false,
            text_month: false,
            special: None,
            prefix: None,
        }
    }

    fn has(&self, parts: u32) -> bool {
        self.found & parts == parts
    }

    fn field(&mut self, fields: &[Field], at: usize, time_only: bool) -> Step {
        let field = &fields[at];
        match field.shape {
            Shape::Date if time_only => self.date_field_of_time(fields, at),
            Shape::Date => self.date_field(&field.text),
            Shape::Time => {
                // An "iso time" prefix may precede; it has done its duty.
                if self.prefix.take().is_some_and(|prefix| prefix != DateWord::IsoTime) {
                    return Err(Problem::Format);
                }
                self.time(&field.text)
            }
            Shape::Offset => {
                let seconds = parse_offset(&field.text)?;
                self.zone = Some(TimeZone::fixed(seconds));
                Ok(part::ZONE)
            }
            Shape::Number if time_only => self.number_field_of_time(&field.text),
            Shape::Number => self.number_field(&field.text),
            Shape::Word | Shape::Special => {
                // A word like `y` belongs to the number behind it, so it cannot be the last field.
                let last = at + 1 == fields.len();
                self.word(&field.text, fields.get(at + 1), last, time_only)
            }
        }
    }

    /// Reads a field that contains `-`, `/` or `.`. It can be a date, the name of a zone, or a time
    /// without colons and a zone.
    fn date_field(&mut self, text: &str) -> Step {
        if let Some(DateWord::Julian) = self.prefix {
            self.prefix = None;
            // `J2451187-08`: a Julian day and a zone.
            let split = text.find(['-', '+']).ok_or(Problem::Format)?;
            self.julian(&text[..split])?;
            self.zone = Some(TimeZone::fixed(parse_offset(&text[split..])?));
            return Ok(part::DATE | part::ZONE);
        }

        let starts_with_digit = text.starts_with(|c: char| c.is_ascii_digit());
        if !self.has(part::DATE) && !self.is_zone(text) {
            return self.date(text);
        }

        // After a date, such a field is a time with a zone like `040506-08`, or a place like
        // `America/New_York`.
        if starts_with_digit || self.prefix.is_some() {
            if self.prefix.take().is_some_and(|prefix| prefix != DateWord::IsoTime) {
                return Err(Problem::Format);
            }
            return self.clock_and_zone(text);
        }

        self.zone_name(text)
    }

    /// Reads a time without colons and a zone, for example `040506-08`.
    fn clock_and_zone(&mut self, text: &str) -> Step {
        if self.has(part::TIME) {
            return Err(Problem::Format);
        }

        let split = text.find('-').ok_or(Problem::Format)?;
        let offset = parse_offset(&text[split..])?;

        // The date counts as known, so that the digits are read as a time.
        let added = self.concatenated(&text[..split], self.found | part::DATE)?;
        self.zone = Some(TimeZone::fixed(offset));
        Ok(added | part::ZONE)
    }

    /// Reads the same kind of field if a time of day is wanted. Then it is a date only if a time
    /// follows.
    fn date_field_of_time(&mut self, fields: &[Field], at: usize) -> Step {
        let text = &fields[at].text;

        // `time '2024-02-03 10:00'` is valid: the date is read, and only the clock counts.
        let before_time = at == 0
            && fields.len() >= 2
            && (fields[fields.len() - 1].shape == Shape::Date || fields[1].shape == Shape::Time);
        if before_time {
            return self.date(text);
        }

        if text.starts_with(|c: char| c.is_ascii_digit()) {
            self.prefix = None;
            return self.clock_and_zone(text);
        }

        // A name such as `America/New_York` has the form of a date too.
        self.zone_name(text)
    }

    fn has_any(&self, parts: u32) -> bool {
        self.found & parts != 0
    }

    fn time(&mut self, text: &str) -> Step {
        let time = parse_time_text(text)?;
        // 24:00 is the end of the day.
        if time.hour > 24 || (time.hour == 24 && time.minute + time.second + time.micros > 0) {
            return Err(Problem::Field);
        }

        (self.hour, self.minute) = (time.hour, time.minute);
        (self.second, self.micros) = (time.second, time.micros);
        Ok(part::TIME)
    }
}
