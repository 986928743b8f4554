//! An iterator that reads pages where there are some, and RocksDB elsewhere. Large scans make pages
//! on their way.

use super::Page;
use crate::cache::spans::Origin;
use crate::cursor::Cursor;
use crate::mvcc::IntentRun;
use crate::{KeyBuf, StorageResult};
use base::{StoredRows, Timestamp};
use std::sync::Arc;

/// A scan that ends within a page keeps it if it has at least this part of the usual size.
const KEPT_PART: usize = 16;

/// What an iterator is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Entry after entry: makes pages.
    Scan,
    /// The same, and it makes pages from the first entry on: RocksDB may have to pass many deleted ones before each,
    /// which the next scan should not do again.
    PastDeleted,
    /// Like `Scan`, for a span that is read whole: its first page begins at the lower bound.
    WholeSpan,
    /// Single keys here and there. RocksDB may leave out entries of other keys, so what it answers is no
    /// page.
    Points,
}

/// Reads `[…, upper)`. It stands on an entry after a call that answered true.
pub(crate) struct PageReader {
    purpose: Purpose,
    pub(crate) iter: Cursor,
    place: Place,
}

enum Place {
    /// On an entry of a page. `end` is the first one that is not wanted.
    Page { page: Arc<Page>, at: usize, end: usize },
    /// On RocksDB's entry; so many steps in a row went there.
    Store { steps: usize },
    /// On RocksDB's entry, which the page does not have yet. `stop` is where the next page begins; empty
    /// if there is none.
    Making { page: Box<Page>, stop: Vec<u8> },
}

impl PageReader {
    pub(crate) fn new(purpose: Purpose, iter: Cursor) -> PageReader {
        PageReader { purpose, iter, place: Place::Store { steps: 0 } }
    }

    /// Goes to the first entry at or behind the key.
    pub(crate) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        if let Some(found) = self.seek_in_pages(key)? {
            return Ok(found);
        }
        if self.purpose == Purpose::PastDeleted {
            // Small scans, each of which begins where the last one ended, make the same page longer.
            match self.iter.snapshot.caches.gap_before(
                self.iter.keyspace,
                key,
                self.iter.snapshot.begun,
            ) {
                Some(gap) => self.make_page(gap.start()),
                None => self.make_page(key),
            }
            let found = self.iter.seek(key)?;
            return self.arrive(found);
        }

