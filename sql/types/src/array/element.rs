//! Reads single elements of arrays.

use super::check_size;
use super::reader::{Reader, malformed};
use crate::SqlResult;
use crate::int::is_space;

impl Reader<'_> {
    pub(super) fn element(&mut self) -> SqlResult<()> {
        // Each takes more memory than its text, so they are counted while they are read.
        check_size(self.values.len())?;

        let (body, quoted) =
            if self.peek() == Some('"') { (self.quoted()?, true) } else { self.unquoted()? };
        // `null` in quotes or with an escape is a text.
        let is_null = self.has_nulls && !quoted && body.eq_ignore_ascii_case("null");
        self.values.push((!is_null).then_some(body));
        Ok(())
    }

    /// Reads an element in double quotes. A backslash makes the next character plain text.
    fn quoted(&mut self) -> SqlResult<String> {
        let mut body = String::new();
        let mut chars = self.input[self.at + 1..].char_indices();
        while let Some((offset, c)) = chars.next() {
            match c {
                '"' => {
                    // Both quotes count: `offset` begins behind the first one.
                    self.at += offset + 2;
                    return Ok(body);
                }
                '\\' => body.extend(chars.next().map(|(_, escaped)| escaped)),
                c => body.push(c),
            }
        }
        Err(malformed(self.input, "Unexpected end of input."))
    }

    /// Reads a bare word up to a delimiter, without trailing spaces. Returns also whether it
    /// contains an escape: `\null` is a text and not NULL.
    fn unquoted(&mut self) -> SqlResult<(String, bool)> {
        let mut body = String::new();
        // The length without spaces at the end. Escaped spaces are part of the text and stay.
        let mut kept = 0;
        let mut escaped = false;

        while let Some(c) = self.peek() {
            match c {
                c if c == '}' || c == self.delimiter => {
                    body.truncate(kept);
                    return Ok((body, escaped));
                }
                '{' => return Err(self.unexpected('{')),
                '"' => return Err(malformed(self.input, "Unexpected array element.")),
                // Behind a backslash even a delimiter or a space is part of the text.
                '\\' => {
                    self.at += 1;
                    let Some(next) = self.peek() else { break };
                    self.at += next.len_utf8();
                    body.push(next);
                    kept = body.len();
                    escaped = true;
                    continue;
                }
                c => {
                    body.push(c);
                    if !is_space(c) {
                        kept = body.len();
                    }
                }
            }
            self.at += c.len_utf8();
        }

        Err(malformed(self.input, "Unexpected end of input."))
    }
}
