//! The commands that change members, each with the descriptor that follows from it.

use crate::raft::group::committed::MembershipCommand;
use base::{NodeId, RangeDescriptor, ReplicaDescriptor, ReplicaId, ReplicaKind};
use consensus::Change;

pub(super) fn add_learner(
    descriptor: &RangeDescriptor,
    node: NodeId,
    kind: ReplicaKind,
) -> MembershipCommand {
    let mut next = next_descriptor(descriptor);
    let replica = next.next_replica;
    next.next_replica = ReplicaId(replica.0 + 1);
    next.replicas.push(ReplicaDescriptor { node, replica, kind });
    MembershipCommand { change: Change::AddLearner(replica.0), descriptor: next }
}

pub(super) fn remove_learner(descriptor: &RangeDescriptor, replica: u64) -> MembershipCommand {
    let mut next = next_descriptor(descriptor);
    next.replicas.retain(|r| r.replica.0 != replica);
    MembershipCommand { change: Change::RemoveLearner(replica), descriptor: next }
}

/// The step that replaces voters. The old ones stay in the descriptor until the joint state ends,
/// because they still vote.
pub(super) fn replace(
    descriptor: &RangeDescriptor,
    promote: Vec<u64>,
    remove: Vec<u64>,
) -> MembershipCommand {
    let mut next = next_descriptor(descriptor);
    for replica in &mut next.replicas {
        if promote.contains(&replica.replica.0) {
            replica.kind = ReplicaKind::Voter;
        }
    }
    MembershipCommand { change: Change::Replace { promote, remove }, descriptor: next }
}

/// The step that ends the joint state.
pub(super) fn leave(
    descriptor: &RangeDescriptor,
    members: &consensus::Membership,
) -> MembershipCommand {
    let mut next = next_descriptor(descriptor);
    next.replicas.retain(|r| {
        members.voters.contains(&r.replica.0) || members.learners.contains(&r.replica.0)
    });
    MembershipCommand { change: Change::Leave, descriptor: next }
}

/// The present descriptor with the next epoch.
fn next_descriptor(descriptor: &RangeDescriptor) -> RangeDescriptor {
    RangeDescriptor { epoch: descriptor.epoch + 1, ..descriptor.clone() }
}
