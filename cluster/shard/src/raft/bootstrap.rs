//! Starts groups for the first time: the first range of a cluster, and groups with a state machine.

use crate::raft::apply::machine::Machine;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, MachineSlot};
use crate::raft::local::{self, AppliedState, KnownState, ReplicaState};
use crate::raft::raft_loop::RaftLoop;
use base::{MonoTime, RangeDescriptor, ReplicaId, ReplicaKind};
use consensus::{GroupState, Membership, StateMachine};
use storage::{Durability, WriteBatch, raft_log};

impl RaftLoop {
    /// Creates a range at the first start of a cluster, unless the node has or had a replica of it.
    pub(crate) fn bootstrap(
        &mut self,
        descriptor: RangeDescriptor,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let range = descriptor.range;

        // The replica exists already, or is being created or removed.
        if self.groups.contains(range) || self.absent.contains(range) {
            return Ok(());
        }

        if self.write_first(&descriptor)? {
            self.start_from_disk(range, now)?;
            self.be_eager(&descriptor, now);
        }
        Ok(())
    }

    /// Starts a group with a state machine, from disk or for the first time. A node that is no member waits
    /// until a leader adds it.
    pub(crate) fn add_machine(
        &mut self,
        descriptor: RangeDescriptor,
        machine: Box<dyn StateMachine>,
        slot: MachineSlot,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        self.absent.has_machine = true;
        self.tasks.push(ApplyTask::Machine(Machine::new(machine, slot)));

        let is_first = self.write_first(&descriptor)?;
        self.start_from_disk(descriptor.range, now)?;

        // A new cluster need not wait for an election timeout.
        if is_first {
            self.be_eager(&descriptor, now);
        }
        Ok(())
    }

    /// Writes the initial state of a new group. Returns false if this node is not a member, or has
    /// or had a replica.
    fn write_first(&mut self, descriptor: &RangeDescriptor) -> Result<bool, RaftError> {
        let range = descriptor.range;
        let Some(own) = descriptor.replica_on(self.config.node) else { return Ok(false) };

        // A replica that was removed here must not come back.
        if own.replica <= local::tombstone(&self.engine, range)?.replica
            || local::replica(&self.engine.snapshot(), range)?.is_some()
        {
            return Ok(false);
        }

        let membership = members_of(descriptor);
        let known = KnownState::new(descriptor.clone(), membership);
        let mut batch = WriteBatch::new();
        let floor = AppliedState::default();
        put_initial(&mut batch, own.replica, known, floor);
        self.engine.write(batch, Durability::Synced)?;
        Ok(true)
    }

    /// Starts an election at once on the first member of a new group. The others wait for their
    /// timeout, so that they do not compete.
    fn be_eager(&mut self, descriptor: &RangeDescriptor, now: MonoTime) {
        let is_first = descriptor.replicas.first().is_some_and(|r| r.node == self.config.node);
        let eager_ticks = 3 * self.config.election_ticks as u64;
        if let Some(slot) = self.groups.get_mut(descriptor.range)
            && is_first
            && !slot.group.is_leader()
        {
            slot.eager_ticks = eager_ticks;
            slot.group.campaign(now);
        }
    }
}

/// Adds the initial state of a replica to a batch: descriptor, applied state and an empty log. It
/// does not change the hard state, because the replica may have voted already while it was empty.
pub(crate) fn put_initial(
    batch: &mut WriteBatch,
    replica: ReplicaId,
    known: KnownState,
    floor: AppliedState,
) -> AppliedState {
    let range = known.descriptor.range;
    let (index, term) = (GroupState::INITIAL_INDEX, GroupState::INITIAL_TERM);

    let applied = AppliedState { index, term, ..floor };
    local::put_applied(batch, range, &applied);
    local::put_replica(batch, range, &ReplicaState { replica, known: Some(known) });

    // Every replica starts with the same empty log, so the first leader needs to send no snapshot.
    raft_log::truncate(batch, range, index + 1, index, term);
    applied
}

/// The members of a group according to its descriptor. Not valid during a change of members.
pub(crate) fn members_of(descriptor: &RangeDescriptor) -> Membership {
    let of_kind = |kind: ReplicaKind| {
        let replicas = descriptor.replicas.iter().filter(move |r| r.kind == kind);
        replicas.map(|r| r.replica.0)
    };
    let mut members = Membership::of_voters(of_kind(ReplicaKind::Voter));
    members.learners =
        of_kind(ReplicaKind::Learner).chain(of_kind(ReplicaKind::NON_VOTER)).collect();
    members
}
