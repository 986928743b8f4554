//! The snapshots that this node is receiving.

use crate::raft::events::InstallSnapshot;
use crate::raft::snapshot::arrived::Arrived;
use crate::raft::snapshot::pinned::SnapshotTail;
use base::{NodeId, RangeId, ReplicaId};
use std::collections::BTreeMap;

/// The snapshots that this node receives.
#[derive(Default)]
pub(crate) struct IncomingSnapshots {
    pub(super) by_range: BTreeMap<RangeId, IncomingSnapshot>,
    pub(super) last_stage: u64,
}

/// A snapshot that is being received.
pub(super) struct IncomingSnapshot {
    /// Identifies its parts in the engine.
    pub(super) stage: u64,
    pub(super) stream: u64,
    pub(super) from: ReplicaId,
    pub(super) from_node: NodeId,
    /// The receiving replica.
    pub(super) to: ReplicaId,
    pub(super) arrived: Arrived,
    pub(super) bytes: u64,
    /// The content of the last part and the number of all parts, once the last one is there.
    pub(super) end: Option<(SnapshotTail, u64)>,
    pub(super) phase: Phase,
    /// It takes one of the node's places.
    pub(super) is_large: bool,
    /// The tick of its last part.
    pub(super) heard_at: u64,
}

/// The phase of an incoming snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Some parts are missing.
    Receiving,
    /// All parts have arrived, and the applier has them.
    Installing,
    /// The snapshot is installed or refused. The entry stays so that late copies of its parts do not
    /// begin it again, and the sender still gets an answer to them.
    Over,
}

impl IncomingSnapshot {
    /// The task for the applier, once all parts have arrived.
    pub(super) fn complete(&mut self, range: RangeId) -> Option<InstallSnapshot> {
        let parts = self.arrived.first_missing;

        // The last part tells the number of parts, but it may arrive before others.
        let (tail, _) = self.end.take_if(|(_, end)| *end == parts)?;
        self.phase = Phase::Installing;
        Some(InstallSnapshot {
            range,
            replica: self.to,
            from: self.from,
            from_node: self.from_node,
            known: tail.known,
            applied: tail.applied,
            stage: self.stage,
            parts,
            bytes: self.bytes,
            message: tail.message,
        })
    }
}
