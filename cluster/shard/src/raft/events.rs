//! The inputs of the Raft loop and of the applier. Both are closed sets, so that one place handles
//! all of them.

use crate::raft::apply::machine::Machine;
use crate::raft::group::committed::Committed;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::group::waiter::{ProposalWaiter, Reply};
use crate::raft::local::{AppliedState, KnownState, Tombstone};
use crate::raft::repair::hold::HoldStep;
use crate::raft::snapshot::content::Content;
use crate::raft::snapshot::pinned::PinnedState;
use base::api::admin::ChangeReplicasRequest;
use base::codec::Blob;
use base::peer_api::PeerMessage;
use base::{NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId};
use bincode::{Decode, Encode};
use bytes::Bytes;
use consensus::{Change, StateMachine};
use std::sync::Arc;

/// Input of the loop.
pub(crate) enum LoopInput {
    /// Append a command to the log of a group that this node leads in `term`.
    Propose {
        range: RangeId,
        term: u64,
        command: Bytes,
        waiter: ProposalWaiter,
    },
    /// Messages of another node.
    Peer {
        from: NodeId,
        messages: Vec<PeerMessage>,
    },
    /// The process of this node has exited.
    NodeExited(NodeId),
    /// Create this range if the node has no replica of it.
    Bootstrap(RangeDescriptor),
    /// Start a group with a state machine.
    AddMachine {
        descriptor: RangeDescriptor,
        machine: Box<dyn StateMachine>,
        slot: MachineSlot,
    },
    ReadIndex {
        range: RangeId,
        reply: Reply<u64>,
    },
    ChangeReplicas {
        range: RangeId,
        request: ChangeReplicasRequest,
        reply: Reply<RangeDescriptor>,
    },
    Transfer {
        range: RangeId,
        target: Option<NodeId>,
        reply: Reply<()>,
    },
    /// Transfer the leadership of all groups.
    Drain {
        reply: Reply<()>,
    },
    /// End the hibernation of a group.
    Wake(RangeId),
    /// See [`crate::replication::Replication::expedite`].
    Expedite(RangeId),
    /// See [`crate::replication::Replication::request_read_lease`].
    RequestReadLease(RangeId),
    /// See [`crate::replication::Replication::confirm_vacancy`].
    ConfirmVacancy {
        range: RangeId,
        epoch: u64,
        reply: Reply<bool>,
    },
    /// For the applier.
    Hold(RangeId, HoldStep),
    /// See [`crate::raft::RaftHandle::rewrite_log`].
    RewriteLog(RangeId, Reply<base::Span>),
    /// Another partition shares its groups with other nodes than before.
    PeersChanged,
    /// An event of the applier.
    Done(ApplyEvent),
}

/// Holds the state of a group with a state machine, while this node has a replica of it.
pub(crate) type MachineSlot = Arc<parking_lot::RwLock<Option<Arc<ReplicaShared>>>>;

/// A task for the applier. Tasks of one range are carried out in order.
pub(crate) enum ApplyTask {
    /// Keep the state machine for a replica of meta.
    Machine(Machine),
    /// Start a replica.
    Open(OpenReplica),
    /// The loop has handled a [`LoopInput::Bootstrap`].
    Bootstrapped(RangeId),
    /// Apply committed entries, in log order.
    Entries { range: RangeId, entries: Vec<Committed> },
    /// The replica leads. All entries of earlier terms were passed to the applier before this task.
    Lead { range: RangeId, term: u64 },
    /// The replica no longer leads.
    Follow { range: RangeId, leader: Option<ReplicaDescriptor> },
    /// Answer confirmed reads when `index` is applied.
    Read { range: RangeId, index: u64, term: u64, replies: Vec<Reply<u64>> },
    /// Pin the state for a snapshot to replica `to`.
    Pin { range: RangeId, to: ReplicaId },
    /// Install a snapshot. All its parts have arrived.
    Install(InstallSnapshot, Content),
    /// Create an empty replica, which waits for a snapshot, unless there is one.
    Create { range: RangeId, replica: ReplicaId },
    /// See [`crate::replication::Replication::confirm_vacancy`].
    ConfirmVacancy { range: RangeId, epoch: u64, reply: Reply<bool> },
    /// Stop the replica at an entry, or use its state there.
    Hold { range: RangeId, step: HoldStep },
    /// Remove a replica.
    Destroy { range: RangeId, tombstone: Tombstone },
}

