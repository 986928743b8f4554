//! What placement knows of the cluster, what it aims at, and the reasons that it gives.

use super::Colocation;
use base::meta_api::{DiskState, NodeHeartbeat};
use base::placement::PlacementMode;
use base::regions::PlacementRule;
use base::{MergePhase, NodeId, RangeDescriptor, RangeId, SpanSet};
use std::fmt;
use std::sync::Arc;

/// The cluster as the leader of meta sees it.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    /// Every node that has joined or holds a replica.
    pub nodes: Vec<NodeView>,
    /// The meta group, and all ranges in the order of their keys.
    pub ranges: Vec<RangeView>,
    /// Empty until the colocator has annotated the layout.
    pub colocation: Colocation,
}

impl Layout {
    /// How many nodes have the role shard, and stay.
    pub(crate) fn shards(&self) -> usize {
        let stays = |node: &&NodeView| node.health != Health::Dead && !node.is_draining;
        self.nodes.iter().filter(stays).filter(|node| node.holds_ranges).count().max(1)
    }

    /// The write load of each of them, if it were even.
    pub(crate) fn write_share(&self) -> u64 {
        self.ranges.iter().map(|range| range.demand.write_load).sum::<u64>() / self.shards() as u64
    }
}

/// A node.
#[derive(Clone, Debug)]
pub struct NodeView {
    pub id: NodeId,
    /// Empty: it shares its zone with no other.
    pub zone: String,
    /// Empty for none.
    pub region: String,
    pub health: Health,
    pub is_draining: bool,
    pub is_damaged: bool,
    pub disk: DiskState,
    pub processor_percent: u8,
    /// Its limit of processor time. 0 if it is not known.
    pub millicores: u32,
    /// If it is slow, the cause is that it has saturated its processors.
    pub is_delayed_by_load: bool,
    /// It has the role reader.
    pub is_reader: bool,
    /// It has the role shard.
    pub holds_ranges: bool,
    /// It has the role meta.
    pub holds_meta: bool,
    /// What new replicas may take: nothing unless the disk is healthy.
    pub free_bytes: u64,
    pub usage: SpaceUsage,
}

/// The size of a node's store, and what is free beside it.
#[derive(Clone, Copy, Debug, Default)]
pub struct SpaceUsage {
    pub used_bytes: u64,
    pub free_bytes: u64,
}

/// Whether a node is heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    Live,
    /// Far slower than the others. It keeps its replicas, and leads none.
    Slow,
    /// Heard for a few seconds only. It may be catching up, in the midst of a rolling restart.
    Starting,
    /// Not heard, not reached, or its disk stalls, but expected back.
    Silent,
    /// Away for too long, or another node has taken its address.
    Dead,
}

impl NodeView {
    /// A node is clearly busier than another if it uses so many more percent of its processors.
    pub(super) const PERCENT_MARGIN: u8 = 20;

    /// True if it may use over a quarter more processor time.
    pub(super) fn is_larger(&self, other: &NodeView) -> bool {
        other.millicores > 0 && 4 * self.millicores > 5 * other.millicores
    }

    pub(super) fn is_saturated(&self) -> bool {
        self.processor_percent >= NodeHeartbeat::SATURATED
    }

    pub(crate) fn is_up(&self) -> bool {
        matches!(self.health, Health::Live | Health::Slow | Health::Starting)
    }

    /// Why its voters have to go, if they have to.
    pub(super) fn departure(&self) -> Option<Reason> {
        self.evacuation().or(self.is_reader.then_some(Reason::Role(self.id)))
    }

    /// The same for replicas of any kind.
    pub(super) fn evacuation(&self) -> Option<Reason> {
        let reasons = [
            (self.health == Health::Dead, Reason::Dead(self.id)),
            (self.is_damaged, Reason::Damaged(self.id)),
            (self.disk == DiskState::Full, Reason::Full(self.id)),
            (self.is_draining, Reason::Draining(self.id)),
        ];
        reasons.into_iter().find_map(|(holds, reason)| holds.then_some(reason))
    }

    /// True if it has the role for a replica of this group, and is not leaving.
    pub(crate) fn may_hold(&self, range: RangeId) -> bool {
        let has_role = if range == RangeId::META { self.holds_meta } else { self.holds_ranges };
        has_role && self.departure().is_none()
    }
}

