//! The commands in the log of the meta group, and the answers that applying them gives.

use base::codec::Blob;
use base::meta_api::{IdKind, LeaseEpoch, RangeReport};
use base::{ClusterId, NodeDescriptor, NodeId, Timestamp};
use bincode::{Decode, Encode};

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Command {
    /// Gives a new cluster its id, unless it has one, and reserves the ids up to `nodes` for its
    /// first nodes.
    Found { cluster: ClusterId, nodes: u64 },
    /// From now on the leader may give out timestamps below `end`.
    ReserveTimestamps { end: Timestamp },
    /// Takes the next `count` ids of a kind.
    AllocateIds { kind: IdKind, count: u64 },
    /// Adds a node or updates its descriptor. Id 0 means a new data directory, which gets the next
    /// id.
    Join { node: NodeDescriptor },
    /// Updates the RangeMap from the reports of range leaders.
    ReportRanges { reports: Vec<RangeReport> },
    /// Writes or removes a setting.
    SetSetting { name: String, value: Option<Blob> },
    /// A range has become two.
    ReportSplit { left: Box<RangeReport>, right: Box<RangeReport> },
    /// A node's lease begins this epoch.
    RevokeLease { node: NodeId, epoch: LeaseEpoch },
    /// Bars a node. It stays in the list, as its lease may still run.
    RemoveNode { node: NodeId },
    /// Takes a removed node from the list.
    ForgetNode { node: NodeId },
}

/// The answer of applying a command.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Applied {
    Done,
    /// The cluster's id, set by this command or an earlier one.
    Founded(ClusterId),
    /// The present end of the window.
    Reserved(Timestamp),
    /// The first of the allocated ids.
    Ids(u64),
    Joined(NodeId),
    /// The command asked for something impossible; the state is unchanged.
    Refused(String),
}

#[cfg(test)]
mod tests {
    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! {
            "meta_command": super::Command,
            "meta_range_entry": crate::RangeEntry,
            "meta_event": base::placement::Event,
            "meta_standing": crate::Standing,
            "meta_removed_node": base::RemovedNode,
        }
    }
}
