//! What a spill carries for one key. The transaction keeps it until its range has answered, so that a rollback can
//! separate it into what is undone and what still has to be written.

use crate::buffer::Slot;
use crate::locks::HeldLock;
use crate::scatter::Routed;
use base::Key;
use base::api::spill::{KeyHistory, LockHistory, WriteStamp};
use base::api::{Write, WriteCondition, WriteOp};
use smallvec::SmallVec;

/// What a write takes in a command besides key and value.
const WRITE_BYTES: usize = 16;

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) key: Key,
    /// The oldest first; none if the key is only locked.
    pub(super) writes: SmallVec<(WriteStamp, WriteOp), 1>,
    /// That of the first write.
    condition: WriteCondition,
    /// The states of its lock by sequence number, the weakest first.
    pub(super) locks: SmallVec<(u64, HeldLock), 1>,
}

impl Entry {
    pub(super) fn of_write(Write { key, op, condition }: Write, stamp: WriteStamp) -> Entry {
        Entry { key, writes: [(stamp, op)].into(), condition, locks: SmallVec::new() }
    }

    pub(super) fn of_slot(key: &Key, slot: Slot) -> Entry {
        let mut entry = Entry::of_write(slot.to_write(key), slot.stamp);
        if !slot.earlier.is_empty() {
            let earlier = slot.earlier.into_iter().map(|own| (own.stamp, own.change.into_op()));
            entry.writes = earlier.chain([(slot.stamp, slot.change.into_op())]).collect();
        }
        entry
    }

    pub(super) fn of_lock(key: Key, sequence: u64, lock: HeldLock) -> Entry {
        Entry {
            key,
            writes: SmallVec::new(),
            condition: lock.condition(),
            locks: [(sequence, lock)].into(),
        }
    }

    /// Those of its writes and locks.
    pub(super) fn sequences(&self) -> impl Iterator<Item = u64> {
        let writes = self.writes.iter().map(|(stamp, _)| stamp.sequence);
        writes.chain(self.locks.iter().map(|(sequence, _)| *sequence))
    }

    /// What was done before a sequence number, if anything.
    pub(super) fn before(&self, sequence: u64) -> Option<Entry> {
        self.sequences().find(|own| *own < sequence)?;
        let mut rest = self.clone();
        rest.writes.retain(|(stamp, _)| stamp.sequence < sequence);
        rest.locks.retain(|(own, _)| *own < sequence);
        Some(rest)
    }

    pub(super) fn to_write(&self) -> Write {
        let op = self.writes.last().map_or(WriteOp::Check, |(_, op)| op.clone());
        let lock = self
            .locks
            .last()
            .filter(|(_, lock)| lock.overrides(self.condition) || self.writes.is_empty());
        let condition = lock.map_or(self.condition, |(_, lock)| lock.condition());
        Write { key: self.key.clone(), op, condition }
    }

    pub(super) fn to_history(&self) -> KeyHistory {
        let locks =
            self.locks.iter().map(|(sequence, lock)| LockHistory::of(lock.strength, *sequence));
        let locks = locks.fold(LockHistory::default(), LockHistory::union);
        match self.writes.split_last() {
            Some(((stamp, _), earlier)) => {
                KeyHistory { stamp: *stamp, earlier: earlier.to_vec(), locks }
            }
            None => {
                let stamp = WriteStamp { sequence: self.sequences().max().unwrap_or(0), depth: 0 };
                KeyHistory { stamp, earlier: Vec::new(), locks }
            }
        }
    }
}

impl Routed for &Entry {
    const IS_INTENT: bool = true;

    fn key(&self) -> &Key {
        &self.key
    }

    fn size(&self) -> usize {
        let values: usize = self.writes.iter().map(|(_, op)| op.value_len()).sum();
        self.key.len() + values + WRITE_BYTES * self.writes.len().max(1)
    }
}
