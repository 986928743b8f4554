//! Follows the rules of tablespaces (`docs/design/placement.md#regions`).

use super::balance::TRANSFERS_MAX;
use super::layout::{Goal, Health, Home, Layout, NodeView, RangeView, Reason};
use super::repair::without;
use super::tally::Holder;
use super::{Pending, Round};
use base::layout::table_span;
use base::placement::Action;
use base::regions::{DEFAULT_TABLESPACE, NewStorage, StorageStep, Survival};
use base::{Key, NodeId, RangeDescriptor, RangeId, Span, SpanSet};
use std::collections::BTreeMap;

/// A range with more spans takes no new storage: each transfer logs its whole descriptor.
const RECIPIENT_SPANS_MAX: usize = 1024;

impl Round<'_> {
    pub(super) fn separate_tablespaces(&mut self, layout: &Layout) {
        for range in &layout.ranges {
            let Home { foreign, borders, is_being_placed, .. } = &range.home;

            // Each storage of another tablespace costs both ranges a span.
            if borders + foreign.len() > RangeDescriptor::SPANS_MAX * 3 / 4 {
                let many = if foreign.len() > *borders { foreign } else { &range.spans };
                let upper = Span::new(many[many.len() / 2].start.clone(), Key::max());
                self.split_off(range, &upper.into(), Reason::OwnTablespace);
            } else if foreign.is_empty() {
                continue;
            } else if !is_being_placed {
                self.split_off(range, foreign, Reason::OwnTablespace);
            }
            self.busy.insert(range.range);
        }
        let placed = layout.ranges.iter().filter(|range| range.home.is_being_placed);
        self.busy.extend(placed.map(|range| range.range));
    }

    /// Brings leaders to the first region that has a live voter, also while others are away. Meta goes last: its next leader
    /// knows of no running step.
    pub(super) fn follow_regions(&mut self, layout: &Layout) {
        let (meta, others): (Vec<_>, Vec<_>) = (layout.ranges.iter())
            .filter(|range| range.home.rule.is_some())
            .partition(|range| range.range == RangeId::META);
        for range in others.into_iter().chain(meta) {
            let transfers_max = if range.range == RangeId::META { 1 } else { TRANSFERS_MAX };
            if self.tally.transfers >= transfers_max
                || !self.is_ready(range)
                || self.is_in_leading_region(range, self.tally.node(range.leader))
            {
                continue;
            }

            let zone = |node: &Holder<'_>| range.leader_zone.as_ref() != Some(&node.view.zone);
            let best = self
                .fit_voters(range)
                .min_by_key(|node| (range.rank(node.view), zone(node), node.load, node.leaders));
            if let Some(node) = best.map(|node| node.view.id) {
                self.take(range, Action::Transfer(node), Reason::FirstRegion);
            }
        }
    }

    /// The voters that could lead by the rule.
    fn fit_voters<'r>(&'r self, range: &'r RangeView) -> impl Iterator<Item = &'r Holder<'r>> {
        let voters = range.voters.iter().map(|node| self.tally.node(*node));
        voters.filter(|node| {
            node.view.health == Health::Live
                && node.view.may_hold(range.range)
                && range.rank(node.view).is_some()
        })
    }

    /// True unless an earlier region of the rule has a voter that could lead.
    pub(super) fn is_in_leading_region(&self, range: &RangeView, node: &Holder<'_>) -> bool {
        match range.rank(node.view) {
            Some(0) => true,
            Some(own) => self.fit_voters(range).all(|other| range.rank(other.view) >= Some(own)),
            None => false,
        }
    }

    /// True if a node may have a non-voter. Those of the first region stay while another leads.
    pub(super) fn may_read(&self, range: &RangeView, node: &NodeView) -> bool {
        let Some(rule) = &range.home.rule else { return true };
        let is_near_leader = self.tally.is_up(range.leader)
            && rule.may_read(&node.region, &self.tally.node(range.leader).view.region);
        is_near_leader || rule.may_read(&node.region, &rule.regions[0])
    }

    /// The next change of a range without rows that brings it into its regions.
    fn change_into_regions(&self, range: &RangeView) -> StorageStep {
        let change = |add: Vec<NodeId>, remove: Vec<NodeId>, are_voters| {
            let RangeView { range, epoch, leader, .. } = *range;
            StorageStep::Change { range, epoch, leader, add, remove, are_voters }
        };
        let view = |node: &NodeId| self.tally.node(*node).view;

        let outside = range.non_voters.iter().filter(|node| !self.may_read(range, view(node)));
        let outside: Vec<NodeId> = outside.copied().collect();
        if !outside.is_empty() {
            return change(Vec::new(), outside, false);
        }

        // A dead voter first, and the leader once it has a successor.
        let outside = range.voters.iter().filter(|node| range.rank(view(node)).is_none());
        let Some(&node) = outside.min_by_key(|node| (view(node).is_up(), **node == range.leader))
        else {
            return StorageStep::Done;
        };
        let mut inside = without(range, node);
        inside.retain(|node| range.rank(view(node)).is_some());
        match self.target(range, &inside) {
            Some(target) => change(vec![target], vec![node], true),
            None if 2 * self.tally.up(&inside) > self.goal.factor => {
                change(Vec::new(), vec![node], true)
            }
            None => StorageStep::Refused("too few of its nodes are available".into()),
        }
    }
}

