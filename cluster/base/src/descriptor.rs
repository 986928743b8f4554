//! Descriptors of ranges, replicas and nodes: where data lies and how to reach it.

use crate::api::span_transfer::{SpanTransfer, TransferPhase};
use crate::codec::Since;

use crate::{Key, NodeId, RangeId, ReplicaId, SpanSet};
use bincode::{Decode, Encode};

/// The role of a replica in its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum ReplicaKind {
    /// Votes and may lead.
    Voter,
    /// Receives the log only; the state in which a new voter starts.
    Learner,
    /// A Raft learner that stays, to serve the reads of its node.
    NonVoter,
}

impl ReplicaKind {
    pub const NON_VOTER: ReplicaKind = ReplicaKind::NonVoter;
}

/// One replica of a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct ReplicaDescriptor {
    /// The process that holds it.
    pub node: NodeId,
    /// Its id in the Raft group.
    pub replica: ReplicaId,
    /// Its role.
    pub kind: ReplicaKind,
}

/// A range's own view of itself, replicated in the range: bounds, replicas, epoch. It is the
/// authority; the meta RangeMap and routers' caches hold copies.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeDescriptor {
    /// The range and its Raft group.
    pub range: RangeId,
    /// The keys it holds.
    pub spans: SpanSet,
    /// The replicas of all kinds.
    pub replicas: Vec<ReplicaDescriptor>,
    /// Grows by one with every change of bounds or replicas. Newer wins.
    pub epoch: u64,
    /// The id that the next new replica will get.
    pub next_replica: ReplicaId,
    /// Its part in merges.
    pub merging: Since<4, Merging>,
}

/// A range's part in merges (`docs/design/placement.md#merges`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Merging {
    /// The cluster has chosen the range's start, and may merge it with lower keys. An operator's split stays.
    pub is_allowed: bool,
    pub phase: MergePhase,
}

/// How far a merge or a span transfer has come. During one, nothing else changes the bounds or members of either range.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum MergePhase {
    #[default]
    Idle,
    /// The range is about to take the keys of another, which had this epoch before it froze.
    Absorbing {
        right: RangeId,
        epoch: u64,
        /// Where that one begins, unless that is where this one ends.
        start: Since<7, Option<Key>>,
    },
    /// The range serves nothing, until this other one absorbs or thaws it.
    Frozen {
        left: RangeId,
    },
    Transfer(TransferPhase, Box<SpanTransfer>),
}

impl RangeDescriptor {
    /// Most spans of a range, and most bytes of their bounds: a descriptor travels in one log entry and one message.
    pub const SPANS_MAX: usize = 8192;
    pub const BOUNDS_BYTES_MAX: usize = 1 << 20;

    /// True if one range may own these spans.
    pub fn can_hold(spans: &SpanSet) -> bool {
        let bytes: usize = spans.iter().map(|span| span.start.len() + span.end.len()).sum();
        spans.len() <= Self::SPANS_MAX && bytes <= Self::BOUNDS_BYTES_MAX
    }

    /// The same for the union of two sets, which is formed only near the limits.
    pub fn can_hold_both(one: &SpanSet, other: &SpanSet) -> bool {
        let bytes: usize =
            one.iter().chain(other).map(|span| span.start.len() + span.end.len()).sum();
        (one.len() + other.len() <= Self::SPANS_MAX && bytes <= Self::BOUNDS_BYTES_MAX)
            || Self::can_hold(&one.union(other))
    }

    /// The first range of a new cluster, with voters on the given nodes.
    pub fn first(nodes: &[NodeId]) -> RangeDescriptor {
        RangeDescriptor::bootstrap(RangeId::FIRST, nodes)
    }

    /// A group that starts with voters on the given nodes and holds every key.
    pub fn bootstrap(range: RangeId, nodes: &[NodeId]) -> RangeDescriptor {
        // Every node computes the same ids without asking another one.
        let voter = |(i, node): (usize, &NodeId)| ReplicaDescriptor {
            node: *node,
            replica: ReplicaId(i as u64 + 1),
            kind: ReplicaKind::Voter,
        };
        RangeDescriptor {
            range,
            spans: SpanSet::all(),
            replicas: nodes.iter().enumerate().map(voter).collect(),
            epoch: 1,
            next_replica: ReplicaId(nodes.len() as u64 + 1),
            merging: Since::default(),
        }
    }

