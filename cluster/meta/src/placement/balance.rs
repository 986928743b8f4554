//! Keeps the voters of each group in different regions and zones, and spreads replicas by their size.

use super::Round;
use super::layout::{Health, Layout, RangeView, Reason};
use super::repair::without;
use super::tally::Holder;
use base::placement::Action;
use base::{NodeId, RangeId};

/// Most changes of leader at a time.
pub(super) const TRANSFERS_MAX: usize = 8;

/// Two nodes count as even if their numbers differ by one step, or by this share of the larger at most.
pub(super) const TOLERANCE: usize = 10;

pub(super) fn is_uneven(more: usize, fewer: usize, step: usize) -> bool {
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

        let mut pinned = self.follow_callers(layout);
        self.follow_writers(layout, &mut pinned);
        self.follow_zones(layout, &pinned);
        self.spread_load(layout, &pinned);

        // A leader has to hand over before its replica can go, so followers go first.
        for range in &layout.ranges {
            if self.is_sound(range) {
                self.move_replica(range, false);
            }
        }
        for range in &layout.ranges {
            let is_idle = self.tally.changes == 0 && self.tally.transfers == 0;
            if is_idle
                && self.is_sound(range)
                && !pinned.contains_key(&range.range)
                && self.is_light(range)
            {
                self.move_replica(range, true);
            }
        }

        self.spread_leaders(layout, &pinned);
        self.follow_draws(layout, &pinned);
    }

    /// True if no voter would hand the range back for its load.
    fn is_light(&self, range: &RangeView) -> bool {
        let has_room = |node: &NodeId| {
            self.tally.node(*node).load + range.load <= self.goal.range_load_max / 4
        };
        range.load == 0 || range.voters.iter().all(has_room)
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
            // A leader that has left its preferred zone or region would be brought back before the change.
            let change = Action::Change { add: vec![to], remove: vec![from] };
            match range.leader_zone.is_some() || range.home.rule.is_some() {
                true => self.take(range, change, reason),
                false => self.take_change(range, change, reason),
            }
        }
    }

    fn in_emptier_zone(
        &self,
        range: &RangeView,
        giver: &Holder<'_>,
    ) -> Option<(NodeId, NodeId, Reason)> {
        let (from, crowding) = (giver.view.id, self.tally.crowding(range, giver, &range.voters));
        let is_best = !self.tally.has_regions || (crowding.in_region, crowding.rank) == (0, 0);
        if crowding.in_zone == 0 && is_best {
            return None;
        }

        let rest = without(range, from);
        let mut idle =
            self.tally.takers().filter(|taker| taker.incoming == 0 && taker.suits(range));
        let taker = idle.find(|taker| self.tally.crowding(range, taker, &rest) < crowding)?;
        let reason = match taker.region == giver.region {
            true => Reason::SameZone(from),
            false => Reason::SameRegion(from),
        };
        Some((from, taker.view.id, reason))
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
        // Sequences keep their leader.
        if range.is_system() && giver.view.id == range.leader {
            return None;
        }

        let emptier = self
            .tally
            .takers()
            .take_while(|taker| is_uneven(giver.replicas, taker.replicas, self.goal.weight(range)));
        let mut idle = emptier.filter(|taker| taker.incoming == 0 && taker.suits(range));
        let taker = idle.find(|taker| self.keeps_zones(range, giver, taker))?;
        Some((giver.view.id, taker.view.id, Reason::Replicas(giver.replicas, taker.replicas)))
    }

    /// True if a move puts no more voters into one region or zone, and takes none from the preferred one.
    pub(super) fn keeps_zones(
        &self,
        range: &RangeView,
        giver: &Holder<'_>,
        taker: &Holder<'_>,
    ) -> bool {
        let crowd =
            |node: &Holder<'_>| self.tally.crowding(range, node, &without(range, giver.view.id));
        let is_preferred = range.leader_zone.as_ref() == Some(&giver.view.zone);
        taker.zone == giver.zone || (crowd(taker) <= crowd(giver) && !is_preferred)
    }
}
