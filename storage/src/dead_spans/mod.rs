//! Dead spans: stretches of a keyspace in which a scan has found no row, so that the next scan jumps over them.
//!
//! A queue leaves a deleted row behind for each job, in front of its first live one. Garbage collection comes a
//! minute later, and leaves RocksDB's own tombstones in their place; so does every intent that is resolved.
//!
//! ```text
//!   keys         1 ······················ 99,990   99,991 ··· 100,000
//!   first scan   steps over all of them            finds a row, and notes the span
//!   later ones   ─────────── jump ───────────────► find a row
//! ```
//!
//! **The invariant: in every snapshot that contains the writes up to a dead span's `needs`, the span holds no intent,
//! no version above its `since`, and no version that is a row for a reader at or above `since`.** Each version in it
//! is a tombstone, or lies behind a newer one at or below `since`. The rules of [`crate::cache`] take this form:
//!
//! 1. A write cuts the keys that it puts out of all dead spans, before it reaches the store.
//! 2. What a scan has found is cut in the same way by all writes that had not ended when its snapshot was taken. If
//!    these are forgotten, it is not kept. It may rest on their removals: it needs those that have ended, and the
//!    others cut it too.
//! 3. A reader looks dead spans up after its snapshot was taken, and uses those only whose `needs` had ended before
//!    that, and whose `since` is not above its timestamp.
//! 4. A dead span may begin among the versions of a key, but ends between two keys: a reader that jumps over a
//!    tombstone also jumps over what it hides.
//!
//! Removals cut nothing. They take all versions of a key at once, or uncover none for a reader at or above the safe
//! point ([`crate::mvcc::gc`]).
//!
//! A third kind of dead span bridges the time in which the intents of a large DELETE are not resolved: [`deleted`].
//!
//! All of this lies below ranges and Raft: commands, splits and incoming snapshots are writes like any other, on
//! leaders and on followers. Nothing is stored, so the first scan after a start takes the long way.

mod deleted;
mod map;
mod sweep;

use crate::cache::Tick;
use crate::cache::changes::{Change, Effect};
use crate::cache::partition::{Content, State};
use crate::mvcc::{self, TIMESTAMP_LEN};
use crate::{KeyBuf, Keyspace, Snapshot};
use base::Timestamp;
use base::zoo::Bug;
pub use deleted::{Deletion, commit_deleted, note_deleted, note_pending, without_deleted};
pub(crate) use map::SpanMap;
use map::{Bound, DeadSpan};
pub(crate) use sweep::Sweep;

/// When a span is worth noting, and how many are kept.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// A jump costs a new iterator: about as much as so many steps.
    steps_min: u64,
    /// The same among intents.
    lock_steps_min: u64,
    /// Most dead spans side by side. More are merged.
    chain_max: usize,
    /// Most dead spans of a kind in one partition.
    spans_max: usize,
}

impl Limits {
    /// For RocksDB.
    pub(crate) const ON_DISK: Limits =
        Limits { steps_min: 64, lock_steps_min: 64, chain_max: 64, spans_max: 4_096 };

    /// For the engine in memory: the few rows of a simulation are enough to meet every rule. It has no
    /// tombstones of its own, so any gap between two intents counts.
    pub(crate) const SIMULATED: Limits =
        Limits { steps_min: 2, lock_steps_min: 1, chain_max: 3, spans_max: 64 };
}

/// What a kind of dead span is free of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Versions that are rows. Its keys are those of [`Keyspace::Data`].
    Versions,
    /// Intents. Its keys are those of [`Keyspace::Locks`].
    Intents,
    /// Rows, with the committed intents laid over the versions. Its keys are those of rows.
    Rows,
}

impl Kind {
    pub(crate) fn of(keyspace: Keyspace) -> Kind {
        assert!(matches!(keyspace, Keyspace::Data | Keyspace::Locks), "{keyspace:?} has no rows");
        if keyspace == Keyspace::Data { Kind::Versions } else { Kind::Intents }
    }

