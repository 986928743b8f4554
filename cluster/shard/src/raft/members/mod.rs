//! Changes the members of a range's group.
//!
//! Each step is one log entry that also carries the new descriptor:
//!
//! 1. Every new replica is added as a learner. The `raft` crate then sends it a snapshot.
//! 2. When all of them follow the log, one joint change makes them voters and removes the old ones.
//! 3. A leader that stays a member ends the joint state. One that was removed transfers its
//!    leadership first, and its successor does it.
//!
//! A non-voter is a learner that the descriptor marks as lasting. One entry adds or removes it, and step 2 can promote it.
//!
//! **Every leader completes a joint state**, even if no request waits for it. So a change survives
//! the loss of its leader.
//!
//! A change that has only added learners is continued when it is requested again. The learners are
//! removed if it makes no progress for long, or if its leader died and no request comes. Replicas that
//! were removed learn it from the leader when nothing can bring them back
//! ([`crate::raft::members::removal_notices`]). Only then do they delete their data.

mod commands;
pub(crate) mod destroy;
pub(crate) mod job;
pub(crate) mod removal_notices;
pub(crate) mod step;
pub(crate) mod transfer;

use crate::raft::error::RaftError;
use crate::raft::group::Slot;
use crate::raft::group::committed::MembershipCommand;
use crate::raft::group::waiter::Reply;
use crate::raft::members::job::{ChangeJob, ChangeProgress, end_job, finish_job, remove_leftovers};
use crate::raft::members::step::{Step, next_step};
use crate::raft::raft_loop::RaftLoop;
use base::api::admin::ChangeReplicasRequest;
use base::codec::to_message;
use base::{KvError, MonoTime, NodeId, RangeDescriptor, RangeId, ReplicaId, ReplicaKind};
use consensus::{Change, ConsensusError, Membership};

/// A change without progress for this many election timeouts is given up.
const PATIENCE: u64 = 60;
/// The same if one of the new nodes is silent: perhaps it does not exist.
const PATIENCE_WITH_SILENCE: u64 = 5;

impl RaftLoop {
    /// Starts a change of members.
    pub(crate) fn start_change(
        &mut self,
        range: RangeId,
        request: ChangeReplicasRequest,
        reply: Reply<RangeDescriptor>,
        now: MonoTime,
    ) {
        let Some(slot) = self.groups.get_mut(range) else {
            let _ = reply.send(Err(KvError::RangeNotFound(range)));
            return;
        };

        if let Some(error) = refusal(slot, &request) {
            let _ = reply.send(Err(error));
            return;
        }

        let (headway, begins) = ((ChangeProgress::default(), self.ticks), self.ticks);
        let ChangeReplicasRequest { add, remove, are_non_voters } = request;
        let kind = if are_non_voters.0 { ReplicaKind::NON_VOTER } else { ReplicaKind::Voter };
        slot.change = Some(ChangeJob { kind, add, remove, reply: Some(reply), headway, begins });

        // A hibernating group does not replicate.
        slot.group.wake(now);
        self.drive_change(range, now);
        self.groups.touch(range);
    }

    /// Takes the next step of a change, if the last one is complete.
    pub(crate) fn drive_change(&mut self, range: RangeId, now: MonoTime) {
        let (ticks, election) = (self.ticks, self.config.election_ticks as u64);
        let Some(slot) = self.groups.get_mut(range) else { return };
        remove_leftovers(slot, ticks, election * PATIENCE_WITH_SILENCE);
        if slot.change.is_none() && !slot.group.membership().is_joint() {
            return;
        }

        // The group refuses a change while it does not know the last one as applied.
        slot.sync_applied();

        // A node that does not exist never answers.
        let is_silent = |node: &NodeId| self.peers.is_lost(*node);
        let hears_all = slot.change.as_ref().is_none_or(|job| !job.add.iter().any(is_silent));
        let patience = election * if hears_all { PATIENCE } else { PATIENCE_WITH_SILENCE };
        if finish_job(slot, ticks, patience) {
            return;
        }

        // Every leader completes a joint state. All else needs the request, which has to go to the next leader: an
        // old plan would undo what that one does.
        if !slot.group.is_leader() && !slot.group.membership().is_joint() {
            let refusal = slot.shared.not_leader();
            end_job(slot, Err(refusal));
            return;
        }

        if slot.shared.serving_term() != Some(slot.group.term())
            || slot.change.as_ref().is_some_and(|job| ticks < job.begins)
        {
            return;
        }

        let step = match next_step(slot) {
            Ok(step) => step,
            Err(error) => {
                end_job(slot, Err(error));
                return;
            }
        };

        carry_out(slot, step, now);
        self.groups.look_at(range);
    }

