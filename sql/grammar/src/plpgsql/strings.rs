//! Strings and quoted names among the tokens.

use super::lexer::{Kind, Lexer};
use crate::escape_string::escaped_body;
use crate::locate::chars_before;
use types::{SqlError, SqlResult, sqlstate};

impl Lexer<'_> {
    /// `E'…'`, with the escapes of SQL. `body`: where the text behind the first quote begins.
    pub(super) fn escaped_string(&mut self, mut body: usize) -> SqlResult<Kind> {
        let start = self.at;
        let mut value = String::new();
        loop {
            let Some((piece, place)) = escaped_body(self.text, body)? else {
                return Err(self.unterminated("unterminated quoted string", start));
            };
            value.push_str(&piece);
            self.at = place.end + 1;
            if !self.take_continuation() {
                return Ok(Kind::Text(value));
            }
            body = self.at;
        }
    }

    pub(super) fn string(&mut self) -> SqlResult<Kind> {
        let start = self.at;
        self.at += 1;
        let mut value = String::new();

        loop {
            let Some(char) = self.rest().chars().next() else {
                return Err(self.unterminated("unterminated quoted string", start));
            };
            self.at += char.len_utf8();
            match char {
                // Two quotes stand for one.
                '\'' if self.rest().starts_with('\'') => {
                    self.at += 1;
                    value.push('\'');
                }
                '\'' => {
                    if !self.take_continuation() {
                        return Ok(Kind::Text(value));
                    }
                }
                char => value.push(char),
            }
        }
    }

    /// If the string that has just ended goes on in a later line, moves behind the quote there.
    fn take_continuation(&mut self) -> bool {
        let behind = self.rest();
        let mut rest = behind.trim_ascii_start();
        while rest.starts_with("--") {
            rest = rest[rest.find('\n').unwrap_or(rest.len())..].trim_ascii_start();
        }

        let gap = behind.len() - rest.len();
        let goes_on = rest.starts_with('\'') && behind[..gap].contains(['\n', '\r']);
        if goes_on {
            self.at += gap + 1;
        }
        goes_on
    }

    pub(super) fn quoted_name(&mut self) -> SqlResult<Kind> {
        let start = self.at;
        self.at += 1;
        let mut text = String::new();
        loop {
            let part = self.take_while(|c| c != '"');
            text.push_str(&part);
            if self.rest().is_empty() {
                return Err(self.unterminated("unterminated quoted identifier", start));
            }

            self.at += 1;

            // Two quotes in a name stand for one.
            if !self.rest().starts_with('"') {
                return Ok(Kind::Word { text, is_quoted: true });
            }
            self.at += 1;
            text.push('"');
        }
    }

    /// `$tag$ … $tag$`
    pub(super) fn dollar_string(&mut self) -> SqlResult<Kind> {
        let (start, rest) = (self.at, self.rest());
        let tag = rest[1..].find('$').map(|end| rest[..end + 2].to_owned());
        let is_tag =
            |tag: &String| tag[1..tag.len() - 1].chars().all(|c| c.is_alphanumeric() || c == '_');
        let Some(tag) = tag.filter(is_tag) else {
            // A dollar sign alone begins no string.
            self.at += 1;
            return Ok(Kind::Operator);
        };

        // Nothing inside has a meaning of its own: `$a$ ' $b$ $a$` is one string.
        let inside = &rest[tag.len()..];
        let Some(length) = inside.find(&tag) else {
            return Err(self.unterminated("unterminated dollar-quoted string", start));
        };
        let value = inside[..length].to_owned();
        self.at += 2 * tag.len() + length;
        Ok(Kind::Text(value))
    }

    pub(super) fn unterminated(&self, message: &str, start: usize) -> SqlError {
        let message = format!("{message} at or near \"{}\"", &self.text[start..]);
        let position = chars_before(self.text, start) + 1;
        SqlError::new(sqlstate::SYNTAX_ERROR, message).with_position(position)
    }
}