/// A range, or the meta group.
#[derive(Clone, Debug)]
pub struct RangeView {
    pub range: RangeId,
    pub epoch: u64,
    pub spans: SpanSet,
    pub voters: Vec<NodeId>,
    pub non_voters: Vec<NodeId>,
    /// Its only voter that lags, if that has lasted for `repair.after_ms`.
    pub outdated: Option<NodeId>,
    /// It has a learner, or takes part in a merge.
    pub is_changing: bool,
    /// 0 if it is not known.
    pub leader: NodeId,
    pub bytes: u64,
    /// Requests a second that have lasted.
    pub load: u64,
    /// It has had next to none for long.
    pub is_quiet: bool,
    /// It may be merged into the range before it.
    pub may_merge: bool,
    pub demand: Demand,
    /// The zone in which its database wants it led.
    pub leader_zone: Option<String>,
    pub home: Home,
}

/// The tablespace of a range.
#[derive(Clone, Debug, Default)]
pub struct Home {
    pub tablespace: u32,
    pub rule: Option<Arc<PlacementRule>>,
    /// Its keys of one other tablespace, if it has any.
    pub foreign: SpanSet,
    /// A session is bringing a new storage in it to its regions.
    pub is_being_placed: bool,
    /// How many of its spans begin or end at a storage of another tablespace.
    pub borders: usize,
}

impl Home {
    /// True if keys may pass between the two ranges.
    pub(super) fn is_shared_with(&self, other: &Home) -> bool {
        self.tablespace == other.tablespace
            && self.foreign.is_empty()
            && other.foreign.is_empty()
            && self.borders + other.borders <= RangeDescriptor::SPANS_MAX / 2
    }
}

/// Where a range's load comes from, and how well it is known.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// The gateway of clearly most of its transactions. For meta: the node that draws most timestamps.
    pub caller: Option<NodeId>,
    /// It has transactions, and no gateway has the share of a dominant one. For meta: no node has drawn most for long.
    pub is_shared: bool,
    /// That of the estimated load.
    pub variance: u64,
    /// Its spans are too new for an estimate.
    pub is_unmeasured: bool,
    /// Locks and commits a second. A part of a commit across ranges counts with its extra cost.
    pub write_load: u64,
    /// The gateways that have read it lately.
    pub reads: Vec<ReadDemand>,
    /// It was watched for long enough to tell that the others do not.
    pub knows_readers: bool,
    /// It has keys of an affinity set.
    pub holds_set: bool,
}

/// What a replica on one node would have saved and cost lately.
#[derive(Clone, Copy, Debug)]
pub struct ReadDemand {
    pub node: NodeId,
    /// Statements of that node's clients.
    pub reads: u64,
    /// Commits of all clients in the same time.
    pub commits: u64,
    /// It is more than a burst.
    pub is_lasting: bool,
}

impl RangeView {
    /// True for the range of the system tables.
    pub(super) fn is_system(&self) -> bool {
        self.range != RangeId::META && self.spans.start().is_empty()
    }

    /// The place of a node's region in its rule. `None` if the node may have no voter.
    pub(crate) fn rank(&self, node: &NodeView) -> Option<usize> {
        self.home.rule.as_ref().map_or(Some(0), |rule| rule.rank(&node.region))
    }

    /// The nodes of its voters and non-voters.
    pub(crate) fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.voters.iter().chain(&self.non_voters).copied()
    }

    pub(crate) fn of(
        descriptor: &RangeDescriptor,
        leader: Option<NodeId>,
        bytes: u64,
    ) -> RangeView {
        let voters: Vec<NodeId> = descriptor.voters().collect();

        RangeView {
            range: descriptor.range,
            epoch: descriptor.epoch,
            spans: descriptor.spans.clone(),
            non_voters: descriptor.non_voters().collect(),
            is_changing: descriptor.has_learner() || descriptor.merge_phase() != MergePhase::Idle,
            outdated: None,
            load: 0,
            is_quiet: false,
            may_merge: descriptor.merging.0.is_allowed,
            demand: Demand::default(),
            leader_zone: None,
            home: Home::default(),
            voters,
            leader: leader.unwrap_or_default(),
            bytes,
        }
    }
}

/// What the settings ask for.
#[derive(Clone, Debug)]
pub struct Goal {
    pub mode: PlacementMode,
    /// Voters of each group.
    pub factor: usize,
    pub range_bytes_max: u64,
    /// The same for what commits together.
    pub colocated_bytes_max: u64,
    /// Requests a second.
    pub range_load_max: u64,
    /// Without them non-voters are of no use.
    pub has_read_leases: bool,
}