    /// Handles an applied or refused change of members.
    pub(crate) fn on_changed(
        &mut self,
        range: RangeId,
        index: u64,
        change: Option<Change>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        // The change may remove the leader, which could then confirm none of its entries.
        if self.groups.get(range).is_some_and(|slot| slot.group.is_leader()) {
            self.sync_now(range)?;
        }

        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        let before = slot.group.membership().clone();
        if let Some(change) = &change {
            slot.group.apply_change(index, change, now)?;
        }

        // `sync_applied` stops before the first open change.
        slot.open_changes = slot.open_changes.split_off(&(index + 1));
        slot.sync_applied();

        // Find the removed replicas. They must be informed later.
        let gone = slot.missing_since(&before);

        slot.remember_addresses();
        slot.removal_notices.add(gone);

        self.peers.is_stale = true;
        self.groups.touch(range);

        // The next step need not wait for a tick.
        self.drive_change(range, now);
        self.send_removal_notices(range, now);
        Ok(())
    }
}

/// The reason why a change cannot start now.
fn refusal(slot: &Slot, request: &ChangeReplicasRequest) -> Option<KvError> {
    // Only a leader whose term has begun knows all earlier changes.
    if slot.shared.serving_term() != Some(slot.group.term()) {
        return Some(slot.shared.not_leader());
    }
    if slot.change.as_ref().is_some_and(ChangeJob::is_awaited) {
        let range = slot.shared.range;
        return Some(KvError::Unavailable(format!("the members of {range} are being changed")));
    }
    if request.are_non_voters.0 {
        return None;
    }
    impossible_change(slot, &request.add, &request.remove)
}

/// Refuses a replacement of which one half is done already: it was decided with an outdated view,
/// and would only add or only remove a replica. A replacement that is complete, or was begun by an
/// earlier attempt, is accepted.
fn impossible_change(slot: &Slot, add: &[NodeId], remove: &[NodeId]) -> Option<KvError> {
    let descriptor = slot.shared.descriptor();
    let is_voter = |node: &&NodeId| {
        descriptor.replica_on(**node).is_some_and(|replica| replica.kind == ReplicaKind::Voter)
    };
    let is_absent = |node: &&NodeId| {
        descriptor.kind_on(**node).is_none_or(|kind| kind == ReplicaKind::NON_VOTER)
    };

    let is_done = add.iter().all(|n| is_voter(&n)) && remove.iter().all(|n| is_absent(&n));

    // Only a replacement can be half done.
    if add.is_empty() || remove.is_empty() || is_done || slot.group.membership().is_joint() {
        return None;
    }

    let range = slot.shared.range.0;
    let has = |node: &NodeId| format!("range {range} already has a replica on node {}", node.0);
    let lacks = |node: &NodeId| format!("range {range} has no replica on node {}", node.0);
    let refusal = add.iter().find(is_voter).map(has);
    refusal.or_else(|| remove.iter().find(is_absent).map(lacks)).map(KvError::Fatal)
}

/// Takes a step of a change.
fn carry_out(slot: &mut Slot, step: Step, now: MonoTime) {
    match step {
        Step::Propose(command) => propose(slot, command, now),
        Step::HandOver(successor) => slot.hand_over_to(successor, now),
        Step::Wait => {}
    }
}

/// Proposes a change of members. If that is not possible now, a later tick repeats it.
fn propose(slot: &mut Slot, command: MembershipCommand, now: MonoTime) {
    let data = to_message(&command).into();
    match slot.group.propose_change(&command.change, data, now) {
        // The last step is not applied yet, or leadership is being transferred: a later tick tries
        // again.
        Ok(_) | Err(ConsensusError::Busy | ConsensusError::NotLeader) => {}
        Err(refused) => end_job(slot, Err(KvError::Fatal(refused.to_string()))),
    }
}

impl Slot {
    /// The other replicas that were members before and are none now.
    fn missing_since(&self, before: &Membership) -> Vec<(NodeId, ReplicaId)> {
        let gone: Vec<u64> = before
            .all()
            .into_iter()
            .filter(|replica| !self.group.membership().contains(*replica))
            .collect();
        let own = self.shared.replica;
        gone.into_iter()
            .filter(|replica| *replica != own.0)
            .filter_map(|replica| Some((*self.addresses.get(&replica)?, ReplicaId(replica))))
            .collect()
    }
}
