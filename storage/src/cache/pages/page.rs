//! One page: neighbouring entries in one buffer.

use super::heads::Heads;
use crate::Keyspace;
use crate::mvcc::{Alike, Newest};
use base::{OwnBytes, RowEntries, StoredRows, Timestamp};
use std::ops::Range;

/// All entries of `[start, end)`, in order.
pub(crate) struct Page {
    start: Box<[u8]>,
    end: Box<[u8]>,
    /// Keys and values, one behind the other.
    buffer: Vec<u8>,
    /// Where keys and values end: 0, the first key's end, the first value's, the second key's …
    ends: Vec<u32>,
    /// Finds keys.
    heads: Heads,
    /// Which entries are rows, if that is known.
    newest: Option<Newest>,
    /// Says that all entries are intents which differ in their rows only.
    alike: Option<Alike>,
}

impl Page {
    /// An empty page from this key on.
    pub(super) fn begin(start: &[u8], bytes: usize) -> Page {
        let buffer = Vec::with_capacity(bytes);
        let (end, ends, heads) = (Box::default(), vec![0], Heads::default());
        Page { start: start.into(), end, buffer, ends, heads, newest: None, alike: None }
    }

    /// Adds the next entry.
    pub(super) fn push(&mut self, key: &[u8], value: &[u8]) {
        self.buffer.extend_from_slice(key);
        self.ends.push(self.buffer.len() as u32);
        self.buffer.extend_from_slice(value);
        self.ends.push(self.buffer.len() as u32);
    }

    /// Ends the page before this key, which is the next one in the store or a bound.
    pub(super) fn finish(self, keyspace: Keyspace, end: &[u8]) -> Page {
        // The page belongs to the cache from now on, not to the session whose scan has made it.
        base::memory::uncharged(|| self.finished(keyspace, end))
    }

    fn finished(mut self, keyspace: Keyspace, end: &[u8]) -> Page {
        self.end = end.into();
        self.heads = Heads::of((0..self.len()).map(|at| self.entry(at).0));
        // Scans take many versions or intents at once, where that is possible.
        let entries = (0..self.len()).map(|at| self.entry(at));
        match keyspace {
            Keyspace::Data => self.newest = Newest::of(entries),
            Keyspace::Locks => self.alike = Alike::of(entries),
            _ => {}
        }
        self.buffer.shrink_to_fit();
        self.ends.shrink_to_fit();
        self
    }

    pub(super) fn start(&self) -> &[u8] {
        &self.start
    }

    pub(super) fn end(&self) -> &[u8] {
        &self.end
    }

    /// Number of entries.
    pub(super) fn len(&self) -> usize {
        self.ends.len() / 2
    }

    pub(super) fn covers(&self, key: &[u8]) -> bool {
        &self.start[..] <= key && key < &self.end[..]
    }

    /// What it takes in memory.
    pub(super) fn bytes(&self) -> usize {
        let beside = self.heads.bytes() + self.newest.as_ref().map_or(0, Newest::bytes);
        self.buffer.len() + self.ends.len() * 4 + self.start.len() + self.end.len() + beside + 128
    }

    /// Bytes of its entries.
    pub(super) fn entry_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// The key and the value of an entry.
    #[inline]
    pub(crate) fn entry(&self, at: usize) -> (&[u8], &[u8]) {
        let &[start, key_end, end] = &self.ends[2 * at..2 * at + 3] else { return (&[], &[]) };
        let (start, key_end, end) = (start as usize, key_end as usize, end as usize);
        (&self.buffer[start..key_end], &self.buffer[key_end..end])
    }

    /// Those of some entries that are rows for a reader at the timestamp. `None` if there are none, or if the
    /// reader has to look at each entry.
    #[inline]
    pub(super) fn rows(&self, entries: Range<usize>, at: Timestamp) -> Option<StoredRows<'_>> {
        self.newest.as_ref()?.rows(at, entries, &self.buffer, &self.ends)
    }

    /// True if all entries are intents that differ in their rows only.
    pub(super) fn are_alike(&self) -> bool {
        self.alike.is_some()
    }

    /// The rows that some of the entries put, which are alike.
    pub(crate) fn stored<'a>(&'a self, entries: RowEntries<'a>) -> StoredRows<'a> {
        match &self.alike {
            Some(alike) => alike.rows(entries, &self.buffer, &self.ends),
            None => StoredRows::new(&[], &[], RowEntries::Some(&[]), OwnBytes::default()),
        }
    }

    /// The first entry at or behind a key.
    pub(super) fn first_at(&self, key: &[u8]) -> usize {
        let Range { start: mut low, end: mut high } = self.heads.around(key);
        while low < high {
            let middle = usize::midpoint(low, high);
            if self.entry(middle).0 < key {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }
}
