//! Blocks of keys and values, each with its length in front. Nodes send them to each other when they build an index.

use crate::{Cursor, Format, Merge};
use bytes::Bytes;
use std::ops::Range;
use types::SqlResult;
use types::tuple::take_sized;

/// Bytes of a block, about.
pub(crate) const BLOCK_BYTES: usize = 128 << 10;

/// The format of pairs of byte strings.
#[derive(Clone, Copy)]
pub struct Records;

/// The output of a [`crate::Sorter`].
pub type SortedRecords = Merge<Records>;

/// A record in its block.
pub struct RecordCursor {
    block: Bytes,
    start: usize,
    key: Range<usize>,
    value: Range<usize>,
}

impl RecordCursor {
    #[inline]
    pub fn value(&self) -> &[u8] {
        &self.block[self.value.clone()]
    }

    /// The whole record, as a block holds it.
    #[inline]
    pub fn encoded(&self) -> &[u8] {
        &self.block[self.start..self.value.end]
    }

    /// Key and value. They keep the block alive.
    pub fn shared(&self) -> (Bytes, Bytes) {
        (self.block.slice(self.key.clone()), self.block.slice(self.value.clone()))
    }
}

impl Cursor for RecordCursor {
    #[inline]
    fn key(&self) -> &[u8] {
        &self.block[self.key.clone()]
    }

    #[inline]
    fn advance(&mut self) -> SqlResult<bool> {
        self.start = self.value.end;
        let mut rest = &self.block[self.start..];
        if rest.is_empty() {
            return Ok(false);
        }

        for part in [&mut self.key, &mut self.value] {
            let len = take_sized(&mut rest)?.len();
            let end = self.block.len() - rest.len();
            *part = end - len..end;
        }
        Ok(true)
    }
}

impl Format for Records {
    type Cursor = RecordCursor;
    type Builder = Vec<u8>;

    fn open(&self, block: Bytes) -> SqlResult<RecordCursor> {
        let mut cursor = RecordCursor { block, start: 0, key: 0..0, value: 0..0 };
        cursor.advance()?;
        Ok(cursor)
    }

    fn append(block: &mut Vec<u8>, cursor: &RecordCursor) -> bool {
        block.extend_from_slice(cursor.encoded());
        block.len() < BLOCK_BYTES
    }

    fn finish(&self, block: Vec<u8>) -> SqlResult<Vec<u8>> {
        Ok(block)
    }
}
