//! Writes sorted rows into an empty span, as a file (`docs/design/jobs.md#file-ingestion`).

use super::*;
use crate::Span;
use crate::codec::{Blob, CodecError};
use crate::varint::{put_varint, take_varint};

/// The answer is `QueryCommit`. `None` means that this copy of the request has done nothing.
#[derive(Clone, Debug, Encode, Decode)]
pub struct LoadRequest {
    /// They lie in one span of the range. Their span must have no versions and no intents; row locks are not heeded.
    pub rows: PackedRows,
    /// Drawn for this request, as for a one-phase commit.
    pub ts: Timestamp,
    /// The span has to have been empty since then: see [`WriteCondition::UnchangedSince`].
    pub empty_since: Timestamp,
}

/// Rows with ascending keys.
///
/// ```text
/// row = length shared with the last key | length of the rest | length of the value | rest of the key | value
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PackedRows {
    /// From the first key to behind the last one.
    pub span: Span,
    pub count: u64,
    pub bytes: Blob,
}

impl PackedRows {
    pub fn reader(&self) -> PackedReader<'_> {
        PackedReader { rest: &self.bytes, key: Vec::new() }
    }

    /// Fails unless there are rows, and they ascend within the span.
    pub fn validate(&self) -> Result<(), CodecError> {
        let mut rows = self.reader();
        let is_first_inside = rows.next_row()?.is_some_and(|(key, _)| self.span.contains(key));
        while rows.next_row()?.is_some() {}
        if is_first_inside && self.span.contains(&rows.key) { Ok(()) } else { Err(MALFORMED) }
    }
}

const MALFORMED: CodecError = CodecError("packed rows");

type Row<'a> = (&'a [u8], &'a [u8]);

/// Reads [`PackedRows`].
pub struct PackedReader<'a> {
    rest: &'a [u8],
    key: Vec<u8>,
}

impl PackedReader<'_> {
    /// A key and its value.
    #[inline]
    pub fn next_row(&mut self) -> Result<Option<Row<'_>>, CodecError> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let (shared, own, value) = (self.length()?, self.length()?, self.length()?);
        let own = self.rest.split_off(..own).ok_or(MALFORMED)?;
        let value = self.rest.split_off(..value).ok_or(MALFORMED)?;
        if shared > self.key.len() || own.first() <= self.key.get(shared) {
            return Err(MALFORMED);
        }

        self.key.truncate(shared);
        self.key.extend_from_slice(own);
        Ok(Some((&self.key, value)))
    }

    #[inline]
    fn length(&mut self) -> Result<usize, CodecError> {
        usize::try_from(take_varint(&mut self.rest)?).map_err(|_| MALFORMED)
    }
}

/// Makes [`PackedRows`].
#[derive(Default)]
pub struct RowPacker {
    first: Key,
    last: Vec<u8>,
    count: u64,
    bytes: Vec<u8>,
    plain_bytes: usize,
}

impl RowPacker {
    /// Adds a row behind the others.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        if self.count == 0 {
            self.first = Key::copy_from(key);
            self.last.clear();
        }
        let shared = self.last.iter().zip(key).take_while(|(a, b)| a == b).count();
        for length in [shared, key.len() - shared, value.len()] {
            put_varint(&mut self.bytes, length as u64);
        }

        self.bytes.extend_from_slice(&key[shared..]);
        self.bytes.extend_from_slice(value);
        self.last.truncate(shared);
        self.last.extend_from_slice(&key[shared..]);
        self.count += 1;
        self.plain_bytes += key.len() + value.len();
    }

    /// The key of the last row, also if that was taken.
    #[inline]
    pub fn last_key(&self) -> &[u8] {
        &self.last
    }

    /// The size of the keys and values before they were packed.
    #[inline]
    pub fn plain_bytes(&self) -> usize {
        self.plain_bytes
    }

    /// The rows since the last call, if there are any.
    pub fn take(&mut self) -> Option<PackedRows> {
        let count = Some(std::mem::take(&mut self.count)).filter(|count| *count > 0)?;
        let span = Span::new(self.first.clone(), Key::copy_from(&self.last).after());
        self.plain_bytes = 0;
        Some(PackedRows { span, count, bytes: std::mem::take(&mut self.bytes).into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(keys: &[&str]) -> PackedRows {
        let mut packer = RowPacker::default();
        keys.iter().for_each(|key| packer.push(key.as_bytes(), key.repeat(50).as_bytes()));
        packer.take().expect("rows")
    }

    #[test]
    fn only_ascending_rows_within_their_span_are_valid() {
        let keys = ["aa", "abc", "abd", "b"];
        let rows = packed(&keys);
        let mut reader = rows.reader();
        for key in keys {
            assert_eq!(reader.next_row(), Ok(Some((key.as_bytes(), key.repeat(50).as_bytes()))));
        }
        assert_eq!((reader.next_row(), rows.validate()), (Ok(None), Ok(())));

        let cut = PackedRows { bytes: rows.bytes.0.slice(..200).into(), ..rows.clone() };
        let narrow = PackedRows { span: packed(&keys[..3]).span, ..rows.clone() };
        for bad in [packed(&["a", "c", "b"]), packed(&["a", "a"]), cut, narrow] {
            assert_eq!(bad.validate(), Err(MALFORMED));
        }
    }
}
