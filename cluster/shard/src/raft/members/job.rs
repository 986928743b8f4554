//! A running change of members: its progress, and its end.

use crate::raft::group::Slot;
use crate::raft::group::waiter::Reply;
use crate::raft::snapshot::send::SnapshotSend;
use base::ReplicaId;
use base::{KvError, NodeId, RangeDescriptor, ReplicaKind};

/// A change is given up when a new replica needs more snapshots than these.
const SNAPSHOTS_MAX: u32 = 2;

/// A running change of members.
pub(crate) struct ChangeJob {
    /// Whether it changes the voters or the non-voters.
    pub(super) kind: ReplicaKind,
    pub(super) add: Vec<NodeId>,
    pub(super) remove: Vec<NodeId>,
    /// The waiting request. `None` for the cleanup after a change that was given up.
    pub(super) reply: Option<Reply<RangeDescriptor>>,
    /// The last progress, and its tick.
    pub(super) headway: (ChangeProgress, u64),
    /// The tick of its first step.
    pub(super) begins: u64,
}

/// The progress of a change: the epoch of the descriptor, the received parts of snapshots, and the
/// entries that the new replicas hold.
pub(super) type ChangeProgress = (u64, u64, u64);

impl ChangeJob {
    /// Takes back the learners of a change that has not ended. No request waits for it.
    fn cleanup(remove: Vec<NodeId>, ticks: u64, begins: u64) -> ChangeJob {
        let (kind, headway) = (ReplicaKind::Voter, (ChangeProgress::default(), ticks));
        ChangeJob { kind, add: Vec::new(), remove, reply: None, headway, begins }
    }

    /// The kind that its new replicas have at first.
    pub(super) fn learner_kind(&self) -> ReplicaKind {
        if self.kind == ReplicaKind::Voter { ReplicaKind::Learner } else { self.kind }
    }

    pub(crate) fn promotes(&self, node: NodeId) -> bool {
        self.kind == ReplicaKind::Voter && self.add.contains(&node)
    }

    /// True while a request waits for the change.
    pub(super) fn is_awaited(&self) -> bool {
        self.reply.as_ref().is_some_and(|reply| !reply.is_canceled())
    }
}

/// Ends a change when its goal is reached, or when it has made no progress for `patience` ticks.
/// Returns true if the goal is reached.
pub(super) fn finish_job(slot: &mut Slot, ticks: u64, patience: u64) -> bool {
    let headway = headway(slot);
    let Some(job) = &mut slot.change else { return false };
    let descriptor = slot.shared.descriptor();
    let is_added = |node: &NodeId| descriptor.kind_on(*node) == Some(job.kind);
    let is_removed = |node: &NodeId| {
        descriptor.kind_on(*node).is_none_or(|kind| kind != job.kind && kind != job.learner_kind())
    };

    // Old members vote until the joint state ends.
    let is_done = !slot.group.membership().is_joint()
        && job.add.iter().all(is_added)
        && job.remove.iter().all(is_removed);
    if is_done {
        end_job(slot, Ok((*descriptor).clone()));
        return true;
    }

    // Every progress starts the patience again.
    if job.headway.0 != headway {
        job.headway = (headway, ticks);
    }

    let is_in_vain = |(replica, send): (&ReplicaId, &SnapshotSend)| {
        let is_new = slot.group.membership().learners.contains(&replica.0)
            && descriptor.node_of(*replica).is_some_and(|node| job.add.contains(&node));
        is_new
            && send.is_streaming()
            && slot.catch_ups.get(&replica.0).is_some_and(|own| own.snapshots >= SNAPSHOTS_MAX)
    };
    if ticks >= job.headway.1 + patience
        || (!job.add.is_empty() && slot.sends.iter().any(is_in_vain))
    {
        give_up(slot, ticks);
    }
    false
}

/// The present progress of a change.
fn headway(slot: &Slot) -> ChangeProgress {
    let learners = &slot.group.membership().learners;
    let added = slot.change.as_ref().map_or(&[][..], |job| &job.add[..]);
    // Other non-voters advance with every write.
    let is_new = |replica: u64| {
        learners.contains(&replica)
            && slot.node_of(replica).is_some_and(|node| added.contains(&node))
    };

    let progress = slot.group.progress();
    let held = progress.iter().filter(|p| is_new(p.replica)).map(|p| p.matched).sum();
    let parts = slot.snapshot_waits + slot.sends.values().map(SnapshotSend::headway).sum::<u64>();
    (slot.shared.descriptor().epoch, parts, held)
}

/// Gives up a change. Answers the waiting request, and removes the new replicas that are still
/// learners. Otherwise the leader would send them snapshots for ever.
fn give_up(slot: &mut Slot, ticks: u64) {
    let descriptor = slot.shared.descriptor();
    let Some(job) = &slot.change else { return };
    let is_learner = |node: &&NodeId| {
        descriptor.replica_on(**node).is_some_and(|replica| replica.kind == ReplicaKind::Learner)
    };
    let remove: Vec<NodeId> = job.add.iter().filter(is_learner).copied().collect();

    // The last step may be in the log already, so the change can still succeed.
    let why = format!("change of members of {} makes no progress", slot.shared.range);
    end_job(slot, Err(KvError::Ambiguous(why)));

    if !remove.is_empty() {
        slot.change = Some(ChangeJob::cleanup(remove, ticks, ticks));
    }
}

/// Plans to remove learners that no change adds: the leader that was about to make them voters has
/// died. They stay for `grace` ticks, as the request may come again and go on with them.
pub(super) fn remove_leftovers(slot: &mut Slot, ticks: u64, grace: u64) {
    let leads = slot.shared.serving_term() == Some(slot.group.term());
    let members = slot.group.membership();
    if !leads || slot.change.is_some() || members.is_joint() || members.learners.is_empty() {
        return;
    }

    let descriptor = slot.shared.descriptor();
    let learners = descriptor.replicas.iter().filter(|r| r.kind == ReplicaKind::Learner);
    let remove: Vec<NodeId> = learners.map(|replica| replica.node).collect();
    if !remove.is_empty() {
        slot.change = Some(ChangeJob::cleanup(remove, ticks, ticks + grace));
    }
}

/// Ends a change and answers the waiting request.
pub(crate) fn end_job(slot: &mut Slot, result: Result<RangeDescriptor, KvError>) {
    if let Some(reply) = slot.change.take().and_then(|job| job.reply) {
        let _ = reply.send(result);
    }
}
