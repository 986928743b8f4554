//! Decides where ranges are led (`docs/design/placement.md#leader-placement`): in the first region, in the preferred zone, then at
//! their callers, then by load, then by number. **A later rule never undoes an earlier one.**

use super::Round;
use super::balance::{TOLERANCE, TRANSFERS_MAX, is_uneven};
use super::layout::{Health, Layout, NodeView, RangeView, Reason};
use super::tally::Holder;
use base::placement::Action;
use base::{NodeId, RangeId};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A transaction over several leaders costs more than one over one. So a cluster with no more ranges than
/// this does not spread small ones for their number alone.
const FEW_RANGES: usize = 8;
/// A range is small below this share of the limit.
const SMALL: u64 = 8;

/// Fewer requests a second make no main range.
const MAIN_LOAD_MIN: u64 = 10;

/// The ranges that are led at their callers or the oracle, or are about to be.
pub(super) type Pinned = BTreeMap<RangeId, NodeId>;

fn data_ranges(layout: &Layout) -> impl Iterator<Item = &RangeView> {
    layout.ranges.iter().filter(|range| range.range != RangeId::META)
}

/// The node that leads three fifths of all writes, or is about to.
fn busiest_leader(layout: &Layout, pinned: &Pinned) -> Option<NodeId> {
    let mut loads: BTreeMap<NodeId, u64> = BTreeMap::new();
    for range in data_ranges(layout) {
        if range.demand.is_unmeasured {
            return None;
        }
        *loads.entry(*pinned.get(&range.range).unwrap_or(&range.leader)).or_default() +=
            range.demand.write_load;
    }

    let least = MAIN_LOAD_MIN.max(loads.values().sum::<u64>() * 3 / 5);
    loads.into_iter().find(|(_, load)| *load > least).map(|(node, _)| node)
}

/// A node that load has made slow gains only from one with more room. It stays marked as slow after that load has gone.
fn relieves(slow: &NodeView, taker: &NodeView) -> bool {
    let has_room = taker.processor_percent + NodeView::PERCENT_MARGIN <= slow.processor_percent;
    !slow.is_delayed_by_load || taker.is_larger(slow) || slow.is_saturated() && has_room
}

impl<'a> Round<'a> {
    /// Moves leaders from slow nodes to other voters. Meta goes last: its next leader knows of no running step.
    pub(super) fn relieve_slow_nodes(&mut self, layout: &Layout) {
        if layout.nodes.iter().all(|node| node.health != Health::Slow) {
            return;
        }

        let total_load = data_ranges(layout).map(|range| range.load).sum();
        let main = data_ranges(layout).find(|range| 2 * range.load > total_load);
        // The transactions of the main range draw their timestamps for free while meta is led beside it.
        let meta = layout.ranges.first().filter(|first| {
            let is_held = |main: &RangeView| {
                main.leader == first.leader && self.slows_its_leader(main, total_load)
            };
            first.range == RangeId::META && !main.is_some_and(is_held)
        });
        for range in data_ranges(layout).chain(meta) {
            let transfers_max = if range.range == RangeId::META { 1 } else { TRANSFERS_MAX };
            if self.tally.transfers >= transfers_max
                || !self.is_ready(range)
                || self.tally.node(range.leader).view.health != Health::Slow
                || self.slows_its_leader(range, total_load)
            {
                continue;
            }

            let voters = range.voters.iter().map(|node| self.tally.node(*node));
            let fit = voters.filter(|node| {
                matches!(node.view.health, Health::Live | Health::Starting)
                    && node.view.may_hold(range.range)
                    && relieves(self.tally.node(range.leader).view, node.view)
            });
            let best = fit.min_by_key(|node| {
                (!self.may_lead(range, node), range.rank(node.view), node.load, node.leaders)
            });
            if let Some(node) = best.map(|node| node.view.id) {
                self.take(range, Action::Transfer(node), Reason::Slow(range.leader));
            }
        }
    }

