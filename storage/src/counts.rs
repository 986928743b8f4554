//! Counts what reads of versions and intents ask of the engine, and the keys that it writes.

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
    KeyWritten,
}

#[derive(Default)]
pub(crate) struct Counters(Striped<[AtomicU64; 6]>);

impl Counters {
    pub(crate) fn count(&self, event: Event) {
        self.add(event, 1);
    }

    pub(crate) fn add(&self, event: Event, times: usize) {
        self.0.local()[event as usize].fetch_add(times as u64, Ordering::Relaxed);
    }

    pub(crate) fn sum(&self, event: Event) -> u64 {
        self.0.iter().map(|stripe| stripe[event as usize].load(Ordering::Relaxed)).sum()
    }

    pub(crate) fn read(&self) -> ReadCounts {
        ReadCounts {
            snapshots: self.sum(Event::Snapshot),
            iterators: self.sum(Event::Iterator),
            seeks: self.sum(Event::Seek),
            row_cache_hits: self.sum(Event::RowCacheHit),
            page_hits: self.sum(Event::PageHit),
        }
    }
}
