//! A cache whose entries stand for stretches of keys: pages, hot spans and column blocks.

use super::partition::{Content, State, side};
use super::{Caches, Tick};
use crate::Keyspace;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

/// An entry gives way once this many times the number of all entries has been asked for since its last use. So scans in
/// turns over more than fits find the same part of it each time.
const UNUSED_ROUNDS: u64 = 4;

/// What an entry takes besides its value and its bounds.
const ENTRY_BYTES: usize = 192;

pub(crate) struct SpanEntry<T> {
    pub(crate) end: Box<[u8]>,
    pub(crate) value: T,
    pub(crate) valid_from: Tick,
    /// The number of the search that has found it last.
    used: u64,
    bytes: usize,
}

/// The entries of one partition and keyspace, by their first keys. They do not overlap.
pub(crate) type SpanEntries<T> = BTreeMap<Box<[u8]>, SpanEntry<T>>;

/// Where a new entry comes from.
#[derive(Clone, Copy)]
pub(crate) enum Origin {
    /// A reader that began at this tick.
    Reader(Tick),
    /// A write, into a stretch that it has found empty after its beginning.
    Write { begun: Tick, ended: Tick },
}

/// The budget of such a cache. Its entries lie in the partitions.
pub(crate) struct SpanCache<T> {
    bytes_max: usize,
    content: Content,
    entries: fn(&mut State) -> &mut [SpanEntries<T>],
    bytes: AtomicUsize,
    count: AtomicUsize,
    searches: AtomicU64,
    /// After so many searches, unused entries are looked for again.
    next_sweep: AtomicU64,
}

impl<T> SpanCache<T> {
    pub(super) fn new(
        bytes_max: usize,
        content: Content,
        entries: fn(&mut State) -> &mut [SpanEntries<T>],
    ) -> Self {
        let (bytes, count, searches, next_sweep) = Default::default();
        SpanCache { bytes_max, content, entries, bytes, count, searches, next_sweep }
    }

