//! Write batches: groups of writes that become visible and durable together.

use crate::Keyspace;
use std::fmt;

/// One write of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchOp<'a> {
    /// Sets a key.
    Put(&'a [u8], &'a [u8]),
    /// Removes a key.
    Delete(&'a [u8]),
    /// Removes every key in `[lower, upper)`.
    DeleteRange(&'a [u8], &'a [u8]),
}

const TAG_PUT: u8 = 0x10;
const TAG_DELETE: u8 = 0x20;
const TAG_DELETE_RANGE: u8 = 0x30;
const TAG_MASK: u8 = 0xf0;
/// Bytes of the tag and the two lengths before each write.
const HEADER_LEN: usize = 9;
const KEPT_BYTES_MAX: usize = 256 << 10;

/// Writes in order. If two writes have the same key, the later one counts.
///
/// They lie in one flat buffer: tag and keyspace, two lengths, two byte strings. The buffer lives
/// only in memory, so the layout needs no version.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct WriteBatch {
    buffer: Vec<u8>,
    count: usize,
    /// A bit for each keyspace in which it writes.
    keyspaces: u8,
    /// Keys of Raft entries, each with the number of writes before those that come from it.
    sources: Vec<(usize, Vec<u8>)>,
}

/// Where a batch has ended at some time.
#[derive(Clone, Copy)]
pub(crate) struct BatchEnd {
    bytes: usize,
    count: usize,
}

impl WriteBatch {
    /// Creates an empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty batch with room for this many bytes.
    pub fn with_capacity(bytes: usize) -> Self {
        Self { buffer: Vec::with_capacity(bytes), ..Self::default() }
    }

    /// Sets a key.
    pub fn put(&mut self, keyspace: Keyspace, key: &[u8], value: &[u8]) {
        self.push(TAG_PUT, keyspace, key, &[value]);
    }

    /// Sets a key to the concatenation of some parts.
    pub(crate) fn put_parts(&mut self, keyspace: Keyspace, key: &[u8], parts: &[&[u8]]) {
        self.push(TAG_PUT, keyspace, key, parts);
    }

    /// Removes a key.
    pub fn delete(&mut self, keyspace: Keyspace, key: &[u8]) {
        self.push(TAG_DELETE, keyspace, key, &[]);
    }

    /// Removes every key in `[lower, upper)`. Reads near such a deletion are slow until it is
    /// compacted. So use it only to destroy large parts, and never for a statement.
    pub fn delete_range(&mut self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) {
        self.push(TAG_DELETE_RANGE, keyspace, lower, &[upper]);
    }

    /// Says that the keys and values of the next writes lie, in this order, in an entry of [`Keyspace::Raft`]. The log
    /// then refers to it. A wrong hint does no harm.
    pub(crate) fn note_source(&mut self, entry: Vec<u8>) {
        self.sources.push((self.count, entry));
    }

    #[cfg(feature = "rocksdb")]
    pub(crate) fn sources(&self) -> &[(usize, Vec<u8>)] {
        &self.sources
    }

    /// True if it changes an entry in `[lower, upper)`.
    pub fn touches(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> bool {
        self.iter().filter(|(own, _)| *own == keyspace).any(|(_, op)| match op {
            BatchOp::Put(key, _) | BatchOp::Delete(key) => lower <= key && key < upper,
            BatchOp::DeleteRange(start, end) => start < upper && lower < end,
        })
    }

    /// Adds the writes of another batch after those of this one.
    pub fn append(&mut self, other: &WriteBatch) {
        self.buffer.extend_from_slice(&other.buffer);
        self.count += other.count;
        self.keyspaces |= other.keyspaces;
    }

    /// A batch with some of its writes.
    pub(crate) fn filtered(&self, keeps: impl Fn(Keyspace, BatchOp<'_>) -> bool) -> WriteBatch {
        let (mut kept, mut sources) =
            (WriteBatch::with_capacity(self.bytes()), self.sources.iter().peekable());
        for (place, (keyspace, op)) in self.iter().enumerate() {
            while let Some((_, entry)) = sources.next_if(|(from, _)| *from <= place) {
                kept.note_source(entry.clone());
            }
            match op {
                _ if !keeps(keyspace, op) => {}
                BatchOp::Put(key, value) => kept.put(keyspace, key, value),
                BatchOp::Delete(key) => kept.delete(keyspace, key),
                BatchOp::DeleteRange(lower, upper) => kept.delete_range(keyspace, lower, upper),
            }
        }
        kept
    }

    /// Empties the batch and keeps its memory, unless that is much.
    pub fn clear(&mut self) {
        self.buffer.clear();
        self.buffer.shrink_to(KEPT_BYTES_MAX);
        self.sources.clear();
        self.count = 0;
        self.keyspaces = 0;
    }

    pub(crate) fn end(&self) -> BatchEnd {
        BatchEnd { bytes: self.buffer.len(), count: self.count }
    }

    /// Takes back the later writes.
    pub(crate) fn truncate(&mut self, end: BatchEnd) {
        self.buffer.truncate(end.bytes);
        self.count = end.count;
    }

    /// Number of writes.
    pub fn len(&self) -> usize {
        self.count
    }

    /// True if the batch has no writes.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// True if it writes in this keyspace.
    pub(crate) fn has(&self, keyspace: Keyspace) -> bool {
        self.keyspaces & (1 << keyspace as u8) != 0
    }

    /// The size of the buffer in bytes.
    pub fn bytes(&self) -> usize {
        self.buffer.len()
    }

    /// The writes, in order.
    pub fn iter(&self) -> impl Iterator<Item = (Keyspace, BatchOp<'_>)> {
        BatchIter { rest: &self.buffer }
    }

    fn push(&mut self, tag: u8, keyspace: Keyspace, first: &[u8], second: &[&[u8]]) {
        let len: usize = second.iter().map(|part| part.len()).sum();
        self.buffer.reserve(HEADER_LEN + first.len() + len);
        self.buffer.push(tag | keyspace as u8);
        self.buffer.extend_from_slice(&(first.len() as u32).to_le_bytes());
        self.buffer.extend_from_slice(&(len as u32).to_le_bytes());
        self.buffer.extend_from_slice(first);
        second.iter().for_each(|part| self.buffer.extend_from_slice(part));
        self.count += 1;
        self.keyspaces |= 1 << keyspace as u8;
    }
}

impl fmt::Debug for WriteBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

struct BatchIter<'a> {
    rest: &'a [u8],
}

impl<'a> BatchIter<'a> {
    fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        let (head, tail) = self.rest.split_at_checked(len)?;
        self.rest = tail;
        Some(head)
    }

    fn length(&mut self) -> Option<usize> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?) as usize)
    }
}

impl<'a> Iterator for BatchIter<'a> {
    type Item = (Keyspace, BatchOp<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let tag = self.take(1)?[0];

        // One byte holds both: the upper half is the kind of write, the lower half the keyspace.
        let keyspace = Keyspace::try_from(tag & !TAG_MASK).ok()?;

        let (first, second) = (self.length()?, self.length()?);
        let (first, second) = (self.take(first)?, self.take(second)?);

        let op = match tag & TAG_MASK {
            TAG_PUT => BatchOp::Put(first, second),
            TAG_DELETE => BatchOp::Delete(first),
            _ => BatchOp::DeleteRange(first, second),
        };

        Some((keyspace, op))
    }
}
