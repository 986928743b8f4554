//! Iteration in key order, both ways.

use crate::StorageResult;
use crate::cache::pages::{PageReader, Purpose};
use crate::cursor::Cursor;
use crate::mvcc::IntentRun;
use base::{StoredRows, Timestamp};

/// Walks a stretch of one keyspace. Starts nowhere: seek first. Every step says whether it found an
/// entry; an error is an error and never the end.
pub struct Iter {
    inner: Inner,
    is_valid: bool,
    moves: u64,
}

enum Inner {
    Store(Cursor),
    Pages(PageReader),
}

/// Calls the same method with pages or without.
macro_rules! step {
    ($self:ident, $method:ident($($arg:expr),*)) => {
        match &mut $self.inner {
            Inner::Store(iter) => iter.$method($($arg),*),
            Inner::Pages(iter) => iter.$method($($arg),*),
        }
    };
}

impl Iter {
    pub(crate) fn plain(cursor: Cursor) -> Iter {
        Iter { inner: Inner::Store(cursor), is_valid: false, moves: 0 }
    }

    pub(crate) fn with_pages(cursor: Cursor, purpose: Purpose) -> Iter {
        Iter { inner: Inner::Pages(PageReader::new(purpose, cursor)), is_valid: false, moves: 0 }
    }

    fn cursor(&self) -> &Cursor {
        match &self.inner {
            Inner::Store(cursor) => cursor,
            Inner::Pages(reader) => &reader.iter,
        }
    }

    /// Its moves, and the deleted entries that RocksDB has passed in them. These are counted for the thread, so
    /// the number is an estimate if other iterators have moved meanwhile.
    #[inline]
    pub(crate) fn steps(&self) -> u64 {
        self.moves + self.tombstones_passed()
    }

    #[inline]
    pub(crate) fn tombstones_passed(&self) -> u64 {
        self.cursor().tombstones_passed()
    }

    /// Goes to the first entry.
    pub fn seek_to_first(&mut self) -> StorageResult<bool> {
        let lower = self.cursor().lower.clone();
        let found = step!(self, seek(&lower))?;
        Ok(self.settle(found))
    }

    /// Goes to the last entry.
    pub fn seek_to_last(&mut self) -> StorageResult<bool> {
        let upper = self.cursor().upper.clone();
        let found = if upper.is_empty() {
            step!(self, seek_to_last())?
        } else {
            step!(self, seek_before(&upper))?
        };
        Ok(self.settle(found))
    }

    /// Goes to the first entry at or behind the key.
    pub fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        // Tables in memory do not mind this bound, and would stop at an entry before it.
        if key <= &self.cursor().lower[..] {
            return self.seek_to_first();
        }
        let found = step!(self, seek(key))?;
        Ok(self.settle(found))
    }

    /// Goes to the last entry at or before the key.
    pub fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        if !self.cursor().upper.is_empty() && key >= &self.cursor().upper[..] {
            return self.seek_to_last();
        }
        let found = step!(self, seek_for_prev(key))?;
        Ok(self.settle(found))
    }

    /// Goes to the following entry. Stays nowhere when it is nowhere.
    #[inline]
    #[expect(clippy::should_implement_trait, reason = "a step can fail and yields no item")]
    pub fn next(&mut self) -> StorageResult<bool> {
        if !self.is_valid {
            return Ok(false);
        }
        let found = step!(self, next())?;
        Ok(self.settle(found))
    }

    /// Goes to the preceding entry. Stays nowhere when it is nowhere.
    pub fn prev(&mut self) -> StorageResult<bool> {
        if !self.is_valid {
            return Ok(false);
        }
        let found = step!(self, prev())?;
        Ok(self.settle(found))
    }

    /// True on an entry.
    pub fn valid(&self) -> bool {
        self.is_valid
    }

    /// True if a page has answered its last move.
    #[inline]
    pub(crate) fn is_in_page(&self) -> bool {
        matches!(&self.inner, Inner::Pages(reader) if reader.is_in_page())
    }

    /// The entry's key; empty when there is no entry.
    #[inline]
    pub fn key(&self) -> &[u8] {
        match (&self.inner, self.is_valid) {
            (_, false) => &[],
            (Inner::Store(iter), true) => iter.key(),
            (Inner::Pages(iter), true) => iter.key(),
        }
    }

    /// The entry's value; empty when there is no entry.
    #[inline]
    pub fn value(&self) -> &[u8] {
        match (&self.inner, self.is_valid) {
            (_, false) => &[],
            (Inner::Store(iter), true) => iter.value(),
            (Inner::Pages(iter), true) => iter.value(),
        }
    }

    /// Those of the entry and some behind it that are rows for a reader at the timestamp. `None` if the reader
    /// has to look at the entry.
    #[inline]
    pub(crate) fn rows(&self, at: Timestamp) -> Option<StoredRows<'_>> {
        match &self.inner {
            Inner::Pages(iter) if self.is_valid => iter.rows(at),
            _ => None,
        }
    }

    /// The entry and some behind it, if they are intents that differ in their rows only.
    #[inline]
    pub(crate) fn intents(&self) -> Option<IntentRun> {
        match &self.inner {
            Inner::Pages(iter) if self.is_valid => iter.intents(),
            _ => None,
        }
    }

    /// Goes to one of the entries that [`Iter::rows`] or [`Iter::intents`] has given.
    pub(crate) fn go_to(&mut self, entry: usize) {
        if let Inner::Pages(iter) = &mut self.inner {
            iter.go_to(entry);
        }
    }

    #[inline]
    fn settle(&mut self, found: bool) -> bool {
        self.moves += 1;
        self.is_valid = found;
        found
    }
}
