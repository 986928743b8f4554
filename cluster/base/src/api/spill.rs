//! Writes of a large transaction that become intents while it still runs.

use super::lock::LockStrength;
use super::*;
use crate::Span;
use crate::codec::Since;
use std::ops::Range;

/// Checks all conditions, leaves an intent under every key, and releases the transaction's row locks there: the
/// intents take their place.
///
/// A key may have an intent of the transaction already. The sender has waited for every earlier request with that
/// key before it drew `ts`. So an intent at or above `ts` is this request's own or a later one, and stays.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SpillRequest {
    /// Where the transaction's record lives.
    pub anchor: TxnAnchor,
    /// Sorted by key, one per key. A check never replaces an intent.
    pub writes: Vec<Write>,
    /// The same in every attempt. The leader may write above it.
    pub ts: Timestamp,
    /// Without it the writes cannot be rolled back.
    pub sequencing: Since<7, Option<Sequencing>>,
}

/// Where spilled writes stand in their transaction (`docs/design/transactions.md#savepoints`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Sequencing {
    /// The answer is `SnapshotTooOld` if the transaction may have rolled back since this was drawn. Only its coordinator
    /// may then send the request again with a later draw.
    pub sent: Timestamp,
    /// That of all writes, if there are no histories.
    pub stamp: WriteStamp,
    pub boundaries: Boundaries,
    /// One for each write, or none.
    pub histories: Vec<KeyHistory>,
}

/// When a transaction has made a write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct WriteStamp {
    /// It rises with each savepoint and with each statement that must not see later writes. Zero is never rolled back.
    pub sequence: u64,
    /// How many functions were running.
    pub depth: u32,
}

/// The ascending sequence numbers of savepoints, statements and cursors. Each needs a key's last write below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Boundaries(pub Vec<u64>);

impl Boundaries {
    /// Removes those of a key's earlier writes that nobody needs beside the one at `newest`.
    pub fn prune<T>(&self, earlier: &mut Vec<T>, newest: u64, sequence: impl Fn(&T) -> u64) {
        let interval = |sequence: u64| self.0.partition_point(|boundary| *boundary <= sequence);
        earlier.retain(|write| interval(sequence(write)) < interval(newest));
        earlier.reverse();
        earlier.dedup_by_key(|write| interval(sequence(write)));
        earlier.reverse();
    }
}

/// What a transaction has done under a key, besides its newest operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct KeyHistory {
    /// That of the newest operation.
    pub stamp: WriteStamp,
    /// The writes that it has replaced, the oldest first.
    pub earlier: Vec<(WriteStamp, WriteOp)>,
    pub locks: LockHistory,
}

/// For each strength, the sequence number since which a lock is at least so strong.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LockHistory([Option<u64>; 4]);

impl LockHistory {
    pub fn of(strength: LockStrength, sequence: u64) -> LockHistory {
        LockHistory(std::array::from_fn(|at| (at <= strength as usize).then_some(sequence)))
    }

    #[must_use]
    pub fn union(self, other: LockHistory) -> LockHistory {
        LockHistory(std::array::from_fn(|at| self.0[at].into_iter().chain(other.0[at]).min()))
    }

    #[must_use]
    pub fn without(self, undone: &Range<u64>) -> LockHistory {
        LockHistory(self.0.map(|since| since.filter(|since| !undone.contains(since))))
    }

    /// `None` if no lock is held.
    pub fn strength(self) -> Option<LockStrength> {
        use LockStrength::{Exclusive, KeyShared, NoKeyExclusive, Shared};
        let descending = [Exclusive, NoKeyExclusive, Shared, KeyShared];
        descending.into_iter().find(|strength| self.0[*strength as usize].is_some())
    }
}

/// Undoes a part of the request's transaction in the first intents of a span. The answer says where the next page begins
/// ([`super::gc::GcResponse`]).
#[derive(Clone, Debug, Encode, Decode)]
pub struct RollbackRequest {
    /// It begins in this range.
    pub span: Span,
    /// These sequence numbers are never used again, so a late copy does no harm.
    pub undone: Range<u64>,
    /// Only writes are undone.
    pub keeps_locks: bool,
    /// Above [`Sequencing::sent`] of all requests with undone writes.
    pub ts: Timestamp,
}