    /// The keyspace by which its keys find their partition.
    fn keyspace(self) -> Keyspace {
        if self == Kind::Intents { Keyspace::Locks } else { Keyspace::Data }
    }

    /// A stored key as one of its own; `None` if it does not depend on such entries.
    fn own_key(self, keyspace: Keyspace, entry: &[u8]) -> Option<&[u8]> {
        match (self, keyspace) {
            (Kind::Versions, Keyspace::Data) | (Kind::Intents, Keyspace::Locks) => Some(entry),
            (Kind::Rows, Keyspace::Data) => Some(mvcc::row_in(entry)),
            (Kind::Rows, Keyspace::Locks) => entry.get(1..),
            _ => None,
        }
    }

    fn is_cut_by(self, effect: Effect) -> bool {
        match effect {
            Effect::Removal | Effect::Clearing => false,
            Effect::Tombstone => self != Kind::Rows,
            Effect::Put | Effect::Ingestion => true,
        }
    }

    fn steps_min(self, snapshot: &Snapshot) -> u64 {
        let limits = &snapshot.caches.dead_span_limits;
        if self.has_versions() { limits.steps_min } else { limits.lock_steps_min }
    }

    /// Looks at the dead spans around a key.
    fn look<R>(
        self,
        snapshot: &Snapshot,
        key: &[u8],
        look: impl FnOnce(&mut SpanMap) -> R,
    ) -> Option<R> {
        let mut state =
            snapshot.caches.holding(Content::DeadSpans, self.keyspace(), key)?.state.lock();
        Some(look(&mut state.dead_spans[self as usize]))
    }

    /// The first start or end of a dead span behind a key. It says where a walk gets expensive, and proves nothing.
    pub(crate) fn next_border(self, snapshot: &Snapshot, key: &[u8]) -> Option<Vec<u8>> {
        self.look(snapshot, key, |spans| spans.next_border(key).map(<[u8]>::to_vec))?
    }

    /// Rule 2: keeps what a scan has found in a snapshot.
    fn keep(self, snapshot: &Snapshot, start: &Bound, end: &[u8], since: Timestamp, is_long: bool) {
        self.keep_for(snapshot, (start, end), since, is_long, None);
    }

    /// The same for a span that may rest on an uncommitted deletion.
    fn keep_for(
        self,
        snapshot: &Snapshot,
        (start, end): (&Bound, &[u8]),
        since: Timestamp,
        is_long: bool,
        pending: Option<Deletion>,
    ) {
        let (caches, lower) = (&snapshot.caches, self.border_before(start));
        let Some(partition) = caches.covering(self.keyspace(), lower, end) else { return };
        let State { changes, dead_spans, .. } = &mut *partition.state.lock();
        let Some(later) = changes.since(snapshot.begun) else { return };
        let cuts = |change: &Change| self.is_cut_by(change.effect) || change.ended == Tick::OPEN;
        let (mut needs, mut holes) = (snapshot.begun, Vec::new());
        for change in later {
            match self.overlap(change, start, end) {
                None => {}
                Some(hole) if cuts(change) => holes.push(hole),
                Some(_) => needs = needs.max(change.ended),
            }
        }

        let spans = &mut dead_spans[self as usize];
        partition.note_held(Content::DeadSpans);
        base::memory::uncharged(|| {
            spans.insert(
                lower,
                start,
                DeadSpan { end: end.into(), since, needs, is_long, pending },
            );

            // Only the new span is cut: the others were when the write began.
            holes.iter().for_each(|(from, to)| spans.cut(from, to));
            spans.merge_around(&start.key, caches.now());
        });
    }

