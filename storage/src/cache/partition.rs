//! Divides the caches by table, so that readers and writers of different tables seldom meet at a mutex.
//!
//! Only versions and intents are cached.

use super::Tick;
use super::changes::ChangeLog;
use super::hot_spans;
use super::pages::Page;
use super::spans::SpanEntries;
use crate::dead_spans::{Limits, SpanMap};
use crate::mvcc::INTENT;
use crate::{KeyBuf, Keyspace};
use base::layout::TABLE_DATA;
use base::{ColumnBlock, Timestamp};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// A prime, as the ids of similar tables lie at equal distances.
pub(super) const PARTITIONS: usize = 61;

/// What a partition may hold.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Rows,
    Pages,
    Blocks,
    DeadSpans,
    HotSpans,
}

/// The log and the entries of some tables.
#[repr(align(128))]
pub(crate) struct Partition {
    pub(crate) state: Mutex<State>,
    /// By [`Content`]. They spare readers the mutex, and are set under it.
    has_held: [AtomicBool; 5],
    /// Counts the writes of whole spans, under the mutex. A cached row is valid only while this stays the same.
    pub(super) generation: AtomicU64,
}

pub(crate) struct State {
    pub(crate) changes: ChangeLog,
    /// Of versions and of intents: see [`side`].
    pub(super) pages: [SpanEntries<Arc<Page>>; 2],
    pub(super) blocks: [SpanEntries<(Arc<dyn ColumnBlock>, Timestamp)>; 1],
    pub(super) hot_spans: [SpanEntries<hot_spans::Kept>; 1],
    /// The writes that hot spans wait for, with their first keys.
    pub(super) pending_spans: Vec<(Tick, KeyBuf)>,
    /// By their kind.
    pub(crate) dead_spans: [SpanMap; 3],
}

impl Partition {
    pub(super) fn new(limits: Limits) -> Partition {
        let (changes, pages, blocks, hot_spans, pending_spans) = Default::default();
        let state = State {
            changes,
            pages,
            blocks,
            hot_spans,
            pending_spans,
            dead_spans: [limits; 3].map(SpanMap::new),
        };
        Partition {
            state: Mutex::new(state),
            has_held: Default::default(),
            generation: AtomicU64::new(0),
        }
    }

    pub(super) fn may_hold(&self, content: Content) -> bool {
        self.has_held[content as usize].load(Ordering::Relaxed)
    }

    pub(crate) fn note_held(&self, content: Content) {
        self.has_held[content as usize].store(true, Ordering::Relaxed);
    }
}

/// 0 for versions, 1 for intents.
pub(super) fn side(keyspace: Keyspace) -> usize {
    usize::from(keyspace == Keyspace::Locks)
}

/// The partition of a stored key; `None` if it is neither a version nor an intent.
pub(super) fn of_key(keyspace: Keyspace, key: &[u8]) -> Option<usize> {
    Some(number(tables_before(untagged(keyspace, key)?, true)))
}

/// The partition of `[lower, upper)`, if that lies within one table.
pub(super) fn of_span(keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Option<usize> {
    let first = tables_before(untagged(keyspace, lower)?, true);
    (first == tables_before(untagged(keyspace, upper)?, false)).then(|| number(first))
}

/// All partitions with keys in `[lower, upper)`.
pub(super) fn overlapping(
    keyspace: Keyspace,
    lower: &[u8],
    upper: &[u8],
) -> impl Iterator<Item = usize> + use<> {
    let count = |bound: &[u8], or_at| match untagged(keyspace, bound) {
        Some(bound) => tables_before(bound, or_at),
        None if bound < &[INTENT][..] => 0,
        None => u64::MAX,
    };
    let (first, last) = (count(lower, true), count(upper, false));
    (first..=last).take(if lower < upper && first < u64::MAX { PARTITIONS } else { 0 }).map(number)
}

fn number(table: u64) -> usize {
    (table % PARTITIONS as u64) as usize
}

fn untagged(keyspace: Keyspace, key: &[u8]) -> Option<&[u8]> {
    match (keyspace, key) {
        (Keyspace::Data, key) | (Keyspace::Locks, [INTENT, key @ ..]) => Some(key),
        _ => None,
    }
}

/// How many tables could begin before a bound, or at it.
fn tables_before(bound: &[u8], or_at: bool) -> u64 {
    match bound {
        [TABLE_DATA, rest @ ..] => {
            let id = std::array::from_fn(|at| rest.get(at).copied().unwrap_or(0));
            u64::from(u32::from_be_bytes(id)) + u64::from(rest.len() + usize::from(or_at) > 4)
        }
        [first, ..] if *first > TABLE_DATA => 1 << 32,
        _ => 0,
    }
}
