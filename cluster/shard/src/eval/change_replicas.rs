//! Changes the replicas of a range. The range's Raft group carries it out. Waits for the writes that are running.
//!
//! A leader that is to go hands over first: if the group chose the moment, the row locks would be lost. Without a
//! successor it stays.

use super::transfer_leader::hand_over;
use crate::call::Call;
use crate::conflict::dispatch::Dispatch;
use crate::sequencer::latches::LatchSpans;
use base::api::admin::ChangeReplicasRequest;
use base::api::{RangeOp, RangeResponse};
use base::{KvError, KvResult, NodeId, RangeDescriptor};
use base::{Span, Timestamp};

pub(super) async fn run(call: &Call, request: ChangeReplicasRequest) -> KvResult<RangeDescriptor> {
    call.leading().await?;
    let descriptor = call.descriptor()?;
    let ChangeReplicasRequest { add, remove, are_non_voters } = request;

    // The new epoch refuses commands that are under way. None of them may have passed its locks on.
    let _changing = call.replica.member_changes.clone();
    call.replica.sequencer.settle(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await;

    if are_non_voters.0 {
        return call.replica.replication.change_non_voters(add, remove).await;
    }
    let staying: Vec<NodeId> =
        descriptor.voters().filter(|voter| !remove.contains(voter)).collect();
    if !remove.contains(&call.replica.env.node) || staying.is_empty() && add.is_empty() {
        return call.replica.replication.change_replicas(add, remove).await;
    }

    // Any follower will do if all of them stay.
    let successors = match remove.len() == 1 && !staying.is_empty() {
        true => vec![None],
        false => staying.into_iter().map(Some).collect(),
    };
    for successor in successors {
        // The sender asks the new leader.
        if hand_over(call, successor).await.is_ok() {
            return Err(call.replica.not_leader());
        }

        // A split or a merge may have refused the handover. Then the sender tries again.
        call.leading().await?;
        call.descriptor()?;
    }

    let new: Vec<NodeId> =
        add.into_iter().filter(|node| descriptor.voters().all(|voter| voter != *node)).collect();
    if new.is_empty() {
        return Err(KvError::Unavailable(format!("no voter takes over {}", descriptor.range)));
    }
    add_before_removal(call, new, remove).await
}

/// No voter that stays can take over, so the new ones come first, and one of them removes the old ones.
async fn add_before_removal(
    call: &Call,
    add: Vec<NodeId>,
    remove: Vec<NodeId>,
) -> KvResult<RangeDescriptor> {
    let successor = add[0];
    let grown = call.replica.replication.change_replicas(add, Vec::new()).await?;

    // If this fails, the removal tries it again.
    let _ = hand_over(&Call::own(&call.replica), Some(successor)).await;
    let removal = RangeOp::ChangeReplicas(ChangeReplicasRequest::voters(Vec::new(), remove));
    match Dispatch::of(call).send(grown.start(), removal).await {
        Ok(RangeResponse::Descriptor(descriptor)) => Ok(descriptor),
        other => Err(KvError::Ambiguous(format!(
            "the old replicas of {} may stay: {other:?}",
            grown.range
        ))),
    }
}
