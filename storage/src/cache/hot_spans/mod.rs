//! Hot spans: the live rows of keys with a long history, which writes keep up to date (`docs/design/storage.md#hot-spans`).
//!
//! A table of 1,000 sessions with random keys has had 60,000 others within the retention. A scan of the store passes all
//! of them. It copies the rows that it finds, into as many neighbouring spans as they need, and later scans read those:
//!
//! ```text
//!   store       ··r····r·······r··r······r···│···r·r·r·r·r·r·r·r│·····r·······r····
//!   hot spans   │r r r      │r r             │                  │r r              │
//! ```
//!
//! [`span`] has the invariants. This file finds the spans, and takes them through the rules of [`super`].

mod candidates;
mod span;

pub(crate) use candidates::{Candidate, Candidates};
pub(crate) use span::{FILLED_BYTES, HotRow, HotSpan, Known};

use super::changes::Effect;
use super::partition::{Content, State};
use super::spans::{SpanEntries, SpanEntry};
use super::{Caches, Tick};
use crate::mvcc::{RawVersion, split_version_key};
use crate::{BatchOp, KeyBuf, Keyspace, Snapshot};
use base::Timestamp;
use base::zoo::Bug;
use smallvec::SmallVec;
use span::{Applied, SPAN_BYTES};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

/// A span may have one key in doubt for so many steps that it saves.
const STEPS_PER_DOUBT: u64 = 64;

/// A span that nobody reads takes so many writes, or as many as it saves steps.
const UNREAD_WRITES_MIN: u64 = 1_024;

/// A write that makes a span larger is a load, and drops it.
const GROWN_BYTES_MAX: usize = 4 * SPAN_BYTES;

/// A span in the cache.
pub(crate) struct Kept {
    span: Arc<HotSpan>,
    /// The writes to it that have not ended. Meanwhile its bounds stay.
    writes: SmallVec<Tick, 2>,
    /// The steps that the scan which has made it has wasted.
    saved: u64,
    doubts: u64,
    unread_writes: u64,
}

impl Kept {
    fn is_worth_it(&self) -> bool {
        self.doubts * STEPS_PER_DOUBT <= self.saved
            && self.unread_writes <= self.saved.max(UNREAD_WRITES_MIN)
            && self.span.bytes <= GROWN_BYTES_MAX
    }

    /// False if the span has to go.
    fn apply(&mut self, entry: &[u8], stored: Option<&[u8]>, write: Tick) -> bool {
        let Ok((key, ts)) = split_version_key(entry) else { return false };
        let span = Arc::make_mut(&mut self.span);
        let applied = match stored.map(RawVersion::parse) {
            Some(Ok(version)) => span.put(HotRow::new(key, version.value, ts), write),
            Some(Err(_)) => Applied::Lost,
            None => span.remove(key, ts),
        };
        self.unread_writes += u64::from(stored.is_some());
        self.doubts += u64::from(matches!(applied, Applied::InDoubt));
        !matches!(applied, Applied::Lost) && self.is_worth_it()
    }
}

// Readers.

/// How a scan reads the next of its keys.
pub(crate) enum Leg {
    Hot(Arc<HotSpan>),
    /// They have a span, but not for this reader.
    TooNew,
    Free,
}

/// The leg with which a scan of `[lower, upper)` begins, and the border at which that ends. Rule 3.
pub(crate) fn next_leg(
    snapshot: &Snapshot,
    (lower, upper): (&[u8], &[u8]),
    reverse: bool,
    at: Timestamp,
) -> (Leg, KeyBuf) {
    let caches = &snapshot.caches;
    let found = caches.hot_spans.look(caches, Keyspace::Data, lower, |entries| {
        let before = if reverse { Excluded(upper) } else { Included(lower) };
        let nearest = entries.range_mut::<[u8], _>((Unbounded, before)).next_back();
        let Some((start, entry)) = nearest.filter(|(_, entry)| lower < &entry.end[..]) else {
            let next = entries.range::<[u8], _>((Excluded(lower), Excluded(upper))).next()?;
            return Some((Leg::Free, KeyBuf::from(&next.0[..])));
        };
        if reverse && &entry.end[..] < upper {
            return Some((Leg::Free, KeyBuf::from(&entry.end[..])));
        }

        let border = if reverse { lower.max(&start[..]) } else { upper.min(&entry.end[..]) };
        let border = KeyBuf::from(border);
        if !entry.value.span.serves(at, snapshot.begun) {
            return Some((Leg::TooNew, border));
        }
        caches.hot_spans.note_use(entry);
        entry.value.unread_writes = 0;
        Some((Leg::Hot(entry.value.span.clone()), border))
    });
    found.unwrap_or_else(|| (Leg::Free, KeyBuf::from(if reverse { lower } else { upper })))
}

/// Keeps the newest versions that a scan at the timestamp has found between two borders: all rows, and all tombstones above
/// that timestamp. Of two entries for a key, the later one counts. The caller has made room.
pub(crate) fn keep(
    snapshot: &Snapshot,
    (start, end): (&[u8], &[u8]),
    at: Timestamp,
    rows: Vec<HotRow>,
    saved: u64,
) {
    let caches = &snapshot.caches;
    let Some(partition) = caches.covering(Keyspace::Data, start, end) else { return };
    base::memory::uncharged(|| {
        let (mut span, mut doubts) = (HotSpan::new(at, snapshot.begun), 0);
        rows.into_iter().for_each(|row| span.set(row));

        // Rule 2. A scan over much history is slow, so it would seldom find all keys unchanged.
        let state = &mut *partition.state.lock();
        let Some(missed) = state.changes.since(snapshot.begun) else { return };
        for change in missed.filter(|change| change.touches(Keyspace::Data, start, end)) {
            let Ok((key, ts)) = split_version_key(change.first()) else { return };
            doubts += 1;
            let is_single = change.effect <= Effect::Put && change.first() == change.last();
            if !is_single || doubts * STEPS_PER_DOUBT > saved {
                return;
            }
            span.doubt(key, ts);
        }

        partition.note_held(Content::HotSpans);
        caches.hot_spans.remove(state, Keyspace::Data, start, Excluded(end));
        let (span, entries) = (Arc::new(span), &mut state.hot_spans[0]);
        let kept = Kept { span, writes: SmallVec::new(), saved, doubts, unread_writes: 0 };
        insert(caches, entries, (start, end), kept);
        merge_around(caches, entries, start);
    });
}

