//! What each node holds once the steps that are under way have ended.

use super::Goal;
use super::layout::{Layout, NodeView, RangeView};
use base::placement::{Action, Step};
use base::{NodeId, RangeId};
use std::collections::BTreeMap;

/// Space that a node keeps free beside a new replica and its snapshot.
pub(super) const SPARE_BYTES: u64 = 128 << 20;

/// One node with its numbers. Replicas of meta do not count.
pub(super) struct Holder<'a> {
    pub(super) view: &'a NodeView,
    /// The same number for nodes of one zone.
    pub(super) zone: usize,
    /// The same for a region. All nodes without one share theirs.
    pub(super) region: usize,
    /// The sum of their weights.
    pub(super) replicas: usize,
    pub(super) leaders: usize,
    /// That of the ranges which it leads.
    pub(super) load: u64,
    pub(super) variance: u64,
    /// It may have more load than that.
    pub(super) has_unmeasured: bool,
    /// It leads or joins a range whose voters are changing, or just have.
    pub(super) is_in_change: bool,
    /// Snapshots on their way to it.
    pub(super) incoming: usize,
    non_voter_bytes: u64,
}

/// Voters spread over regions, then prefer the earlier regions of their rule, then spread over zones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Crowding {
    pub(super) in_region: usize,
    pub(super) rank: usize,
    pub(super) in_zone: usize,
}

/// The numbers of all nodes, and of the running steps.
pub(super) struct Tally<'a> {
    goal: &'a Goal,
    /// Sorted by id.
    nodes: Vec<Holder<'a>>,
    /// The nodes that are up and stay, those with the fewest replicas first.
    takers: Vec<NodeId>,
    pub(super) has_regions: bool,
    /// While nodes get their regions one by one, the first must not count as a region of its own.
    lacks_regions: bool,
    pub(super) changes: usize,
    pub(super) non_voter_changes: usize,
    pub(super) transfers: usize,
    /// Merges count too.
    pub(super) splits: usize,
}

impl<'a> Tally<'a> {
    pub(super) fn of(layout: &'a Layout, goal: &'a Goal) -> Tally<'a> {
        let (mut regions, mut zones, mut nodes) =
            (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (at, view) in layout.nodes.iter().enumerate() {
            let zone = if view.zone.is_empty() {
                at
            } else {
                *zones.entry((&view.region, &view.zone)).or_insert(at)
            };
            let region = *regions.entry(&view.region).or_insert(at);
            nodes.insert(
                view.id,
                Holder {
                    view,
                    zone,
                    region,
                    replicas: 0,
                    leaders: 0,
                    load: 0,
                    variance: 0,
                    has_unmeasured: false,
                    is_in_change: false,
                    incoming: 0,
                    non_voter_bytes: 0,
                },
            );
        }

        let takers = layout.nodes.iter().filter(|node| node.is_up() && node.departure().is_none());
        let takers = takers.map(|node| node.id).collect();
        let mut tally = Tally {
            goal,
            nodes: nodes.into_values().collect(),
            takers,
            has_regions: regions.len() > 1,
            lacks_regions: (layout.nodes.iter()).any(|node| {
                node.holds_ranges && node.departure().is_none() && node.region.is_empty()
            }),
            changes: 0,
            non_voter_changes: 0,
            transfers: 0,
            splits: 0,
        };
        for range in layout.ranges.iter().filter(|range| range.range != RangeId::META) {
            range
                .voters
                .iter()
                .for_each(|node| tally.change(*node, |own| own.replicas += goal.weight(range)));
            for node in &range.non_voters {
                tally.change(*node, |own| own.non_voter_bytes += range.bytes);
            }
            tally.change(range.leader, |own| own.lead(range));
        }
        tally.sort();
        tally
    }

    /// Counts what a step does, as far as the range does not show it already.
    pub(super) fn count(&mut self, step: &Step, range: Option<&RangeView>, is_running: bool) {
        let running = usize::from(is_running);
        let range = range.filter(|range| range.range != RangeId::META);
        let is_voter = |node: &NodeId| range.map(|range| range.voters.contains(node));
        let weight = range.map_or(0, |range| self.goal.weight(range));

        match &step.action {
            Action::Change { add, remove } => {
                self.changes += running;
                for node in add.iter().chain([&step.leader]) {
                    self.change(*node, |own| own.is_in_change = true);
                }
                for node in add {
                    self.change(*node, |own| own.incoming += running);
                    self.change(*node, |own| {
                        own.replicas += weight * usize::from(is_voter(node) == Some(false))
                    });
                }
                for node in remove.iter().filter(|node| is_voter(node) == Some(true)) {
                    self.change(*node, |own| own.replicas = own.replicas.saturating_sub(weight));
                }
                self.sort();
            }
            Action::NonVoters { add, .. } => {
                self.non_voter_changes += running;
                for node in add {
                    let new = range.filter(|range| !range.non_voters.contains(node));
                    self.change(*node, |own| {
                        own.non_voter_bytes += new.map_or(0, |range| range.bytes)
                    });
                }
            }
            Action::Transfer(to) => {
                self.transfers += running;
                if let Some(range) = range {
                    self.change(range.leader, |own| own.resign(range));
                    self.change(*to, |own| own.lead(range));
                }
            }
            _ => self.splits += running,
        }
    }

