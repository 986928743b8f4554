//! Regions, and the rules by which tablespaces place ranges in them (`docs/design/placement.md#regions`).

use crate::meta_api::NodeStatus;
use crate::{NodeId, RangeId};
use bincode::{Decode, Encode};

/// Stands for `pg_default`, and for each tablespace without regions.
pub const DEFAULT_TABLESPACE: u32 = 0;

/// Meta has a setting under this prefix for each region that a node with the role shard has ever had.
pub const SEEN_REGIONS: &str = ".regions.seen.";

const NAME_BYTES_MAX: usize = 63;

/// True for a word that needs no escaping in a list or a string.
pub fn is_region_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain)
}

/// Where the ranges of a tablespace belong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct PlacementRule {
    pub tablespace: u32,
    /// That of its descriptor.
    pub version: u64,
    /// Those of the voters. The first that has a live one leads. Empty: there is no rule.
    pub regions: Vec<String>,
    /// Those that serve reads beside the leader's.
    pub read_regions: Vec<String>,
}

impl PlacementRule {
    /// The place of a region among those of the voters.
    pub fn rank(&self, region: &str) -> Option<usize> {
        self.regions.iter().position(|own| own == region)
    }

    /// False if the cluster has never had any of its regions, as on a standby elsewhere. See [`SEEN_REGIONS`].
    pub fn is_in_force(&self, was_seen: impl Fn(&str) -> bool) -> bool {
        self.regions.iter().any(|region| was_seen(region))
    }

    /// The regions that may have a replica of any kind.
    pub fn all_regions(&self) -> impl Iterator<Item = &String> {
        self.regions.iter().chain(&self.read_regions)
    }

    pub fn may_store(&self, region: &str) -> bool {
        self.all_regions().any(|own| own == region)
    }

    /// True if a region gets read leases and non-voters while the leader is in another, or in the same.
    pub fn may_read(&self, region: &str, leader: &str) -> bool {
        self.read_regions.iter().any(|own| own == region)
            || region == leader && self.rank(region).is_some()
    }

    /// Why these nodes cannot hold so many voters by this rule, if they cannot.
    pub fn obstacle(&self, nodes: &[NodeStatus], factor: usize) -> Option<String> {
        let known = |region: &&String| nodes.iter().any(|node| node.region() == *region);
        if let Some(unknown) = self.all_regions().find(|region| !known(region)) {
            return Some(format!("no node is in region \"{unknown}\""));
        }

        // Meta's voters follow the default rule.
        let roles: &[&str] =
            if self.tablespace == DEFAULT_TABLESPACE { &["shard", "meta"] } else { &["shard"] };
        roles.iter().find_map(|role| self.shortage(nodes, role, factor))
    }

    fn shortage(&self, nodes: &[NodeStatus], role: &str, factor: usize) -> Option<String> {
        let has_role = |node: &&NodeStatus| match role {
            "meta" => node.condition.0.has_meta_role.0 || node.descriptor.is_meta,
            _ => node.descriptor.is_shard,
        };
        let count = |region: &String| {
            let staying = nodes.iter().filter(|node| !node.is_draining.0);
            staying.filter(has_role).filter(|node| node.region() == region).count()
        };
        if let Some(empty) = self.regions.iter().find(|region| count(region) == 0) {
            return Some(format!("region \"{empty}\" has no node with the role {role}"));
        }

        let all: usize = self.regions.iter().map(count).sum();
        let in_minorities: usize = self.regions.iter().map(|own| count(own).min(factor / 2)).sum();
        if all < factor {
            Some(format!(
                "{factor} voters need {factor} nodes with the role {role}, and these regions have {all}"
            ))
        } else if self.regions.len() >= 3 && in_minorities < factor {
            Some(format!(
                "one region would have the majority of {factor} voters: add nodes with the role {role} to the others"
            ))
        } else {
            None
        }
    }
}

/// The largest loss after which a group still has its majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Survival {
    Nothing,
    Node,
    Zone,
    Region,
}

impl Survival {
    /// Of voters with these regions and zones. Nodes without a label may all have the same.
    pub fn of(voters: &[(&str, &str)]) -> Survival {
        Survival::of_live(voters, voters.len())
    }

