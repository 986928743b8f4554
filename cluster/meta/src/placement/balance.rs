//! Keeps the voters of each group in different zones, spreads replicas by their size, and leaders by their load and
//! their number.

use super::Round;
use super::layout::{Health, Layout, RangeView, Reason};
use super::repair::without;
use super::tally::Holder;
use base::placement::Action;
use base::{NodeId, RangeId};
use std::collections::BTreeMap;

/// Most changes of leader at a time.
pub(super) const TRANSFERS_MAX: usize = 8;

/// Two nodes count as even if their numbers differ by one step, or by this share of the larger at most.
const TOLERANCE: usize = 10;

/// A transaction over several leaders costs more than one over one. So a cluster with no more ranges than
/// this leaves the leaders of small ones where they are.
const FEW_RANGES: usize = 8;
/// A range is small below this share of the limit.
const SMALL: u64 = 8;

/// A range above this share of the limit of load is led where there is least load, whatever the numbers of leaders.
const HOT: u64 = 8;

fn is_uneven(more: usize, fewer: usize, step: usize) -> bool {
    more > fewer + (more / TOLERANCE).max(step)
}

impl Round<'_> {
    pub(super) fn balance(&mut self, layout: &Layout) {
        // Nodes come and go, as in a rolling restart. What is moved now would be moved back.
        let holders = layout.nodes.iter().filter(|node| node.holds_ranges || node.holds_meta);
        if holders.into_iter().any(|node| matches!(node.health, Health::Starting | Health::Silent))
        {
            return;
        }

        // A leader has to hand over before its replica can go, so followers go first.
        for moves_leaders in [false, true] {
            for range in &layout.ranges {
                let is_idle = self.tally.changes == 0 && self.tally.transfers == 0;
                let may_lose_leader = is_idle && range.partner.is_none();
                if (may_lose_leader || !moves_leaders) && self.is_sound(range) {
                    self.move_replica(range, moves_leaders);
                }
            }
        }

        let ranges = || layout.ranges.iter().filter(|range| range.range != RangeId::META);
        let bytes_min =
            if ranges().count() > FEW_RANGES { 0 } else { self.goal.range_bytes_max / SMALL };
        let firsts = ranges().filter(|range| range.partner == Some(range.range));
        let firsts: BTreeMap<RangeId, NodeId> =
            firsts.map(|range| (range.range, range.leader)).collect();
        for range in ranges() {
            if self.tally.transfers >= TRANSFERS_MAX || !self.is_sound(range) {
                continue;
            }
            match range.partner {
                Some(partner) => self.follow(range, partner, firsts.get(&partner)),
                None if range.load > self.goal.range_load_max / HOT => self.move_load(range),
                None if range.bytes >= bytes_min => self.move_leader(range),
                None => {}
            }
        }
    }

    /// True if the range is ready, and none of its voters is away or leaving.
    pub(super) fn is_sound(&self, range: &RangeView) -> bool {
        let stays = |node: &NodeId| {
            let view = self.tally.node(*node).view;
            view.is_up() && view.departure().is_none()
        };
        self.is_ready(range) && range.voters.iter().all(stays)
    }

    fn move_replica(&mut self, range: &RangeView, moves_leader: bool) {
        let mut givers: Vec<&Holder<'_>> =
            range.voters.iter().map(|node| self.tally.node(*node)).collect();
        givers.retain(|giver| (giver.view.id == range.leader) == moves_leader);
        givers.sort_by_key(|giver| std::cmp::Reverse(giver.replicas));

        let for_zones = givers.iter().find_map(|giver| self.in_emptier_zone(range, giver));
        let found = for_zones
            .or_else(|| givers.iter().find_map(|giver| self.on_emptier_node(range, giver)));
        if let Some((from, to, reason)) = found {
            self.take_change(range, Action::Change { add: vec![to], remove: vec![from] }, reason);
        }
    }

    fn in_emptier_zone(
        &self,
        range: &RangeView,
        giver: &Holder<'_>,
    ) -> Option<(NodeId, NodeId, Reason)> {
        let (from, crowd) = (giver.view.id, self.tally.beside(giver, &range.voters));
        if crowd == 0 {
            return None;
        }
        let rest = without(range, from);
        let mut idle =
            self.tally.takers().filter(|taker| taker.incoming == 0 && taker.suits(range));
        let taker = idle.find(|taker| self.tally.beside(taker, &rest) < crowd)?;
        Some((from, taker.view.id, Reason::SameZone(from)))
    }

    fn on_emptier_node(
        &self,
        range: &RangeView,
        giver: &Holder<'_>,
    ) -> Option<(NodeId, NodeId, Reason)> {
        // Single copies on two nodes would be lost with either.
        if range.range == RangeId::META || range.voters.len() < 3 {
            return None;
        }
        let (from, crowd) = (giver.view.id, self.tally.beside(giver, &range.voters));
        let emptier = self
            .tally
            .takers()
            .take_while(|taker| is_uneven(giver.replicas, taker.replicas, self.goal.weight(range)));
        let mut idle = emptier.filter(|taker| taker.incoming == 0 && taker.suits(range));
        let taker = idle.find(|taker| {
            self.tally.beside(taker, &range.voters) - usize::from(taker.zone == giver.zone) <= crowd
        })?;
        Some((from, taker.view.id, Reason::Replicas(giver.replicas, taker.replicas)))
    }

    /// Brings a leader to that of its partner: their commits then need no messages.
    fn follow(&mut self, range: &RangeView, partner: RangeId, leader: Option<&NodeId>) {
        if let Some(node) =
            leader.filter(|node| **node != range.leader && range.voters.contains(node))
        {
            self.take(range, Action::Transfer(*node), Reason::Partner(partner));
        }
    }

    fn move_load(&mut self, range: &RangeView) {
        if let Some(node) = self.relief(range, range.load) {
            let loads = [range.leader, node].map(|node| self.tally.node(node).load);
            self.take(range, Action::Transfer(node), Reason::Load(loads[0], loads[1]));
        }
    }

    /// The voter that should take so much load off the range's leader, if that has too much. On one node there is none.
    pub(super) fn relief(&self, range: &RangeView, load: u64) -> Option<NodeId> {
        let more = self.tally.node(range.leader).load;
        let voters = range.voters.iter().filter(|node| self.tally.is_up(**node));
        let (fewer, node) = voters.map(|node| (self.tally.node(*node).load, *node)).min()?;
        (more > self.goal.range_load_max && more > fewer + load + load / 2).then_some(node)
    }

    fn move_leader(&mut self, range: &RangeView) {
        let more = self.tally.node(range.leader).leaders;
        let voters = range.voters.iter().map(|node| (self.tally.node(*node).leaders, *node));
        if let Some((fewer, node)) = voters.min().filter(|(fewer, _)| is_uneven(more, *fewer, 1)) {
            self.take(range, Action::Transfer(node), Reason::Leaders(more, fewer));
        }
    }
}