impl ApplyTask {
    /// The range of the task.
    pub(crate) fn range(&self) -> RangeId {
        match self {
            ApplyTask::Machine(_) => RangeId::META,
            ApplyTask::Open(open) => open.shared.range,
            ApplyTask::Install(install, _) => install.range,
            ApplyTask::Bootstrapped(range)
            | ApplyTask::Entries { range, .. }
            | ApplyTask::Lead { range, .. }
            | ApplyTask::Follow { range, .. }
            | ApplyTask::Read { range, .. }
            | ApplyTask::Pin { range, .. }
            | ApplyTask::ConfirmVacancy { range, .. }
            | ApplyTask::Create { range, .. }
            | ApplyTask::Hold { range, .. }
            | ApplyTask::Destroy { range, .. } => *range,
        }
    }

    /// True for tasks that read the engine or publish its state. All earlier changes must be
    /// written before them.
    pub(crate) fn follows_writes(&self) -> bool {
        match self {
            ApplyTask::Lead { .. }
            | ApplyTask::Follow { .. }
            | ApplyTask::Pin { .. }
            | ApplyTask::ConfirmVacancy { .. }
            | ApplyTask::Install(..)
            | ApplyTask::Create { .. } => true,
            ApplyTask::Entries { entries, .. } => entries.first().is_some_and(Committed::follows_writes),
            ApplyTask::Machine(_)
            | ApplyTask::Open(_)
            | ApplyTask::Bootstrapped(_)
            | ApplyTask::Read { .. }
            | ApplyTask::Hold { .. }
            // These only add to the batch, or are answered after it is written.
            | ApplyTask::Destroy { .. } => false,
        }
    }
}

/// A replica that the applier must start.
pub(crate) struct OpenReplica {
    pub(crate) shared: Arc<ReplicaShared>,
    pub(crate) known: KnownState,
    pub(crate) applied: AppliedState,
}

/// A snapshot whose parts have all arrived.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InstallSnapshot {
    pub(crate) range: RangeId,
    pub(crate) replica: ReplicaId,
    pub(crate) from: ReplicaId,
    pub(crate) from_node: NodeId,
    pub(crate) known: KnownState,
    pub(crate) applied: AppliedState,
    /// The place and the number of its parts.
    pub(crate) stage: u64,
    pub(crate) parts: u64,
    /// Bytes of the parts that this process has received.
    pub(crate) bytes: u64,
    /// The Raft message that the group must process after the data is installed.
    pub(crate) message: Blob,
    pub(crate) table_safe_points: base::codec::Since<10, base::safe_points::TableSafePoints>,
}

/// An event that the applier reports to the Raft loop.
pub(crate) enum ApplyEvent {
    /// A change of members was applied. `change` is `None` if it was refused.
    Changed { range: RangeId, index: u64, change: Option<Change> },
    /// A split has made this replica. With `campaign` it should lead.
    Split { right: Arc<ReplicaShared>, campaign: bool },
    /// The replica has become a part of its left neighbour.
    Absorbed { range: RangeId },
    /// The log may be shortened up to this entry.
    Truncate { range: RangeId, index: u64 },
    /// The state for a snapshot is pinned.
    Pinned { range: RangeId, to: ReplicaId, state: Box<PinnedState> },
    /// Another part of a large snapshot is installed.
    Installing { range: RangeId },
    /// A snapshot is installed, or was refused.
    Installed {
        install: Box<InstallSnapshot>,
        is_refused: bool,
        shared: Option<Arc<ReplicaShared>>,
    },
    /// There is a replica of the range. `is_new` is true if it is the requested empty one.
    Created { range: RangeId, replica: ReplicaId, is_new: bool },
    /// The replica is removed.
    Destroyed { range: RangeId },
}

impl ApplyEvent {
    /// The range whose loop handles it.
    pub(crate) fn range(&self) -> RangeId {
        match self {
            ApplyEvent::Split { right, .. } => right.range,
            ApplyEvent::Installed { install, .. } => install.range,
            ApplyEvent::Changed { range, .. }
            | ApplyEvent::Absorbed { range }
            | ApplyEvent::Truncate { range, .. }
            | ApplyEvent::Pinned { range, .. }
            | ApplyEvent::Installing { range }
            | ApplyEvent::Created { range, .. }
            | ApplyEvent::Destroyed { range } => *range,
        }
    }
}
