//! What the buffer holds for a key.

use super::ENTRY_OVERHEAD;
use base::api::spill::WriteStamp;
use base::api::{Write, WriteCondition, WriteOp};
use base::{Key, Timestamp};
use bytes::Bytes;

/// What a key will hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Put(Bytes),
    Delete,
}

impl Change {
    /// The value a reader in this transaction sees.
    pub(crate) fn value(&self) -> Option<&Bytes> {
        match self {
            Change::Put(value) => Some(value),
            Change::Delete => None,
        }
    }

    pub(crate) fn size(&self) -> usize {
        ENTRY_OVERHEAD + self.value().map_or(0, Bytes::len)
    }

    pub(crate) fn into_op(self) -> WriteOp {
        match self {
            Change::Put(value) => WriteOp::Put(value.into()),
            Change::Delete => WriteOp::Delete,
        }
    }
}

/// Under which condition the change is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// What the transaction saw.
    Seen(WriteCondition),
    /// An insert: no live version. `is_checked` once the key was locked and found absent.
    Absent { is_checked: bool },
    /// None: another key's lock guards it.
    Free,
}

/// A key's latest change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Slot {
    pub(crate) change: Change,
    pub(crate) guard: Guard,
    pub(crate) stamp: WriteStamp,
    /// Replaced changes that a savepoint or a reader may need, the oldest first.
    pub(crate) earlier: Vec<EarlierChange>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EarlierChange {
    pub(crate) change: Change,
    pub(super) guard: Guard,
    pub(crate) stamp: WriteStamp,
}

impl Slot {
    /// The last change below a sequence number.
    pub(super) fn before(&self, sequence: u64) -> Option<&Change> {
        if self.stamp.sequence < sequence {
            return Some(&self.change);
        }
        let count = self.earlier.partition_point(|earlier| earlier.stamp.sequence < sequence);
        self.earlier[..count].last().map(|earlier| &earlier.change)
    }

    pub(super) fn earlier_bytes(&self) -> usize {
        self.earlier.iter().map(|earlier| earlier.change.size()).sum()
    }

    /// True for an insert whose key was not found absent yet.
    pub(super) fn is_unchecked(&self) -> bool {
        self.guard == Guard::Absent { is_checked: false }
    }

    pub(crate) fn to_write(&self, key: &Key) -> Write {
        let condition = match self.guard {
            Guard::Seen(condition) => condition,
            Guard::Absent { .. } => WriteCondition::Absent,
            Guard::Free => WriteCondition::NotNewerThan(Timestamp::MAX),
        };
        let op = match &self.change {
            Change::Put(value) => WriteOp::Put(value.clone().into()),
            // Inserted and deleted again: there is nothing to remove.
            Change::Delete if matches!(self.guard, Guard::Absent { .. }) => WriteOp::Check,
            Change::Delete => WriteOp::Delete,
        };
        Write { key: key.clone(), op, condition }
    }
}
