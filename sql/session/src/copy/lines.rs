//! Cutting COPY data into rows: text and csv. Rows may be split between messages anywhere.

use super::options::{CopyForm, CopyOptions};
use super::place::bad_format;
use super::search::find;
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

/// How the lines of the data end. The first one decides.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LineEnd {
    Lf,
    Cr,
    CrLf,
}

/// A row without its line end.
pub(super) struct Row<'a> {
    pub(super) data: &'a [u8],
    /// The line on which it ends, counted from 1. In quotes a row of csv may go over several.
    pub(super) line: u64,
}

/// Where the data of a row ends, and where the next row begins.
type End = (usize, usize);

/// What `\.` turns out to be.
enum Marker {
    /// The bytes behind it have not come yet.
    Undecided,
    Data,
    End,
}

/// Gathers data and hands out whole rows, by the rules of PostgreSQL's `CopyReadLineText`.
pub(super) struct Rows {
    buffer: Vec<u8>,
    start: usize,
    /// Where the search for the end of the row goes on.
    seen: usize,
    /// The line that the search is in.
    line: u64,
    line_end: Option<LineEnd>,
    in_quotes: bool,
    /// The byte before is an escape character in quotes.
    is_escaped: bool,
    is_csv: bool,
    quote: u8,
    /// `None` if a quote is escaped by itself: written twice, it ends the quotes and begins them again.
    escape: Option<u8>,
    /// `\.` was met: the rest is ignored.
    is_ended: bool,
    /// In PostgreSQL 18 it has to be alone on its line, and is data in csv.
    is_18: bool,
}

impl Rows {
    pub(super) fn new(options: &CopyOptions) -> Rows {
        Rows {
            buffer: Vec::new(),
            start: 0,
            seen: 0,
            line: 1,
            line_end: None,
            in_quotes: false,
            is_escaped: false,
            is_csv: options.form == CopyForm::Csv,
            quote: options.quote,
            escape: (options.escape != options.quote).then_some(options.escape),
            is_ended: false,
            is_18: options.is_18,
        }
    }

    /// The line that is being read.
    pub(super) fn line(&self) -> u64 {
        self.line
    }

    /// How many lines have come whole and are not read yet.
    pub(super) fn lines_ahead(&self) -> usize {
        let end = if self.line_end == Some(LineEnd::Cr) { b'\r' } else { b'\n' };
        self.buffer[self.seen..].iter().filter(|byte| **byte == end).count()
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

    /// The next whole row. `is_last`: what is left is a row even without a line end.
    pub(super) fn next(&mut self, is_last: bool) -> SqlResult<Option<Row<'_>>> {
        if self.is_ended {
            return Ok(None);
        }
        let (end, next) = match self.find_end(is_last)? {
            Some(end) => end,
            None if is_last && self.start < self.buffer.len() => {
                (self.buffer.len(), self.buffer.len())
            }
            None => return Ok(None),
        };

        // In text form a last row may stand in front of `\.`.
        if self.is_ended && end == self.start {
            return Ok(None);
        }

        let (start, line) = (self.start, self.line);
        (self.start, self.seen, self.line) = (next, next, line + 1);
        (self.in_quotes, self.is_escaped) = (false, false);
        Ok(Some(Row { data: &self.buffer[start..end], line }))
    }

    fn find_end(&mut self, is_last: bool) -> SqlResult<Option<End>> {
        loop {
            self.skip_plain();
            let at = self.seen;
            let Some(&byte) = self.buffer.get(at) else { return Ok(None) };

            // In csv a backslash means something only in `\.` on a line of its own.
            if byte == b'\\' && (!self.is_csv || at == self.start && !self.is_18) {
                match self.marker(is_last)? {
                    Marker::Undecided => return Ok(None),
                    Marker::End => {
                        self.is_ended = true;
                        return Ok(Some((at, self.buffer.len())));
                    }
                    Marker::Data if self.is_csv => {}
                    // Whatever follows is data, even a line end.
                    Marker::Data => {
                        self.seen = self.buffer.len().min(at + 2);
                        continue;
                    }
                }
            }

            if matches!(byte, b'\n' | b'\r') && !self.in_quotes {
                return self.line_end(is_last);
            }
            if self.is_csv {
                self.follow_quotes(byte);
            }
            self.seen += 1;
        }
    }

    /// Moves on to the next byte that may have a meaning.
    fn skip_plain(&mut self) {
        let (quote, escape) = (self.quote, self.escape.unwrap_or(self.quote));
        let next = match self.is_csv {
            true => find(&self.buffer, self.seen, [b'\n', b'\r', b'\\', quote, escape]),
            false => find(&self.buffer, self.seen, *b"\n\r\\"),
        };
        self.is_escaped &= next == self.seen;
        self.seen = next;
    }

    fn follow_quotes(&mut self, byte: u8) {
        if byte == self.quote && !self.is_escaped {
            self.in_quotes = !self.in_quotes;
        }
        self.is_escaped = self.in_quotes && Some(byte) == self.escape && !self.is_escaped;

        let counted = if self.line_end == Some(LineEnd::Lf) { b'\n' } else { b'\r' };
        self.line += u64::from(self.in_quotes && byte == counted);
    }

