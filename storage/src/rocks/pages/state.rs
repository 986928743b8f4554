//! The pages of one keyspace, and the memory that they may take.

use super::page::Page;
use crate::changes::Changes;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A page gives way once this many times the number of all pages has been asked for since its last use.
/// Scans in turns over more than there is room for find the same part of it each time.
const UNUSED_ROUNDS: u64 = 4;

/// The memory that all pages share.
pub(super) struct PageBudget {
    pub(super) bytes_max: usize,
    pub(super) taken: AtomicUsize,
}

/// The pages, and what is known of the writes.
pub(super) struct State {
    pub(super) changes: Changes,
    /// By their first key. They do not overlap.
    pub(super) pages: BTreeMap<Box<[u8]>, CachedPage>,
    pub(super) room: Arc<PageBudget>,
    /// Counts the questions for pages.
    pub(super) clock: u64,
}

/// A page that readers find.
pub(super) struct CachedPage {
    pub(super) page: Arc<Page>,
    /// All writes up to this number are in it.
    pub(super) seen: u64,
    /// The clock at its last use.
    pub(super) used: u64,
}

impl State {
    fn remove(&mut self, start: &[u8]) {
        if let Some(kept) = self.pages.remove(start) {
            self.room.taken.fetch_sub(kept.page.bytes(), Ordering::Relaxed);
        }
    }

    /// Removes the page with this key in it.
    pub(super) fn remove_at(&mut self, key: &[u8]) {
        let found = self.pages.range::<[u8], _>((Unbounded, Included(key))).next_back();
        let covering =
            found.filter(|(_, kept)| kept.page.covers(key)).map(|(start, _)| start.clone());
        if let Some(start) = covering {
            self.remove(&start);
        }
    }

    /// Removes the pages that overlap `[lower, upper)`.
    pub(super) fn remove_between(&mut self, lower: &[u8], upper: &[u8]) {
        if upper <= lower {
            return;
        }

        // This page may begin before `lower` and still reach into the stretch.
        self.remove_at(lower);
        let inside = self.pages.range::<[u8], _>((Included(lower), Excluded(upper)));
        let inside: Vec<Box<[u8]>> = inside.map(|(start, _)| start.clone()).collect();
        for start in inside {
            self.remove(&start);
        }
    }

    /// True when so many bytes fit, after removing pages that have not been used for long.
    pub(super) fn make_room(&mut self, bytes: usize) -> bool {
        if self.has_room(bytes) {
            return true;
        }
        let limit = UNUSED_ROUNDS * self.pages.len() as u64;
        let oldest = self.clock.saturating_sub(limit);
        let unused = self.pages.iter().filter(|(_, kept)| kept.used < oldest);
        let unused: Vec<Box<[u8]>> = unused.map(|(start, _)| start.clone()).collect();
        for start in unused {
            self.remove(&start);
        }
        self.has_room(bytes)
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.room.taken.load(Ordering::Relaxed) + bytes <= self.room.bytes_max
    }
}
