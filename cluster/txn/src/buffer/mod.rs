//! The write buffer: what a transaction will write, by key, and how to take it back.
//!
//! Each key holds its latest change, and the earlier ones that a savepoint, a statement or a cursor still needs. Sequence
//! numbers tell them apart, here as in the intents that they may become.

mod commit_size;
mod deleted;
mod hidden;
mod slot;
mod timeline;

pub(crate) use hidden::Visibility;
pub(crate) use slot::{Change, Guard, Slot};

use base::api::Write;
use base::api::spill::{Boundaries, WriteStamp};
use base::{FingerMap, Key, Span, sort_by_keys};
use bytes::Bytes;
use deleted::DeletedSpans;
use slot::EarlierChange;
use smallvec::SmallVec;
use std::collections::{BTreeMap, VecDeque};
use timeline::Timeline;

/// Bytes that an entry costs besides key and value.
const ENTRY_OVERHEAD: usize = 64;

/// Most keys that [`WriteBuffer::unchecked`] finds and sorts at a time: some milliseconds of work.
const UNCHECKED_MAX: usize = 16_384;

/// The undo log of most transactions never has to grow.
const UNDO_CAPACITY: usize = 32;

/// The first change of a key since a savepoint.
#[derive(Debug)]
struct Undo {
    key: Key,
    sequence: u64,
    /// The sequence number of the change before it, or zero.
    replaced: u64,
}

/// The place of a savepoint.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BufferMark {
    pub(crate) sequence: u64,
    written: u64,
}

/// All changes of a transaction.
#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    slots: FingerMap<Key, Slot>,
    bytes: usize,
    /// The size of the replaced changes that slots keep.
    earlier_bytes: usize,
    timeline: Timeline,
    undo: Vec<Undo>,
    /// Keys of inserts that were not checked when they were noted here, some of them repeatedly.
    /// Without this list each check would search all changes.
    unchecked: VecDeque<Key>,
    /// Keys inserted although the transaction itself had put a row there, by sequence number.
    duplicates: Vec<(u64, Key)>,
    /// Where only this transaction writes, and nothing is committed.
    empty: Vec<Span>,
    /// What locks have shown of own intents since the last spill.
    spilled_stamps: FingerMap<Key, WriteStamp>,
    pub(crate) deleted: DeletedSpans,
}

impl WriteBuffer {
    pub(crate) fn is_unused(&self) -> bool {
        self.is_empty()
            && self.bytes + self.earlier_bytes == 0
            && self.undo.is_empty()
            && self.unchecked.is_empty()
            && self.empty.is_empty()
            && self.deleted.is_empty()
    }

    /// For an unused one.
    pub(crate) fn reset_timeline(&mut self) {
        self.timeline = Timeline::default();
    }

    /// The changes as they are now, for a caller that only reads.
    pub(crate) fn to_read(&self) -> WriteBuffer {
        let timeline = Timeline { sequence: self.timeline.sequence, ..Timeline::default() };
        WriteBuffer {
            slots: self.slots.clone(),
            bytes: self.bytes,
            timeline,
            ..WriteBuffer::default()
        }
    }

    /// True when nothing would be written or checked.
    pub(crate) fn is_empty(&self) -> bool {
        self.slots.is_empty() && self.duplicates.is_empty()
    }

    /// Rough size in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The same with the changes that were replaced.
    pub(crate) fn bytes_with_history(&self) -> usize {
        self.bytes + self.earlier_bytes
    }

    /// The latest change under a key.
    pub(crate) fn get(&self, key: &Key) -> Option<&Slot> {
        self.slots.get(key)
    }

    /// True when the transaction itself has put something under a key that was empty.
    pub(crate) fn is_own_insert(&self, key: &Key) -> bool {
        self.slots.get(key).is_some_and(|slot| matches!(slot.guard, Guard::Absent { .. }))
    }

