//! Frees a disk that is full of outdated replicas.
//!
//! A follower without room takes no entries, so it never applies the DROP that would make room. Its replica is
//! removed instead, and [`super::repair`] adds a new one when the space is back.

use super::Round;
use super::layout::{Layout, NodeView, RangeView, Reason};
use super::repair::without;
use super::tally::SPARE_BYTES;
use base::meta_api::DiskState;
use base::placement::Action;
use base::{NodeId, RangeId};

impl Round<'_> {
    /// One replica of a node at a time, as it may be the last that has to go.
    pub(super) fn rebuild_outdated(&mut self, layout: &Layout) {
        let is_short = |node: &&NodeView| {
            node.is_up() && matches!(node.disk, DiskState::Low | DiskState::Full)
        };
        for node in layout.nodes.iter().filter(is_short) {
            let Some(free) = self.free_after_rebuild(layout, node) else { continue };

            // The smallest is the likeliest to have shrunk, and the cheapest to copy.
            let outdated = layout.ranges.iter().filter(|range| {
                self.is_dispensable(range, node.id)
                    && free >= range.bytes.saturating_add(SPARE_BYTES)
            });
            if let Some(range) = outdated.min_by_key(|range| range.bytes) {
                let add = Vec::from_iter(self.target(range, &without(range, node.id)));
                let action = Action::Change { add, remove: vec![node.id] };
                self.take(range, action, Reason::Outdated(node.id));
            }
        }
    }

    /// What would be free if the node had all its ranges as they are now. `None` unless that doubles its free space: then
    /// other files fill its disk, or the ranges do.
    fn free_after_rebuild(&self, layout: &Layout, node: &NodeView) -> Option<u64> {
        let due = layout.ranges.iter().filter(|range| {
            range.holders().any(|holder| holder == node.id) || range.voters.len() < self.goal.factor
        });
        let gain = node.usage.used_bytes.checked_sub(due.map(|range| range.bytes).sum())?;
        (gain >= node.usage.free_bytes).then(|| node.usage.free_bytes.saturating_add(gain))
    }

    /// True if the node's voter has been of no use for long, and all others are well.
    fn is_dispensable(&self, range: &RangeView, node: NodeId) -> bool {
        let is_well = |other: &NodeId| {
            let view = self.tally.node(*other).view;
            view.is_up() && view.departure().is_none()
        };
        range.outdated == Some(node)
            && range.range != RangeId::META
            && range.voters.len() >= self.goal.factor.max(3)
            && self.is_ready(range)
            && without(range, node).iter().all(is_well)
    }
}