impl Goal {
    /// What a replica counts for: 1 if it is nearly empty, 5 if it is full, and more if it holds a large set.
    pub(super) fn weight(&self, range: &RangeView) -> usize {
        // Any other range that large is about to be split.
        let most = if range.demand.holds_set { u64::MAX } else { 8 };
        1 + (4 * range.bytes / self.range_bytes_max).min(most) as usize
    }
}

/// Why a step is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Dead(NodeId),
    Damaged(NodeId),
    Full(NodeId),
    Outdated(NodeId),
    Draining(NodeId),
    Slow(NodeId),
    Role(NodeId),
    LowDisk(NodeId),
    LeasesOff,
    Reads,
    FewReads,
    TooFew {
        has: usize,
        wanted: usize,
    },
    TooMany {
        has: usize,
        wanted: usize,
    },
    Large(u64),
    Busy(u64),
    LargeAndBusy(u64, u64),
    /// Keys belong with those of this range, by their group or their affinity set.
    SameKey(RangeId),
    Affinity(RangeId),
    OwnZone,
    OwnTablespace,
    /// The rule of the range has no place for a replica on this node.
    OutsideRegions(NodeId),
    FirstRegion,
    SameRegion(NodeId),
    Dropped,
    /// The bytes of two neighbours.
    Small(u64),
    Caller(NodeId),
    Oracle,
    Busiest(NodeId),
    PreferredZone,
    /// The requests a second on the node that gives and on the one that takes.
    Load(u64, u64),
    SameZone(NodeId),
    /// The same for the weights of their replicas.
    Replicas(usize, usize),
    /// The same for the numbers of leaders.
    Leaders(usize, usize),
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Dead(node) => write!(f, "node {} is dead", node.0),
            Reason::Damaged(node) => write!(f, "node {} is damaged", node.0),
            Reason::Full(node) => write!(f, "the disk of node {} is full", node.0),
            Reason::Outdated(node) => write!(f, "node {} has no room to catch up", node.0),
            Reason::Draining(node) => write!(f, "node {} is draining", node.0),
            Reason::Slow(node) => write!(f, "node {} is slow", node.0),
            Reason::Role(node) => write!(f, "node {} lacks the role for it", node.0),
            Reason::LowDisk(node) => write!(f, "node {} is short of space", node.0),
            Reason::LeasesOff => f.write_str("range.read_leases is off"),
            Reason::Reads => f.write_str("reads there outweigh the commits"),
            Reason::FewReads => f.write_str("too few reads there"),

            Reason::TooFew { has, wanted } | Reason::TooMany { has, wanted } => {
                write!(f, "{has} of {wanted} replicas")
            }
            Reason::Large(bytes) => write!(f, "{bytes} bytes"),
            Reason::Busy(load) => write!(f, "{load} requests a second"),
            Reason::LargeAndBusy(bytes, load) => {
                write!(f, "{bytes} bytes, {load} requests a second")
            }

            Reason::SameKey(range) => write!(f, "colocated by key with range {}", range.0),
            Reason::Affinity(range) => write!(f, "commits with range {}", range.0),
            Reason::OwnZone => f.write_str("a database in it prefers a zone"),
            Reason::OwnTablespace => f.write_str("keys of another tablespace"),
            Reason::OutsideRegions(node) => {
                write!(f, "node {} is outside the regions of the tablespace", node.0)
            }
            Reason::FirstRegion => f.write_str("the tablespace prefers that region"),
            Reason::SameRegion(node) => {
                write!(f, "another region suits the replica on node {} better", node.0)
            }
            Reason::Dropped => f.write_str("keys of dropped tables or indexes"),
            Reason::Small(bytes) => write!(f, "{bytes} bytes with its quiet neighbour"),
            Reason::Caller(node) => write!(f, "mostly used through node {}", node.0),
            Reason::Oracle => f.write_str("most of the load, and meta is led there"),
            Reason::Busiest(node) => write!(f, "node {} leads most of the writes", node.0),
            Reason::PreferredZone => f.write_str("its database prefers that zone"),
            Reason::Load(more, fewer) => write!(f, "{more} requests a second against {fewer}"),
            Reason::SameZone(node) => {
                write!(f, "node {} shares its zone with another replica", node.0)
            }
            Reason::Replicas(more, fewer) => write!(f, "replicas of weight {more} against {fewer}"),
            Reason::Leaders(more, fewer) => write!(f, "{more} leaders against {fewer}"),
        }
    }
}