fn node(layout: &Layout, id: NodeId) -> Option<&NodeView> {
    layout.nodes.iter().find(|node| node.id == id)
}

/// True if it has keys of one tablespace, and no replica outside the regions of that.
fn is_inside(layout: &Layout, range: &RangeView) -> bool {
    let Some(rule) = &range.home.rule else { return range.home.foreign.is_empty() };
    let region = |id: &NodeId| node(layout, *id).map_or("", |node| &node.region);
    range.home.foreign.is_empty()
        && range.voters.iter().all(|id| rule.rank(region(id)).is_some())
        && range.non_voters.iter().all(|id| rule.may_store(region(id)))
}

/// True if a range lies outside its regions, or would not survive the loss of one although it has three.
pub(crate) fn breaks_rule(layout: &Layout, range: &RangeView) -> bool {
    let survives_region = || {
        let nodes = range.voters.iter().filter_map(|id| node(layout, *id));
        let places: Vec<(&str, &str)> = nodes.map(|node| (&*node.region, &*node.zone)).collect();
        Survival::of(&places) == Survival::Region
    };
    let spans_three = range.home.rule.as_ref().is_some_and(|rule| rule.regions.len() >= 3);
    !is_inside(layout, range) || spans_three && !survives_region()
}

/// What a session does next for a new storage, whose tablespace the layout knows already.
pub(crate) fn storage_step(layout: &Layout, goal: &Goal, new: &NewStorage) -> StorageStep {
    let (span, pending) = (table_span(new.storage), Pending::default());
    let round = Round::new(layout, goal, &pending);
    let is_own = |range: &RangeView| {
        range.home.tablespace == new.rule.tablespace && range.home.foreign.is_empty()
    };

    let ranges = layout.ranges.iter().filter(|range| range.range != RangeId::META);
    let (owners, others): (Vec<_>, Vec<_>) = ranges.partition(|range| range.spans.overlaps(&span));
    let owned: SpanSet = owners.iter().flat_map(|range| range.spans.parts_of(&span)).collect();

    // A learner may be outside, and a split may have reported only one half.
    let is_placed =
        |range: &&RangeView| is_own(range) && is_inside(layout, range) && !range.is_changing;
    let Some(&owner) = owners.iter().find(|range| !is_placed(range)) else {
        return if owned.covers(&span) { StorageStep::Done } else { StorageStep::Wait };
    };
    if !round.is_ready(owner) {
        return StorageStep::Wait;
    }
    if SpanSet::from(span).is_superset(&owner.spans) {
        return round.change_into_regions(owner);
    }

    let recipients = others.into_iter().filter(is_placed).filter(|range| {
        round.is_ready(range)
            && range.holders().all(|node| round.tally.is_up(node))
            && range.spans.len() < RECIPIENT_SPANS_MAX
    });
    match recipients.min_by_key(|range| range.bytes).filter(|_| new.may_transfer) {
        Some(recipient) => StorageStep::Transfer(recipient.range),
        None => StorageStep::Split { range: owner.range, epoch: owner.epoch },
    }
}

/// Small quiet ranges of one tablespace, by their places. They merge although other keys lie between them.
pub(super) fn kin(layout: &Layout, goal: &Goal) -> Vec<(usize, usize)> {
    let mut previous = BTreeMap::new();
    let small = layout.ranges.iter().enumerate().filter(|(_, range)| {
        range.home.tablespace != DEFAULT_TABLESPACE && range.is_small_and_quiet(goal)
    });

    // What is left of dropped tables would be split off again.
    let known = &layout.colocation.known;
    let kind = |range: &RangeView| (range.home.tablespace, range.spans.is_disjoint(known));
    small.filter_map(|(at, range)| Some((previous.insert(kind(range), at)?, at))).collect()
}
