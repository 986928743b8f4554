//! Numbers about the meta group, for metrics.

use super::MetaService;
use base::NodeId;
use std::collections::BTreeSet;

/// The numbers as this process's replica of the meta group sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetaCounts {
    /// True when this process leads the meta group.
    pub is_leader: bool,
    /// Number of nodes that have registered, dead ones included.
    pub nodes: u64,
    /// Ranges in the RangeMap.
    pub ranges: u64,
    /// On the leader: groups with fewer voters on nodes that are up than the replication factor, meta included.
    pub under_replicated: u64,
    /// On the leader: groups without a majority on nodes that are up.
    pub unavailable: u64,
}

impl MetaService {
    /// Counts as applied here; a follower's may lag.
    pub fn counts(&self) -> MetaCounts {
        let is_leader = self.group.lead(self.clock.now()).is_ok();
        let (layout, factor) = (self.layout().unwrap_or_default(), self.goal().factor);
        let up: BTreeSet<NodeId> =
            layout.nodes.iter().filter(|n| n.is_up()).map(|n| n.id).collect();
        let (mut under_replicated, mut unavailable) = (0, 0);
        for range in &layout.ranges {
            let voters = range.voters.iter().filter(|node| up.contains(node)).count();
            under_replicated += u64::from(voters < factor);
            unavailable += u64::from(2 * voters <= range.voters.len());
        }

        self.view.read(|state| MetaCounts {
            under_replicated,
            unavailable,
            is_leader,
            nodes: state.nodes.len() as u64,
            ranges: state.ranges.range_count() as u64,
        })
    }
}
