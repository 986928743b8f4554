//! Translates what stands behind a backslash in regular expressions.

use super::regex_bracket::members;
use super::regex_errors::{invalid_back_reference, invalid_escape};
use super::regex_translate::Translator;
use types::SqlResult;

/// The highest number that PostgreSQL takes for a character.
const CODE_MAX: u64 = 0x7fff_fffe;

impl Translator<'_> {
    pub(super) fn escape(&mut self) -> SqlResult<()> {
        let Some(c) = self.chars.next() else {
            return Err(invalid_escape());
        };

        match c {
            // The boundaries of words have other letters in PostgreSQL.
            'm' => self.out.push_str("\\b{start}"),
            'M' => self.out.push_str("\\b{end}"),
            'y' => self.out.push_str("\\b"),
            'Y' => self.out.push_str("\\B"),
            'A' => self.out.push_str("\\A"),
            'Z' => self.out.push_str("\\z"),
            'a' => self.out.push('\x07'),
            // As in Tcl: `\b` is a backspace and `\B` a backslash.
            'b' => self.out.push('\x08'),
            'B' => self.out.push_str("\\\\"),
            'e' => self.out.push('\x1B'),
            'd' | 's' | 'w' => self.out.push_str(&format!("[{}]", members(c, self.flags.ascii))),
            'D' | 'S' | 'W' => self.out.push_str(&format!("[^{}]", members(c, self.flags.ascii))),
            'f' => self.out.push('\x0C'),
            'n' => self.out.push('\n'),
            'r' => self.out.push('\r'),
            't' => self.out.push('\t'),
            'v' => self.out.push('\x0B'),
            'c' => {
                let letter = self.chars.next().ok_or_else(invalid_escape)?;
                self.out.push(char::from((u32::from(letter) & 0x1F) as u8));
            }
            'u' => self.code_point(0, 16, 4, 4)?,
            'U' => self.code_point(0, 16, 8, 8)?,
            // All digits that follow belong to the number.
            'x' => self.code_point(0, 16, 1, 255)?,
            '0' => self.code_point(0, 8, 0, 2)?,
            '1'..='9' => self.back_reference(c)?,
            c if c.is_ascii_alphabetic() => return Err(invalid_escape()),
            c => self.literal(c),
        }
        Ok(())
    }

    /// `\1`. A longer number is one of a group only if there is such a group, and else a character in base 8.
    fn back_reference(&mut self, first: char) -> SqlResult<()> {
        let more = self.chars.clone().take_while(char::is_ascii_digit).take(8).count();
        let text: String = [first].into_iter().chain(self.chars.clone().take(more)).collect();
        let number: u32 = text.parse().unwrap_or(u32::MAX);
        if more > 0 && number > self.groups {
            return match first.to_digit(8) {
                Some(digit) => self.code_point(digit, 8, 0, 2),
                None => Err(invalid_escape()),
            };
        }

        // PostgreSQL has no back references in a look-around.
        if number > self.groups || self.is_in_look_around() {
            return Err(invalid_back_reference());
        }
        self.chars.by_ref().take(more).for_each(drop);

        // Delimited, so that a digit behind it does not become a part of the number.
        self.out.push_str(&format!("\\k<{number}>"));
        Ok(())
    }

    /// A character by its number, which goes on with so many digits.
    fn code_point(&mut self, first: u32, base: u32, min: usize, max: usize) -> SqlResult<()> {
        let (mut code, mut digits) = (u64::from(first), 0);
        while digits < max
            && let Some(digit) = self.chars.peek().and_then(|c| c.to_digit(base))
        {
            self.chars.next();
            digits += 1;

            // Cut at the largest number, because there may be very many digits.
            code = (code * u64::from(base) + u64::from(digit)).min(u64::from(u32::MAX));
        }
        if digits < min || code > CODE_MAX {
            return Err(invalid_escape());
        }

        match u32::try_from(code).ok().and_then(char::from_u32) {
            Some(c) => self.literal(c),
            // There is no such character, so nothing matches.
            None => self.out.push_str("[^\\x00-\\x{10FFFF}]"),
        }
        Ok(())
    }

    pub(super) fn literal(&mut self, c: char) {
        self.out.push_str(&regex::escape(c.encode_utf8(&mut [0; 4])));
    }
}
