//! Changes the replicas of a range. The range's Raft group carries it out. Waits for the writes that are running.
//!
//! A leader that is to go hands over first: if the group chose the moment, the row locks would be lost.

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
    if remove.contains(&call.replica.env.node) {
        match descriptor.voters().find(|voter| !remove.contains(voter)) {
            // The sender asks the new leader. If there is none, the change goes on without the locks.
            Some(staying)
                if hand_over(call, (remove.len() > 1).then_some(staying)).await.is_ok() =>
            {
                return Err(call.replica.not_leader());
            }
            None if !add.is_empty() => return replace_all(call, add, remove).await,
            _ => {}
        }

        // A split or a merge may have refused the handover. Then the sender tries again, and the locks survive.
        call.descriptor()?;
    }
    call.replica.replication.change_replicas(add, remove).await
}

/// No voter stays, so the new ones come first, and one of them removes the old ones.
async fn replace_all(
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
