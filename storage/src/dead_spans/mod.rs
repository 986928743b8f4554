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
//! is a tombstone, or lies behind a newer one at or below `since`. Writes are numbered when they begin:
//!
//! 1. A write cuts the keys that it puts out of all dead spans, before it reaches the store.
//! 2. What a scan has found is cut in the same way by all writes that had not ended when its snapshot was taken. If
//!    these are forgotten, it is not kept. It needs all writes that had begun by then: it may rest on their removals.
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

use crate::changes::Changes;
use crate::mvcc::{self, TIMESTAMP_LEN};
use crate::{BatchOp, Keyspace, WriteBatch};
use base::Span;
use base::zoo::Bug;
pub use deleted::{note_deleted, without_deleted};
use map::{Bound, DeadSpan, SpanMap};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
pub(crate) use sweep::Sweep;

/// Keys that are remembered for rule 2: those of some seconds, as long as a scan of millions of entries takes.
const CHANGES_MAX: usize = 65_536;

/// A batch with so many writes is remembered in stretches of [`STRETCH`] ascending keys.
const MANY_WRITES: usize = 256;
const STRETCH: usize = 64;

/// When a span is worth noting, and how many are kept.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// A jump costs a new iterator: about as much as so many steps.
    steps_min: u64,
    /// The same among intents.
    lock_steps_min: u64,
    /// Most dead spans side by side. More are merged.
    chain_max: usize,
    /// Most dead spans of a kind.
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

    fn is_touched_by(self, batch: &WriteBatch) -> bool {
        (self != Kind::Intents && batch.has(Keyspace::Data))
            || (self != Kind::Versions && batch.has(Keyspace::Locks))
    }

    /// The key that a write cuts out.
    fn cut_by<'a>(self, keyspace: Keyspace, op: BatchOp<'a>) -> Option<&'a [u8]> {
        let BatchOp::Put(key, value) = op else { return None };
        match (self, keyspace) {
            (Kind::Versions, Keyspace::Data) | (Kind::Intents, Keyspace::Locks) => Some(key),
            (Kind::Rows, _) => mvcc::row_made_by(keyspace, key, value),
            _ => None,
        }
    }
}

/// The dead spans of a store, by their kind.
pub(crate) struct AllDeadSpans([DeadSpans; 3]);

/// What a snapshot contains of the writes that concern one kind.
#[derive(Clone, Copy)]
pub(crate) struct Contained {
    /// All up to this number.
    all_to: u64,
    /// None behind this number.
    none_behind: u64,
}

impl AllDeadSpans {
    pub(crate) fn new(limits: Limits) -> AllDeadSpans {
        let of_intents = Limits { steps_min: limits.lock_steps_min, ..limits };
        AllDeadSpans([
            DeadSpans::new(Kind::Versions, limits),
            DeadSpans::new(Kind::Intents, of_intents),
            DeadSpans::new(Kind::Rows, of_intents),
        ])
    }

    pub(crate) fn of(&self, kind: Kind) -> &DeadSpans {
        &self.0[kind as usize]
    }

    /// Takes a snapshot, and tells which writes it contains.
    pub(crate) fn pin<T>(&self, take: impl FnOnce() -> T) -> (T, [Contained; 3]) {
        let ended = self.0.each_ref().map(|spans| spans.ended.load(Ordering::SeqCst));
        let snapshot = take();
        let begun = self.0.each_ref().map(|spans| spans.begun.load(Ordering::SeqCst));
        (snapshot, [0, 1, 2].map(|at| Contained { all_to: ended[at], none_behind: begun[at] }))
    }

    /// Announces a write, before it reaches the store. It has ended when the answer is dropped.
    pub(crate) fn begin(&self, batch: &WriteBatch) -> [Option<Writing<'_>>; 3] {
        self.0.each_ref().map(|spans| spans.kind.is_touched_by(batch).then(|| spans.begin(batch)))
    }

    /// The same for a write of any versions in some spans.
    pub(crate) fn begin_spans(&self, written: &[Span]) -> [Writing<'_>; 2] {
        [Kind::Versions, Kind::Rows].map(|kind| self.of(kind).begin_spans(written))
    }
}

/// The dead spans of one kind.
pub(crate) struct DeadSpans {
    kind: Kind,
    limits: Limits,
    /// The number of the last write that has begun, and the one up to which all have ended.
    begun: AtomicU64,
    ended: AtomicU64,
    /// True until the first span is noted: scans need not ask then.
    is_unused: AtomicBool,
    state: Mutex<State>,
}

struct State {
    changes: Changes,
    spans: SpanMap,
}

impl DeadSpans {
    fn new(kind: Kind, limits: Limits) -> DeadSpans {
        let state = State { changes: Changes::new(CHANGES_MAX), spans: SpanMap::new(limits) };
        DeadSpans {
            kind,
            limits,
            begun: AtomicU64::new(0),
            ended: AtomicU64::new(0),
            is_unused: AtomicBool::new(true),
            state: Mutex::new(state),
        }
    }

