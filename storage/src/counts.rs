//! Counts what reads of versions and intents ask of the engine.

use base::Striped;
use std::sync::atomic::{AtomicU64, Ordering};

/// Totals since the store was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadCounts {
    pub snapshots: u64,
    /// New ones: those from the pool do not count.
    pub iterators: u64,
    /// Searches by key, with an iterator or without.
    pub seeks: u64,
    pub row_cache_hits: u64,
    pub page_hits: u64,
}

#[derive(Clone, Copy)]
pub(crate) enum Event {
    Snapshot,
    Iterator,
    Seek,
    RowCacheHit,
    PageHit,
}

#[derive(Default)]
pub(crate) struct Counters(Striped<[AtomicU64; 5]>);

impl Counters {
    pub(crate) fn count(&self, event: Event) {
        self.0.local()[event as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn read(&self) -> ReadCounts {
        let sum = |event: Event| {
            self.0.iter().map(|stripe| stripe[event as usize].load(Ordering::Relaxed)).sum()
        };
        ReadCounts {
            snapshots: sum(Event::Snapshot),
            iterators: sum(Event::Iterator),
            seeks: sum(Event::Seek),
            row_cache_hits: sum(Event::RowCacheHit),
            page_hits: sum(Event::PageHit),
        }
    }
}