    /// The replica on a node.
    pub fn replica_on(&self, node: NodeId) -> Option<&ReplicaDescriptor> {
        self.replicas.iter().find(|r| r.node == node)
    }

    /// The node of a replica.
    pub fn node_of(&self, replica: ReplicaId) -> Option<NodeId> {
        self.replicas.iter().find(|r| r.replica == replica).map(|r| r.node)
    }

    /// True when the key belongs to this range.
    pub fn contains(&self, key: &[u8]) -> bool {
        self.spans.contains(key)
    }

    /// How far a merge has come.
    pub fn merge_phase(&self) -> MergePhase {
        self.merging.0.phase.clone()
    }

    /// True while the range serves nothing, because it is being merged away.
    pub fn is_frozen(&self) -> bool {
        matches!(self.merging.0.phase, MergePhase::Frozen { .. })
    }

    /// The span transfer in which it takes part.
    pub fn transfer(&self) -> Option<(TransferPhase, &SpanTransfer)> {
        match &self.merging.0.phase {
            MergePhase::Transfer(phase, transfer) => Some((*phase, &**transfer)),
            _ => None,
        }
    }

    /// Its spans, and those that it gets back if a transfer aborts.
    pub fn spans_with_withdrawn(&self) -> SpanSet {
        match self.transfer() {
            Some((TransferPhase::Withdrawn, transfer)) => self.spans.union(&transfer.keys),
            _ => self.spans.clone(),
        }
    }

    /// The nodes of the voters.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.nodes_with(ReplicaKind::Voter)
    }

    /// The nodes of the non-voting replicas.
    pub fn non_voters(&self) -> impl Iterator<Item = NodeId> {
        self.nodes_with(ReplicaKind::NON_VOTER)
    }

    /// True while a replica is on its way to becoming a voter.
    pub fn has_learner(&self) -> bool {
        self.nodes_with(ReplicaKind::Learner).next().is_some()
    }

    /// The kind of the replica on a node.
    pub fn kind_on(&self, node: NodeId) -> Option<ReplicaKind> {
        self.replica_on(node).map(|replica| replica.kind)
    }

    fn nodes_with(&self, kind: ReplicaKind) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().filter(move |replica| replica.kind == kind).map(|replica| replica.node)
    }

    /// The lowest key of the range.
    pub fn start(&self) -> &Key {
        self.spans.start()
    }

    /// True if the cluster may merge the two, either into the other: a key at which an operator has split stays the
    /// lowest of its range.
    pub fn may_merge(&self, other: &RangeDescriptor) -> bool {
        let higher = if self.start() < other.start() { other } else { self };
        higher.merging.0.is_allowed && Self::can_hold_both(&self.spans, &other.spans)
    }
}

/// A process of the cluster as meta knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct NodeDescriptor {
    /// The node's id.
    pub node: NodeId,
    /// A random number that identifies its data directory, drawn when the directory was created.
    pub instance: u128,
    /// Marks the node's last start. Transactions that it began since have a greater unique half in
    /// their [`crate::TxnId`]; those from before have not, so they can be recognised as abandoned.
    pub life: u64,
    /// Where its internal protocol listens, `host:port`.
    pub rpc_addr: String,
    /// Where PostgreSQL clients connect, empty without the proxy role.
    pub sql_addr: String,
    /// Where its HTTP endpoints listen.
    pub http_addr: String,
    /// True if the node has the role shard: it holds replicas of ranges.
    pub is_shard: bool,
    /// True if the node has the role meta. In the answers of meta: if it votes in the meta group.
    pub is_meta: bool,
    /// True if the node has the role proxy: it serves SQL clients.
    pub is_proxy: bool,
}

impl NodeDescriptor {
    /// True if this node has joined later at the other's address, as one does that has lost its data.
    pub fn replaces(&self, other: &NodeDescriptor) -> bool {
        self.node > other.node && self.rpc_addr == other.rpc_addr
    }

    /// The names of its roles.
    pub fn roles(&self) -> Vec<&'static str> {
        let roles = [(self.is_meta, "meta"), (self.is_shard, "shard"), (self.is_proxy, "proxy")];
        roles.into_iter().filter_map(|(has, name)| has.then_some(name)).collect()
    }
}

/// The SHA-256 digest of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fingerprint(pub [u8; 32]);

/// A node that may not come back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RemovedNode {
    /// The id that it had.
    pub node: NodeId,
    /// Its certificate, if no other node has used the same. It is refused under any id.
    pub certificate: Option<Fingerprint>,
}