// Writers.

/// Rule 1: gives a version, or its removal, to the span of its key. No reader takes it before [`end_write`].
pub(super) fn begin_write(caches: &Caches, state: &mut State, write: Tick, op: BatchOp<'_>) {
    let (key, stored) = match op {
        BatchOp::Put(key, stored) => (key, Some(stored)),
        BatchOp::Delete(key) => (key, None),
        BatchOp::DeleteRange(..) => return,
    };
    let before = state.hot_spans[0].range_mut::<[u8], _>((Unbounded, Included(key))).next_back();
    let Some((start, entry)) =
        before.filter(|(_, entry)| key < &entry.end[..] && !Bug::HotSpanMissesWrite.is_planted())
    else {
        return;
    };

    if !entry.value.apply(key, stored, write) {
        caches.hot_spans.remove(state, Keyspace::Data, key, Included(key));
    } else if !entry.value.writes.contains(&write) {
        entry.value.writes.push(write);
        state.pending_spans.push((write, KeyBuf::from(&start[..])));
    }
}

/// Puts the versions of a write to use from its end on. `None`: it has failed.
pub(super) fn end_write(caches: &Caches, state: &mut State, write: Tick, ended: Option<Tick>) {
    while let Some(place) = state.pending_spans.iter().position(|(own, _)| *own == write) {
        let (_, start) = state.pending_spans.swap_remove(place);
        base::memory::uncharged(|| settle(caches, &mut state.hot_spans[0], &start, (write, ended)));
    }
}

fn settle(
    caches: &Caches,
    entries: &mut SpanEntries<Kept>,
    start: &[u8],
    (write, ended): (Tick, Option<Tick>),
) {
    // A scan may have replaced the span meanwhile.
    let Some(entry) = entries.get_mut(start).filter(|own| own.value.writes.contains(&write)) else {
        return;
    };
    let Some(ended) = ended else {
        caches.hot_spans.take(entries, start);
        return;
    };
    entry.value.writes.retain(|own| *own != write);
    Arc::make_mut(&mut entry.value.span).settle(write, ended);

    let bytes = entry.value.span.bytes;
    if !caches.hot_spans.resize(start, entry, bytes) {
        caches.hot_spans.take(entries, start);
    } else if bytes > SPAN_BYTES && entry.value.writes.is_empty() {
        halve(caches, entries, start);
    } else if bytes < FILLED_BYTES / 2 {
        merge_around(caches, entries, start);
    }
}

// The bounds of spans.

fn insert(caches: &Caches, entries: &mut SpanEntries<Kept>, bounds: (&[u8], &[u8]), kept: Kept) {
    // The span itself knows from which tick on it is valid.
    let bytes = kept.span.bytes;
    caches.hot_spans.insert(entries, bounds, (kept, Tick(0)), bytes);
}

fn halve(caches: &Caches, entries: &mut SpanEntries<Kept>, start: &[u8]) {
    let Some(SpanEntry { end, value: mut left, .. }) = caches.hot_spans.take(entries, start) else {
        return;
    };
    let Some((middle, span)) = Arc::make_mut(&mut left.span).halve() else { return };

    (left.saved, left.doubts) = (left.saved / 2, left.doubts / 2);
    left.unread_writes /= 2;
    let right = Kept { span: Arc::new(span), writes: SmallVec::new(), ..left };
    insert(caches, entries, (start, &middle), left);
    insert(caches, entries, (&middle, &end), right);
}

/// Joins a span with its small neighbours. A queue would leave a long chain of empty ones.
fn merge_around(caches: &Caches, entries: &mut SpanEntries<Kept>, start: &[u8]) {
    merge_with_next(caches, entries, start);
    let before = entries.range::<[u8], _>((Unbounded, Excluded(start))).next_back();
    if let Some((before, _)) = before.filter(|(_, entry)| &entry.end[..] == start) {
        let before = KeyBuf::from(&before[..]);
        merge_with_next(caches, entries, &before);
    }
}

fn merge_with_next(caches: &Caches, entries: &mut SpanEntries<Kept>, start: &[u8]) {
    let Some(left) = entries.get(start) else { return };
    let may_merge = |right: &SpanEntry<Kept>| {
        let both = [&left.value, &right.value];
        both.iter().all(|own| own.writes.is_empty())
            && both.iter().map(|own| own.span.bytes).sum::<usize>() <= FILLED_BYTES
    };
    if !entries.get(&left.end[..]).is_some_and(may_merge) {
        return;
    }

    let Some(SpanEntry { end: middle, value: mut kept, .. }) =
        caches.hot_spans.take(entries, start)
    else {
        return;
    };
    let Some(SpanEntry { end, value: next, .. }) = caches.hot_spans.take(entries, &middle) else {
        return;
    };
    Arc::make_mut(&mut kept.span).append(&next.span);
    (kept.saved, kept.doubts) = (kept.saved + next.saved, kept.doubts + next.doubts);
    kept.unread_writes = kept.unread_writes.min(next.unread_writes);
    insert(caches, entries, (start, &end), kept);
}