    /// The number of entries, and their bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        (self.count.load(Relaxed), self.bytes.load(Relaxed))
    }

    /// Looks at the entries around a key.
    pub(crate) fn look<R>(
        &self,
        caches: &Caches,
        keyspace: Keyspace,
        key: &[u8],
        look: impl FnOnce(&mut SpanEntries<T>) -> Option<R>,
    ) -> Option<R> {
        let mut state = caches.holding(self.content, keyspace, key)?.state.lock();
        look(&mut (self.entries)(&mut state)[side(keyspace)])
    }

    /// Looks at the entry that covers a key, and at its start.
    pub(crate) fn find<R>(
        &self,
        caches: &Caches,
        keyspace: Keyspace,
        key: &[u8],
        look: impl FnOnce(&[u8], &SpanEntry<T>) -> Option<R>,
    ) -> Option<R> {
        self.look(caches, keyspace, key, |entries| {
            let before = entries.range_mut::<[u8], _>((Unbounded, Included(key))).next_back();
            let (start, entry) = before.filter(|(_, entry)| key < &entry.end[..])?;
            self.note_use(entry);
            look(start, entry)
        })
    }

    /// The start of the first entry behind a key, as far as that matters for its table.
    pub(crate) fn next_start(
        &self,
        caches: &Caches,
        keyspace: Keyspace,
        key: &[u8],
    ) -> Option<Vec<u8>> {
        self.look(caches, keyspace, key, |entries| {
            Some(entries.range::<[u8], _>((Excluded(key), Unbounded)).next()?.0.to_vec())
        })
    }

    /// Rule 2: adds an entry of so many bytes in place of those that it overlaps. The caller has made room.
    pub(crate) fn keep(
        &self,
        caches: &Caches,
        keyspace: Keyspace,
        (start, end): (&[u8], &[u8]),
        origin: Origin,
        value: T,
        bytes: usize,
    ) {
        let Some(partition) = caches.covering(keyspace, start, end) else { return };
        let (begun, own, valid_from) = match origin {
            Origin::Reader(begun) => (begun, None, begun),
            Origin::Write { begun, ended } => (begun, Some(begun), ended),
        };
        let state = &mut *partition.state.lock();
        if !state.changes.is_unchanged(begun, own, keyspace, (start, end))
            || matches!(self.content, Content::Blocks)
                && !state.changes.has_no_new_intent(begun, start, end)
        {
            return;
        }

        partition.note_held(self.content);
        base::memory::uncharged(|| {
            self.remove(state, keyspace, start, Excluded(end));
            let entries = &mut (self.entries)(state)[side(keyspace)];
            self.insert(entries, (start, end), (value, valid_from), bytes);
        });
    }

    /// Adds an entry that overlaps none.
    pub(super) fn insert(
        &self,
        entries: &mut SpanEntries<T>,
        (start, end): (&[u8], &[u8]),
        (value, valid_from): (T, Tick),
        bytes: usize,
    ) {
        let (bytes, used) = (charged(start, end, bytes), self.searches.load(Relaxed));
        self.bytes.fetch_add(bytes, Relaxed);
        self.count.fetch_add(1, Relaxed);
        entries.insert(start.into(), SpanEntry { end: end.into(), value, valid_from, used, bytes });
    }

    pub(super) fn take(&self, entries: &mut SpanEntries<T>, start: &[u8]) -> Option<SpanEntry<T>> {
        entries.remove(start).inspect(|entry| self.release(entry))
    }

    /// A value has changed its size. False if it has grown, and the cache is more than full.
    pub(super) fn resize(&self, start: &[u8], entry: &mut SpanEntry<T>, bytes: usize) -> bool {
        let new = charged(start, &entry.end, bytes);
        let old = std::mem::replace(&mut entry.bytes, new);
        if new <= old {
            self.bytes.fetch_sub(old - new, Relaxed);
            return true;
        }
        self.bytes.fetch_add(new - old, Relaxed) <= self.bytes_max + self.bytes_max / 8
    }

    pub(super) fn note_use(&self, entry: &mut SpanEntry<T>) {
        entry.used = self.searches.fetch_add(1, Relaxed);
    }

    /// Gives up the entries that overlap `[lower, upper)`.
    pub(crate) fn discard(&self, caches: &Caches, keyspace: Keyspace, lower: &[u8], upper: &[u8]) {
        if let Some(partition) = caches.holding(self.content, keyspace, lower) {
            self.remove(&mut partition.state.lock(), keyspace, lower, Excluded(upper));
        }
    }

    /// True if an entry has a part of `[first, last]`.
    pub(super) fn any_between(
        &self,
        state: &mut State,
        keyspace: Keyspace,
        first: &[u8],
        last: &[u8],
    ) -> bool {
        let Some(entries) = (self.entries)(state).get(side(keyspace)) else { return false };
        let found = entries.range::<[u8], _>((Unbounded, Included(last))).next_back();
        found.is_some_and(|(_, entry)| first < &entry.end[..])
    }

    /// Rule 1: removes the entries that overlap a stretch.
    pub(super) fn remove(
        &self,
        state: &mut State,
        keyspace: Keyspace,
        lower: &[u8],
        upper: std::ops::Bound<&[u8]>,
    ) {
        let Some(entries) = (self.entries)(state).get_mut(side(keyspace)) else { return };
        while let Some((start, entry)) = entries.range::<[u8], _>((Unbounded, upper)).next_back()
            && lower < &entry.end[..]
        {
            self.release(entry);
            entries.remove(&start.clone());
        }
    }

    /// True if another entry may come. It counts as a search that has found nothing.
    pub(crate) fn make_room(&self, caches: &Caches) -> bool {
        let (now, count) = (self.searches.fetch_add(1, Relaxed), self.count.load(Relaxed) as u64);
        if count > 0
            && self.bytes.load(Relaxed) >= self.bytes_max
            && now >= self.next_sweep.load(Relaxed)
        {
            self.next_sweep.store(now + count / 4, Relaxed);
            let oldest = now.saturating_sub(UNUSED_ROUNDS * count);

            for partition in &caches.partitions {
                for entries in (self.entries)(&mut partition.state.lock()) {
                    entries
                        .values()
                        .filter(|entry| entry.used < oldest)
                        .for_each(|entry| self.release(entry));
                    base::memory::uncharged(|| entries.retain(|_, entry| entry.used >= oldest));
                }
            }
        }
        self.bytes.load(Relaxed) < self.bytes_max
    }

    /// Gives up the entries of a partition.
    pub(super) fn clear(&self, state: &mut State) {
        for entries in (self.entries)(state) {
            std::mem::take(entries).values().for_each(|entry| self.release(entry));
        }
    }

    fn release(&self, entry: &SpanEntry<T>) {
        self.bytes.fetch_sub(entry.bytes, Relaxed);
        self.count.fetch_sub(1, Relaxed);
    }
}

fn charged(start: &[u8], end: &[u8], bytes: usize) -> usize {
    bytes + start.len() + end.len() + ENTRY_BYTES
}
