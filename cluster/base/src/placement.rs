//! What the cluster does to its ranges by itself: its settings, its steps, and their record.

use crate::codec::Since;
use crate::colocation::CutRequest;
use crate::{NodeId, RangeId, SpanSet};
use bincode::{Decode, Encode};
use std::fmt;
use std::ops::RangeInclusive;

/// A cluster setting that holds a number in decimal digits.
#[derive(Clone, Debug)]
pub struct NumberSetting {
    pub name: &'static str,
    pub default: u64,
    pub allowed: RangeInclusive<u64>,
}

impl NumberSetting {
    /// The number in a text, if it is allowed.
    pub fn parse(&self, text: &[u8]) -> Option<u64> {
        std::str::from_utf8(text).ok()?.parse().ok().filter(|number| self.allowed.contains(number))
    }
}

/// How many voters each range and the meta group should have. It is odd.
pub const REPLICATION_FACTOR: NumberSetting =
    NumberSetting { name: "replication.factor", default: 3, allowed: 3..=7 };

/// For how many milliseconds a node may be away before its replicas are replaced.
pub const REPAIR_AFTER_MS: NumberSetting =
    NumberSetting { name: "repair.after_ms", default: 300_000, allowed: 5_000..=u32::MAX as u64 };

/// A larger range is split.
pub const RANGE_MAX_BYTES: NumberSetting =
    NumberSetting { name: "range.max_bytes", default: 256 << 20, allowed: 1 << 10..=1 << 40 };

/// What commits together stays in one range up to this size. By default only the disks bound it.
pub const RANGE_MAX_COLOCATED_BYTES: NumberSetting = NumberSetting {
    name: "range.max_colocated_bytes",
    default: 1 << 50,
    allowed: 1 << 10..=1 << 50,
};

/// A cluster setting that is on or off.
#[derive(Clone, Debug)]
pub struct BoolSetting {
    pub name: &'static str,
    pub default: bool,
}

impl BoolSetting {
    /// The value that a text names.
    pub fn parse(&self, text: &[u8]) -> Option<bool> {
        match &text.to_ascii_lowercase()[..] {
            b"on" | b"true" | b"yes" | b"1" => Some(true),
            b"off" | b"false" | b"no" | b"0" => Some(false),
            _ => None,
        }
    }
}

/// Followers serve reads under leases, and ranges get non-voting replicas for that.
pub const RANGE_READ_LEASES: BoolSetting = BoolSetting { name: "range.read_leases", default: true };

/// A range with more requests a second is split, if that spreads them.
pub const RANGE_MAX_LOAD: NumberSetting =
    NumberSetting { name: "range.max_load", default: 20_000, allowed: 10..=u32::MAX as u64 };

/// For how many milliseconds a load has to last before it counts.
pub const LOAD_WINDOW_MS: NumberSetting =
    NumberSetting { name: "placement.window_ms", default: 30_000, allowed: 500..=86_400_000 };

/// The cluster setting that holds a [`PlacementMode`].
pub const PLACEMENT_MODE: &str = "placement.mode";

/// How much the cluster does by itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlacementMode {
    Off,
    /// It keeps the number of replicas, and drains nodes.
    Repair,
    /// It also splits and merges ranges, and spreads replicas and leaders.
    #[default]
    Balance,
}

impl PlacementMode {
    /// The mode with this name.
    pub fn parse(text: &[u8]) -> Option<PlacementMode> {
        match text {
            b"off" => Some(PlacementMode::Off),
            b"repair" => Some(PlacementMode::Repair),
            b"balance" => Some(PlacementMode::Balance),
            _ => None,
        }
    }
}

