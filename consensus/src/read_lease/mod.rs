//! Read leases of followers (`docs/design/replication.md#read-leases`).
//!
//! **While a follower holds a lease, no entry commits that it has not acknowledged.**

pub(crate) mod grants;
mod penalty;

use base::{MonoTime, Timestamp};
use bincode::{Decode, Encode};

/// Identifies a lease with all its renewals, so that late messages do not affect the next one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LeaseId(pub(crate) u64);

/// A leader's promise that no entry behind `index` writes at or below `ts`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct ClosedTimestamp {
    pub ts: Timestamp,
    /// The commit index.
    pub index: u64,
    /// The range has no intents at that index.
    pub is_free_of_intents: bool,
}

/// A lease as its holder knows it, from the first request on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadLease {
    pub id: LeaseId,
    /// It serves no read before this entry is applied.
    pub from_index: u64,
    /// `None` before the grant and after expiry.
    pub until: Option<MonoTime>,
    pub closed: ClosedTimestamp,
}

/// Times are nanoseconds on the follower's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LeaseMessage {
    /// Asks for a lease or its renewal, and to close timestamps up to `wanted`.
    Request {
        id: LeaseId,
        sent: u64,
        wanted: Timestamp,
    },
    Grant {
        id: LeaseId,
        from_index: u64,
        until: u64,
    },
    Closed(ClosedTimestamp),
    Recall(LeaseId),
    Release(LeaseId),
}
