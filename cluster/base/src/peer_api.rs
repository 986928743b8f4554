//! One-way messages between processes: Raft messages, parts of snapshots, heartbeats. They may get
//! lost; Raft sends again.

use crate::codec::Blob;
use crate::{NodeId, RangeDescriptor, RangeId, ReplicaId};
use bincode::{Decode, Encode};

/// A message for another node's replication loop.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PeerMessage {
    /// A Raft message of one group.
    Raft(RaftEnvelope),
    /// Part of a range's state on its way to a replica that is too far behind.
    SnapshotChunk(SnapshotChunk),
    /// A heartbeat between nodes. It keeps the leases of hibernating groups valid.
    Alive(NodeAlive),
}

/// A Raft message with its address.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RaftEnvelope {
    /// The group.
    pub range: RangeId,
    /// The node that sends the message.
    pub from_node: NodeId,
    /// The replica that sends the message.
    pub from: ReplicaId,
    /// Receiving replica. A node that has no replica of this range yet, and never had one with
    /// this id or a higher one, creates an empty one that waits for a snapshot.
    pub to: ReplicaId,
    /// The message as `consensus` encodes it.
    pub message: Blob,
}

/// Part of a snapshot. The parts may arrive in any order; the last one carries the Raft message that
/// makes the receiver install the snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SnapshotChunk {
    /// The group.
    pub range: RangeId,
    /// The node that sends the message.
    pub from_node: NodeId,
    /// The replica that sends the message.
    pub from: ReplicaId,
    /// Receiving replica.
    pub to: ReplicaId,
    /// Drawn by the sender for this stream; a new stream discards the parts of an older one.
    pub stream: u64,
    /// Position in the stream, from 0.
    pub sequence: u64,
    /// The sender knows that this many parts have arrived. A receiver without them has restarted.
    pub acknowledged: u64,
    /// Encoded key/value pairs, by keyspace.
    pub data: Blob,
    /// Set on the last chunk: the Raft snapshot message.
    pub last: Option<Blob>,
    /// The descriptor that the state belongs to. It has no spans once a part is acknowledged.
    pub descriptor: RangeDescriptor,
}

/// A heartbeat between two nodes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeAlive {
    /// The node that sends the heartbeat.
    pub node: NodeId,
    /// Grows by one with every round. The receiver sends it back with `is_reply`.
    pub sequence: u64,
    /// True for the answer to a heartbeat.
    pub is_reply: bool,
}
