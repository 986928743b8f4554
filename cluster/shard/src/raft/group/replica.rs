//! The interface of one group for the rest of the node: for ranges [`Replication`], for groups with
//! a state machine [`MetaGroup`].

use crate::command::{Command, Trigger};
use crate::raft::events::{LoopInput, MachineSlot};
use crate::raft::group::shared::ReplicaShared;
use crate::raft::group::waiter::{ProposalWaiter, failed, reply};
use crate::raft::handle::HandleCore;
use crate::replication::Replication;
use base::api::admin::ChangeReplicasRequest;
use base::{BoxFuture, KvError, KvResult, MonoTime, NodeId, RangeDescriptor};
use base::{RangeId, ReplicaDescriptor, Timestamp};
use bytes::Bytes;
use consensus::MetaGroup;
use std::sync::Arc;
use storage::Room;

/// The replica of a range.
pub(crate) struct RangeReplica {
    pub(crate) core: Arc<HandleCore>,
    pub(crate) shared: Arc<ReplicaShared>,
}

impl Replication for RangeReplica {
    fn descriptor(&self) -> Arc<RangeDescriptor> {
        self.shared.descriptor()
    }

    fn lead(&self, now: MonoTime) -> KvResult<u64> {
        self.shared.lead(now)
    }

    fn note_use(&self) {
        self.shared.note_use();
    }

    fn request_read_lease(&self) {
        self.core.inbox(self.shared.range).push(LoopInput::RequestReadLease(self.shared.range));
    }

    fn last_heard(&self, node: NodeId) -> Option<MonoTime> {
        self.core.stats.heard.lock().get(&node).copied()
    }

    fn has_apply_lag(&self) -> bool {
        let partition = &self.core.partitions[self.core.partition_of(self.shared.range)];
        partition.applier_lags.load(std::sync::atomic::Ordering::Relaxed)
    }

    fn applier(&self) -> usize {
        self.core.partition_of(self.shared.range)
    }

    fn expedite(&self) {
        self.core.expedite(&self.shared);
    }

    fn leader(&self) -> Option<ReplicaDescriptor> {
        self.shared.leader()
    }

    fn read_index(&self) -> BoxFuture<'static, KvResult<u64>> {
        self.core.read_index(&self.shared)
    }

    fn propose(&self, command: Command) -> BoxFuture<'static, KvResult<()>> {
        let suspends = matches!(command.trigger, Some(Trigger::Split { .. }));
        let bytes = Bytes::from(command.encode());
        let term = command.term;
        let answer = self.core.propose(&self.shared, term, bytes, suspends, Some(command));
        Box::pin(async move { answer.await.map(drop) })
    }

    fn change_replicas(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>> {
        self.core.change_replicas(self.shared.range, ChangeReplicasRequest::voters(add, remove))
    }

    fn change_non_voters(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>> {
        self.core.change_replicas(self.shared.range, ChangeReplicasRequest::non_voters(add, remove))
    }

    fn transfer_leader(&self, target: Option<NodeId>) -> BoxFuture<'static, KvResult<()>> {
        let (reply, future) = reply();
        self.core.inbox(self.shared.range).push(LoopInput::Transfer {
            range: self.shared.range,
            target,
            reply,
        });
        future
    }

    fn confirm_vacancy(&self, epoch: u64) -> BoxFuture<'static, KvResult<bool>> {
        let ((reply, future), range) = (reply(), self.shared.range);
        self.core.inbox(range).push(LoopInput::ConfirmVacancy { range, epoch, reply });
        future
    }

    fn is_destroyed(&self) -> bool {
        self.shared.is_destroyed()
    }

    fn progress(&self) -> (u64, u64) {
        (self.shared.raft_term(), self.shared.applied())
    }

    fn safe_point(&self) -> Timestamp {
        self.shared.safe_points.lowest()
    }

    fn safe_point_of(&self, keys: crate::sequencer::latches::LatchSpans<'_>) -> Timestamp {
        self.shared.safe_points.of(keys)
    }

    fn highest_safe_point(&self) -> Timestamp {
        self.shared.safe_points.highest()
    }

    fn table_safe_points(&self) -> base::safe_points::TableSafePoints {
        self.shared.safe_points.tables()
    }

    fn forfeits(&self) -> base::api::forfeits::Forfeits {
        self.shared.forfeits.read().clone()
    }
}