/// One change of one range. It is refused if the range is no longer as it was seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub range: RangeId,
    pub epoch: u64,
    pub leader: NodeId,
    pub action: Action,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Changes the voters. The new ones are up to date before the old ones go.
    Change { add: Vec<NodeId>, remove: Vec<NodeId> },
    /// Changes the non-voting replicas.
    NonVoters { add: Vec<NodeId>, remove: Vec<NodeId> },
    /// Makes this node the leader.
    Transfer(NodeId),
    /// Splits the range by size or by load, keeping together what commits together.
    Divide(CutRequest),
    /// Gives these keys to a new range.
    SplitOff(SpanSet),
    /// Takes the keys of another range, which has this epoch.
    Merge { right: RangeId, epoch: u64 },
    /// Transfers those of these keys that are empty, at any epochs.
    Reassign(Vec<Reassignment>),
}

/// Keys that belong in another range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment {
    pub from: RangeId,
    pub to: RangeId,
    pub keys: SpanSet,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids = |nodes: &[NodeId]| {
            nodes.iter().map(|node| node.0.to_string()).collect::<Vec<_>>().join(", ")
        };
        match self {
            Action::Change { add, remove } if remove.is_empty() => write!(f, "add on {}", ids(add)),
            Action::Change { add, remove } if add.is_empty() => {
                write!(f, "remove from {}", ids(remove))
            }
            Action::Change { add, remove } => {
                write!(f, "move from {} to {}", ids(remove), ids(add))
            }
            Action::NonVoters { add, remove } => {
                let parts = [("add non-voter on", add), ("remove non-voter from", remove)];
                let parts = parts.iter().filter(|(_, nodes)| !nodes.is_empty());
                let parts: Vec<_> =
                    parts.map(|(verb, nodes)| format!("{verb} {}", ids(nodes))).collect();
                f.write_str(&parts.join("; "))
            }

            Action::Transfer(node) => write!(f, "lead on {}", node.0),
            Action::Divide(_) | Action::SplitOff(_) => f.write_str("split"),
            Action::Merge { right, .. } => write!(f, "merge with range {}", right.0),
            Action::Reassign(_) => f.write_str("transfer empty spans"),
        }
    }
}

/// What limits the cluster now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Bottleneck {
    pub resource: Resource,
    pub node: Option<NodeId>,
    pub range: Option<RangeId>,
    /// The figures that show it.
    pub detail: String,
    /// What would help.
    pub hint: Option<String>,
}

/// What a cluster can run out of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Resource {
    #[default]
    None,
    Disk,
    LeaderWrites,
    Processor,
}

impl Resource {
    pub const ALL: [Resource; 4] =
        [Resource::None, Resource::Disk, Resource::LeaderWrites, Resource::Processor];

    pub fn name(self) -> &'static str {
        match self {
            Resource::None => "none",
            Resource::Disk => "disk",
            Resource::LeaderWrites => "leader_writes",
            Resource::Processor => "processor",
        }
    }
}

/// The settings of meta whose names begin so hold an [`Event`] each.
pub const EVENTS: &str = ".event.";

/// A step that has ended, or a change of a node, a role or a setting.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Event {
    /// Counts the events of the cluster.
    pub id: u64,
    /// The wall time of the node that has reported it, in milliseconds since 1970.
    pub at_millis: u64,
    pub range: RangeId,
    pub action: String,
    pub reason: String,
    /// Why it has failed, if it has.
    pub error: Option<String>,
    pub kind: Since<7, EventKind>,
}

impl Event {
    /// An event without a range. Meta assigns its id.
    pub fn new(kind: EventKind, at_millis: u64, action: String, reason: String) -> Event {
        Event {
            id: 0,
            at_millis,
            range: RangeId::META,
            action,
            reason,
            error: None,
            kind: Since(kind),
        }
    }

    /// The range that it concerns, if any.
    pub fn range(&self) -> Option<RangeId> {
        (self.kind.0 == EventKind::Range).then_some(self.range)
    }
}

/// What an event concerns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum EventKind {
    #[default]
    Range,
    Node,
    Role,
    Setting,
}

impl EventKind {
    pub fn name(self) -> &'static str {
        match self {
            EventKind::Range => "range",
            EventKind::Node => "node",
            EventKind::Role => "role",
            EventKind::Setting => "setting",
        }
    }
}
