//! What the buffer holds for a key.

use super::ENTRY_OVERHEAD;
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

    /// True for a copy of this change. A later one may have the same value, and is another.
    pub(super) fn is_same(&self, other: &Change) -> bool {
        match (self, other) {
            (Change::Put(value), Change::Put(other)) => {
                value.as_ptr() == other.as_ptr() && value.len() == other.len()
            }
            (Change::Delete, Change::Delete) => true,
            _ => false,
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
}

impl Slot {
    pub(super) fn size(&self) -> usize {
        ENTRY_OVERHEAD + self.change.value().map_or(0, Bytes::len)
    }

    /// True for an insert whose key was not found absent yet.
    pub(super) fn is_unchecked(&self) -> bool {
        self.guard == Guard::Absent { is_checked: false }
    }

    pub(super) fn to_write(&self, key: &Key) -> Write {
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
