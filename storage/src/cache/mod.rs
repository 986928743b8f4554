//! The caches of a store, and their one invalidation (`docs/design/storage.md#caches`).
//!
//! **What a reader finds here was in the store all the time from the reader's beginning until now.** A logical clock ticks
//! when a write has become visible, and a [`crate::Snapshot`] notes it first.
//!
//! 1. Before a write reaches the store, it logs its keys and takes their entries out of use ([`writing`]).
//! 2. A reader adds an entry only if the log has no write to it that had not ended when the reader began ([`changes`]).
//! 3. A reader uses only entries that were valid when it began ([`Tick::is_valid_for`]).
//!
//! The caches are [`rows`], [`pages`], [`hot_spans`], [`crate::blocks`] and [`crate::dead_spans`].

pub(crate) mod changes;
pub(crate) mod hot_spans;
pub(crate) mod pages;
pub(crate) mod partition;
pub(crate) mod rows;
pub(crate) mod spans;
pub(crate) mod writing;

use crate::counts::Counters;
use crate::dead_spans::Limits;
use crate::holes::Holes;
use crate::intent_buffer::{self, IntentBuffer};
use crate::{EngineOptions, Keyspace};
use base::ColumnBlock;
use base::Timestamp;
use base::zoo::Bug;
use hot_spans::Candidates;
use pages::Page;
use partition::{Content, PARTITIONS, Partition};
use rows::RowCache;
use spans::SpanCache;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A scan copies entries once it has read one for so many bytes of a page: short scans are not worth it.
const PAGE_BYTES_PER_STEP: usize = 2 << 10;

/// A reading of the logical clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tick(pub(crate) u64);

impl Tick {
    /// The end of a write that is still under way.
    pub(crate) const OPEN: Tick = Tick(u64::MAX);

    /// Rule 3, for an entry that is valid from this tick on.
    pub(crate) fn is_valid_for(self, begun: Tick) -> bool {
        self <= begun || Bug::YoungEntryRead.is_planted()
    }
}

/// All caches of a store.
pub(crate) struct Caches {
    clock: AtomicU64,
    partitions: Box<[Partition]>,
    pub(crate) rows: RowCache,
    pub(crate) pages: SpanCache<Arc<Page>>,
    /// Each with the timestamp from which on it shows its rows.
    pub(crate) blocks: SpanCache<(Arc<dyn ColumnBlock>, Timestamp)>,
    pub(crate) hot_spans: SpanCache<hot_spans::Kept>,
    pub(crate) candidates: Candidates,
    /// A scan that wastes so many steps is a candidate.
    pub(crate) hot_span_steps: u64,
    page_bytes: usize,
    /// A scan makes pages after so many steps.
    page_steps: usize,
    pub(crate) dead_span_limits: Limits,
    pub(crate) counters: Counters,
    /// These two are no caches, but every reader asks them too.
    pub(crate) holes: Holes,
    pub(crate) intents: IntentBuffer,
}

impl Caches {
    pub(crate) fn on_disk(options: &EngineOptions) -> Caches {
        Caches::new(options, Limits::ON_DISK)
    }

    /// So small that the few rows of a simulation make pages, and push each other out.
    pub(crate) fn simulated() -> Caches {
        let options = EngineOptions {
            scan_page_bytes: 1 << 10,
            row_cache_bytes: 256 << 10,
            ..EngineOptions::default()
        };
        let intents = IntentBuffer::new(intent_buffer::Limits::SIMULATED);
        Caches {
            page_steps: 8,
            hot_span_steps: 4,
            intents,
            ..Caches::new(&options, Limits::SIMULATED)
        }
    }

    fn new(options: &EngineOptions, limits: Limits) -> Caches {
        let (block_bytes, hot_bytes) = (options.scan_cache_bytes / 3, options.scan_cache_bytes / 8);

        Caches {
            clock: AtomicU64::new(0),
            partitions: (0..PARTITIONS).map(|_| Partition::new(limits)).collect(),
            rows: RowCache::new(options.row_cache_bytes),
            pages: SpanCache::new(
                options.scan_cache_bytes - block_bytes - hot_bytes,
                Content::Pages,
                |state| &mut state.pages,
            ),
            blocks: SpanCache::new(block_bytes, Content::Blocks, |state| &mut state.blocks),
            hot_spans: SpanCache::new(hot_bytes, Content::HotSpans, |state| &mut state.hot_spans),
            candidates: Candidates::new(),
            hot_span_steps: 32,
            page_bytes: options.scan_page_bytes,
            page_steps: options.scan_page_bytes / PAGE_BYTES_PER_STEP,
            dead_span_limits: limits,
            counters: Counters::default(),
            holes: Holes::default(),
            intents: IntentBuffer::new(intent_buffer::Limits::on_disk(options)),
        }
    }

    /// What they take in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.rows.bytes() + self.pages.size().1 + self.blocks.size().1 + self.hot_spans.size().1
    }

    /// All writes that have ended up to this tick are visible.
    pub(crate) fn now(&self) -> Tick {
        Tick(self.clock.load(Ordering::SeqCst))
    }

    fn tick(&self) -> Tick {
        Tick(self.clock.fetch_add(1, Ordering::SeqCst) + 1)
    }

    /// The partition of a stored key, if that may have such entries.
    pub(crate) fn holding(
        &self,
        content: Content,
        keyspace: Keyspace,
        key: &[u8],
    ) -> Option<&Partition> {
        Some(&self.partitions[partition::of_key(keyspace, key)?])
            .filter(|partition| partition.may_hold(content))
    }

    /// The partition of all keys in `[lower, upper)`. `None`: nothing can be cached of this stretch.
    pub(crate) fn covering(
        &self,
        keyspace: Keyspace,
        lower: &[u8],
        upper: &[u8],
    ) -> Option<&Partition> {
        Some(&self.partitions[partition::of_span(keyspace, lower, upper)?])
    }
}

impl base::memory::Reclaim for Caches {
    fn reclaim(&self) {
        self.rows.clear();
        for mut state in self.partitions.iter().filter_map(|partition| partition.state.try_lock()) {
            self.pages.clear(&mut state);
            self.blocks.clear(&mut state);
            self.hot_spans.clear(&mut state);
        }
    }
}

#[cfg(test)]
mod tests;
