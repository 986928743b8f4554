//! The binary form of COPY: a signature, rows of counted fields, a trailer.

use super::lines::check_length;
use super::place::bad_format;
use types::{SqlError, SqlResult};

/// What every binary COPY starts with.
pub(super) const SIGNATURE: &[u8; 11] = b"PGCOPY\n\xff\r\n\0";
/// Largest field.
const FIELD_BYTES_MAX: usize = 1 << 30;

/// Gathers data and hands out whole rows.
#[derive(Default)]
pub(super) struct BinaryRows {
    buffer: Vec<u8>,
    start: usize,
    has_header: bool,
    is_ended: bool,
}

/// A field's bytes, or NULL.
pub(super) type Field = Option<Vec<u8>>;

impl BinaryRows {
    pub(super) fn push(&mut self, data: &[u8]) -> SqlResult<()> {
        self.buffer.drain(..self.start);
        self.start = 0;
        check_length(self.buffer.len() + data.len())?;
        self.buffer.extend_from_slice(data);
        Ok(())
    }

    /// The next whole row, `None` when more data is needed or the trailer was met.
    pub(super) fn next(&mut self, columns: usize, is_last: bool) -> SqlResult<Option<Vec<Field>>> {
        // Of two files that were joined, the second would be lost.
        if self.is_ended && self.start < self.buffer.len() {
            return Err(bad_format("received copy data after EOF marker"));
        }
        if self.is_ended {
            return Ok(None);
        }
        if !self.has_header && !self.read_header()? {
            return if is_last { Err(no_signature()) } else { Ok(None) };
        }

        // A message of the client may end inside of a row.
        match self.read_row(columns)? {
            Some(None) => self.next(columns, is_last),
            Some(row) => Ok(row),
            None if is_last && self.start < self.buffer.len() => {
                Err(bad_format("unexpected EOF in COPY data"))
            }
            None => Ok(None),
        }
    }

    /// How many rows have come whole and are not read yet. [`BinaryRows::next`] reports what is wrong with them.
    pub(super) fn rows_ahead(&mut self) -> usize {
        if !self.has_header && !self.read_header().unwrap_or(false) {
            return 0;
        }
        fn row_after<'a>(rest: &&'a [u8]) -> Option<&'a [u8]> {
            let (fields, rest) = rest.split_first_chunk()?;
            (0..u16::try_from(i16::from_be_bytes(*fields)).ok()?).try_fold(rest, |rest, _| {
                let (length, rest) = rest.split_first_chunk()?;
                rest.get(i32::from_be_bytes(*length).max(0) as usize..)
            })
        }
        std::iter::successors(Some(&self.buffer[self.start..]), row_after).count() - 1
    }

    fn read_header(&mut self) -> SqlResult<bool> {
        // The header may arrive in pieces.
        let known = self.buffer.len().min(SIGNATURE.len());
        if self.buffer[..known] != SIGNATURE[..known] {
            return Err(no_signature());
        }

        // Behind the signature come four bytes of flags, and four with the length of further data.
        let Some(fixed) = self.buffer.get(SIGNATURE.len()..SIGNATURE.len() + 8) else {
            return Ok(false);
        };

        let flags = number(&fixed[..4]);

        // Bit 16 says that rows have OIDs, which PostgreSQL has not had since version 12.
        if flags & 0x0001_0000 != 0 {
            return Err(bad_format("invalid COPY file header (WITH OIDS)"));
        }

        // The upper 16 bits are for changes of the format that a reader has to know.
        if flags >> 16 != 0 {
            return Err(bad_format("unrecognized critical flags in COPY file header"));
        }

        // Newer versions may have more in the header: its length tells where the rows begin.
        let end = SIGNATURE.len() + 8 + number(&fixed[4..]) as usize;
        if self.buffer.len() < end {
            return Ok(false);
        }
        self.start = end;
        self.has_header = true;
        Ok(true)
    }

    /// `None`: incomplete. `Some(None)`: the trailer.
    fn read_row(&mut self, columns: usize) -> SqlResult<Option<Option<Vec<Field>>>> {
        let mut at = self.start;
        let Some(count) = self.buffer.get(at..at + 2) else { return Ok(None) };
        let count = i16::from_be_bytes([count[0], count[1]]);
        at += 2;

        // The trailer has -1 in the place of the number of fields.
        if count == -1 {
            self.is_ended = true;
            self.start = at;
            return Ok(Some(None));
        }

        if usize::try_from(count).ok() != Some(columns) {
            return Err(bad_format(format!("row field count is {count}, expected {columns}")));
        }

        let mut row = Vec::with_capacity(columns);
        for _ in 0..columns {
            let Some(len) = self.buffer.get(at..at + 4) else { return Ok(None) };
            let len = number(len) as i32;
            at += 4;

            // This stands for NULL.
            if len == -1 {
                row.push(None);
                continue;
            }
            let len = usize::try_from(len).ok().filter(|len| *len <= FIELD_BYTES_MAX);
            let len = len.ok_or_else(|| bad_format("invalid field size"))?;
            let Some(bytes) = self.buffer.get(at..at + len) else { return Ok(None) };
            row.push(Some(bytes.to_vec()));
            at += len;
        }

        // An incomplete row is read again from its begin once more data has come.
        self.start = at;
        Ok(Some(Some(row)))
    }
}

fn number(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |n, byte| (n << 8) | u32::from(*byte))
}

fn no_signature() -> SqlError {
    bad_format("COPY file signature not recognized")
}
