//! The rows of one hot span.
//!
//! 1. **Every key that has a version above the floor, or whose newest version is a row, is listed.** So a key that is not
//!    listed has no row for a reader at or above the floor, if its snapshot contains the writes up to `needs`.
//! 2. **No version of a listed key lies above the timestamp of its entry, and a copy is that of the newest version.** A reader
//!    takes it only if it is at or above that timestamp, and its snapshot contains the write. Otherwise it asks the store.

use crate::cache::Tick;
use base::Timestamp;
use base::zoo::Bug;
use std::sync::Arc;

/// A larger span is halved.
pub(super) const SPAN_BYTES: usize = 64 << 10;
/// Scans and merges fill one up to here, which leaves room for writes.
pub(crate) const FILLED_BYTES: usize = SPAN_BYTES / 4 * 3;
/// A longer value stays in the store.
const VALUE_BYTES_MAX: usize = SPAN_BYTES / 4;
/// What an entry takes besides its key and value.
const ROW_BYTES: usize = 96;
/// A span keeps so many tombstones, and one more for every eighth row. Beyond that, the older half is forgotten.
const TOMBSTONES_MIN: usize = 32;

/// What a span knows of a key's newest version.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Known {
    Row,
    Deleted,
    /// Only the store can tell.
    Nothing,
}

#[derive(Clone)]
pub(crate) struct HotRow {
    /// The key, then the value.
    bytes: Arc<[u8]>,
    key_len: usize,
    known: Known,
    ts: Timestamp,
    /// The end of the write that has brought it; while that is pending, its beginning.
    written: Tick,
    is_pending: bool,
}

impl HotRow {
    /// The newest version of a key; without a value, a tombstone.
    pub(crate) fn new(key: &[u8], value: Option<&[u8]>, ts: Timestamp) -> HotRow {
        let (known, copy) = match value {
            None => (Known::Deleted, &[][..]),
            Some(value) if value.len() > VALUE_BYTES_MAX => (Known::Nothing, &[][..]),
            Some(value) => (Known::Row, value),
        };
        let bytes = base::memory::uncharged(|| [key, copy].concat().into());
        HotRow { bytes, key_len: key.len(), known, ts, written: Tick(0), is_pending: false }
    }

    pub(crate) fn key(&self) -> &[u8] {
        &self.bytes[..self.key_len]
    }

    pub(crate) fn value(&self) -> &[u8] {
        &self.bytes[self.key_len..]
    }

    pub(crate) fn size(&self) -> usize {
        self.bytes.len() + ROW_BYTES
    }

    /// Invariant 2, for a reader that began at a tick.
    #[inline]
    pub(crate) fn known_to(&self, at: Timestamp, begun: Tick) -> Known {
        let is_visible = self.ts <= at || Bug::HotSpanTooYoung.is_planted();
        match is_visible && !self.is_pending && self.written.is_valid_for(begun) {
            true => self.known,
            false => Known::Nothing,
        }
    }

    fn may_be_forgotten(&self) -> bool {
        self.known == Known::Deleted && !self.is_pending
    }
}

/// What a write has done to a span.
pub(super) enum Applied {
    Known,
    /// From now on readers have to ask the store for its key.
    InDoubt,
    /// The span is wrong.
    Lost,
}

#[derive(Clone)]
pub(crate) struct HotSpan {
    /// In key order.
    rows: Vec<HotRow>,
    pub(super) bytes: usize,
    floor: Timestamp,
    needs: Tick,
}

impl HotSpan {
    /// A span without keys, as a reader has found it.
    pub(super) fn new(at: Timestamp, begun: Tick) -> HotSpan {
        HotSpan { rows: Vec::new(), bytes: 0, floor: at, needs: begun }
    }

    /// Invariant 1.
    pub(super) fn serves(&self, at: Timestamp, begun: Tick) -> bool {
        (self.floor <= at || Bug::HotSpanTooYoung.is_planted()) && self.needs.is_valid_for(begun)
    }

    /// The entries in `[lower, upper)`.
    pub(crate) fn rows(&self, lower: &[u8], upper: &[u8]) -> &[HotRow] {
        let place = |bound: &[u8]| self.rows.partition_point(|row| row.key() < bound);
        &self.rows[place(lower)..place(upper)]
    }