    /// The same from now on, if these are all that live of so many voters.
    pub fn of_live(live: &[(&str, &str)], voters: usize) -> Survival {
        let may_lose = |count: usize| 2 * live.len().saturating_sub(count) > voters;
        let survives = |is_beside: &dyn Fn((&str, &str), (&str, &str)) -> bool| {
            let beside = |one| live.iter().filter(|other| is_beside(one, **other)).count();
            live.iter().all(|one| may_lose(beside(*one)))
        };
        let may_equal = |one: &str, other: &str| one == other || one.is_empty() || other.is_empty();

        if !may_lose(1) {
            Survival::Nothing
        } else if survives(&|one, other| may_equal(one.0, other.0)) {
            Survival::Region
        } else if survives(&|one, other| may_equal(one.0, other.0) && may_equal(one.1, other.1)) {
            Survival::Zone
        } else {
            Survival::Node
        }
    }

    /// As views show it.
    pub fn name(self) -> &'static str {
        match self {
            Survival::Nothing => "nothing",
            Survival::Node => "node",
            Survival::Zone => "zone",
            Survival::Region => "region",
        }
    }
}

/// What a catalog says of tablespaces, beside what it says of each lasting table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TablespaceReport {
    /// Also those without regions.
    pub rules: Vec<PlacementRule>,
    /// The storages of temporary tables, each with its tablespace.
    pub temporary: Vec<(u32, u32)>,
}

/// A storage without rows that belongs in a tablespace.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewStorage {
    pub storage: u32,
    pub rule: PlacementRule,
    /// False after a span transfer has failed.
    pub may_transfer: bool,
}

/// What brings a new storage nearer to its regions.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum StorageStep {
    /// It may get rows.
    Done,
    /// Its range is changing.
    Wait,
    Refused(String),
    /// Give its span to this range.
    Transfer(RangeId),
    /// Give its span a range of its own.
    Split {
        range: RangeId,
        epoch: u64,
    },
    /// Change the voters of that range, or its non-voters.
    Change {
        range: RangeId,
        epoch: u64,
        leader: NodeId,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
        are_voters: bool,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeDescriptor;
    use crate::codec::Since;
    use crate::meta_api::NodeCondition;

    fn rule(regions: &str) -> PlacementRule {
        let regions = regions.split(',').map(str::to_owned).collect();
        PlacementRule { tablespace: 20_000, regions, ..PlacementRule::default() }
    }

    fn nodes(regions: &str) -> Vec<NodeStatus> {
        let node = |region: char| NodeStatus {
            descriptor: NodeDescriptor { is_shard: true, ..NodeDescriptor::default() },
            is_live: true,
            replicas: 0,
            leaders: 0,
            bytes: 0,
            leads_meta: false,
            condition: Since(NodeCondition { region: Since(region.into()), ..Default::default() }),
            is_draining: Since(false),
        };
        regions.chars().map(node).collect()
    }

    #[test]
    fn a_rule_needs_its_regions_and_enough_nodes() {
        let obstacle = |regions, placed, factor| rule(regions).obstacle(&nodes(placed), factor);
        assert_eq!(obstacle("a,b,c", "abc", 3), None);
        assert_eq!(obstacle("a", "aaab", 3), None);
        assert_eq!(obstacle("a,b,c", "aabbc", 5), None);
        assert!(obstacle("a,d", "aabc", 3).unwrap().contains("region \"d\""));
        assert!(obstacle("a", "aabc", 3).unwrap().contains("have 2"));
        assert!(obstacle("a,b,c", "aaabc", 5).unwrap().contains("majority"));
    }

    #[test]
    fn a_group_survives_what_holds_a_minority() {
        let of = |voters: &[(&str, &str)]| Survival::of(voters).name();
        assert_eq!(of(&[("a", ""), ("b", ""), ("c", "")]), "region");
        assert_eq!(of(&[("a", "1"), ("a", "2"), ("b", "1")]), "zone");
        assert_eq!(of(&[("", "1"), ("", "2"), ("", "3")]), "zone");
        assert_eq!(of(&[("a", "1"), ("a", "1"), ("b", "1")]), "node");
        assert_eq!(of(&[("", ""), ("", ""), ("", "")]), "node");
        assert_eq!(of(&[("a", "1")]), "nothing");

        let of_live = |live: &[(&str, &str)], voters| Survival::of_live(live, voters).name();
        assert_eq!(of_live(&[("a", ""), ("b", "")], 3), "nothing");
        assert_eq!(of_live(&[("a", ""), ("a", ""), ("b", ""), ("b", "")], 5), "node");
        assert_eq!(of_live(&[], 3), "nothing");
    }
}
