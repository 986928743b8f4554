//! Numbers and strings: those that a parameter can replace leave the text.

use super::{Before, Reader, leading};
use crate::session::literals::Literal;

impl Reader<'_> {
    pub(super) fn number(&mut self, has_sign: bool) -> Option<()> {
        let rest = &self.sql.as_bytes()[self.at + usize::from(has_sign)..];
        let digits = leading(rest, u8::is_ascii_digit);
        let length = digits + usize::from(has_sign);
        // Fractions and exponents stay in the text.
        if matches!(rest.get(digits), Some(b'.' | b'e' | b'E')) {
            let whole =
                leading(rest, |b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'+' | b'-'));
            self.before = Before::Operand;
            return self.copy(whole + usize::from(has_sign));
        }

        // `1abc` is no number.
        if rest.get(digits).is_some_and(|b| b.is_ascii_alphabetic() || *b == b'_') {
            return None;
        }

        // Other numbers may mean something that no parameter can: `ORDER BY 1`, `numeric(5)`.
        let is_taken = self.before.allows_number_parameter() && !self.has_more(self.at + length);
        let value = self.sql.get(self.at..self.at + length)?.parse::<i64>();
        self.before = Before::Operand;
        match value {
            Ok(value) if is_taken => {
                self.at += length;
                let small = i32::try_from(value);
                self.take(small.map_or(Literal::Int8(value), Literal::Int4));
                Some(())
            }
            _ => self.copy(length),
        }
    }

    pub(super) fn string(&mut self) -> Option<()> {
        let rest = self.sql.get(self.at + 1..)?;
        let mut end = 0;
        loop {
            end += rest.get(end..)?.find('\'')?;

            // Two quotes stand for one in the text.
            if rest.as_bytes().get(end + 1) != Some(&b'\'') {
                break;
            }
            end += 2;
        }

        let value = &rest[..end];

        // A backslash means something else if `standard_conforming_strings` is off.
        if value.contains('\\') {
            return None;
        }

        let length = end + 2;
        let is_taken = matches!(self.before, Before::Comparison | Before::Element)
            && !self.has_more(self.at + length);
        self.before = Before::Operand;

        if is_taken {
            self.at += length;
            self.take(Literal::Text(value.replace("''", "'")));
            return Some(());
        }
        // A constant that stays is read when the statement is planned: not one that means a time.
        if may_mean_a_time(value) {
            return None;
        }
        self.copy(length)
    }

    /// True when a cast, a subscript or a field follows: they say what a constant is.
    fn has_more(&self, end: usize) -> bool {
        let rest = self.sql.as_bytes().get(end..).unwrap_or_default();
        let next = rest.iter().find(|b| !b.is_ascii_whitespace());
        matches!(next, Some(b':' | b'[' | b'.' | b'\''))
    }

    fn take(&mut self, literal: Literal) {
        self.out.literals.push(literal);
        self.out.text.push('$');
        self.out.text.push_str(&self.out.literals.len().to_string());
        // The number must not run into what follows.
        if self.byte(0).is_ascii_digit() {
            self.out.text.push(' ');
        }
    }
}

fn may_mean_a_time(value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    ["now", "today", "tomorrow", "yesterday", ":"].iter().any(|word| lower.contains(word))
}
