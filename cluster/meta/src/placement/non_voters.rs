//! Puts non-voting replicas where they save more than they cost (`docs/design/placement.md#non-voting-replicas`).
//!
//! Applying a commit costs about as much as sending a statement's reads to another node. So a node gets a replica when its reads
//! exceed the commits and have paid for the copy, and keeps it down to half of the commits.

use super::Round;
use super::layout::{Layout, NodeView, RangeView, ReadDemand, Reason};
use base::meta_api::DiskState;
use base::placement::Action;
use base::{NodeId, RangeId};
use std::collections::{BTreeMap, BTreeSet};

/// Fewer reads are not worth a change of members.
const READS_MIN: u64 = 32;

/// Copying so many bytes costs about as much as a remote read.
const BYTES_PER_READ: u64 = 256 << 10;

/// So many commits may stand against one read on a reader, which has no other work, or in one range of a set that pays as a whole.
const LENIENCY: u64 = 16;

/// Most ranges whose non-voters change at a time.
const CHANGES_MAX: usize = 16;

/// The two sides of the hysteresis.
#[derive(Clone, Copy)]
enum Threshold {
    Add,
    Keep,
}

impl Threshold {
    fn is_met(self, reads: u64, commits: u64, price: u64) -> bool {
        match self {
            Threshold::Add => reads > commits + price,
            Threshold::Keep => 2 * reads > commits,
        }
    }
}

