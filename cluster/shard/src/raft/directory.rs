//! What the Raft loops of a node know of each other's replicas. Commits never look here.

use crate::raft::RaftLoop;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::snapshot::places::TakenPlaces;
use base::{MergePhase, RangeDescriptor, RangeId};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The replicas and snapshots of all partitions.
#[derive(Default)]
pub(crate) struct Directory {
    /// `None` for one that is damaged or being removed.
    replicas: Mutex<BTreeMap<RangeId, Option<Arc<ReplicaShared>>>>,
    /// By partition.
    pub(crate) places: Mutex<BTreeMap<usize, TakenPlaces>>,
}

impl Directory {
    /// Those of all working replicas. One that waits for its first snapshot has no spans and no members.
    pub(crate) fn descriptors(&self) -> Vec<Arc<RangeDescriptor>> {
        self.replicas.lock().values().flatten().map(|shared| shared.descriptor()).collect()
    }

    /// True if the replica of `left` may still apply its merge with a range.
    pub(crate) fn may_absorb(&self, left: RangeId, range: RangeId) -> bool {
        let absorbs = |shared: &Arc<ReplicaShared>| {
            let phase = shared.descriptor().merge_phase();
            matches!(phase, MergePhase::Absorbing { right, .. } if right == range)
        };
        self.replicas.lock().get(&left).is_some_and(|own| own.as_ref().is_none_or(absorbs))
    }
}

impl RaftLoop {
    /// Must follow each start or end of a replica.
    pub(crate) fn list_replica(&self, range: RangeId) {
        let mut replicas = self.core.directory.replicas.lock();
        match self.groups.get(range) {
            _ if self.absent.is_deaf(range) => replicas.insert(range, None),
            Some(slot) => replicas.insert(range, Some(slot.shared.clone())),
            None => replicas.remove(&range),
        };
    }
}
