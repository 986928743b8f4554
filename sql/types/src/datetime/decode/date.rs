//! Reads dates in one piece: `08-jan-99` and `20010203`.

use super::text::parse_fraction;
use super::{Decoder, Step, part};
use crate::datetime::Problem;
use crate::datetime::words::{DateWord, date_word};

impl Decoder<'_> {
    /// A date in one piece: month names first, since they are certain, then the numbers.
    pub(super) fn date(&mut self, text: &str) -> Step {
        let mut pieces: Vec<&str> = text
            .split(|c: char| !c.is_ascii_alphanumeric())
            .filter(|piece| !piece.is_empty())
            .flat_map(split_letters)
            .collect();

        let mut added = 0;
        let mut text_month = false;
        let mut unknown = false;

        pieces.retain(|piece| {
            if !piece.starts_with(|c: char| c.is_ascii_alphabetic()) {
                return true;
            }
            match date_word(piece) {
                Some(DateWord::Ignored) => {}
                Some(DateWord::Month(month)) if added & part::MONTH == 0 => {
                    self.month = month;
                    text_month = true;
                    added |= part::MONTH;
                }
                _ => unknown = true,
            }
            false
        });

        // Neither this field nor an earlier one may have another month.
        if unknown || added & self.found != 0 {
            return Err(Problem::Format);
        }

        // Only a month name of this field decides how its numbers are read.
        let saved = std::mem::replace(&mut self.text_month, text_month);
        for piece in pieces {
            let more = self.number(piece, self.found | added)?;
            if more & (self.found | added) != 0 {
                return Err(Problem::Format);
            }
            added |= more;
        }

        self.text_month |= saved;
        // Nothing but a zone may stand before a date in one piece.
        let all = (self.found | added) & !(part::DAY_OF_YEAR | part::ZONE);
        if all != part::DATE { Err(Problem::Format) } else { Ok(added) }
    }

    /// Reads a date or a time without separators: `20010203`, `010203`, `040506.789`, `0405`.
    pub(super) fn concatenated(&mut self, text: &str, found: u32) -> Step {
        let (digits, fraction) = match text.split_once('.') {
            Some((digits, fraction)) => (digits, Some(fraction)),
            None => (text, None),
        };
        if !digits.bytes().all(|b| b.is_ascii_digit()) {
            return Err(Problem::Format);
        }

        // A point can only belong to seconds, so the digits are a time.
        if let Some(fraction) = fraction {
            self.micros = parse_fraction(fraction)?;
        } else if found & part::DATE != part::DATE && digits.len() >= 6 {
            // The last four digits are month and day. The year has the rest.
            let (year, rest) = digits.split_at(digits.len() - 4);
            self.year = number(year)?;
            self.month = number(&rest[..2])? as i32;
            self.day = number(&rest[2..])? as i32;

            // A year of two digits gets its century at the end.
            self.two_digit_year = year.len() == 2;
            return Ok(part::DATE);
        }

        if found & part::TIME != part::TIME {
            return self.clock(digits);
        }
        Err(Problem::Format)
    }

    fn clock(&mut self, digits: &str) -> Step {
        match digits.len() {
            6 => {
                self.hour = number(&digits[..2])?;
                self.minute = number(&digits[2..4])?;
                self.second = number(&digits[4..])?;
                Ok(part::TIME)
            }
            4 => {
                self.hour = number(&digits[..2])?;
                self.minute = number(&digits[2..])?;
                self.second = 0;
                Ok(part::TIME)
            }
            _ => Err(Problem::Format),
        }
    }
}

/// Splits a part of a date between letters and digits: `08jan99` has three pieces.
fn split_letters(piece: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut rest = piece;
    while let Some(first) = rest.chars().next() {
        let alphabetic = first.is_ascii_alphabetic();
        let end = rest.find(|c: char| c.is_ascii_alphabetic() != alphabetic).unwrap_or(rest.len());
        pieces.push(&rest[..end]);
        rest = &rest[end..];
    }
    pieces
}

/// Fields have 32 bits, as in PostgreSQL, so that their sums cannot overflow.
fn number(digits: &str) -> Result<i64, Problem> {
    digits.parse::<i32>().map(i64::from).map_err(|_| Problem::Field)
}