impl Round<'_> {
    /// Removes the non-voters that must go. Nothing takes their place.
    pub(super) fn evict_non_voters(&mut self, layout: &Layout) {
        for range in &layout.ranges {
            let evicted = range.non_voters.iter().filter_map(|node| {
                Some((*node, self.eviction(range, self.tally.node(*node).view)?))
            });
            let (remove, reasons): (Vec<NodeId>, Vec<Reason>) = evicted.unzip();
            if let Some(reason) = reasons.first() {
                self.change_non_voters(range, Vec::new(), remove, *reason);
            }
        }
    }

    fn eviction(&self, range: &RangeView, node: &NodeView) -> Option<Reason> {
        let reasons = [
            (!self.goal.has_read_leases, Reason::LeasesOff),
            (!self.may_read(range, node), Reason::OutsideRegions(node.id)),
            (node.disk == DiskState::Low, Reason::LowDisk(node.id)),
            // A new leader of meta knows no reader before its first heartbeat.
            (node.is_up() && !node.holds_ranges && !node.is_reader, Reason::Role(node.id)),
        ];
        node.evacuation()
            .or(reasons.into_iter().find_map(|(holds, reason)| holds.then_some(reason)))
    }

    pub(super) fn add_non_voters(&mut self, layout: &Layout) {
        // What is about to join a large range takes the non-voters of that one.
        let handovers = layout.colocation.handovers.iter();
        let leaving: BTreeSet<usize> = handovers
            .filter(|own| {
                !self.is_cheap_to_copy(&layout.ranges[own.to]) && layout.ranges[own.from].may_merge
            })
            .map(|own| own.from)
            .collect();

        for (at, mut add) in self.paying(layout, Threshold::Add) {
            let range = &layout.ranges[at];
            add.retain(|node| self.may_get_non_voter(range, *node));
            if !leaving.contains(&at) && self.is_sound(range) {
                self.change_non_voters(range, add, Vec::new(), Reason::Reads);
            }
        }
    }

    pub(super) fn remove_non_voters(&mut self, layout: &Layout) {
        let paying = self.paying(layout, Threshold::Keep);
        for (at, range) in
            layout.ranges.iter().enumerate().filter(|(_, own)| own.demand.knows_readers)
        {
            // The clients of a node that restarts will be back.
            let is_unused = |node: &NodeId| {
                self.tally.node(*node).view.health == super::Health::Live
                    && paying.get(&at).is_none_or(|nodes| !nodes.contains(node))
            };
            let remove = range.non_voters.iter().copied().filter(is_unused).collect();
            self.change_non_voters(range, Vec::new(), remove, Reason::FewReads);
        }
    }

    /// Takes the steps towards the same non-voters, which a merge needs. True if the two have them, and all are up.
    pub(super) fn align_non_voters(
        &mut self,
        left: &RangeView,
        right: &RangeView,
        reason: Reason,
    ) -> bool {
        let only_in = |one: &RangeView, other: &RangeView| -> Vec<NodeId> {
            one.non_voters.iter().copied().filter(|node| !other.non_voters.contains(node)).collect()
        };
        if !left.holders().chain(right.holders()).all(|node| self.tally.is_up(node)) {
            return false;
        }

        let (to_right, from_left): (Vec<NodeId>, Vec<NodeId>) =
            only_in(left, right).into_iter().partition(|node| self.may_get_non_voter(right, *node));
        let (to_left, from_right): (Vec<NodeId>, Vec<NodeId>) = only_in(right, left)
            .into_iter()
            .partition(|node| self.is_cheap_to_copy(left) && self.may_get_non_voter(left, *node));
        let is_aligned =
            [&to_left, &from_left, &to_right, &from_right].iter().all(|own| own.is_empty());
        self.change_non_voters(left, to_left, from_left, reason);
        self.change_non_voters(right, to_right, from_right, reason);
        is_aligned
    }

    pub(super) fn is_cheap_to_copy(&self, range: &RangeView) -> bool {
        range.bytes <= self.goal.range_bytes_max.max(base::placement::RANGE_MAX_BYTES.default)
    }

    /// The nodes on which a replica pays, by the place of its range. A statement stays on its node only if all its ranges are
    /// there, so those of one set also count together.
    fn paying(&self, layout: &Layout, threshold: Threshold) -> BTreeMap<usize, Vec<NodeId>> {
        let price = |at: usize| layout.ranges[at].bytes / BYTES_PER_READ;
        let candidates = |at: usize| {
            layout.ranges[at].demand.reads.iter().filter(move |own| {
                (own.is_lasting || matches!(threshold, Threshold::Keep))
                    && threshold.is_met(own.reads, own.commits / LENIENCY, price(at))
            })
        };

        let mut pooled = BTreeSet::new();
        for ranges in layout.colocation.set_ranges.iter().filter(|own| own.len() > 1) {
            for (node, (reads, commits)) in
                ReadDemand::sums(ranges.iter().flat_map(|at| candidates(*at)))
            {
                if threshold.is_met(reads, commits, READS_MIN) {
                    pooled.extend(ranges.iter().map(|at| (*at, node)));
                }
            }
        }

        let readers: BTreeSet<NodeId> =
            layout.nodes.iter().filter(|node| node.is_reader).map(|node| node.id).collect();
        let mut paying: BTreeMap<usize, Vec<NodeId>> = BTreeMap::new();
        for (at, own) in
            (0..layout.ranges.len()).flat_map(|at| candidates(at).map(move |own| (at, own)))
        {
            let commits = own.commits / if readers.contains(&own.node) { LENIENCY } else { 1 };
            if threshold.is_met(own.reads, commits, READS_MIN + price(at))
                || pooled.contains(&(at, own.node))
            {
                paying.entry(at).or_default().push(own.node);
            }
        }
        paying
    }

    fn may_get_non_voter(&self, range: &RangeView, node: NodeId) -> bool {
        if range.range == RangeId::META
            || !self.tally.is_up(node)
            || range.holders().any(|own| own == node)
        {
            return false;
        }

        // A shard is needed as a voter first.
        let holder = self.tally.node(node);
        (holder.view.is_reader || range.voters.len() >= 3)
            && self.eviction(range, holder.view).is_none()
            && holder.has_room_for_non_voter(range)
    }

    fn change_non_voters(
        &mut self,
        range: &RangeView,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
        reason: Reason,
    ) {
        if add.len() + remove.len() > 0
            && self.tally.non_voter_changes < CHANGES_MAX
            && self.is_ready(range)
        {
            self.take(range, Action::NonVoters { add, remove }, reason);
        }
    }
}

impl ReadDemand {
    /// The reads and the commits by node.
    pub(crate) fn sums<'d>(
        demands: impl Iterator<Item = &'d ReadDemand>,
    ) -> BTreeMap<NodeId, (u64, u64)> {
        let mut sums: BTreeMap<NodeId, (u64, u64)> = BTreeMap::new();
        for own in demands {
            let (reads, commits) = sums.entry(own.node).or_default();
            *reads += own.reads;
            *commits += own.commits;
        }
        sums
    }
}
