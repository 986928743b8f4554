//! What the command and the survivors tell each other, and what a survivor stores.

use base::codec::Blob;
use base::{ClusterId, Key, NodeDescriptor, NodeId, RangeId, RemovedNode, Span};
use bincode::{Decode, Encode};
use shard::raft::recover::{Holdings, Rebuild, Replay};

/// A request to a survivor.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Request {
    Inspect,
    /// The newest rows of a span, as far as the node has them.
    Read(Span),
    /// With the cluster that the command has inspected, and all survivors.
    Halt(ClusterId, Vec<NodeId>),
    Replay {
        survivors: Vec<NodeId>,
        logs: Vec<Replay>,
    },
    Apply(Box<Plan>),
    /// A node asks whether a recovery of one of its clusters has left it out.
    WasLost {
        node: NodeId,
        clusters: Vec<ClusterId>,
    },
    /// Which of these nodes does the survivor reach?
    Probe(Vec<NodeId>),
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, Encode, Decode)]
pub enum Response {
    Inventory(Box<Inventory>),
    /// With the key to go on from.
    Rows(Vec<(Key, Blob)>, Option<Key>),
    Done,
    WasLost(bool),
    Reached(Vec<NodeId>),
}

/// What a survivor is and holds.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Inventory {
    pub cluster: ClusterId,
    pub node: NodeDescriptor,
    /// Its process runs without Raft.
    pub is_halted: bool,
    pub record: Record,
    pub holdings: Holdings,
    /// The id of the last table of which it has keys.
    pub last_table: u32,
    pub known: KnownNodes,
}

/// The nodes of which a survivor has heard. What is left of meta may know fewer.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct KnownNodes {
    pub members: Vec<NodeId>,
    pub removed: Vec<RemovedNode>,
}

/// What a node stores of recoveries.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Record {
    pub stage: Stage,
    /// The node's earlier clusters, oldest first, each with its survivors.
    pub history: Vec<(ClusterId, Vec<NodeId>)>,
    /// The last plan that it has applied.
    pub plan: Option<Box<Plan>>,
}

/// What a node may do at its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Stage {
    #[default]
    Serving,
    /// It waits for the command with these nodes, and has changed nothing yet.
    Halted(Vec<NodeId>),
    /// It has applied entries of which other nodes than these may know better.
    Replayed(Vec<NodeId>),
    /// Its cluster was recovered without it.
    Lost,
}

/// The new cluster.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Plan {
    pub former: ClusterId,
    pub cluster: ClusterId,
    pub rebuild: Rebuild,
    pub report: Report,
}

impl Plan {
    /// The voters of meta.
    pub fn meta_nodes(&self) -> Vec<NodeId> {
        let meta = self.rebuild.groups.iter().filter(|(group, _)| group.range == RangeId::META);
        meta.flat_map(|(group, _)| group.voters()).collect()
    }
}

/// What a recovery means to the operator.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Report {
    /// By id.
    pub survivors: Vec<NodeDescriptor>,
    pub lost: Vec<NodeId>,
    /// False if every group has its majority.
    pub is_needed: bool,
    pub meta: Fate,
    /// All ranges of the new cluster.
    pub ranges: Vec<(RangeId, Fate)>,
    pub losses: Vec<Loss>,
    pub skips_counters: bool,
}

impl Report {
    /// The ids of the survivors.
    pub fn survivor_ids(&self) -> Vec<NodeId> {
        self.survivors.iter().map(|own| own.node).collect()
    }
}

/// How much of a group is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Fate {
    /// Every committed entry.
    Complete,
    /// What a minority has logged.
    Behind,
    /// Nothing.
    Gone,
}

/// Keys of one table or index in a range that is not complete.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Loss {
    pub range: RangeId,
    pub fate: Fate,
    pub object: String,
    /// The first key, and the one behind the last. `None`: as far as the object goes.
    pub from: Option<String>,
    pub to: Option<String>,
}
