//! Cluster operations on one range: split, merge, change of replicas, transfer of leadership. The range
//! carries them out as commands in its own log, so that all replicas agree on the order.

use super::*;
use crate::NodeId;
use crate::codec::Since;

/// Splits the range: `key` becomes the first key of the new, right-hand range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SplitRequest {
    /// The first key of the new range. It must lie strictly inside the old one and consist of whole
    /// key columns.
    pub key: Key,
    /// Id for the right-hand range, allocated by meta.
    pub new_range: RangeId,
    /// The cluster has chosen the key, and may undo the split: see [`crate::Merging`].
    pub is_automatic: Since<{ Version::REPAIR.0 }, bool>,
}

/// The two ranges after the split.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SplitResponse {
    /// The old range, now smaller.
    pub left: RangeDescriptor,
    /// The new range. It holds the keys from the split key on.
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
}

/// Makes the replica on `target` the leader.
#[derive(Clone, Debug, Encode, Decode)]
pub struct TransferLeaderRequest {
    /// The node of the new leader. Its replica must be a voter.
    pub target: NodeId,
}

/// A step of a merge. The first goes to the left range, whose leader sends the others to the right one.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct MergeRequest {
    pub step: MergeStep,
    /// The range that goes.
    pub right: RangeId,
    /// The epoch with which that one was seen. At any other there is no merge.
    pub epoch: u64,
    pub needs: Needs<{ Version::REPAIR.0 }>,
}

/// The steps of a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum MergeStep {
    /// Takes the keys of the right neighbour, whose voters are on the same nodes. Answers the new descriptor.
    Absorb,
    /// Stops serving, and answers the row locks.
    Freeze { left: RangeId },
    /// The merge is given up: serves again, and freezes for no late request.
    Thaw,
}
