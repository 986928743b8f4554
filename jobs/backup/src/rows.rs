//! The content of a data file: versions in the order of their keys.
//!
//! ```text
//! version = bytes shared with the last key | rest of the key | timestamp | replaced at | 0, or 1 and the value
//! ```
//!
//! Numbers are varints, and bytes have their length in front. Both timestamps are 0 in a full layer.

use base::codec::CodecError;
use base::{Key, Span, Timestamp};
use bytes::Bytes;
use types::tuple::{put_sized, put_varint, take_sized, take_varint};

/// The time in which a key had a value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Life {
    pub from: Timestamp,
    /// The next version in the layer; zero if there is none. So each version tells alone whether it counts.
    pub until: Timestamp,
}

impl Life {
    /// True if it is the layer's newest version at `at`, and no earlier layer has it.
    pub(crate) fn counts(self, floor: Timestamp, at: Timestamp) -> bool {
        let is_new = self.from > floor || floor == Timestamp::ZERO;
        is_new && self.from <= at && (self.until == Timestamp::ZERO || at < self.until)
    }
}

/// Fills a file.
#[derive(Default)]
pub(crate) struct RowWriter {
    plain: Vec<u8>,
    first: Key,
    last: Vec<u8>,
}

impl RowWriter {
    pub(crate) fn push(&mut self, key: &[u8], life: Life, value: Option<&[u8]>) {
        if self.plain.is_empty() {
            self.first = Key::copy_from(key);
        }
        let shared = self.last.iter().zip(key).take_while(|(a, b)| a == b).count();
        key.clone_into(&mut self.last);

        let out = &mut self.plain;
        put_varint(out, shared as u64);
        put_sized(out, &key[shared..]);
        put_varint(out, life.from.0);
        put_varint(out, life.until.0);
        out.push(value.is_some().into());
        value.into_iter().for_each(|value| put_sized(out, value));
    }

    pub(crate) fn len(&self) -> usize {
        self.plain.len()
    }

    /// The content, and the span of its keys.
    pub(crate) fn finish(self) -> (Vec<u8>, Span) {
        (self.plain, Span::new(self.first, Key::from(self.last).after()))
    }
}

/// Reads a file.
pub(crate) struct RowReader {
    plain: Bytes,
    at: usize,
    key: Vec<u8>,
}

impl RowReader {
    pub(crate) fn new(plain: Bytes) -> RowReader {
        RowReader { plain, at: 0, key: Vec::new() }
    }

    pub(crate) fn next(&mut self) -> Result<Option<(&[u8], Life, Option<Bytes>)>, CodecError> {
        let rest = &mut &self.plain[self.at..];
        if rest.is_empty() {
            return Ok(None);
        }
        self.key.truncate(take_varint(rest)? as usize);
        self.key.extend_from_slice(take_sized(rest)?);

        let life =
            Life { from: Timestamp(take_varint(rest)?), until: Timestamp(take_varint(rest)?) };
        let value = if take_varint(rest)? == 0 {
            None
        } else {
            Some(self.plain.slice_ref(take_sized(rest)?))
        };
        self.at = self.plain.len() - rest.len();
        Ok(Some((&self.key, life, value)))
    }
}
