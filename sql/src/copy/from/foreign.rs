//! Data in another character set than UTF-8.

use super::super::lines::check_length;
use ::functions::Charset;
use types::SqlResult;

/// Converts the data as it comes.
pub(super) struct Foreign {
    charset: Charset,
    /// A character may be cut between two messages. A line feed is never a part of one, so what stands behind the
    /// last of them waits.
    rest: Vec<u8>,
}

impl Foreign {
    pub(super) fn new(charset: Charset) -> Foreign {
        Foreign { charset, rest: Vec::new() }
    }

    /// The lines that have come whole; at the end all that is left.
    pub(super) fn lines(&mut self, data: &[u8], is_last: bool) -> SqlResult<String> {
        check_length(self.rest.len() + data.len())?;
        self.rest.extend_from_slice(data);

        let last = self.rest.iter().rposition(|byte| *byte == b'\n');
        let end = if is_last { self.rest.len() } else { last.map_or(0, |at| at + 1) };
        let text = self.charset.decode(&self.rest[..end])?;
        self.rest.drain(..end);
        Ok(text)
    }
}
