//! The state with which one node goes on after its cluster's majority is lost.

use super::MetaState;
use crate::range_map::RangeMap;
use base::meta_api::IdKind;
use base::{ClusterId, NodeId, RangeId, Timestamp};
use bytes::Bytes;
use std::time::Duration;

/// The node's replica of meta may lag behind its ranges, which then hold ids and timestamps that it has not
/// seen given out. So these many are skipped.
const SKIPPED: [(IdKind, u64); 4] = [
    (IdKind::Node, 1 << 10),
    (IdKind::Range, 1 << 10),
    (IdKind::Oid, 1 << 24),
    (IdKind::Txn, 1 << 40),
];
const SKIPPED_TIME: Duration = Duration::from_secs(60);

impl MetaState {
    /// The pairs of a new cluster of one node. `written` and `last_range` are the highest that its ranges have.
    pub fn recovered(
        &self,
        (cluster, node): (ClusterId, NodeId),
        written: Timestamp,
        last_range: RangeId,
    ) -> Vec<(Bytes, Bytes)> {
        let mut state = self.clone();
        state.cluster = Some(cluster);
        state.timestamp_end = self.timestamp_end.max(written).plus(SKIPPED_TIME);
        state.next_ids.insert(IdKind::Range, self.next_id(IdKind::Range).max(last_range.0 + 1));
        for (kind, count) in SKIPPED {
            state.allocate(kind, count);
        }

        // The ranges report themselves again. Forgetting the node itself ends a drain; it registers anew.
        state.ranges = RangeMap::default();
        state.removed.remove(&node);
        for other in self.nodes.keys() {
            state.forget(*other);
        }
        state.pairs()
    }
}
