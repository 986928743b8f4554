//! Cutting COPY data into rows: text and csv. Rows may be split between messages anywhere.

use super::options::{CopyForm, CopyOptions};
use types::{SqlError, SqlResult, sqlstate};

/// Longest row that is gathered before it is refused.
const ROW_BYTES_MAX: usize = 1 << 30;

/// Fails for a row that would be longer.
pub(super) fn check_length(bytes: usize) -> SqlResult<()> {
    if bytes <= ROW_BYTES_MAX {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "a row of COPY data is too long"))
}

/// Gathers data and hands out whole rows.
pub(super) struct Rows {
    buffer: Vec<u8>,
    start: usize,
    /// Where the search for the end of the row goes on.
    seen: usize,
    in_quotes: bool,
    is_csv: bool,
    quote: u8,
    escape: u8,
    /// `\.` was met: the rest is ignored.
    is_ended: bool,
}

impl Rows {
    pub(super) fn new(options: &CopyOptions) -> Rows {
        Rows {
            buffer: Vec::new(),
            start: 0,
            seen: 0,
            in_quotes: false,
            is_csv: options.form == CopyForm::Csv,
            quote: options.quote,
            escape: options.escape,
            is_ended: false,
        }
    }

    /// Adds data.
    pub(super) fn push(&mut self, data: &[u8]) -> SqlResult<()> {
        if self.is_ended {
            return Ok(());
        }

        // Rows that were read already make room for new data.
        if self.start > 0 {
            self.buffer.drain(..self.start);
            self.seen -= self.start;
            self.start = 0;
        }
        check_length(self.buffer.len() + data.len())?;
        self.buffer.extend_from_slice(data);
        Ok(())
    }

    /// The next whole row without its line end. `is_last`: what is left is a row even without one.
    pub(super) fn next(&mut self, is_last: bool) -> Option<&[u8]> {
        if self.is_ended {
            return None;
        }
        let (mut end, next) = match self.find_end() {
            Some(at) => (at, at + 1),
            None if is_last && self.start < self.buffer.len() => {
                (self.buffer.len(), self.buffer.len())
            }
            None => return None,
        };

        let start = self.start;
        self.start = next;
        self.seen = next;
        self.in_quotes = false;

        // Lines may end with CR LF.
        if end > start && self.buffer[end - 1] == b'\r' {
            end -= 1;
        }

        // `\.` ends the data, as in the files of pg_dump.
        if &self.buffer[start..end] == b"\\." {
            self.is_ended = true;
            return None;
        }
        Some(&self.buffer[start..end])
    }

    fn find_end(&mut self) -> Option<usize> {
        if !self.is_csv {
            return self.find_text_end();
        }

        // A line break in quotes belongs to the field.
        while let Some(byte) = self.buffer.get(self.seen) {
            let byte = *byte;
            if self.in_quotes && byte == self.escape && self.escape != self.quote {
                // The escaped byte may not have arrived yet.
                self.buffer.get(self.seen + 1)?;
                self.seen += 2;
                continue;
            }

            // A quote that is written twice changes this twice, and so not at all.
            if byte == self.quote {
                self.in_quotes = !self.in_quotes;
            } else if byte == b'\n' && !self.in_quotes {
                return Some(self.seen);
            }
            self.seen += 1;
        }
        None
    }

    /// A line feed ends a row of text unless a backslash stands in front of it.
    fn find_text_end(&mut self) -> Option<usize> {
        while let Some(offset) = self.buffer[self.seen..].iter().position(|b| *b == b'\n') {
            let at = self.seen + offset;
            if !self.is_escaped(at) {
                return Some(at);
            }
            self.seen = at + 1;
        }

        // The search goes on here once more data has come.
        self.seen = self.buffer.len();
        None
    }

    /// True when a backslash takes the meaning from the byte at this place.
    fn is_escaped(&self, at: usize) -> bool {
        // `\\` at the end of a line is a backslash of the data, and the line feed ends the row.
        let before = self.buffer[self.start..at].iter().rev();
        before.take_while(|byte| **byte == b'\\').count() % 2 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sqlparser::ast::{CopyOption, Ident};

    fn csv() -> CopyOptions {
        CopyOptions::of(&[CopyOption::Format(Ident::new("csv"))], None).unwrap()
    }

    fn text() -> CopyOptions {
        CopyOptions::of(&[], None).unwrap()
    }

    #[test]
    fn rows_are_found_wherever_messages_are_cut() {
        let data = b"a\\\nb\tc\r\n\\N\t1\nlast";
        for cut in 0..data.len() {
            let options = text();
            let mut rows = Rows::new(&options);
            let mut out: Vec<Vec<u8>> = Vec::new();
            rows.push(&data[..cut]).unwrap();
            while let Some(row) = rows.next(false) {
                out.push(row.to_vec());
            }
            rows.push(&data[cut..]).unwrap();
            while let Some(row) = rows.next(true) {
                out.push(row.to_vec());
            }
            assert_eq!(out, [&b"a\\\nb\tc"[..], b"\\N\t1", b"last"], "cut at {cut}");
        }
    }

    #[test]
    fn quoted_line_ends_belong_to_the_field() {
        let options = csv();
        let mut rows = Rows::new(&options);
        rows.push(b"\"a\nb\",1\n2,3\n").unwrap();
        assert_eq!(rows.next(false), Some(&b"\"a\nb\",1"[..]));
        assert_eq!(rows.next(false), Some(&b"2,3"[..]));
        assert_eq!(rows.next(true), None);
    }
}
