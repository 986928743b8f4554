//! The state of one replica, for system views, placement of replicas, and metrics. Every replica
//! answers it, not only the leader.

use super::*;
use crate::codec::Since;
use crate::colocation::CutRequest;
use crate::{ReplicaDescriptor, SpanSet};

/// Asks a replica for its state.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct StatsRequest {
    /// Also count versions and intents, and estimate the size. This reads the whole range.
    pub count: bool,
    /// Estimate the size and look for the keys to split off, without counting.
    pub hint: Since<4, Option<SplitBy>>,
}

/// What a split divides evenly.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum SplitBy {
    /// No node sends these two, but `Groups` needs their places.
    Size,
    Load,
    /// The size or the latest requests, keeping together what commits together. The answer is [`StatsResponse::cut`].
    Groups(Box<CutRequest>),
}

/// A range as one of its replicas sees it.
#[derive(Clone, Debug, Encode, Decode)]
pub struct StatsResponse {
    /// Its descriptor.
    pub descriptor: RangeDescriptor,
    /// The leader, if known.
    pub leader: Option<ReplicaDescriptor>,
    /// The Raft term of the replica. It grows with every election.
    pub term: u64,
    /// Last index applied here.
    pub applied: u64,
    /// Estimated bytes on disk; 0 in the answer to a request that does not count.
    pub bytes: u64,
    /// Read requests that this replica has served since the process started.
    pub reads: u64,
    /// Write requests that this replica has served since the process started.
    pub writes: u64,
    /// The highest timestamp written here. On a leader it is at least the timestamp that it drew
    /// when its term began.
    pub written: Timestamp,
    /// On a leader: true unless it is certain that the range holds no intents.
    pub has_intents: bool,
    /// Snapshots below this are refused.
    pub safe_point: Timestamp,
    /// Always `None`, but the later fields need its place.
    pub split_hint: Option<Key>,
    /// Numbers of versions and intents, if the request asked for them.
    pub counts: Option<StoredCounts>,
    /// The keys to split off, if they were asked for and a split is due.
    pub cut: Since<7, Option<SpanSet>>,
}

/// The contents of one replica, counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct StoredCounts {
    /// Versions of rows, tombstones among them.
    pub versions: u64,
    /// Intents of transactions that are running or not cleaned up yet.
    pub intents: u64,
}