    fn find(&self, key: &[u8]) -> Result<usize, usize> {
        self.rows.binary_search_by(|own| own.key().cmp(key))
    }

    /// Lists an entry in place of the one of its key.
    pub(super) fn set(&mut self, row: HotRow) {
        self.set_at(self.find(row.key()), row);
    }

    fn set_at(&mut self, place: Result<usize, usize>, row: HotRow) {
        self.bytes += row.size();
        match place {
            Ok(place) => self.bytes -= std::mem::replace(&mut self.rows[place], row).size(),
            Err(place) => self.rows.insert(place, row),
        }
    }

    /// A version of a key may have come or gone.
    pub(super) fn doubt(&mut self, key: &[u8], ts: Timestamp) {
        let place = self.find(key);
        let newest = place.map_or(self.floor, |place| self.rows[place].ts).max(ts);
        self.set_at(place, HotRow { known: Known::Nothing, ..HotRow::new(key, None, newest) });
    }

    /// Takes a version of a write that has begun. Versions may arrive out of order.
    pub(super) fn put(&mut self, row: HotRow, write: Tick) -> Applied {
        let place = self.find(row.key());
        match place.map(|place| &self.rows[place]) {
            Ok(old) if old.is_pending && old.written != write => return Applied::Lost,
            Ok(old) if old.ts > row.ts && !Bug::HotSpanTakesOlderVersion.is_planted() => {
                return Applied::Known;
            }
            // A tombstone that is not listed may hide it.
            Err(_) if row.ts < self.floor && !Bug::HotSpanIgnoresFloor.is_planted() => {
                self.doubt(row.key(), row.ts);
                return Applied::InDoubt;
            }
            _ => {}
        }
        self.set_at(place, HotRow { written: write, is_pending: true, ..row });
        Applied::Known
    }

    /// Garbage collection removes a version. That uncovers none: a tombstone goes after all that it hides.
    pub(super) fn remove(&mut self, key: &[u8], ts: Timestamp) -> Applied {
        let Ok(place) = self.find(key) else { return Applied::Known };
        let row = &self.rows[place];
        if row.ts > ts || row.known == Known::Nothing {
            return Applied::Known;
        }
        if !row.may_be_forgotten() {
            return Applied::Lost;
        }
        let row = self.rows.remove(place);
        self.forget(&row);
        Applied::Known
    }

    /// Readers that may not see a tombstone lose the span with it.
    fn forget(&mut self, tombstone: &HotRow) {
        self.bytes -= tombstone.size();
        self.floor = self.floor.max(tombstone.ts);
        self.needs = self.needs.max(tombstone.written);
    }

    /// A write has become visible.
    pub(super) fn settle(&mut self, write: Tick, ended: Tick) {
        let mut tombstones = 0;
        for row in &mut self.rows {
            if row.is_pending && row.written == write {
                (row.written, row.is_pending) = (ended, false);
            }
            tombstones += usize::from(row.may_be_forgotten());
        }

        let most = TOMBSTONES_MIN + (self.rows.len() - tombstones) / 8;
        if tombstones > most {
            let deleted = self.rows.iter().filter(|row| row.may_be_forgotten());
            let mut times: Vec<Timestamp> = deleted.map(|row| row.ts).collect();
            let last = *times.select_nth_unstable(tombstones - most / 2).1;

            let old = self.rows.extract_if(.., |row| row.may_be_forgotten() && row.ts <= last);
            for tombstone in old.collect::<Vec<_>>() {
                self.forget(&tombstone);
            }
            self.rows.shrink_to(2 * self.rows.len());
        }
    }

    /// Cuts off the second half, and answers its first key too. `None` for a single entry.
    pub(super) fn halve(&mut self) -> Option<(Box<[u8]>, HotSpan)> {
        let middle = Some(self.rows.len() / 2).filter(|middle| *middle > 0)?;
        let rows = self.rows.split_off(middle);
        let bytes = rows.iter().map(HotRow::size).sum();
        self.bytes -= bytes;
        Some((rows[0].key().into(), HotSpan { rows, bytes, ..*self }))
    }

    /// Takes over the keys that follow its own.
    pub(super) fn append(&mut self, next: &HotSpan) {
        self.rows.extend_from_slice(&next.rows);
        self.bytes += next.bytes;
        self.floor = self.floor.max(next.floor);
        self.needs = self.needs.max(next.needs);
    }
}