    /// What a change would cut out of a dead span.
    fn overlap<'a>(
        self,
        change: &'a Change,
        start: &'a Bound,
        end: &[u8],
    ) -> Option<(&'a [u8], Bound)> {
        let lower = self.border_before(start);
        if change.effect >= Effect::Clearing {
            let of_intents = || {
                change.touches(Keyspace::Locks, &mvcc::intent_key(lower), &mvcc::intent_key(end))
            };
            let touches =
                change.touches(self.keyspace(), lower, end) || self == Kind::Rows && of_intents();
            return touches.then(|| (lower, Bound::border(end)));
        }

        let from = self.row(self.own_key(change.keyspace, change.first())?).max(lower);
        let to = self.behind(self.own_key(change.keyspace, change.last())?);
        (from < end && start.key < to.key)
            .then(|| (from, if &to.key[..] < end { to } else { Bound::border(end) }))
    }

    fn has_versions(self) -> bool {
        self == Kind::Versions
    }

    /// The border in front of all entries of this entry's key.
    fn row(self, entry: &[u8]) -> &[u8] {
        let suffix = if self.has_versions() { TIMESTAMP_LEN } else { 0 };
        &entry[..entry.len().saturating_sub(suffix)]
    }

    /// The bound just behind an entry. Older versions of its key may follow.
    fn behind(self, entry: &[u8]) -> Bound {
        let key = if self == Kind::Rows { behind_row(entry) } else { joined(entry, &[0]) };
        Bound { key, is_in_row: self.has_versions() }
    }

    /// The nearest border between two keys at or before a bound.
    fn border_before(self, bound: &Bound) -> &[u8] {
        match bound.key.split_last() {
            Some((_, entry)) if bound.is_in_row => self.row(entry),
            _ => &bound.key,
        }
    }

    /// The nearest border between two keys at or behind a bound.
    fn border_behind(self, bound: &Bound) -> KeyBuf {
        match bound.is_in_row {
            true => behind_row(self.border_before(bound)),
            false => bound.key.clone(),
        }
    }
}

/// The border behind the oldest possible version of a key.
pub(crate) fn behind_row(row: &[u8]) -> KeyBuf {
    let mut border = joined(row, &[0xff; TIMESTAMP_LEN]);
    border.push(0);
    border
}

fn joined(key: &[u8], suffix: &[u8]) -> KeyBuf {
    let mut joined = KeyBuf::from(key);
    joined.extend_from_slice_copy(suffix);
    joined
}

/// False if no entry in `[first, last]` with this effect or a lesser one would cut a dead span.
pub(crate) fn may_cut(
    state: &State,
    keyspace: Keyspace,
    [first, last]: [&[u8]; 2],
    effect: Effect,
) -> bool {
    [Kind::of(keyspace), Kind::Rows].into_iter().filter(|kind| kind.is_cut_by(effect)).any(|kind| {
        let bounds = kind.own_key(keyspace, first).zip(kind.own_key(keyspace, last));
        bounds.is_none_or(|(first, last)| {
            state.dead_spans[kind as usize].any_between(kind.row(first), last)
        })
    })
}

/// Rule 1: takes an entry out of the dead spans, and for rule 4 the newer versions of its key too.
pub(crate) fn cut_key(state: &mut State, keyspace: Keyspace, entry: &[u8], effect: Effect) {
    for kind in [Kind::of(keyspace), Kind::Rows] {
        let spans = &mut state.dead_spans[kind as usize];
        if let Some(key) = kind.own_key(keyspace, entry).filter(|_| kind.is_cut_by(effect))
            && spans.any_between(kind.row(key), key)
            && !Bug::DeadSpanNotCut.is_planted()
        {
            spans.cut(kind.row(key), &kind.behind(key));
        }
    }
}

/// The same for any versions in `[lower, upper)`.
pub(crate) fn cut_span(state: &mut State, lower: &[u8], upper: &[u8]) {
    for kind in [Kind::Versions, Kind::Rows] {
        state.dead_spans[kind as usize].cut(lower, &Bound::border(upper));
    }
}
