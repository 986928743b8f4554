//! Numbers about the meta group, for metrics.

use super::MetaService;
use super::quorums::Quorums;
use crate::placement::{bottleneck, breaks_rule};
use base::meta_api::IdKind;
use base::placement::Resource;

/// The numbers as this process's replica of the meta group sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetaCounts {
    /// True when this process leads the meta group.
    pub is_leader: bool,
    /// Number of nodes that have registered, dead ones included.
    pub nodes: u64,
    /// Ranges in the RangeMap.
    pub ranges: u64,
    /// OIDs that were never given out.
    pub oids_left: u64,
    /// On the leader: groups with fewer caught-up voters than the replication factor, meta included.
    pub under_replicated: u64,
    /// On the leader: groups without a majority of them.
    pub unavailable: u64,
    /// On the leader: groups that break the rule of their tablespace.
    pub misplaced: u64,
    /// On the leader: how far the lowest safe point is behind the oracle; 0 until it has one.
    pub safe_point_age_seconds: u64,
    /// Non-voting replicas of all ranges.
    pub non_voters: u64,
    /// On the leader: what limits the cluster.
    pub bottleneck: Option<Resource>,
}

impl MetaService {
    /// Counts as applied here; a follower's may lag.
    pub fn counts(&self) -> MetaCounts {
        let is_leader = self.group.lead(self.clock.now()).is_ok();
        let Quorums { under_replicated, unavailable, .. } = self.quorums().unwrap_or_default();
        let layout = self.layout().ok();
        // Obstacles change only the hint.
        let bottleneck =
            layout.as_ref().map(|layout| bottleneck(layout, &self.goal(), &|_| None).resource);
        let misplaced = layout.map_or(0, |layout| {
            layout.ranges.iter().filter(|range| breaks_rule(&layout, range)).count() as u64
        });

        let safe_point = self.leading.lock().liveness.announced().lowest().millis();
        let has_safe_point = is_leader && safe_point > 0;
        let behind = self.oracle.drawn().millis().saturating_sub(safe_point);

        self.view.read(|state| MetaCounts {
            safe_point_age_seconds: if has_safe_point { behind / 1_000 } else { 0 },
            bottleneck,
            misplaced,
            non_voters: state
                .ranges
                .current()
                .map(|own| own.descriptor.non_voters().count() as u64)
                .sum(),
            under_replicated,
            unavailable,
            is_leader,
            nodes: state.nodes.len() as u64,
            ranges: state.ranges.current().count() as u64,
            oids_left: u64::from(u32::MAX).saturating_sub(state.next_id(IdKind::Oid)),
        })
    }
}
