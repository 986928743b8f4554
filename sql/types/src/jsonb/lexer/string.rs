//! Strings of JSON, with their escape sequences.

use super::{Lexer, Token};
use crate::jsonb::write::is_special;
use crate::{SqlError, SqlResult, sqlstate};

impl<'a> Lexer<'a> {
    pub(super) fn string(&mut self) -> SqlResult<()> {
        self.token = Token::String;

        // Most strings have no escapes, and are a part of the input.
        let rest = &self.input[self.start + 1..];
        let length = rest.bytes().position(is_special).unwrap_or(rest.len());
        if rest.as_bytes().get(length) == Some(&b'"') {
            self.plain = Some(&rest[..length]);
            self.end = self.start + length + 2;
            return Ok(());
        }
        self.escaped_string()
    }

    fn escaped_string(&mut self) -> SqlResult<()> {
        self.plain = None;
        self.text.clear();

        let mut at = self.start + 1;
        // The start of the text that is not copied yet. Text between escapes is copied in one
        // piece.
        let mut run = at;

        let mut high: Option<u32> = None;
        loop {
            let byte = self.byte(at);

            // The halves of a surrogate pair stand side by side: `\ud83d\ude00`.
            if high.is_some()
                && let Some(next) = self.input[at..].chars().next()
                && next != '\\'
            {
                self.end = at + next.len_utf8();
                return Err(self.error("Unicode low surrogate must follow a high surrogate."));
            }

            match byte {
                None => {
                    self.end = at;
                    return Err(self.invalid_token());
                }
                Some(b'"') => break,
                Some(control @ 0..=31) => {
                    self.end = at;
                    return Err(self
                        .error(&format!("Character with value 0x{control:02x} must be escaped.")));
                }
                Some(b'\\') => {
                    // A mere check needs no text.
                    if self.decode {
                        self.text.push_str(&self.input[run..at]);
                    }
                    at = self.escape(at + 1, &mut high)?;
                    run = at;
                }
                Some(_) => at += 1,
            }
        }

        if self.decode {
            self.text.push_str(&self.input[run..at]);
        }
        self.end = at + 1;
        Ok(())
    }

    /// Reads one escape sequence. `at` is the position after the backslash. Returns the position
    /// after the sequence. `high` holds the first half of a surrogate pair until the second one is
    /// read.
    fn escape(&mut self, at: usize, high: &mut Option<u32>) -> SqlResult<usize> {
        let Some(c) = self.input[at..].chars().next() else {
            self.end = at;
            return Err(self.invalid_token());
        };

        if c == 'u' {
            return self.unicode(at + 1, high);
        }

        let after = at + c.len_utf8();
        // Only a second `\u` can complete a pair.
        if high.is_some() {
            self.end = after;
            return Err(self.error("Unicode low surrogate must follow a high surrogate."));
        }

        let plain = match c {
            // `\/` is valid although `/` needs no escape.
            '"' | '\\' | '/' => c,
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            _ => {
                self.end = after;
                return Err(self.error(&format!("Escape sequence \"\\{c}\" is invalid.")));
            }
        };

        // A mere check needs no text.
        if self.decode {
            self.text.push(plain);
        }
        Ok(after)
    }

    fn unicode(&mut self, at: usize, high: &mut Option<u32>) -> SqlResult<usize> {
        let code = self.four_digits(at)?;

        let after = at + 4;
        // `json` keeps its text as it is, so the character need not exist.
        if !self.decode {
            return Ok(after);
        }

        self.end = after;
        match (code, high.take()) {
            (0xd800..=0xdbff, Some(_)) => {
                return Err(self.error("Unicode high surrogate must not follow a high surrogate."));
            }
            (0xd800..=0xdbff, None) => *high = Some(code),
            (0xdc00..=0xdfff, Some(first)) => {
                // Each half has ten bits of the character's number above 0x10000.
                let combined = 0x10000 + ((first & 0x3ff) << 10) + (code & 0x3ff);
                self.text.extend(char::from_u32(combined));
            }
            (0xdc00..=0xdfff, None) | (_, Some(_)) => {
                return Err(self.error("Unicode low surrogate must follow a high surrogate."));
            }
            // A text of PostgreSQL cannot have the character 0.
            (0, None) => {
                let error = SqlError::new(
                    sqlstate::UNTRANSLATABLE_CHARACTER,
                    "unsupported Unicode escape sequence",
                );
                return Err(error
                    .with_detail("\\u0000 cannot be converted to text.")
                    .with_context(self.context()));
            }
            (code, None) => self.text.extend(char::from_u32(code)),
        }
        Ok(after)
    }

    fn four_digits(&mut self, at: usize) -> SqlResult<u32> {
        let mut code = 0;
        for place in at..at + 4 {
            let Some(digit) = self.byte(place).and_then(|byte| char::from(byte).to_digit(16))
            else {
                // The error shows the text up to the wrong character.
                self.end = match self.input[place..].chars().next() {
                    Some(c) => place + c.len_utf8(),
                    None => place,
                };

                // The text ended within the digits.
                if self.byte(place).is_none() {
                    return Err(self.invalid_token());
                }
                return Err(self.error("\"\\u\" must be followed by four hexadecimal digits."));
            };
            code = code * 16 + digit;
        }
        Ok(code)
    }
}