    /// The end of the row at the CR or LF that was found; `None` if the byte behind it has not come yet.
    fn line_end(&mut self, is_last: bool) -> SqlResult<Option<End>> {
        let at = self.seen;
        let found = match (self.buffer[at], self.line_end, self.buffer.get(at + 1)) {
            (b'\n', ..) => LineEnd::Lf,
            (_, Some(LineEnd::Lf | LineEnd::Cr), _) => LineEnd::Cr,
            (_, _, None) if !is_last => return Ok(None),
            (_, _, Some(b'\n')) => LineEnd::CrLf,
            _ => LineEnd::Cr,
        };

        if *self.line_end.get_or_insert(found) != found {
            return Err(self.other_line_end(found));
        }
        Ok(Some((at, at + if found == LineEnd::CrLf { 2 } else { 1 })))
    }

    fn other_line_end(&self, found: LineEnd) -> SqlError {
        let (name, escaped) = match found {
            LineEnd::Lf => ("newline", "\"\\n\""),
            _ => ("carriage return", "\"\\r\""),
        };
        let (kind, remedy) =
            if self.is_csv { ("unquoted", "quoted CSV field") } else { ("literal", escaped) };
        bad_format(format!("{kind} {name} found in data"))
            .with_hint(format!("Use {remedy} to represent {name}."))
    }

    /// Whether the backslash that was found begins `\.`, which ends the data as in the files of pg_dump.
    fn marker(&self, is_last: bool) -> SqlResult<Marker> {
        let corrupt = || match self.is_18 {
            true => bad_format("end-of-copy marker is not alone on its line"),
            false => bad_format("end-of-copy marker corrupt"),
        };
        let other_end = || bad_format("end-of-copy marker does not match previous newline style");

        // What is wrong with a marker in text form makes it data in csv.
        let unless_csv = |error| if self.is_csv { Ok(Marker::Data) } else { Err(error) };

        let behind = match (&self.buffer[self.seen + 1..], self.line_end) {
            ([] | [b'.'], _) | ([b'.', b'\r'], Some(LineEnd::CrLf)) if !is_last => {
                return Ok(Marker::Undecided);
            }
            ([b'.', b'\n', ..], Some(LineEnd::CrLf)) => return unless_csv(other_end()),
            ([b'.', b'\r', behind @ ..], Some(LineEnd::CrLf)) | ([b'.', behind @ ..], _) => behind,
            _ => return Ok(Marker::Data),
        };
        match (behind.first(), self.line_end) {
            (Some(b'\n'), Some(LineEnd::Cr)) | (Some(b'\r'), Some(LineEnd::Lf | LineEnd::CrLf)) => {
                Err(other_end())
            }
            (Some(b'\n' | b'\r'), _) if !self.is_18 || self.seen == self.start => Ok(Marker::End),
            _ => unless_csv(corrupt()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use grammar::ast::CopyOption;

    fn csv() -> CopyOptions {
        let options = [CopyOption::Format("csv".into()), CopyOption::Escape("!".into())];
        CopyOptions::of(&options, None, types::PostgresVersion::V15).unwrap()
    }

    fn text() -> CopyOptions {
        CopyOptions::of(&[], None, types::PostgresVersion::V15).unwrap()
    }

    /// The rows of data that comes in these messages, each with its line, and the error that ends them.
    fn read(options: &CopyOptions, messages: &[&[u8]]) -> Vec<(u64, String)> {
        let mut rows = Rows::new(options);
        let mut out = Vec::new();
        for (at, message) in messages.iter().chain([&&b""[..]]).enumerate() {
            rows.push(message).unwrap();
            loop {
                match rows.next(at == messages.len()) {
                    Ok(Some(row)) => out.push((row.line, String::from_utf8_lossy(row.data).into())),
                    Ok(None) => break,
                    Err(error) => {
                        out.push((rows.line(), error.message.clone()));
                        return out;
                    }
                }
            }
        }
        out
    }

    #[test]
    fn a_line_end_that_is_escaped_or_quoted_belongs_to_the_field() {
        let rows = read(&text(), &[b"a\\\nb\tc\r\nlast"]);
        assert_eq!(rows, [(1, "a\\\nb\tc".into()), (2, "last".into())]);
        let rows = read(&csv(), &[b"1\r\"a!\"\rb\",1\r2,3\r"]);
        assert_eq!(rows, [(1, "1".into()), (3, "\"a!\"\rb\",1".into()), (4, "2,3".into())]);
    }

    /// `testdata/psql/copy.sql` has PostgreSQL's answers for whole messages.
    #[test]
    fn it_makes_no_difference_where_messages_are_cut() {
        const BYTES: &[u8] = b"a\r\n\\.\"!";
        const LENGTH: u32 = 6;

        for options in [text(), csv()] {
            for number in 0..BYTES.len().pow(LENGTH) {
                let byte = |place| BYTES[number / BYTES.len().pow(place) % BYTES.len()];
                let data: Vec<u8> = (0..LENGTH).map(byte).collect();
                let single: Vec<&[u8]> = data.chunks(1).collect();
                assert_eq!(read(&options, &single), read(&options, &[&data]), "{data:?}");
            }
        }
    }
}