    /// True when the key is going to be written or checked.
    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.slots.contains_key(key)
    }

    /// Changes a key; a guard from an earlier change of the key stays.
    pub(crate) fn change(&mut self, key: Key, change: Change, guard: Guard) {
        if change.value().is_some() {
            self.deleted.remove_key(&key);
        }

        let stamp = self.timeline.stamp();
        let savepoint = self.timeline.savepoints.last().copied().unwrap_or(0);
        let mut note = |key: &Key, replaced: u64| {
            if replaced < savepoint {
                self.undo.reserve(UNDO_CAPACITY.saturating_sub(self.undo.len()));
                self.undo.push(Undo { key: key.clone(), sequence: stamp.sequence, replaced });
            }
        };

        let Some(slot) = self.slots.get_mut(&key) else {
            note(&key, 0);
            self.bytes += key.len() + change.size();
            let slot = Slot { change, guard, stamp, earlier: Vec::new() };

            // `check_inserts` locks these keys at the end of the statement.
            if slot.is_unchecked() {
                self.unchecked.push_back(key.clone());
            }
            self.slots.insert(key, slot);
            return;
        };

        // The statement reports this duplicate at its end.
        if matches!(guard, Guard::Absent { .. }) && slot.change != Change::Delete {
            return self.duplicates.push((stamp.sequence, key));
        }
        note(&key, slot.stamp.sequence);

        let is_unused =
            |earlier: &mut EarlierChange| !self.timeline.separates(earlier.stamp, slot.stamp);
        while let Some(unused) = slot.earlier.pop_if(is_unused) {
            self.earlier_bytes -= unused.change.size();
        }
        self.bytes = self.bytes + change.size() - slot.change.size();
        let change = std::mem::replace(&mut slot.change, change);
        if self.timeline.separates(slot.stamp, stamp) {
            self.earlier_bytes += change.size();
            slot.earlier.reserve_exact(usize::from(slot.earlier.is_empty()));
            slot.earlier.push(EarlierChange { change, guard: slot.guard, stamp: slot.stamp });
        }
        slot.stamp = stamp;
    }

    /// Gives a key that has a change another value, as if it had been written so.
    pub(crate) fn amend(&mut self, key: &Key, value: Bytes) {
        let Some(slot) = self.slots.get_mut(key) else { return };
        let change = Change::Put(value);
        self.bytes = self.bytes + change.size() - slot.change.size();
        slot.change = change;
    }

    /// Only this transaction writes in the span, and nothing is there: inserts need not be checked before
    /// COMMIT. Or this holds no longer.
    pub(crate) fn set_empty(&mut self, span: Span, on: bool) {
        self.empty.retain(|known| *known != span);
        self.empty.extend(on.then_some(span));
    }

    /// Inserts; the key must be absent.
    pub(crate) fn insert(&mut self, key: Key, value: Bytes) {
        let is_checked = self.empty.iter().any(|span| span.contains(&key));
        self.insert_as(key, value, is_checked);
    }

    /// Inserts. `is_checked`: the key is known to be absent, so only COMMIT checks it.
    pub(crate) fn insert_as(&mut self, key: Key, value: Bytes, is_checked: bool) {
        self.change(key, Change::Put(value), Guard::Absent { is_checked });
    }

    /// The keys of the oldest inserts that were not checked yet, in order. Empty if all are checked.
    pub(crate) fn unchecked(&mut self) -> SmallVec<Key, 4> {
        let mut keys: SmallVec<Key, 4> = SmallVec::new();
        while keys.len() < UNCHECKED_MAX
            && let Some(key) = self.unchecked.pop_front()
        {
            if self.slots.get(&key).is_some_and(Slot::is_unchecked) {
                keys.push(key);
            }
        }

        // The check may fail or be cancelled, so the keys stay on the list.
        for key in keys.iter().rev() {
            self.unchecked.push_front(key.clone());
        }
        sort_by_keys(&mut keys, |key| key);
        keys.dedup();
        keys
    }

    /// Puts keys of [`WriteBuffer::unchecked`] into the order in which they were inserted.
    pub(crate) fn sort_as_inserted(&self, keys: &mut [Key]) {
        let oldest = self.unchecked.iter().take(UNCHECKED_MAX).enumerate().rev();
        let places: BTreeMap<&Key, usize> = oldest.map(|(place, key)| (key, place)).collect();
        keys.sort_by_cached_key(|key| places.get(key).copied());
    }

    /// No more inserts than this are unchecked.
    pub(crate) fn unchecked_at_most(&self) -> usize {
        self.unchecked.len()
    }

    /// The insert's key was locked and found absent.
    pub(crate) fn set_checked(&mut self, key: &Key) {
        if let Some(slot) = self.slots.get_mut(key)
            && matches!(slot.guard, Guard::Absent { .. })
        {
            slot.guard = Guard::Absent { is_checked: true };
        }
    }

    /// A key that was inserted twice by the transaction itself.
    pub(crate) fn duplicate(&self) -> Option<&Key> {
        self.duplicates.first().map(|(_, key)| key)
    }

    /// From now on changes can be undone down to the answer.
    pub(crate) fn mark(&mut self) -> BufferMark {
        let sequence = self.timeline.advance();
        self.timeline.savepoints.push(sequence);
        BufferMark { sequence, written: self.timeline.written }
    }

    /// The sequence numbers of the savepoints, ascending.
    pub(crate) fn savepoints(&self) -> &[u64] {
        &self.timeline.savepoints
    }

    /// Only so many savepoints are left.
    pub(crate) fn keep_savepoints(&mut self, count: usize) {
        let Some(&released) = self.savepoints().get(count) else { return };
        self.timeline.savepoints.truncate(count);

        // A row that many statements change needs one entry only.
        let last = self.savepoints().last().copied().unwrap_or(0);
        let from = self.undo.partition_point(|undo| undo.sequence < released);
        self.undo.extract_if(from.., |undo| undo.replaced >= last).for_each(drop);
    }

    /// Undoes everything since the mark.
    pub(crate) fn undo_to(&mut self, mark: BufferMark) {
        self.timeline.written = mark.written;
        self.duplicates.retain(|(sequence, _)| *sequence < mark.sequence);
        while let Some(undo) = self.undo.pop_if(|undo| undo.sequence >= mark.sequence) {
            self.undo_key(undo.key, mark.sequence);
        }
    }

    fn undo_key(&mut self, key: Key, from: u64) {
        self.deleted.remove_key(&key);
        let Some(slot) = self.slots.get_mut(&key) else { return };
        while slot.stamp.sequence >= from {
            self.bytes -= slot.change.size();
            let Some(EarlierChange { change, guard, stamp }) = slot.earlier.pop() else {
                self.bytes -= key.len();
                self.slots.remove(&key);
                return;
            };
            self.bytes += change.size();
            self.earlier_bytes -= change.size();
            (slot.change, slot.guard, slot.stamp) = (change, guard, stamp);
        }

        if slot.is_unchecked() {
            self.unchecked.push_back(key);
        }
    }

    /// A sequence number above those of all writes so far.
    pub(crate) fn advance(&mut self) -> u64 {
        self.timeline.advance()
    }

    /// The stamp for writes that do not pass the buffer.
    pub(crate) fn stamp(&mut self) -> WriteStamp {
        self.empty.clear();
        self.deleted.clear();
        self.timeline.stamp()
    }

    pub(crate) fn boundaries(&self) -> Boundaries {
        self.timeline.boundaries()
    }

    /// True when COMMIT will write something, and not only check.
    pub(crate) fn has_effect(&self) -> bool {
        let removes = |slot: &Slot| !matches!(slot.guard, Guard::Absent { .. });
        self.slots.values().any(|slot| slot.change.value().is_some() || removes(slot))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.slots.keys()
    }

    /// All writes in key order, as COMMIT sends them.
    pub(crate) fn writes(&self) -> Vec<Write> {
        self.slots.iter().map(|(key, slot)| slot.to_write(key)).collect()
    }

    /// The first key from this one on.
    pub(crate) fn first_from(&self, from: &Key) -> Option<&Key> {
        self.slots.keys_from(from).next()
    }

    /// Offers the changes from a key on, in key order. Those that `take` gives back stay.
    pub(crate) fn take_from(
        &mut self,
        from: &Key,
        mut take: impl FnMut(Key, Slot) -> Option<(Key, Slot)>,
    ) {
        for (key, slot) in self.slots.split_off(from) {
            self.bytes -= key.len() + slot.change.size();
            self.earlier_bytes -= slot.earlier_bytes();
            if let Some((key, slot)) = take(key, slot) {
                self.bytes += key.len() + slot.change.size();
                self.earlier_bytes += slot.earlier_bytes();
                self.slots.insert(key, slot);
            }
        }
        self.undo.retain(|undo| undo.key < *from || self.slots.contains_key(&undo.key));
        self.unchecked.retain(|key| self.slots.contains_key(key));

        // Inserts may meet the intents there.
        self.empty.clear();
        self.deleted.clear();
    }
}

#[cfg(test)]
mod tests;