    /// The first start or end of a dead span behind a key. It says where a walk gets expensive, and proves nothing.
    pub(crate) fn next_border(&self, key: &[u8]) -> Option<Vec<u8>> {
        if self.is_unused.load(Ordering::Relaxed) {
            return None;
        }
        self.state.lock().spans.next_border(key).map(<[u8]>::to_vec)
    }

    /// Rule 1.
    fn begin(&self, batch: &WriteBatch) -> Writing<'_> {
        let keys = batch.iter().filter_map(|(keyspace, op)| self.kind.cut_by(keyspace, op));
        let mut keys = keys.peekable();
        let at_once = if batch.len() < MANY_WRITES { 1 } else { STRETCH };

        let State { changes, spans } = &mut *self.state.lock();
        let number = changes.begin();
        self.begun.store(number, Ordering::SeqCst);

        // What the store keeps belongs to no session.
        base::memory::uncharged(|| {
            while let Some(first) = keys.next() {
                let (mut last, mut count) = (first, 1);
                self.cut(spans, first);
                while let Some(key) = keys.next_if(|key| count < at_once && last < *key) {
                    (last, count) = (key, count + 1);
                    self.cut(spans, key);
                }
                changes.note(number, first, (count > 1).then(|| self.behind(last).key).as_deref());
            }
        });
        Writing { spans: self, number }
    }

    /// Rule 1 for a write whose keys are not known. No scan that has missed it leaves a dead span.
    fn begin_spans(&self, written: &[Span]) -> Writing<'_> {
        let State { changes, spans } = &mut *self.state.lock();
        let number = changes.begin();
        self.begun.store(number, Ordering::SeqCst);
        changes.forget(number);
        for span in written {
            spans.cut(&span.start, &Bound::border(&span.end));
        }
        Writing { spans: self, number }
    }

    /// Takes an entry out of the dead spans, and the newer versions of its key too: rule 4.
    fn cut(&self, spans: &mut SpanMap, entry: &[u8]) {
        let row = self.row(entry);
        if spans.any_between(row, entry) && !Bug::DeadSpanNotCut.is_planted() {
            spans.cut(row, &self.behind(entry));
        }
    }

    /// Rule 2: keeps what a scan has found in a snapshot.
    fn keep(&self, start: &Bound, span: DeadSpan, contained: Contained) {
        let State { changes, spans } = &mut *self.state.lock();
        let Some(later) = changes.behind(contained.all_to) else { return };
        let (lower, end) = (self.border_before(start), span.end.clone());

        base::memory::uncharged(|| {
            spans.insert(lower, start, span);
            for (first, upper) in later {
                // Only the new span is cut: the others were when the write began.
                let from = self.row(first).max(lower);
                let upper = upper.map_or_else(|| self.behind(first).key, <[u8]>::to_vec);
                if from < &end[..] && start.key < upper {
                    let to = match upper[..] < end[..] {
                        true => Bound { key: upper, is_in_row: self.has_versions() },
                        false => Bound::border(&end),
                    };
                    spans.cut(from, &to);
                }
            }
            spans.merge_around(&start.key, self.begun.load(Ordering::Relaxed));
        });
        self.is_unused.store(false, Ordering::Relaxed);
    }

    fn has_versions(&self) -> bool {
        self.kind == Kind::Versions
    }

    /// The border in front of all entries of this entry's key.
    fn row<'a>(&self, entry: &'a [u8]) -> &'a [u8] {
        let suffix = if self.has_versions() { TIMESTAMP_LEN } else { 0 };
        &entry[..entry.len().saturating_sub(suffix)]
    }

    /// The bound just behind an entry. Older versions of its key may follow.
    fn behind(&self, entry: &[u8]) -> Bound {
        let key = if self.kind == Kind::Rows { behind_row(entry) } else { [entry, &[0]].concat() };
        Bound { key, is_in_row: self.has_versions() }
    }

    /// The nearest border between two keys at or before a bound.
    fn border_before<'a>(&self, bound: &'a Bound) -> &'a [u8] {
        match bound.key.split_last() {
            Some((_, entry)) if bound.is_in_row => self.row(entry),
            _ => &bound.key,
        }
    }

    /// The nearest border between two keys at or behind a bound.
    fn border_behind(&self, bound: &Bound) -> Vec<u8> {
        match bound.is_in_row {
            true => behind_row(self.border_before(bound)),
            false => bound.key.clone(),
        }
    }
}

/// The border behind the oldest possible version of a key.
fn behind_row(row: &[u8]) -> Vec<u8> {
    [row, &[0xff; TIMESTAMP_LEN], &[0]].concat()
}

/// A write that has begun. It ends when this is dropped.
pub(crate) struct Writing<'a> {
    spans: &'a DeadSpans,
    number: u64,
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        let mut state = self.spans.state.lock();
        self.spans.ended.store(state.changes.end(self.number), Ordering::SeqCst);
    }
}
