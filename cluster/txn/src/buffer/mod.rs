//! The write buffer: what a transaction will write, by key, and how to take it back.
//!
//! Each key holds its latest change. While savepoints exist, a change first notes what it replaces
//! in an undo log; rolling back pops the log down to the savepoint's mark.

mod commit_size;
mod hidden;
mod slot;

pub(crate) use hidden::{Hidden, PausedHidden, Visibility};
pub(crate) use slot::{Change, Guard};

use base::api::Write;
use base::{Key, Span};
use bytes::Bytes;
use hidden::remember;
use slot::Slot;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Weak;

/// Bytes that an entry costs besides key and value.
const ENTRY_OVERHEAD: usize = 64;

/// Most keys that [`WriteBuffer::unchecked`] finds and sorts at a time: some milliseconds of work.
const UNCHECKED_MAX: usize = 16_384;

/// What an undo restores.
#[derive(Debug)]
enum Undo {
    Slot { key: Key, before: Option<Slot> },
    Duplicate,
}

/// All changes of a transaction.
#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    slots: BTreeMap<Key, Slot>,
    bytes: usize,
    undo: Vec<Undo>,
    keeps_undo: bool,
    /// Keys of inserts that were not checked when they were noted here, some of them repeatedly.
    /// Without this list each check would search all changes.
    unchecked: VecDeque<Key>,
    /// Keys inserted although the transaction itself had put a row there.
    duplicates: Vec<Key>,
    /// Where only this transaction writes, and nothing is committed.
    empty: Vec<Span>,
    /// While the statement's own changes are hidden from its reads.
    hidden: Option<Hidden>,
    /// The same of the statements around it, while functions that they call run others.
    around: Vec<Hidden>,
    /// The same of queries that have paused.
    paused: Vec<Weak<PausedHidden>>,
}

impl WriteBuffer {
    /// The changes as they are now, for a caller that only reads.
    pub(crate) fn to_read(&self) -> WriteBuffer {
        WriteBuffer { slots: self.slots.clone(), bytes: self.bytes, ..WriteBuffer::default() }
    }

    /// True when nothing would be written or checked.
    pub(crate) fn is_empty(&self) -> bool {
        self.slots.is_empty() && self.duplicates.is_empty()
    }

    /// Rough size in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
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
        let Some((key, change)) = self.add(key, change, guard) else { return };

        // The first guard counts: it tells what was there before.
        let guard = self.slots.get(&key).map_or(guard, |slot| slot.guard);
        self.set(key, Slot { change, guard });
    }

    /// Adds the change of a new key; gives both back if it is not new. Loading many rows is mostly
    /// this: one search.
    fn add(&mut self, key: Key, change: Change, guard: Guard) -> Option<(Key, Change)> {
        match self.slots.entry(key) {
            Entry::Vacant(place) => {
                let slot = Slot { change, guard };
                remember(&mut self.hidden, &mut self.around, &self.paused, place.key(), None);
                if self.keeps_undo {
                    self.undo.push(Undo::Slot { key: place.key().clone(), before: None });
                }

                // `check_inserts` locks these keys at the end of the statement.
                if slot.is_unchecked() {
                    self.unchecked.push_back(place.key().clone());
                }
                self.bytes += place.key().len() + slot.size();
                place.insert(slot);
                None
            }
            Entry::Occupied(place) => Some((place.key().clone(), change)),
        }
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
        let guard = Guard::Absent { is_checked };
        let Some((key, change)) = self.add(key, Change::Put(value), guard) else { return };

        // The statement reports this duplicate at its end.
        if self.slots.get(&key).is_some_and(|slot| slot.change.value().is_some()) {
            self.duplicates.push(key);
            if self.keeps_undo {
                self.undo.push(Undo::Duplicate);
            }
            return;
        }
        self.change(key, change, guard);
    }

    /// The keys of the oldest inserts that were not checked yet, in order. Empty if all are checked.
    pub(crate) fn unchecked(&mut self) -> Vec<Key> {
        let mut keys = Vec::new();
        while keys.len() < UNCHECKED_MAX
            && let Some(key) = self.unchecked.pop_front()
        {
            if self.slots.get(&key).is_some_and(Slot::is_unchecked) {
                keys.push(key);
            }
        }
        keys.sort();
        keys.dedup();

        // The check may fail or be cancelled, so the keys stay on the list.
        for key in &keys {
            self.unchecked.push_front(key.clone());
        }
        keys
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
        self.duplicates.first()
    }

    /// From now on changes can be undone down to the answer.
    pub(crate) fn mark(&mut self) -> usize {
        self.keeps_undo = true;
        self.undo.len()
    }

    /// No savepoint is left.
    pub(crate) fn forget_undo(&mut self) {
        self.keeps_undo = false;
        self.undo.clear();
    }

    /// Undoes everything since the mark.
    pub(crate) fn undo_to(&mut self, mark: usize) {
        while self.undo.len() > mark {
            match self.undo.pop() {
                Some(Undo::Slot { key, before }) => {
                    // `set` would note this step in the undo log again.
                    match before {
                        Some(slot) => self.replace(key.clone(), slot),
                        None => self.remove(&key),
                    }
                    self.forget_undone(&key);
                }
                Some(Undo::Duplicate) => drop(self.duplicates.pop()),
                None => return,
            }
        }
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

    /// Takes out the writes from a key on, in key order. Nothing can be undone afterwards, unless there were none.
    pub(crate) fn take_from(&mut self, from: &Key) -> Vec<Write> {
        let taken = self.slots.split_off(from);
        if taken.is_empty() {
            return Vec::new();
        }
        self.forget_undo();
        self.forget_hidden(from);
        self.unchecked.retain(|key| key < from);

        // Inserts may meet the intents there.
        self.empty.clear();
        self.bytes -= taken.iter().map(|(key, slot)| key.len() + slot.size()).sum::<usize>();
        taken.into_iter().map(|(key, slot)| slot.to_write(&key)).collect()
    }

    fn set(&mut self, key: Key, slot: Slot) {
        let before = self.slots.get(&key).map(|slot| &slot.change);
        remember(&mut self.hidden, &mut self.around, &self.paused, &key, before);
        if self.keeps_undo {
            let before = self.slots.get(&key).cloned();
            self.undo.push(Undo::Slot { key: key.clone(), before });
        }
        self.replace(key, slot);
    }

    fn replace(&mut self, key: Key, slot: Slot) {
        self.bytes += key.len() + slot.size();
        let key_bytes = key.len();
        if slot.is_unchecked() {
            self.unchecked.push_back(key.clone());
        }
        if let Some(before) = self.slots.insert(key, slot) {
            self.bytes -= key_bytes + before.size();
        }
    }

    fn remove(&mut self, key: &Key) {
        if let Some(before) = self.slots.remove(key) {
            self.bytes -= key.len() + before.size();
        }
    }
}

#[cfg(test)]
mod tests;
