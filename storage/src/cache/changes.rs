//! The keys that were written of late in one partition, for rule 2 of [`super`].

use super::Tick;
use crate::mvcc::intent_key;
use crate::{KeyBuf, Keyspace};
use base::zoo::Bug;
use smallvec::SmallVec;
use std::collections::VecDeque;

/// Enough for short reads.
const CAPACITY_MIN: usize = 1_024;

/// After a reader has missed a change, the log grows for a while: a scan over millions of dead entries takes seconds, and
/// has to be noted once.
const CAPACITY_MAX: usize = 131_072;

/// What a write does, from the most harmless on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    Removal,
    Tombstone,
    /// A version with a value, or an intent.
    Put,
    /// The removal of all from the first key up to the last one, which is only a bound.
    Clearing,
    /// Any versions between such bounds.
    Ingestion,
}

/// A written key, or neighbouring ones.
pub(crate) struct Change {
    pub(crate) keyspace: Keyspace,
    pub(crate) effect: Effect,
    /// When this write and all earlier ones of the log had ended.
    pub(crate) ended: Tick,
    /// A write is known by the tick of its beginning.
    write: Tick,
    /// The first key, then the last one if that is another.
    keys: KeyBuf,
    first_len: usize,
}

impl Change {
    pub(crate) fn first(&self) -> &[u8] {
        &self.keys[..self.first_len]
    }

    pub(crate) fn last(&self) -> &[u8] {
        if self.keys.len() == self.first_len { self.first() } else { &self.keys[self.first_len..] }
    }

    /// True if it may lie in `[lower, upper)`.
    pub(crate) fn touches(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> bool {
        self.keyspace == keyspace && self.first() < upper && lower <= self.last()
    }
}

/// The latest changes, oldest first.
#[derive(Default)]
pub(crate) struct ChangeLog {
    latest: VecDeque<Change>,
    /// So many of the last ones have no end yet.
    unended: usize,
    open_writes: SmallVec<Tick, 4>,
    last_end: Tick,
    /// The end of the last change that was dropped.
    forgotten: Tick,
    extra_capacity: usize,
}

impl ChangeLog {
    /// Logs keys of a write that is under way.
    pub(super) fn note(
        &mut self,
        write: Tick,
        keyspace: Keyspace,
        effect: Effect,
        first: &[u8],
        last: &[u8],
    ) {
        if !self.open_writes.contains(&write) {
            self.open_writes.push(write);
        }
        let mut keys = KeyBuf::from(first);
        if last != first {
            keys.extend_from_slice_copy(last);
        }

        self.extra_capacity = self.extra_capacity.saturating_sub(1);
        while self.latest.len() >= (CAPACITY_MIN + self.extra_capacity).max(self.unended + 1)
            && let Some(oldest) = self.latest.pop_front()
        {
            self.forgotten = oldest.ended;
        }
        if self.latest.capacity() > 4 * self.latest.len().max(CAPACITY_MIN) {
            self.latest.shrink_to(CAPACITY_MIN);
        }

        self.latest.push_back(Change {
            keyspace,
            effect,
            ended: Tick::OPEN,
            write,
            keys,
            first_len: first.len(),
        });
        self.unended += 1;
    }

    /// The write has been visible, or has failed, since this tick.
    pub(super) fn end(&mut self, write: Tick, ended: Tick) {
        self.open_writes.retain(|open| *open != write);
        self.last_end = self.last_end.max(ended);
        let unended = self.latest.range_mut(self.latest.len() - self.unended..);
        for change in unended.take_while(|change| !self.open_writes.contains(&change.write)) {
            change.ended = self.last_end;
            self.unended -= 1;
        }
    }

    /// The changes that had not ended at a tick; `None` if some are forgotten.
    pub(crate) fn since(&mut self, begun: Tick) -> Option<impl Iterator<Item = &Change> + Clone> {
        if self.forgotten > begun {
            self.extra_capacity = CAPACITY_MAX - CAPACITY_MIN;
            return None;
        }
        let is_missed =
            move |change: &&Change| change.ended > begun && !Bug::StaleEntryCached.is_planted();
        Some(self.latest.iter().rev().take_while(is_missed))
    }

    /// True if none of them puts an intent on the rows in `[lower, upper)`.
    pub(super) fn has_no_new_intent(&mut self, begun: Tick, lower: &[u8], upper: &[u8]) -> bool {
        let (lower, upper) = (intent_key(lower), intent_key(upper));
        let puts = |change: &Change| {
            change.effect == Effect::Put && change.touches(Keyspace::Locks, &lower, &upper)
        };
        self.since(begun).is_some_and(|mut changes| !changes.any(puts))
    }

    /// True if none of them lies in `[lower, upper)`, besides those of the write `own`.
    pub(super) fn is_unchanged(
        &mut self,
        begun: Tick,
        own: Option<Tick>,
        keyspace: Keyspace,
        (lower, upper): (&[u8], &[u8]),
    ) -> bool {
        let touches =
            |change: &Change| Some(change.write) != own && change.touches(keyspace, lower, upper);
        self.since(begun).is_some_and(|mut changes| !changes.any(touches))
    }
}
