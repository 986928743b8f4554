//! Brings each group to its number of voters, on nodes that stay.

use super::Round;
use super::layout::{Layout, NodeView, RangeView, Reason};
use super::tally::Holder;
use base::placement::Action;
use base::zoo::Bug;
use base::{NodeId, RangeId};

/// Most snapshots for repairs that are on their way to one node.
const INCOMING_MAX: usize = 2;

impl Round<'_> {
    /// The meta group first, then the ranges that are closest to losing their majority.
    pub(super) fn repair(&mut self, layout: &Layout) {
        let is_amiss = |range: &&RangeView| {
            range.voters.len() != self.goal.factor || self.departure(range).is_some()
        };
        let mut amiss: Vec<&RangeView> = layout.ranges.iter().filter(is_amiss).collect();
        amiss.sort_by_key(|range| (range.range != RangeId::META, self.tally.up(&range.voters)));

        for range in amiss {
            // This bounds the work of a round, too.
            if self.tally.changes >= INCOMING_MAX * layout.nodes.len() {
                break;
            }
            if !self.is_ready(range) {
                continue;
            }

            let replaced =
                self.departure(range).and_then(|(node, why)| self.replace(range, node, why));
            if let Some((action, reason)) =
                replaced.or_else(|| self.grow(range)).or_else(|| self.shrink(range))
            {
                self.take_change(range, action, reason);
            }
        }
    }

    /// A voter that has to go, a dead one first.
    fn departure(&self, range: &RangeView) -> Option<(NodeId, Reason)> {
        let voters = range.voters.iter().map(|node| self.tally.node(*node).view);
        let outside = |view: &NodeView| {
            let is_outside = range.rank(view).is_none() && !range.home.is_being_placed;
            is_outside.then_some(Reason::OutsideRegions(view.id))
        };
        let leaving = voters.filter_map(|view| Some((view, view.departure().or(outside(view))?)));
        leaving
            .min_by_key(|(view, _)| {
                (view.is_up(), view.departure().is_none() && view.id == range.leader)
            })
            .map(|(view, reason)| (view.id, reason))
    }

    /// Without a node to take its place, a voter stays: even a dead one may come back with its data.
    fn replace(&self, range: &RangeView, node: NodeId, reason: Reason) -> Option<(Action, Reason)> {
        let rest = without(range, node);
        let is_surplus = rest.len() >= self.goal.factor && 2 * self.tally.up(&rest) > rest.len();
        let add = match is_surplus || Bug::ReplicaRemovedFirst.is_planted() {
            true => Vec::new(),
            false => vec![self.target(range, &rest)?],
        };
        Some((Action::Change { add, remove: vec![node] }, reason))
    }

    /// An even number of voters survives no more losses than one less, and needs more of them alive. So
    /// a group grows to the next odd number at once, or not at all.
    fn grow(&self, range: &RangeView) -> Option<(Action, Reason)> {
        let (has, wanted) = (range.voters.len(), self.goal.factor);
        if has >= wanted {
            return None;
        }

        let mut voters = range.voters.clone();
        for _ in 0..1 + has % 2 {
            let last_resort = || self.low_target(range).filter(|_| has % 2 == 0);
            voters.push(self.target(range, &voters).or_else(last_resort)?);
        }
        let add = voters.split_off(has);
        Some((Action::Change { add, remove: Vec::new() }, Reason::TooFew { has, wanted }))
    }

    /// A node that is low on space, if no other suits. It may have lost this replica to [`super::rebuild`].
    fn low_target(&self, range: &RangeView) -> Option<NodeId> {
        if self.tally.takers().any(|holder| holder.suits(range)) {
            return None;
        }
        let fit = self.tally.takers().filter(|holder| holder.suits_while_low(range));
        let best = fit.max_by_key(|holder| holder.view.usage.free_bytes)?;

        // One at a time, since it has little to spare.
        (best.incoming == 0).then_some(best.view.id)
    }

    fn shrink(&self, range: &RangeView) -> Option<(Action, Reason)> {
        let (has, wanted) = (range.voters.len(), self.goal.factor);

        // A cluster that was founded on five nodes keeps five voters of meta.
        let is_kept = range.range == RangeId::META && has % 2 == 1;
        if has <= wanted || is_kept || self.tally.up(&range.voters) < has {
            return None;
        }

        let node = range.voters.iter().copied().max_by_key(|node| {
            let holder = self.tally.node(*node);
            (
                self.tally.crowding(range, holder, &range.voters),
                *node != range.leader,
                holder.replicas,
            )
        })?;
        Some((
            Action::Change { add: Vec::new(), remove: vec![node] },
            Reason::TooMany { has, wanted },
        ))
    }

    /// The best node for a replica beside `others`: in the emptiest region and zone, then with a non-voter to promote, then with the fewest replicas.
    /// If the nodes of that zone are busy, the range waits for them.
    pub(super) fn target(&self, range: &RangeView, others: &[NodeId]) -> Option<NodeId> {
        let is_free =
            |holder: &&Holder<'_>| holder.suits(range) && !others.contains(&holder.view.id);
        let is_busy = |holder: &Holder<'_>| holder.incoming >= INCOMING_MAX;
        let needs_copy = |holder: &Holder<'_>| !range.non_voters.contains(&holder.view.id);
        let free = self.tally.takers().filter(is_free);
        let best = free.min_by_key(|holder| {
            (self.tally.crowding(range, holder, others), is_busy(holder), needs_copy(holder))
        })?;
        (!is_busy(best)).then_some(best.view.id)
    }

    /// Takes a change of voters. The leader of a range hands over first if it is to go: then the change
    /// does not lose its leader halfway, and a later round plans it again.
    pub(super) fn take_change(&mut self, range: &RangeView, action: Action, reason: Reason) {
        let removes_leader = range.range != RangeId::META
            && matches!(&action, Action::Change { remove, .. } if remove.contains(&range.leader));
        let others = without(range, range.leader);
        let successors = others.iter().map(|node| self.tally.node(*node));
        let successor = successors
            .filter(|holder| holder.view.is_up() && holder.view.departure().is_none())
            .filter(|holder| range.rank(holder.view).is_some())
            .min_by_key(|holder| (range.rank(holder.view), holder.leaders));

        match successor.filter(|_| removes_leader).map(|holder| holder.view.id) {
            Some(_) if self.tally.transfers >= super::balance::TRANSFERS_MAX => {}
            Some(successor) => self.take(range, Action::Transfer(successor), reason),
            None => self.take(range, action, reason),
        }
    }
}

/// The voters of a range but one.
pub(super) fn without(range: &RangeView, node: NodeId) -> Vec<NodeId> {
    range.voters.iter().copied().filter(|voter| *voter != node).collect()
}