    /// True for the hottest range, if it would make each of its voters slow in turn, and drive their other leaders away.
    /// The signs are that it saturates this leader, or that an earlier one is still marked as slow.
    fn slows_its_leader(&self, range: &RangeView, total_load: u64) -> bool {
        let leader = self.tally.node(range.leader).view;
        let loads = self.tally.takers().map(|node| match node.view.id == leader.id {
            true => node.load.saturating_sub(range.load),
            false => node.load,
        });
        let rest = total_load.saturating_sub(range.load);
        let is_hottest = range.load > rest.min(2 * loads.max().unwrap_or(0));

        let voters = || range.voters.iter().map(|node| self.tally.node(*node).view);
        let slow_voters = voters().filter(|node| node.health == Health::Slow).count();
        let has_larger = voters().any(|node| node.health == Health::Live && node.is_larger(leader));

        // A new leader of meta does not know yet which range is the hottest.
        is_hottest && 2 * slow_voters > range.voters.len()
            || (is_hottest || range.demand.is_unmeasured) && leader.is_saturated() && !has_larger
    }

    /// Brings leaders to their dominant gateways, and the main range to the oracle, as far as those have room.
    pub(super) fn follow_callers(&mut self, layout: &Layout) -> Pinned {
        let shards = || self.tally.takers().filter(|node| node.view.holds_ranges);
        let count = shards().count().max(1);
        let mean = shards().map(|node| node.load).sum::<u64>() / count as u64;
        let replicas_max = shards().map(|node| node.replicas).sum::<usize>() * 3 / (2 * count);

        // A node takes less than it may keep, so that noise sends nothing back.
        let limit = self.goal.range_load_max;
        let (to_take, to_keep) = ((limit * 4 / 5).max(mean * 6 / 5), limit.max(mean * 7 / 5));

        let mut called: Vec<_> =
            data_ranges(layout).filter_map(|range| Some((range, range.demand.caller?))).collect();
        called.retain(|(range, caller)| {
            self.tally.is_up(*caller) && self.may_lead(range, self.tally.node(*caller))
        });
        called.sort_by_key(|(range, caller)| {
            (range.leader != *caller, !range.voters.contains(caller))
        });
        let main = self
            .main_range(layout)
            .filter(|(main, _)| called.iter().all(|(other, _)| other.range != main.range));
        called.extend(main);

        let (mut pinned, mut loads) = (Pinned::new(), BTreeMap::<NodeId, u64>::new());
        for (range, caller) in called {
            let (node, load) = (self.tally.node(caller), loads.entry(caller).or_default());
            let room = if range.leader == caller { to_keep } else { to_take };
            let is_in_reach = range.voters.contains(&caller)
                || (node.replicas <= replicas_max && self.replaced_by(range, node).is_some());
            if is_in_reach && (*load == 0 || *load + range.load <= room) {
                *load += range.load;
                pinned.insert(range.range, caller);
                let is_caller = range.demand.caller == Some(caller);
                self.lead_on(
                    range,
                    caller,
                    if is_caller { Reason::Caller(caller) } else { Reason::Oracle },
                );
            }
        }
        pinned
    }