        if self.purpose == Purpose::WholeSpan && key == &self.iter.lower[..] {
            self.make_page(key);
            let found = self.iter.seek(key)?;
            return self.arrive(found);
        }
        self.place = Place::Store { steps: 0 };
        self.iter.seek(key)
    }

    /// Goes to the last entry at or before the key.
    pub(crate) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.place = Place::Store { steps: 0 };
        self.iter.seek_for_prev(key)
    }

    /// Goes to the last entry before the key.
    pub(crate) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.place = Place::Store { steps: 0 };
        self.iter.seek_before(key)
    }

    /// Goes to the last entry.
    pub(crate) fn seek_to_last(&mut self) -> StorageResult<bool> {
        self.place = Place::Store { steps: 0 };
        self.iter.seek_to_last()
    }

    /// Goes to the preceding entry.
    pub(crate) fn prev(&mut self) -> StorageResult<bool> {
        if let Place::Page { page, at, .. } = &self.place {
            // RocksDB's iterator has not moved while the page was read.
            self.iter.seek(page.entry(*at).0)?;
        }
        self.place = Place::Store { steps: 0 };
        self.iter.prev()
    }

    /// Goes to the following entry.
    #[inline]
    pub(crate) fn next(&mut self) -> StorageResult<bool> {
        if let Place::Page { at, end, .. } = &mut self.place {
            *at += 1;
            if *at < *end {
                return Ok(true);
            }
            return self.leave_page();
        }
        self.next_in_store()
    }

    #[inline]
    pub(crate) fn key(&self) -> &[u8] {
        match &self.place {
            Place::Page { page, at, .. } => page.entry(*at).0,
            _ => self.iter.key(),
        }
    }

    #[inline]
    pub(crate) fn value(&self) -> &[u8] {
        match &self.place {
            Place::Page { page, at, .. } => page.entry(*at).1,
            _ => self.iter.value(),
        }
    }

    #[inline]
    pub(crate) fn is_in_page(&self) -> bool {
        matches!(self.place, Place::Page { .. })
    }

    /// Those of the entry and the ones behind it in the same page that are rows for a reader at the timestamp.
    /// `None` if there are none, or if the reader has to look at each entry.
    #[inline]
    pub(crate) fn rows(&self, at: Timestamp) -> Option<StoredRows<'_>> {
        let Place::Page { page, at: entry, end } = &self.place else { return None };
        page.rows(*entry..*end, at)
    }

    /// The entry and those behind it in the same page, if they are intents that differ in their rows only.
    #[inline]
    pub(crate) fn intents(&self) -> Option<IntentRun> {
        let Place::Page { page, at, end } = &self.place else { return None };
        page.are_alike().then(|| IntentRun::new(page.clone(), *at..*end))
    }

    /// Goes to one of the entries that [`PageReader::rows`] or [`PageReader::intents`] has given.
    pub(crate) fn go_to(&mut self, entry: usize) {
        if let Place::Page { at, .. } = &mut self.place {
            *at = entry;
        }
    }

    /// The first entry at or behind the key, if a page says which it is.
    fn seek_in_pages(&mut self, key: &[u8]) -> StorageResult<Option<bool>> {
        match self.enter_page(key) {
            Some(false) => self.leave_page().map(Some),
            entered => Ok(entered),
        }
    }

    /// Goes to the page with this key, if there is one. False: behind its last wanted entry.
    fn enter_page(&mut self, key: &[u8]) -> Option<bool> {
        // Older versions of a single key may lie behind the page.
        let answers = |at: usize, end: usize| at != end || self.purpose != Purpose::Points;

        // Reads of many keys in their order mostly stay in one page.
        if let Place::Page { page, at, end } = &mut self.place
            && page.covers(key)
        {
            *at = Some(page.first_at(key)).filter(|at| answers(*at, *end))?;
            return Some(at < end);
        }

        let Cursor { snapshot, keyspace, upper, .. } = &self.iter;
        let page = snapshot.caches.find_page(*keyspace, key, snapshot.begun)?;
        let reaches_upper = !upper.is_empty() && &upper[..] <= page.end();
        let end = if reaches_upper { page.first_at(upper) } else { page.len() };
        let at = Some(page.first_at(key)).filter(|at| answers(*at, end))?;
        self.place = Place::Page { page, at, end };
        Some(at < end)
    }

    /// Behind the last wanted entry of a page.
    fn leave_page(&mut self) -> StorageResult<bool> {
        let Place::Page { page, at, .. } = &self.place else { return Ok(false) };

        // The key that is read may have older versions behind the page.
        if self.purpose == Purpose::Points {
            self.iter.seek(page.entry(at - 1).0)?;
            self.place = Place::Store { steps: 0 };
            return self.iter.next();
        }

        // Thousands of pages without entries may follow each other.
        let mut page = page.clone();
        loop {
            if !self.iter.upper.is_empty() && &self.iter.upper[..] <= page.end() {
                return Ok(false);
            }
            match self.enter_page(page.end()) {
                Some(true) => return Ok(true),
                Some(false) => {
                    let Place::Page { page: next, .. } = &self.place else { return Ok(false) };
                    page = next.clone();
                }
                None => break,
            }
        }

        // A scan of a whole page goes on for long, most likely. The new page takes the place of one without
        // entries.
        self.make_page(if page.len() == 0 { page.start() } else { page.end() });
        let found = self.iter.seek(page.end())?;
        self.arrive(found)
    }

    fn next_in_store(&mut self) -> StorageResult<bool> {
        // This iterator may leave out entries of other keys, so a page made from it would have gaps.
        if self.purpose == Purpose::Points {
            return self.iter.next();
        }

        // The page takes the entry before the iterator leaves it.
        match &mut self.place {
            Place::Making { page, .. } => page.push(self.iter.key(), self.iter.value()),
            Place::Store { steps } => *steps += 1,
            Place::Page { .. } => {}
        }
        let found = self.iter.next()?;
        self.arrive(found)
    }

    /// After each move of RocksDB's iterator in a scan: decides where the scan goes on reading, and whether a
    /// page ends or begins here.
    fn arrive(&mut self, found: bool) -> StorageResult<bool> {
        if !found {
            self.finish_at_end();
            return Ok(false);
        }

        let page_bytes = self.iter.snapshot.caches.page_bytes;
        match &self.place {
            // Into the next page it does not go: that one would be lost, and with each scan another one.
            Place::Making { stop, .. } if !stop.is_empty() && self.iter.key() >= &stop[..] => {
                let (key, stop) = (self.iter.key().to_vec(), stop.clone());
                self.finish(&stop);
                self.go_on_at(&key)
            }
            Place::Making { page, .. } if page.entry_bytes() >= page_bytes => {
                let key = self.iter.key().to_vec();
                self.finish(&key);
                self.go_on_at(&key)
            }

            // The scan has read enough entries to make a page worth its time.
            Place::Store { steps } if *steps > self.iter.snapshot.caches.page_steps => {
                let key = self.iter.key().to_vec();
                self.go_on_at(&key)
            }
            _ => Ok(true),
        }
    }

    /// On RocksDB's entry with this key, in a long scan: reads a page if there is one, else makes it.
    fn go_on_at(&mut self, key: &[u8]) -> StorageResult<bool> {
        if let Some(found) = self.seek_in_pages(key)? {
            return Ok(found);
        }
        self.make_page(key);
        Ok(true)
    }

    /// Begins a page at a key that no page has.
    fn make_page(&mut self, key: &[u8]) {
        let caches = &self.iter.snapshot.caches;
        let stop = caches.pages.next_start(caches, self.iter.keyspace, key).unwrap_or_default();

        // Most scans end early in their first page, and a large buffer bypasses the allocator's thread cache.
        let is_first = matches!(self.place, Place::Store { steps: 1.. });
        let bytes = if is_first { caches.page_bytes / KEPT_PART } else { caches.page_bytes };
        let page = Box::new(Page::begin(key, bytes));
        self.place = Place::Making { page, stop };
    }

    /// There are no more entries before the upper bound.
    fn finish_at_end(&mut self) {
        let upper = self.iter.upper.clone();

        // A page needs an end, and a scan without an upper bound has none.
        if !upper.is_empty() {
            self.finish(&upper);
        }
    }

    /// Hands over the page that is being made: it has all entries before the key.
    fn finish(&mut self, end: &[u8]) {
        if let Place::Making { page, .. } =
            std::mem::replace(&mut self.place, Place::Store { steps: 0 })
            && page.start() < end
        {
            let Cursor { snapshot, keyspace, .. } = &self.iter;
            snapshot.caches.keep_page(
                *keyspace,
                page.finish(*keyspace, end),
                Origin::Reader(snapshot.begun),
            );
        }
    }
}

impl Drop for PageReader {
    /// The scan ends here, and the next one may begin here: the page keeps what it has.
    fn drop(&mut self) {
        let least = match self.purpose {
            Purpose::PastDeleted => 0,
            _ => self.iter.snapshot.caches.page_bytes / KEPT_PART + 1,
        };
        if matches!(&self.place, Place::Making { page, .. } if page.entry_bytes() >= least)
            && !self.iter.key().is_empty()
        {
            self.finish(&KeyBuf::from(self.iter.key()));
        }
    }
}
