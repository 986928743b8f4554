//! Decides the next step of a change from the present members.

use crate::raft::group::Slot;
use crate::raft::group::catch_up::LAG_MAX;
use crate::raft::group::committed::MembershipCommand;
use crate::raft::members::commands::{add_learner, leave, remove_learner, replace};
use crate::raft::members::job::ChangeJob;
use base::MergePhase;
use base::{KvError, NodeId, ReplicaKind};

/// The next step of a change.
pub(super) enum Step {
    /// Propose this change.
    Propose(MembershipCommand),
    /// Transfer leadership to this replica.
    HandOver(u64),
    /// Nothing can be done now.
    Wait,
}

/// Decides the next step from the present members.
pub(super) fn next_step(slot: &Slot) -> Result<Step, KvError> {
    let membership = slot.group.membership();
    let descriptor = slot.shared.descriptor();
    let own = slot.shared.replica.0;
    if membership.is_joint() {
        return Ok(if membership.voters.contains(&own) {
            Step::Propose(leave(&descriptor, membership))
        } else {
            slot.successor().map_or(Step::Wait, Step::HandOver)
        });
    }

    match &slot.change {
        Some(job) => next_replacement(slot, job),
        None => Ok(Step::Wait),
    }
}

/// Decides the next step towards the wanted members, outside a joint state.
fn next_replacement(slot: &Slot, job: &ChangeJob) -> Result<Step, KvError> {
    let descriptor = slot.shared.descriptor();

    if descriptor.merge_phase() != MergePhase::Idle {
        return Err(KvError::Unavailable(format!("{} is being merged", descriptor.range)));
    }

    // First add the new replicas as learners, one after the other.
    if let Some(node) = job.add.iter().find(|node| descriptor.replica_on(**node).is_none()) {
        return Ok(Step::Propose(add_learner(&descriptor, *node, job.learner_kind())));
    }

    let of_kind = |nodes: &[NodeId], kind: ReplicaKind| -> Vec<u64> {
        let replicas = nodes.iter().filter_map(|node| descriptor.replica_on(*node));
        replicas.filter(|r| r.kind == kind).map(|r| r.replica.0).collect()
    };

    // A learner can be removed at once: it has no vote.
    if let Some(learner) = of_kind(&job.remove, job.learner_kind()).first() {
        return Ok(Step::Propose(remove_learner(&descriptor, *learner)));
    }

    if job.kind != ReplicaKind::Voter {
        // The applier may have just published the last step.
        return match of_kind(&job.add, job.kind).len() == job.add.len() {
            true => Ok(Step::Wait),
            false => Err(KvError::Fatal(format!("{} has another replica there", descriptor.range))),
        };
    }

    // Then replace the voters, when all new replicas are up to date.
    let promote =
        [ReplicaKind::Learner, ReplicaKind::NON_VOTER].map(|kind| of_kind(&job.add, kind)).concat();
    let remove = of_kind(&job.remove, ReplicaKind::Voter);
    if !promote.iter().all(|learner| is_caught_up(slot, *learner)) {
        return Ok(Step::Wait);
    }

    if promote.is_empty() && remove.len() >= slot.group.membership().voters.len() {
        return Err(KvError::Fatal(format!("{} cannot lose all its replicas", slot.shared.range)));
    }

    Ok(Step::Propose(replace(&descriptor, promote, remove)))
}

/// True if a new replica is nearly up to date.
fn is_caught_up(slot: &Slot, replica: u64) -> bool {
    let commit = slot.group.status().commit;
    let progress = slot.group.progress();
    let peer = progress.iter().find(|p| p.replica == replica);
    peer.is_some_and(|p| !p.is_in_snapshot && p.matched > 0 && p.matched + LAG_MAX >= commit)
}
