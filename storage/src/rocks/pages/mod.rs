//! Pages: copies of stretches of [`Keyspace::Data`] and [`Keyspace::Locks`] in memory, for scans.
//!
//! RocksDB merges its levels entry by entry, which takes most of a large scan's time. A scan that
//! reads many entries in a row copies them into pages on its way, and later scans read the pages:
//!
//! ```text
//!   keys        a ·········· f ·········· m ·········· t ·········
//!   a scan      │ RocksDB    │ page 1     │ page 2     │ RocksDB, making page 3
//! ```
//!
//! **The invariant: a page holds exactly what the scan's snapshot holds between its two keys.**
//! Writes are numbered when they begin ([`Pages::begin`]). Three rules keep the invariant:
//!
//! 1. A write removes the pages of its keys before it reaches RocksDB.
//! 2. A snapshot knows up to which number all writes had ended before it was taken ([`Pages::seen`]).
//!    A page is only kept if no write behind that number has touched its stretch.
//! 3. A snapshot only reads pages whose own snapshot had not seen more than itself.
//!
//! So from the moment that a page shows up to the moment at which it is found, no write has touched
//! its stretch, and every snapshot between the two shows the same there.
//!
//! A load leaves pages, too ([`loaded`]): it writes many entries in a row where there were none.

mod heads;
mod loaded;
mod page;
mod reader;
mod state;
mod writing;

use crate::changes::Changes;
use crate::{Keyspace, WriteBatch};
pub(crate) use page::Page;
use parking_lot::Mutex;
pub(crate) use reader::PageReader;
pub(super) use reader::Purpose;
use state::{CachedPage, PageBudget, State};
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
pub(super) use writing::Writing;

/// Changes that are remembered. A page whose snapshot is older than the oldest one is not kept.
const CHANGES_MAX: usize = 4_096;

/// All pages of a store.
#[derive(Clone)]
pub(super) struct AllPages {
    pub(super) data: Arc<Pages>,
    pub(super) locks: Arc<Pages>,
}

impl AllPages {
    /// They take up to `bytes_max` bytes together.
    pub(super) fn new(bytes_max: usize, page_bytes: usize) -> AllPages {
        let room = Arc::new(PageBudget { bytes_max, taken: AtomicUsize::new(0) });
        let of = |keyspace| Pages::new(keyspace, room.clone(), page_bytes);
        AllPages { data: of(Keyspace::Data), locks: of(Keyspace::Locks) }
    }

    /// Announces a write, before it reaches the store.
    pub(super) fn begin<'a>(&'a self, batch: &'a WriteBatch) -> [Option<Writing<'a>>; 2] {
        [self.data.begin(batch), self.locks.begin(batch)]
    }
}

/// The pages of one keyspace.
pub(crate) struct Pages {
    keyspace: Keyspace,
    /// Bytes of one page.
    page_bytes: usize,
    /// All writes up to this number have ended.
    ended: AtomicU64,
    /// True while there are no pages: most reads of single keys need not ask then.
    is_empty: AtomicBool,
    state: Mutex<State>,
}

impl Pages {
    fn new(keyspace: Keyspace, room: Arc<PageBudget>, page_bytes: usize) -> Arc<Pages> {
        let (ended, is_empty) = (AtomicU64::new(0), AtomicBool::new(true));
        let (changes, pages) = (Changes::new(CHANGES_MAX), BTreeMap::new());
        let state = Mutex::new(State { changes, pages, room, clock: 0 });
        Arc::new(Pages { keyspace, page_bytes, ended, is_empty, state })
    }

    /// The number up to which all writes have ended. Ask before taking a snapshot.
    pub(super) fn seen(&self) -> u64 {
        self.ended.load(Ordering::Acquire)
    }

    /// The page with this key in it, if a snapshot that has `seen` so much may read it.
    fn find(&self, key: &[u8], seen: u64) -> Option<Arc<Page>> {
        if self.is_empty.load(Ordering::Relaxed) {
            return None;
        }
        let mut state = self.state.lock();
        state.clock += 1;
        let clock = state.clock;

        // Pages do not overlap, so only the last one that begins at or before the key can hold it.
        let (_, kept) = state.pages.range_mut::<[u8], _>((Unbounded, Included(key))).next_back()?;

        // A page of a newer snapshot may hold writes that this reader must not see.
        if !kept.page.covers(key) || kept.seen > seen {
            return None;
        }
        kept.used = clock;
        Some(kept.page.clone())
    }

    /// The page without entries that ends at this key, if a snapshot that has `seen` so much may read it.
    fn gap_before(&self, key: &[u8], seen: u64) -> Option<Arc<Page>> {
        let state = self.state.lock();
        let (_, kept) = state.pages.range::<[u8], _>((Unbounded, Excluded(key))).next_back()?;
        let is_gap = kept.page.len() == 0 && kept.page.end() == key && kept.seen <= seen;
        is_gap.then(|| kept.page.clone())
    }

    /// Where the first page behind a key begins; empty if there is none.
    fn next_start(&self, key: &[u8]) -> Vec<u8> {
        let state = self.state.lock();
        let next = state.pages.range::<[u8], _>((Excluded(key), Unbounded)).next();
        next.map(|(start, _)| start.to_vec()).unwrap_or_default()
    }

    /// Keeps a page that was made from a snapshot, unless a write has touched its stretch since or
    /// there is no room.
    fn keep(&self, page: Page, seen: u64) {
        self.keep_unless(page, seen, |changes, start, end| {
            changes.any_behind(seen, None, start, end)
        });
    }

    /// Keeps a page that holds all writes up to `seen` unless it is outdated, or there is no room: then the answer
    /// is false.
    fn keep_unless(
        &self,
        page: Page,
        seen: u64,
        is_outdated: impl FnOnce(&Changes, &[u8], &[u8]) -> bool,
    ) -> bool {
        let mut state = self.state.lock();
        let (start, end) = (page.start(), page.end());

        // The page lacks a write that came after its snapshot, and would hide it from later readers.
        if is_outdated(&state.changes, start, end) {
            return true;
        }

        // Another scan may have made pages of the same stretch in the meantime.
        state.remove_between(start, end);
        let bytes = page.bytes();
        if !state.make_room(bytes) {
            return false;
        }
        state.room.taken.fetch_add(bytes, Ordering::Relaxed);
        let used = state.clock;
        state.pages.insert(start.into(), CachedPage { page: Arc::new(page), seen, used });
        self.is_empty.store(false, Ordering::Relaxed);
        true
    }
}

#[cfg(test)]
mod tests;
