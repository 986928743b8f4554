//! One buffered write of a transaction, as sent at commit: a key, an operation, and the condition
//! under which the write is allowed.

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
    /// The writer has locked the row, and may have lost the lock since. The newest version is still the
    /// `observed` one. Unlike above, an empty key is a conflict as well: the row was deleted and its
    /// tombstone collected. And no transaction that the lock should have kept out has locked the row
    /// without a change and committed after `since` ([`super::lock::LockResponse::since`]).
    Locked { observed: Timestamp, since: Timestamp, is_shared: bool },
    /// The newest version is this one, and the writer still holds its exclusive lock on the key. For
    /// writes that depend on more than this key. For example, a referenced row may be deleted only if no other
    /// transaction could insert a reference to it since the check. Only a transaction of the previous release that
    /// began before version 9 still sends it.
    Held(Timestamp),
    /// There is a live version, of any age: the row is still there. For rows whose key was locked,
    /// which others may have changed otherwise.
    Present,
    /// There is no live version: the insert of a unique key. A live one gives
    /// [`crate::KvError::KeyExists`]; a tombstone of any age is no obstacle.
    Absent,
    /// Nothing was written above this timestamp. Unlike `NotNewerThan`, an empty key is a conflict once the safe
    /// point has passed the timestamp: a later row may have been deleted, and its tombstone collected.
    UnchangedSince(Timestamp),
    /// `Held`, for a lock that was lost and taken again. As for `Locked`, nobody has locked the row and committed
    /// after `since`.
    Retaken { observed: Timestamp, since: Timestamp },
    /// `Locked`, for a lock that keeps out key checks too. With `is_needed` it is also `Held`, and without a gap from
    /// `since` on: a later statement may have taken it again.
    Exclusive { observed: Timestamp, since: Timestamp, is_needed: bool },
}

impl WriteCondition {
    /// The same with `Locked` in the place of an `Exclusive` that may have been lost.
    pub fn as_locked(self) -> WriteCondition {
        match self {
            WriteCondition::Exclusive { observed, since, is_needed: false, .. } => {
                WriteCondition::Locked { observed, since, is_shared: false }
            }
            other => other,
        }
    }

    /// The version that must be the newest, if the writer must also hold its lock.
    pub fn held(self) -> Option<Timestamp> {
        match self {
            WriteCondition::Held(observed)
            | WriteCondition::Retaken { observed, .. }
            | WriteCondition::Exclusive { observed, is_needed: true, .. } => Some(observed),
            _ => None,
        }
    }
}
