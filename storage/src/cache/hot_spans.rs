//! Hot spans: the live rows of short spans with long histories, which writes update (`docs/design/storage.md#hot-spans`).
//!
//! **A hot span has exactly the rows of its keys for a reader at or above its `since`.** A version is applied only if the span
//! knows all that could hide it; any other write drops the span.

use super::partition::State;
use super::spans::Origin;
use super::{Caches, Tick};
use crate::mvcc::{RawVersion, split_version_key};
use crate::{BatchOp, KeyBuf, Keyspace, Snapshot};
use base::Timestamp;
use base::zoo::Bug;
use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Most bytes of a span, and what each is charged.
const SPAN_BYTES: usize = 64 << 10;
/// What a row takes besides its key and value.
const ROW_BYTES: usize = 96;
/// Beyond so many, the older half is forgotten.
const TOMBSTONES_MAX: usize = 32;
const CANDIDATES: usize = 1_024;

#[derive(Clone)]
struct HotRow {
    /// The key, then the value.
    bytes: Arc<[u8]>,
    key_len: usize,
    /// Zero stands for any up to the span's floor.
    ts: Timestamp,
    is_live: bool,
}

impl HotRow {
    fn new(key: &[u8], value: Option<&[u8]>, ts: Timestamp) -> HotRow {
        let bytes = base::memory::uncharged(|| [key, value.unwrap_or_default()].concat().into());
        HotRow { bytes, key_len: key.len(), ts, is_live: value.is_some() }
    }

    fn key(&self) -> &[u8] {
        &self.bytes[..self.key_len]
    }

    fn size(&self) -> usize {
        self.bytes.len() + ROW_BYTES
    }
}

#[derive(Clone, Default)]
pub(crate) struct HotSpan {
    /// In key order, with the tombstones above `floor`.
    rows: Vec<HotRow>,
    bytes: usize,
    /// No version whose timestamp it lacks lies above this.
    floor: Timestamp,
    since: Timestamp,
    /// The write that has changed it last.
    write: Tick,
}

impl HotSpan {
    /// The keys and values in `[lower, upper)`.
    pub(crate) fn rows(
        &self,
        lower: &[u8],
        upper: &[u8],
    ) -> impl Iterator<Item = (&[u8], &[u8])> + use<'_> {
        let place = |bound: &[u8]| self.rows.partition_point(|row| row.key() < bound);
        let rows = self.rows[place(lower)..place(upper)].iter().filter(|row| row.is_live);
        rows.map(|row| row.bytes.split_at(row.key_len))
    }

    /// Adds the next row of a scan. False if there is no room.
    pub(crate) fn push(&mut self, key: &[u8], value: &[u8]) -> bool {
        self.bytes += key.len() + value.len() + ROW_BYTES;

        // Writes need room too.
        let fits = self.bytes <= SPAN_BYTES / 4 * 3;
        if fits {
            base::memory::uncharged(|| {
                self.rows.push(HotRow::new(key, Some(value), Timestamp::ZERO))
            });
        }
        fits
    }

    pub(crate) fn last_key(&self) -> Option<&[u8]> {
        self.rows.last().map(HotRow::key)
    }

    /// Takes a stored version. `None` if the span has to go.
    fn apply(&mut self, entry: &[u8], stored: &[u8]) -> Option<()> {
        let (key, ts) = split_version_key(entry).ok()?;
        let is_known = ts > self.floor || Bug::HotSpanIgnoresFloor.is_planted();
        (is_known && stored.len() < SPAN_BYTES).then_some(())?;
        let row = HotRow::new(key, RawVersion::parse(stored).ok()?.value, ts);
        let (size, is_live) = (row.size(), row.is_live);

        match self.rows.binary_search_by(|own| own.key().cmp(key)) {
            Ok(place)
                if self.rows[place].ts > ts && !Bug::HotSpanTakesOlderVersion.is_planted() =>
            {
                return Some(());
            }
            Ok(place) => self.bytes -= std::mem::replace(&mut self.rows[place], row).size(),
            Err(place) => self.rows.insert(place, row),
        }
        (self.bytes, self.since) = (self.bytes + size, self.since.max(ts));
        if !is_live {
            self.trim_tombstones();
        }
        (self.bytes <= SPAN_BYTES).then_some(())
    }

    fn trim_tombstones(&mut self) {
        let times = self.rows.iter().filter(|row| !row.is_live).map(|row| row.ts);
        if times.clone().count() > TOMBSTONES_MAX {
            let mut times: Vec<Timestamp> = times.collect();
            self.floor = *times.select_nth_unstable(TOMBSTONES_MAX / 2).1;
            self.rows.retain(|row| row.is_live || row.ts > self.floor);
            self.bytes = self.rows.iter().map(HotRow::size).sum();
        }
    }
}

