//! Splits large and busy ranges, and merges small quiet ones.

use super::{Goal, Layout, RangeView, Reason, Round};
use base::codec::Since;
use base::colocation::CutRequest;
use base::placement::Action;
use base::{NodeId, RangeDescriptor, RangeId};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// So many splits and merges may run at a time in any cluster.
pub(super) const RESHAPES_MIN: usize = 4;

/// The move of a range this small mostly waits for round trips, so several go to one node at a time.
const SMALL_BYTES: u64 = 2 << 20;

/// Two neighbours merge below this share of the limit.
const MERGED_SHARE: u64 = 4;

impl RangeView {
    /// True if the two may become one range: see [`RangeDescriptor::may_merge`].
    pub(super) fn may_join(&self, other: &RangeView) -> bool {
        let higher = if self.spans.start() < other.spans.start() { other } else { self };
        higher.may_merge
            && self.leader_zone == other.leader_zone
            && self.home.is_shared_with(&other.home)
            && RangeDescriptor::can_hold_both(&self.spans, &other.spans)
    }

    /// Only such a range merges with a neighbour.
    pub(crate) fn is_small_and_quiet(&self, goal: &Goal) -> bool {
        self.is_quiet && self.bytes <= goal.range_bytes_max / MERGED_SHARE
    }
}

/// The nodes with a voter of one range and none of the other.
pub(super) fn only_in(one: &RangeView, other: &RangeView) -> Vec<NodeId> {
    one.voters.iter().copied().filter(|node| !other.voters.contains(node)).collect()
}

impl Round<'_> {
    pub(super) fn split(&mut self, layout: &Layout, unsplit: &BTreeSet<RangeId>) {
        let (above, load_max) = (self.goal.range_bytes_max, self.goal.range_load_max);
        let is_amiss = |range: &&RangeView| {
            range.range != RangeId::META
                && (range.bytes > above || range.load.max(range.demand.write_load) > load_max)
        };
        let mut amiss: Vec<&RangeView> = layout.ranges.iter().filter(is_amiss).collect();
        amiss.sort_by_key(|range| Reverse(range.bytes));

        // The new parts of a set show no load yet, so its other parts would seem to have more than their share.
        let sets = layout.colocation.set_ranges.iter();
        let unmeasured: BTreeSet<RangeId> = sets
            .filter(|set| set.iter().any(|at| layout.ranges[*at].demand.is_unmeasured))
            .flatten()
            .map(|at| layout.ranges[*at].range)
            .collect();

        let (shards, write_share) = (layout.shards(), layout.write_share());
        for range in amiss {
            if self.tally.splits >= self.reshapes_max
                || !self.is_ready(range)
                || unsplit.contains(&range.range)
            {
                continue;
            }

            let leaders = match unmeasured.contains(&range.range) {
                true => 0,
                false => self.leaders_for_writes(range, shards, write_share),
            };
            let is_busy = (range.load > load_max || leaders > 1) && self.exceeds_share(range);
            let reason = match (range.bytes > above, is_busy) {
                (true, true) => Reason::LargeAndBusy(range.bytes, range.load),
                (true, false) => Reason::Large(range.bytes),
                (false, true) => Reason::Busy(range.load),
                (false, false) => continue,
            };

            let colocation = &layout.colocation;
            let sets = colocation
                .sets
                .iter()
                .filter(|set| set.members().any(|member| range.spans.overlaps(&member.span())))
                .cloned()
                .collect();
            let action = Action::Divide(CutRequest {
                sets,
                bytes_max: above,
                colocated_bytes_max: colocation.bytes_max,
                is_busy,
                leaders: Since(leaders),
            });
            self.take(range, action, reason);
        }
    }

    /// How many nodes' shares of all writes a range has, if those fill its leader. So a set ends in about one range a node.
    fn leaders_for_writes(&self, range: &RangeView, shards: usize, write_share: u64) -> u32 {
        let writes = range.demand.write_load;
        if writes <= self.goal.range_load_max {
            return 0;
        }

        // If most nodes apply every part of a commit, more parts only add to their work.
        let readers = range.demand.reads.iter().filter(|own| 2 * own.reads > own.commits);
        let appliers: BTreeSet<NodeId> =
            readers.map(|own| own.node).chain(range.holders()).collect();
        let is_shard =
            |node: &&NodeId| self.tally.is_up(**node) && self.tally.node(**node).view.holds_ranges;
        let most = if 2 * appliers.iter().filter(is_shard).count() > shards { 2 } else { shards };
        ((writes + write_share / 2) / write_share.max(1)).min(most as u64) as u32
    }

    /// True if its leader has a fifth more than the mean of the nodes that could lead it, and the range is too large a part of
    /// that for moves alone to even it out.
    fn exceeds_share(&self, range: &RangeView) -> bool {
        let nodes = self.tally.takers().filter(|node| {
            range.voters.contains(&node.view.id)
                || (range.voters.len() >= 3 && node.view.may_hold(range.range))
        });
        let nodes = nodes.filter(|node| self.is_in_leading_region(range, node));
        let (preferred, others): (Vec<_>, Vec<_>) =
            nodes.partition(|node| range.leader_zone.as_ref() == Some(&node.view.zone));
        let nodes = if preferred.is_empty() { others } else { preferred };

        let mean = nodes.iter().map(|node| node.load).sum::<u64>() / nodes.len().max(1) as u64;
        nodes.len() > 1
            && self.tally.node(range.leader).load > mean + mean / 5
            && range.load > mean / 4
    }

    pub(super) fn merge(&mut self, layout: &Layout) {
        let mut waiting = Vec::new();
        for (one, other) in layout
            .colocation
            .neighbours
            .iter()
            .copied()
            .chain(super::regions::kin(layout, self.goal))
        {
            // Two ranges can meet at several bounds, and always the same one has to move.
            let (left, right) = (&layout.ranges[one.min(other)], &layout.ranges[one.max(other)]);
            let bytes = left.bytes + right.bytes;
            let is_due = (left.is_quiet && right.is_quiet)
                && bytes <= self.goal.range_bytes_max / MERGED_SHARE
                && left.voters.len() == right.voters.len()
                && left.may_join(right);
            if !is_due {
                continue;
            }

            // While one of two rests, balancing must not move the other one away from it.
            waiting.extend([left.range, right.range]);
            if self.is_sound(left) && self.is_sound(right) {
                if only_in(left, right).is_empty() {
                    self.absorb(left, right, Reason::Small(bytes));
                } else if self.tally.changes == 0 {
                    self.bring(right, left, Reason::Small(bytes));
                }
                self.busy.extend([left.range, right.range]);
            }
        }
        self.busy.extend(waiting);
    }

    /// Merges two ranges whose voters are on the same nodes.
    pub(super) fn absorb(&mut self, left: &RangeView, right: &RangeView, reason: Reason) {
        if self.align_non_voters(left, right, reason) && self.tally.splits < self.reshapes_max {
            self.take(left, Action::Merge { right: right.range, epoch: right.epoch }, reason);
            self.busy.insert(right.range);
        }
    }

    /// Moves a range to the nodes of another.
    pub(super) fn bring(&mut self, range: &RangeView, to: &RangeView, reason: Reason) {
        let (add, remove) = (only_in(to, range), only_in(range, to));
        let incoming_max = if range.bytes <= SMALL_BYTES { RESHAPES_MIN } else { 1 };
        if add.iter().map(|node| self.tally.node(*node)).all(|node| {
            (node.incoming < incoming_max || range.non_voters.contains(&node.view.id))
                && node.suits(range)
        }) {
            self.take(range, Action::Change { add, remove }, reason);
        }
    }
}