impl HandleCore {
    /// Passes a command to the Raft loop. The future completes when the command is applied here, or
    /// when its outcome is known or cannot be known.
    fn propose(
        &self,
        shared: &Arc<ReplicaShared>,
        term: u64,
        command: Bytes,
        suspends: bool,
        decoded: Option<Command>,
    ) -> BoxFuture<'static, KvResult<Bytes>> {
        if let Err(refused) = self.check(shared, command.len()) {
            return failed(refused);
        }

        let limits = (self.proposals_max, self.proposal_bytes_max);
        match ProposalWaiter::register(shared, command.len(), suspends, limits) {
            Ok((mut waiter, answer)) => {
                if let Some(decoded) = decoded {
                    waiter.keep(decoded);
                }
                let range = shared.range;
                self.inbox(range).push(LoopInput::Propose { range, term, command, waiter });
                Box::pin(async move {
                    // The waiter was dropped without an answer: the process is ending, and the
                    // entry may still be committed.
                    let lost = || KvError::Ambiguous("the node is going down".to_string());
                    answer.await.unwrap_or_else(|_| Err(lost()))
                })
            }
            Err(refused) => failed(refused),
        }
    }

    /// Refuses a command that is too large, or for which there is no space on the disk.
    fn check(&self, shared: &ReplicaShared, bytes: usize) -> KvResult<()> {
        if bytes > self.command_bytes_max {
            let (bytes, limit) = (bytes as u64, self.command_bytes_max as u64);
            return Err(KvError::TooLarge { bytes, limit });
        }

        // When the disk is nearly full, growing writes are refused before their evaluation. The
        // others continue until here. Meta may use the last space: without new timestamps there
        // could be no reads either.
        if shared.range != RangeId::META
            && let Err(full) = self.engine.check_room(Room::CleanUp)
        {
            return Err(full.into());
        }
        Ok(())
    }

    fn change_replicas(
        &self,
        range: RangeId,
        request: ChangeReplicasRequest,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>> {
        let (reply, future) = reply();
        self.inbox(range).push(LoopInput::ChangeReplicas { range, request, reply });
        future
    }

    fn read_index(&self, shared: &Arc<ReplicaShared>) -> BoxFuture<'static, KvResult<u64>> {
        if shared.lead_term() == 0 {
            return failed(shared.not_leader());
        }
        let (reply, future) = reply();
        self.inbox(shared.range).push(LoopInput::ReadIndex { range: shared.range, reply });
        future
    }
}

/// The replica of a group with a state machine. Requests fail while this node has none.
pub(crate) struct MachineReplica {
    pub(crate) core: Arc<HandleCore>,
    pub(crate) slot: MachineSlot,
}

impl MachineReplica {
    fn shared(&self) -> KvResult<Arc<ReplicaShared>> {
        self.slot.read().clone().ok_or(KvError::MetaNotLeader { leader: None })
    }
}

impl MetaGroup for MachineReplica {
    fn propose(&self, command: Bytes) -> BoxFuture<'static, KvResult<Bytes>> {
        match self.shared() {
            Ok(shared) => match shared.serving_term() {
                Some(term) => self.core.propose(&shared, term, command, false, None),
                None => failed(shared.not_leader()),
            },
            Err(not_open) => failed(not_open),
        }
    }

    fn lead(&self, now: MonoTime) -> KvResult<u64> {
        let shared = self.shared()?;
        shared.note_use();
        shared.lead(now)
    }

    fn transfer_leader(&self, target: NodeId) -> BoxFuture<'static, KvResult<()>> {
        match self.shared() {
            Ok(shared) => {
                RangeReplica { core: self.core.clone(), shared }.transfer_leader(Some(target))
            }
            Err(not_open) => failed(not_open),
        }
    }

    fn read_index(&self) -> BoxFuture<'static, KvResult<u64>> {
        match self.shared() {
            Ok(shared) => self.core.read_index(&shared),
            Err(not_open) => failed(not_open),
        }
    }

    fn leader(&self) -> Option<NodeId> {
        self.slot.read().as_ref()?.leader().map(|replica| replica.node)
    }

    fn descriptor(&self) -> Option<Arc<RangeDescriptor>> {
        Some(self.slot.read().as_ref()?.descriptor())
    }

    fn change_replicas(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>> {
        match self.shared() {
            Ok(shared) => {
                self.core.change_replicas(shared.range, ChangeReplicasRequest::voters(add, remove))
            }
            Err(not_open) => failed(not_open),
        }
    }
}