    fn change(&mut self, node: NodeId, change: impl FnOnce(&mut Holder<'a>)) {
        if let Some(at) = self.position(node) {
            change(&mut self.nodes[at]);
        }
    }

    /// A round asks some thirty times for each range, and ids mostly count from 1.
    fn position(&self, node: NodeId) -> Option<usize> {
        let guess = (node.0 as usize).wrapping_sub(1);
        match self.nodes.get(guess) {
            Some(holder) if holder.view.id == node => Some(guess),
            _ => self.nodes.binary_search_by_key(&node, |holder| holder.view.id).ok(),
        }
    }

    fn sort(&mut self) {
        let mut takers = std::mem::take(&mut self.takers);
        takers.sort_by_key(|node| (self.node(*node).replicas, *node));
        self.takers = takers;
    }

    /// A node of the layout.
    pub(super) fn node(&self, node: NodeId) -> &Holder<'a> {
        &self.nodes[self.position(node).unwrap_or_else(|| panic!("{node} is not in the layout"))]
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.position(node).is_some_and(|at| self.nodes[at].view.is_up())
    }

    /// How many of these nodes are up.
    pub(super) fn up(&self, nodes: &[NodeId]) -> usize {
        nodes.iter().filter(|node| self.is_up(**node)).count()
    }

    /// How badly a node suits a voter of the range beside those on other nodes. It is not counted among them.
    pub(super) fn crowding(
        &self,
        range: &RangeView,
        holder: &Holder<'_>,
        nodes: &[NodeId],
    ) -> Crowding {
        let others = nodes.iter().filter(|node| **node != holder.view.id);
        let mut crowding = Crowding {
            in_region: 0,
            rank: range.rank(holder.view).unwrap_or(usize::MAX),
            in_zone: 0,
        };
        let counts_regions = range.home.rule.is_some() || !self.lacks_regions;
        for other in others.map(|node| self.node(*node)) {
            crowding.in_region += usize::from(counts_regions && other.region == holder.region);
            crowding.in_zone += usize::from(other.zone == holder.zone);
        }
        crowding
    }

    /// The nodes that are up and stay, those with the fewest replicas first.
    pub(super) fn takers(&self) -> impl Iterator<Item = &Holder<'a>> {
        self.takers.iter().map(|node| self.node(*node))
    }
}

impl Holder<'_> {
    fn lead(&mut self, range: &RangeView) {
        self.leaders += 1;
        self.load += range.load;
        self.variance += range.demand.variance;
        self.has_unmeasured |= range.demand.is_unmeasured;
    }

    fn resign(&mut self, range: &RangeView) {
        self.leaders = self.leaders.saturating_sub(1);
        self.load = self.load.saturating_sub(range.load);
        self.variance = self.variance.saturating_sub(range.demand.variance);
    }

    /// True if it could get a replica of the range.
    pub(super) fn suits(&self, range: &RangeView) -> bool {
        self.may_vote_in(range)
            && (range.non_voters.contains(&self.view.id)
                || self.has_room(range.bytes.saturating_mul(2)))
    }

    /// The same with less to spare than a rebuild has counted on.
    pub(super) fn suits_while_low(&self, range: &RangeView) -> bool {
        let needed = range.bytes.saturating_mul(2).saturating_add(SPARE_BYTES / 2);
        self.may_vote_in(range) && self.view.usage.free_bytes >= needed
    }

    fn may_vote_in(&self, range: &RangeView) -> bool {
        self.view.may_hold(range.range)
            && (range.rank(self.view).is_some() || base::zoo::Bug::VoterPlacedAbroad.is_planted())
            && !range.voters.contains(&self.view.id)
    }

    /// Its non-voters count although most are on its disk already: some may be on their way, and repairs need room too.
    pub(super) fn has_room_for_non_voter(&self, range: &RangeView) -> bool {
        self.has_room(range.bytes.saturating_mul(2).saturating_add(self.non_voter_bytes))
    }

    fn has_room(&self, bytes: u64) -> bool {
        self.view.free_bytes >= bytes.saturating_add(SPARE_BYTES)
    }
}
