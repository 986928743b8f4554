//! Reads the words that `tsvector` and `tsquery` are written with: plain ones, and ones in quotes.

use super::vector::{Position, Weight};
use super::{POSITION_MAX, syntax_error};
use crate::SqlResult;

/// Where words are read for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// A `tsvector`: positions may follow a word.
    Vector,
    /// A `tsquery`: operators end a word.
    Query,
    /// What people type into a search field: nothing but a quote has a meaning.
    Web,
}

/// Reads one word after the other.
pub(super) struct Words<'a> {
    pub(super) input: &'a str,
    /// What is not read yet.
    pub(super) rest: &'a str,
    pub(super) place: Place,
}

/// The characters that C's `isspace` knows.
pub(super) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r' | '\x0b' | '\x0c')
}

pub(super) fn is_operator(c: char) -> bool {
    matches!(c, '!' | '&' | '|' | '(' | ')' | '<')
}

impl Words<'_> {
    fn invalid<T>(&self) -> SqlResult<T> {
        let name = if self.place == Place::Vector { "tsvector" } else { "tsquery" };
        Err(syntax_error(format!("syntax error in {name}: \"{}\"", self.input)))
    }

    fn next_char(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    /// The character behind a backslash.
    fn escaped(&mut self) -> SqlResult<char> {
        let message = || format!("there is no escaped character: \"{}\"", self.input);
        match self.rest.chars().next() {
            None => Err(syntax_error(message())),
            Some(c) => {
                self.rest = &self.rest[c.len_utf8()..];
                Ok(c)
            }
        }
    }

    /// The next word and its positions; `None` at the end.
    pub(super) fn next(&mut self) -> SqlResult<Option<(String, Vec<Position>)>> {
        self.rest = self.rest.trim_start_matches(is_space);
        let is_web = self.place == Place::Web;

        let word = match self.rest.chars().next() {
            None => return Ok(None),
            Some('\'') if !is_web => {
                self.rest = &self.rest[1..];
                self.quoted()?
            }
            // Here quotes begin a phrase, which the caller reads.
            Some('"') if is_web => return self.invalid(),
            Some(_) => self.plain()?,
        };
        if word.is_empty() {
            return self.invalid();
        }

        // In a query the colon is for the caller.
        if self.place == Place::Vector && self.rest.starts_with(':') {
            self.rest = &self.rest[1..];
            let positions = self.positions()?;
            return Ok(Some((word, positions)));
        }
        Ok(Some((word, Vec::new())))
    }

    fn plain(&mut self) -> SqlResult<String> {
        let mut word = String::new();
        while let Some(c) = self.rest.chars().next() {
            let ends = match c {
                ':' => true,
                '"' => self.place == Place::Web,
                c if is_operator(c) => self.place != Place::Vector,
                c => is_space(c),
            };
            // A first character that is a colon is part of the word, as PostgreSQL has it.
            if ends && !(c == ':' && word.is_empty()) {
                break;
            }
            self.next_char();

            // In a search field a backslash is a character like others.
            let is_escape = c == '\\' && self.place != Place::Web;
            word.push(if is_escape { self.escaped()? } else { c });
        }
        Ok(word)
    }

    fn quoted(&mut self) -> SqlResult<String> {
        let mut word = String::new();
        loop {
            match self.next_char() {
                None => return self.invalid(),
                Some('\\') => word.push(self.escaped()?),
                // Two quotes within quotes are one.
                Some('\'') if self.rest.starts_with('\'') => {
                    self.next_char();
                    word.push('\'');
                }
                Some('\'') => return Ok(word),
                Some(c) => word.push(c),
            }
        }
    }

    /// `1,5A,12`.
    fn positions(&mut self) -> SqlResult<Vec<Position>> {
        let mut out = Vec::new();
        loop {
            let is_digit = |c: char| c.is_ascii_digit();
            let end = self.rest.find(|c| !is_digit(c)).unwrap_or(self.rest.len());
            let (digits, behind) = self.rest.split_at(end);
            if digits.is_empty() {
                return self.invalid();
            }
            // A larger position counts as the largest one.
            let at = digits.parse::<u32>().map_or(POSITION_MAX, |at| {
                u16::try_from(at).map_or(POSITION_MAX, |at| at.min(POSITION_MAX))
            });

            // Positions count from 1.
            if at == 0 {
                let message = format!("wrong position info in tsvector: \"{}\"", self.input);
                return Err(syntax_error(message));
            }
            self.rest = behind;

            let weight = self.weight()?;
            out.push(Position { at, weight });
            match self.rest.chars().next() {
                Some(',') => self.rest = &self.rest[1..],
                Some(c) if !is_space(c) => return self.invalid(),
                _ => return Ok(out),
            }
        }
    }

    /// The letter behind a position. Digits behind it are skipped, as PostgreSQL does.
    fn weight(&mut self) -> SqlResult<Weight> {
        let mut weight = Weight::D;
        while let Some(c) = self.rest.chars().next() {
            let found = match c {
                // PostgreSQL reads a star as the weight A.
                '*' => Some(Weight::A),
                c => Weight::from_letter(c),
            };
            match found {
                Some(_) if weight != Weight::D => return self.invalid(),
                Some(found) => weight = found,
                None if c.is_ascii_digit() => {}
                None => break,
            }
            self.rest = &self.rest[1..];
        }
        Ok(weight)
    }
}
