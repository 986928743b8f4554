//! Cluster operations on one range: split, merge, change of replicas, transfer of leadership. The range
//! carries them out as commands in its own log, so that all replicas agree on the order.

use super::*;
use crate::codec::Since;
use crate::{NodeId, Span, SpanSet};

/// Gives some keys of the range, neither none nor all, to a new range. Bounds consist of whole key columns.
///
/// An operator's split at the range's own start makes that bound stay, and answers the descriptor.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SplitRequest {
    /// Without `spans`, the new range gets all keys from this one on.
    pub key: Key,
    /// Id for the new range, allocated by meta.
    pub new_range: RangeId,
    /// The cluster has chosen the keys, and may undo the split: see [`crate::Merging`].
    pub is_automatic: Since<4, bool>,
    /// The new range gets the range's part of these.
    pub spans: Since<7, Option<SpanSet>>,
}

impl SplitRequest {
    /// Splits off all keys from this one on, at an operator's wish.
    pub fn at(key: Key, new_range: RangeId) -> SplitRequest {
        SplitRequest { key, new_range, is_automatic: Since(false), spans: Since(None) }
    }

    /// Splits off the range's part of these spans, as the cluster's own choice.
    pub fn of(spans: SpanSet, new_range: RangeId) -> SplitRequest {
        let key = spans.start().clone();
        SplitRequest { key, new_range, is_automatic: Since(true), spans: Since(Some(spans)) }
    }

    /// What the new range gets of a range that owns these spans.
    pub fn taken_from(&self, owned: &SpanSet) -> SpanSet {
        match &self.spans.0 {
            Some(spans) => owned.intersect(spans),
            None => owned.intersect(&Span::new(self.key.clone(), Key::max()).into()),
        }
    }
}

/// The two ranges after the split.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SplitResponse {
    /// The old range, now smaller.
    pub left: RangeDescriptor,
    /// The new range.
    pub right: RangeDescriptor,
}

/// Changes the members of the range's Raft group. A new member starts as a learner, gets a snapshot
/// and is then promoted to a voter. Additions and removals take effect together. The answer comes
/// when the change is complete.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ChangeReplicasRequest {
    /// Nodes that will hold a replica.
    pub add: Vec<NodeId>,
    /// Nodes that will no longer hold one.
    pub remove: Vec<NodeId>,
    /// The lists name non-voters. These change one by one, and the answer does not wait for their snapshots.
    pub are_non_voters: Since<8, bool>,
}

impl ChangeReplicasRequest {
    /// A non-voter on an added node is promoted.
    pub fn voters(add: Vec<NodeId>, remove: Vec<NodeId>) -> ChangeReplicasRequest {
        ChangeReplicasRequest { add, remove, are_non_voters: Since(false) }
    }

    pub fn non_voters(add: Vec<NodeId>, remove: Vec<NodeId>) -> ChangeReplicasRequest {
        ChangeReplicasRequest { add, remove, are_non_voters: Since(true) }
    }
}

/// Makes the replica on `target` the leader.
#[derive(Clone, Debug, Encode, Decode)]
pub struct TransferLeaderRequest {
    /// The node of the new leader. Its replica must be a voter.
    pub target: NodeId,
}

/// A step of a merge. The first goes to the left range, whose leader sends the others to the right one.
/// The *left* range is the one that stays.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct MergeRequest {
    pub step: MergeStep,
    /// The range that goes.
    pub right: RangeId,
    /// The epoch with which that one was seen. At any other there is no merge.
    pub epoch: u64,
}

/// The steps of a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum MergeStep {
    /// Takes the keys of the right range, whose replicas are on the same nodes. Answers the new descriptor.
    Absorb,
    /// Stops serving, and answers the row locks.
    Freeze { left: RangeId },
    /// The merge is given up: serves again, and freezes for no late request.
    Thaw,
}
