//! One buffered write of a transaction, as sent at commit: a key, an operation, and the condition
//! under which the write is allowed.

use super::lock::LockStrength;
use super::*;
use crate::codec::Blob;

/// A write under one key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Write {
    /// The key.
    pub key: Key,
    /// The operation.
    pub op: WriteOp,
    /// The condition under which the write is allowed.
    pub condition: WriteCondition,
}

impl Write {
    /// True if it stands for a row that was only locked FOR KEY SHARE.
    pub fn is_key_check(&self) -> bool {
        self.op == WriteOp::Check
            && matches!(self.condition, WriteCondition::Present | WriteCondition::KeyShared(..))
    }
}

/// The operation of a write.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WriteOp {
    /// Writes a new version with this value.
    Put(Blob),
    /// Writes a tombstone: from its timestamp on, readers find nothing under the key.
    Delete,
    /// Nothing: the condition alone is checked (a row that was locked but not changed, a read that
    /// the commit depends on). Leaves an intent in a prewrite, no version.
    Check,
}

impl WriteOp {
    /// Bytes of the value.
    pub fn value_len(&self) -> usize {
        if let WriteOp::Put(value) = self { value.len() } else { 0 }
    }
}

/// The condition under which a write is allowed. Always checked on the newest committed version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WriteCondition {
    /// The newest version is at or below this timestamp; else [`crate::KvError::WriteConflict`].
    NotNewerThan(Timestamp),
    /// The writer has held the row's lock without a gap from `since` on ([`super::lock::LockResponse::since`]), and the
    /// newest version is the `observed` one. Unlike above, an empty key is a conflict as well.
    Locked { observed: Timestamp, since: Timestamp, is_shared: bool },
    /// `Exclusive`, for a needed lock of any age. Only the previous release sends it.
    Held(Timestamp),
    /// There is a live version, of any age: the row is still there. This is the key check of a lock that may have a gap.
    Present,
    /// There is no live version: the insert of a unique key. A live one gives
    /// [`crate::KvError::KeyExists`]; a tombstone of any age is no obstacle.
    Absent,
    /// Nothing was written above this timestamp. Unlike `NotNewerThan`, an empty key is a conflict once the safe
    /// point has passed the timestamp: a later row may have been deleted, and its tombstone collected.
    UnchangedSince(Timestamp),
    /// `Exclusive`, for a needed lock that was lost and taken again. Only the previous release sends it.
    Retaken { observed: Timestamp, since: Timestamp },
    /// `Locked`, for a lock that keeps out key checks too. `is_needed`: a constraint was checked under it. For example, a
    /// referenced row may be deleted only if no other transaction could insert a reference to it since the check.
    Exclusive { observed: Timestamp, since: Timestamp, is_needed: bool },
    /// `Present`, and the writer has held the row FOR KEY SHARE without a gap from this timestamp on. Others may have
    /// changed the rest of the row.
    KeyShared(Timestamp, Needs<{ Version::RECLAIMED_LOCKS.0 }>),
}

impl WriteCondition {
    /// The same with `Locked` in the place of an `Exclusive` on which no constraint rests.
    pub fn as_locked(self) -> WriteCondition {
        match self {
            WriteCondition::Exclusive { observed, since, is_needed: false, .. } => {
                WriteCondition::Locked { observed, since, is_shared: false }
            }
            other => other,
        }
    }

    /// The lock that the writer must have held without a gap, and since when.
    pub fn lock(self) -> Option<(LockStrength, Timestamp)> {
        match self {
            WriteCondition::Locked { since, is_shared: true, .. } => {
                Some((LockStrength::Shared, since))
            }
            WriteCondition::Locked { since, .. } => Some((LockStrength::NoKeyExclusive, since)),
            WriteCondition::Exclusive { since, .. } | WriteCondition::Retaken { since, .. } => {
                Some((LockStrength::Exclusive, since))
            }
            WriteCondition::Held(_) => Some((LockStrength::Exclusive, Timestamp::MAX)),
            WriteCondition::KeyShared(since, _) => Some((LockStrength::KeyShared, since)),
            _ => None,
        }
    }

    /// The version that must be the newest, if a constraint rests on the writer's lock.
    pub fn held(self) -> Option<Timestamp> {
        match self {
            WriteCondition::Held(observed)
            | WriteCondition::Retaken { observed, .. }
            | WriteCondition::Exclusive { observed, is_needed: true, .. } => Some(observed),
            _ => None,
        }
    }
}
