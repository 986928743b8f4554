//! Data in another character set than UTF-8.

use super::super::lines::check_length;
use ::functions::Charset;
use types::{SqlError, SqlResult};

/// Converts the data as it comes.
pub(super) struct Foreign {
    charset: Charset,
    /// A character may be cut between two messages. CR and LF are never a part of one, so what stands behind the
    /// last of them waits.
    rest: Vec<u8>,
}

impl Foreign {
    pub(super) fn new(charset: Charset) -> Foreign {
        Foreign { charset, rest: Vec::new() }
    }

    /// The lines that have come whole; at the end all that is left. If one of them cannot be converted: those in
    /// front of it, and its error.
    pub(super) fn lines(
        &mut self,
        data: &[u8],
        is_last: bool,
    ) -> SqlResult<(String, Option<SqlError>)> {
        check_length(self.rest.len() + data.len())?;
        let waiting = self.rest.len();
        self.rest.extend_from_slice(data);

        let whole = data.iter().rposition(is_line_end).map_or(0, |at| waiting + at + 1);
        let end = if is_last { self.rest.len() } else { whole };
        let converted = self.convert(&self.rest[..end]);
        self.rest.drain(..end);
        Ok(converted)
    }

    fn convert(&self, data: &[u8]) -> (String, Option<SqlError>) {
        if let Ok(text) = self.charset.decode(data) {
            return (text, None);
        }

        let mut text = String::new();
        for line in data.split_inclusive(is_line_end) {
            match self.charset.decode(line) {
                Ok(line) => text.push_str(&line),
                // The mark stands for the bad line. It tells a CR in front of it that no LF follows.
                Err(error) => return (text + "?", Some(error)),
            }
        }
        (text, None)
    }
}

fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}