    /// The range with most of all load, and meta's leader: transactions that are forwarded to it draw there for free.
    fn main_range<'l>(&self, layout: &'l Layout) -> Option<(&'l RangeView, NodeId)> {
        let oracle = layout.ranges.first().filter(|first| first.range == RangeId::META)?.leader;
        let main = data_ranges(layout).max_by_key(|range| range.load)?;
        let rest = data_ranges(layout).map(|range| range.load).sum::<u64>() - main.load;
        let least = if main.leader == oracle { rest } else { rest * 3 / 2 };

        // Otherwise a gateway may be about to prove dominant.
        let is_known = main.demand.is_shared || main.demand.caller.is_some();
        // Rather than copy a large range, the oracle comes to it.
        let is_in_reach = self.is_cheap_to_copy(main) || main.holders().any(|node| node == oracle);
        // The oracle follows the writes, and would lead a range that is mostly read from node to node.
        let writes: u64 = data_ranges(layout).map(|range| range.demand.write_load).sum();
        let has_writes = writes <= MAIN_LOAD_MIN || 5 * main.demand.write_load >= 2 * writes;
        let is_due = is_known && is_in_reach && has_writes && main.load > least.max(MAIN_LOAD_MIN);
        // The oracle would leave the next node too, once the range has made that slow.
        let is_chased = self.tally.node(main.leader).view.health == Health::Slow
            && main.leader != oracle
            && self.slows_its_leader(main, main.load + rest);
        (is_due
            && !is_chased
            && self.tally.is_up(oracle)
            && self.may_lead(main, self.tally.node(oracle)))
        .then_some((main, oracle))
    }

    /// Brings the system tables to the busiest leader, whose transactions take values of sequences there.
    pub(super) fn follow_writers(&mut self, layout: &Layout, pinned: &mut Pinned) {
        if let Some(system) = data_ranges(layout).next().filter(|own| own.is_system())
            && !pinned.contains_key(&system.range)
            && system.load <= self.goal.range_load_max / 4
            && self.is_cheap_to_copy(system)
            && let Some(node) =
                busiest_leader(layout, pinned).filter(|node| self.tally.is_up(*node))
            && self.may_lead(system, self.tally.node(node))
            && (system.voters.contains(&node) || self.may_join(system, self.tally.node(node)))
        {
            pinned.insert(system.range, node);
            self.lead_on(system, node, Reason::Busiest(node));
        }
    }

    /// Brings leaders to the zones that their databases prefer.
    pub(super) fn follow_zones(&mut self, layout: &Layout, pinned: &Pinned) {
        for range in data_ranges(layout).filter(|range| range.leader_zone.is_some()) {
            // A leader that load has made slow is relieved only by a node with more room.
            let leader = self.tally.node(range.leader);
            let is_overloaded = leader.view.is_delayed_by_load
                && range.leader_zone.as_ref() == Some(&leader.view.zone)
                && self.is_in_leading_region(range, leader);
            if pinned.contains_key(&range.range)
                || !self.is_sound(range)
                || is_overloaded
                || self.may_lead(range, leader)
            {
                continue;
            }
            let voter = self.eligible_voters(range).min_by_key(|node| (node.load, node.leaders));
            let other = || self.tally.takers().find(|node| self.may_join(range, node));
            if let Some(node) = voter.or_else(other).map(|node| node.view.id) {
                self.lead_on(range, node, Reason::PreferredZone);
            }
        }
    }

    /// Brings the oracle to the node that draws most, or else to the one that leads most writes. A new leader of meta knows of no
    /// running step, so there is none.
    pub(super) fn follow_draws(&mut self, layout: &Layout, pinned: &Pinned) {
        let Some(meta) = layout.ranges.first().filter(|first| first.range == RangeId::META) else {
            return;
        };
        let tally = &self.tally;
        if tally.changes + tally.non_voter_changes + tally.transfers + tally.splits > 0 {
            return;
        }

        // A dominant gateway attracts the ranges, so it is worth a voter once it has them.
        let busiest = busiest_leader(layout, pinned);
        let target = match meta.demand.caller {
            Some(node) => (meta.voters.contains(&node) || busiest == Some(node))
                .then_some((node, Reason::Caller(node))),
            None => {
                busiest.filter(|_| meta.demand.is_shared).map(|node| (node, Reason::Busiest(node)))
            }
        };
        let is_fit =
            |node: NodeId| tally.is_up(node) && self.is_in_leading_region(meta, tally.node(node));
        if let Some((node, reason)) = target.filter(|(node, _)| is_fit(*node)) {
            self.lead_on(meta, node, reason);
        }
    }

    /// Takes load off busy nodes: to other voters, and only if that does not help, to nodes without a replica.
    pub(super) fn spread_load(&mut self, layout: &Layout, pinned: &Pinned) {
        let is_free = |range: &&RangeView| range.load > 0 && !pinned.contains_key(&range.range);
        let mut ranges: Vec<&RangeView> = data_ranges(layout).filter(is_free).collect();
        ranges.sort_by_key(|range| Reverse(range.load));

        for moves_replicas in [false, true] {
            for range in &ranges {
                if let Some(node) = self.less_loaded(range, moves_replicas) {
                    let [more, fewer] = [range.leader, node].map(|node| self.tally.node(node).load);
                    self.lead_on(range, node, Reason::Load(more, fewer));
                }
            }
        }
    }

    /// The node that would have clearly less load with the range than its leader has now.
    fn less_loaded(&self, range: &RangeView, moves_replica: bool) -> Option<NodeId> {
        if !self.is_sound(range)
            || self.tally.node(range.leader).load <= self.goal.range_load_max / 2
        {
            return None;
        }
        // A range far below the node's average is not worth a step.
        let giver = self.tally.node(range.leader);
        if 4 * range.load * (giver.leaders as u64) < giver.load {
            return None;
        }

        let gains = |taker: &&Holder<'_>| {
            let margin =
                (giver.load / TOLERANCE as u64).max((giver.variance + taker.variance).isqrt());
            !taker.has_unmeasured && giver.load > taker.load + range.load + margin
        };
        let taker = match moves_replica {
            false => self.eligible_voters(range).filter(gains).min_by_key(|node| node.load),
            true if self.tally.transfers > 0 || giver.is_in_change => None,
            true => {
                let free = self.tally.takers().filter(gains).filter(|node| !node.is_in_change);
                free.filter(|node| self.may_join(range, node)).min_by_key(|node| node.load)
            }
        };
        taker.map(|node| node.view.id)
    }

    /// Evens out the numbers of leaders, where that leaves the loads low or makes them more even.
    pub(super) fn spread_leaders(&mut self, layout: &Layout, pinned: &Pinned) {
        let is_few = data_ranges(layout).count() <= FEW_RANGES;
        let bytes_min = if is_few { self.goal.range_bytes_max / SMALL } else { 0 };
        let system = data_ranges(layout).next().filter(|first| first.is_system());
        let system_leader = system.map(|own| *pinned.get(&own.range).unwrap_or(&own.leader));

        // A new leader of the system tables holds up every sequence, and may skip values.
        for range in
            data_ranges(layout).filter(|range| range.bytes >= bytes_min && !range.is_system())
        {
            if self.tally.transfers >= TRANSFERS_MAX
                || pinned.contains_key(&range.range)
                || !self.is_sound(range)
            {
                continue;
            }

            // The system tables follow the writes, so they would tip the balance again on the next node.
            let is_followed = system_leader == Some(range.leader)
                && (range.demand.write_load > 0 || range.demand.is_unmeasured);
            let giver = self.tally.node(range.leader);
            let more = giver.leaders.saturating_sub(is_followed.into());
            let load_max = giver.load.max(self.goal.range_load_max / 4);
            let takers = self
                .eligible_voters(range)
                .filter(|node| range.load == 0 || node.load + range.load <= load_max);
            let taker = takers.map(|node| (node.leaders, node.view.id)).min();
            if let Some((fewer, node)) = taker.filter(|(fewer, _)| is_uneven(more, *fewer, 1)) {
                self.lead_on(range, node, Reason::Leaders(more, fewer));
            }
        }
    }

    /// Takes the next step towards a leader on this node. If that has to wait, the range gets no other.
    fn lead_on(&mut self, range: &RangeView, node: NodeId, reason: Reason) {
        let is_slow = self.tally.node(node).view.health == Health::Slow;
        if range.leader == node || is_slow || !self.is_sound(range) {
            return;
        }
        self.busy.insert(range.range);

        let taker = self.tally.node(node);
        if range.voters.contains(&node) {
            if self.tally.transfers < TRANSFERS_MAX {
                self.take(range, Action::Transfer(node), reason);
            }
        } else if let Some(from) = self.replaced_by(range, taker).filter(|_| taker.incoming == 0) {
            self.take(range, Action::Change { add: vec![node], remove: vec![from] }, reason);
        }
    }

    /// The voter whose place a node could take: a follower on a full node, if the zones allow it.
    fn replaced_by(&self, range: &RangeView, taker: &Holder<'_>) -> Option<NodeId> {
        if range.voters.len() < 3 || !taker.suits(range) {
            return None;
        }
        let givers = range.voters.iter().map(|node| self.tally.node(*node));
        let givers = givers.filter(|giver| self.keeps_zones(range, giver, taker));
        givers
            .max_by_key(|giver| (giver.view.id != range.leader, giver.replicas))
            .map(|giver| giver.view.id)
    }

    /// A preferred zone counts only while it has a node.
    fn may_lead(&self, range: &RangeView, node: &Holder<'_>) -> bool {
        let is_there = |zone: &String| {
            self.tally.takers().any(|other| {
                other.view.holds_ranges
                    && other.view.health != Health::Slow
                    && other.view.zone == *zone
                    && self.is_in_leading_region(range, other)
            })
        };
        node.view.may_hold(range.range)
            && node.view.health != Health::Slow
            && self.is_in_leading_region(range, node)
            && range
                .leader_zone
                .as_ref()
                .is_none_or(|zone| node.view.zone == *zone || !is_there(zone))
    }

    /// True if the node could get a replica, and lead.
    fn may_join(&self, range: &RangeView, node: &Holder<'_>) -> bool {
        self.may_lead(range, node) && self.replaced_by(range, node).is_some()
    }

    fn eligible_voters<'r>(&'r self, range: &'r RangeView) -> impl Iterator<Item = &'r Holder<'a>> {
        range
            .voters
            .iter()
            .map(move |node| self.tally.node(*node))
            .filter(move |node| self.may_lead(range, node))
    }
}