/// Hashes of the keys at which wasteful scans have begun. Only a scan that comes again makes a span.
pub(crate) struct Candidates(Box<[AtomicU64]>);

impl Candidates {
    pub(super) fn new() -> Candidates {
        Candidates((0..CANDIDATES).map(|_| AtomicU64::new(0)).collect())
    }

    fn slot(&self, start: &[u8]) -> (&AtomicU64, u64) {
        let hash = FxBuildHasher.hash_one(start);
        (&self.0[(hash >> 8) as usize % CANDIDATES], hash)
    }

    pub(crate) fn add(&self, start: &[u8]) {
        let (slot, hash) = self.slot(start);
        slot.store(hash, Relaxed);
    }

    pub(crate) fn take(&self, start: &[u8]) -> bool {
        let (slot, hash) = self.slot(start);
        slot.load(Relaxed) == hash && slot.swap(0, Relaxed) == hash
    }
}

/// What a scan finds at its first key.
pub(crate) enum Lookup {
    /// With its end.
    Found(Arc<HotSpan>, KeyBuf),
    /// There is a span, but not for this reader.
    TooNew,
    Missing,
}

/// Rule 3.
pub(crate) fn find(snapshot: &Snapshot, key: &[u8], at: Timestamp) -> Lookup {
    let caches = &snapshot.caches;
    let found = caches.hot_spans.find(caches, Keyspace::Data, key, |_, entry| {
        let is_visible = entry.value.since <= at || Bug::HotSpanTooYoung.is_planted();
        Some(match entry.valid_from.is_valid_for(snapshot.begun) && is_visible {
            true => Lookup::Found(entry.value.clone(), KeyBuf::from(&*entry.end)),
            false => Lookup::TooNew,
        })
    });
    found.unwrap_or(Lookup::Missing)
}

/// Rule 2, for all rows between the bounds. The scan must have met no version above its timestamp.
pub(crate) fn keep(snapshot: &Snapshot, bounds: (&[u8], &[u8]), at: Timestamp, span: HotSpan) {
    let caches = &snapshot.caches;
    if caches.hot_spans.make_room(caches) {
        let (span, origin) =
            (Arc::new(HotSpan { floor: at, since: at, ..span }), Origin::Reader(snapshot.begun));
        caches.hot_spans.keep(caches, Keyspace::Data, bounds, origin, span, SPAN_BYTES);
    }
}

/// Rule 1: updates the span of a version, and takes it out of use until [`end_write`].
pub(super) fn begin_write(caches: &Caches, state: &mut State, write: Tick, op: BatchOp<'_>) {
    let (BatchOp::Put(key, _) | BatchOp::Delete(key)) = op else { return };
    let before = state.hot_spans[0].range_mut::<[u8], _>((Unbounded, Included(key))).next_back();
    let Some((start, entry)) =
        before.filter(|(_, entry)| key < &entry.end[..] && !Bug::HotSpanMissesWrite.is_planted())
    else {
        return;
    };

    // One write at a time can hold it back.
    let is_pending = entry.valid_from == Tick::OPEN;
    let span = Arc::make_mut(&mut entry.value);
    match op {
        BatchOp::Put(_, stored)
            if (!is_pending || span.write == write) && span.apply(key, stored).is_some() =>
        {
            (entry.valid_from, span.write) = (Tick::OPEN, write);
            state.pending_spans.extend((!is_pending).then(|| (write, KeyBuf::from(&**start))));
        }
        _ => caches.hot_spans.remove(state, Keyspace::Data, key, Included(key)),
    }
}

/// Puts the spans of a write to use from its end on. `None`: it has failed.
pub(super) fn end_write(caches: &Caches, state: &mut State, write: Tick, ended: Option<Tick>) {
    while let Some(place) = state.pending_spans.iter().position(|(own, _)| *own == write) {
        let (_, start) = state.pending_spans.swap_remove(place);
        let entry =
            state.hot_spans[0].get_mut(&start[..]).filter(|entry| entry.value.write == write);
        match (entry, ended) {
            (Some(entry), Some(ended)) => entry.valid_from = ended,
            (Some(_), None) => {
                caches.hot_spans.remove(state, Keyspace::Data, &start, Included(&start[..]))
            }
            (None, _) => {}
        }
    }
}
