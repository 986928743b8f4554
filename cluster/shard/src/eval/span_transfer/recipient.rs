//! The recipient's steps. **Only the task that has reserved the keys commits, and only in its term.** A later leader aborts
//! what is undecided, and tells the donor.

use super::{in_transfer, latch_all, may_own, set_spans};
use crate::call::Call;
use crate::conflict::dispatch::Dispatch;
use crate::eval::gc::{raise_safe_point, raise_table_safe_point};
use crate::eval::merge::{ASK_AGAIN, REPLICAS_WAIT, THAW_AGAIN, await_replicas, set_phase};
use crate::replica::Replica;
use base::api::span_transfer::{
    DonorState, SpanTransfer, TransferPhase, TransferRequest, TransferResponse,
};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, MergePhase, NodeId, SpanSet};
use futures::FutureExt;
use futures::future::try_join_all;
use std::sync::Arc;

pub(super) async fn acquire(call: &Call, keys: SpanSet) -> KvResult<TransferResponse> {
    let term = call.leading().await?;
    let own = call.descriptor()?;
    let keys = keys.subtract(&own.spans);
    if keys.is_empty() || !may_own(&own, &own.spans.union(&keys)) {
        return Ok(TransferResponse::Refused);
    }

    // The sender must not take the errors of other replicas for an outage of this range.
    let failure = |error: KvError| KvError::Fatal(format!("no spans for {}: {error}", own.range));
    let Some(transfer) = prepare(call, keys).await.map_err(failure)? else {
        return Ok(TransferResponse::Refused);
    };

    let reserved = set_phase(call, term, in_transfer(TransferPhase::Reserved, &transfer)).await?;
    let call = Call::new(Arc::clone(&call.replica), reserved.epoch, None);
    let committed = commit(&call, term, &transfer).await;
    let donor = finish(Arc::clone(&call.replica), term).await;
    committed.map_err(failure)?;

    let donor =
        donor.ok_or_else(|| KvError::Ambiguous("another leader ends the transfer".into()))?;
    let recipient = (*call.replica.replication.descriptor()).clone();
    Ok(TransferResponse::Committed { donor, recipient })
}

/// Finds the donor, and changes nothing. `None` if that refuses.
async fn prepare(call: &Call, keys: SpanSet) -> KvResult<Option<SpanTransfer>> {
    let answer = ask_donor(call, keys.start(), TransferRequest::Check(keys.clone())).await?;
    let Some(DonorState { descriptor: donor, .. }) = answer else { return Ok(None) };
    let own = call.descriptor()?;
    for range in [&donor, &*own] {
        if range.merge_phase() != MergePhase::Idle || range.has_learner() {
            return Err(KvError::Unavailable(format!("{} is being changed", range.range)));
        }
    }

    // With a replica away, the keys would be withdrawn in vain.
    await_replicas(call, [(own.range, own.epoch)]).await?;
    Ok(donor.spans.subtract(&keys).first().map(|kept| SpanTransfer {
        keys: keys.clone(),
        recipient: own.range,
        donor: donor.range,
        donor_epoch: donor.epoch,
        donor_key: kept.start.clone(),
    }))
}

async fn commit(call: &Call, term: u64, transfer: &SpanTransfer) -> KvResult<()> {
    let (replica, own) = (&call.replica, call.descriptor()?);
    let withdrawal = TransferRequest::Withdraw(transfer.clone());
    let Some(donor) = ask_donor(call, &transfer.donor_key, withdrawal).await? else {
        return Err(KvError::Unavailable(format!("{} has changed", transfer.donor)));
    };
    if !Bug::VacancyNotConfirmed.is_planted() {
        let nodes: Vec<NodeId> = own.replicas.iter().map(|replica| replica.node).collect();
        try_join_all(nodes.into_iter().map(|node| await_vacancy(call, node))).await?;
    }

    // The keys may be empty because their versions were collected.
    raise_safe_point(call, donor.safe_point).await?;
    for span in transfer.keys.iter() {
        let ahead: Vec<_> = donor.table_safe_points.0.within(span).collect();
        for (table, at) in ahead {
            raise_table_safe_point(call, &base::layout::table_span(table).start, at).await?;
        }
    }

    // This lies above all reads that the donor has served.
    let drawn = replica.env.oracle.now().await?;
    replica.adopt_forfeits(term, donor.forfeits.0, drawn).await?;
    let latch = latch_all(call).await;
    let view = call.pin(term).await?;
    if !Bug::TransferForgetsReads.is_planted() {
        replica.sequencer.reset(drawn);
    }
    replica.inherit_versions(drawn);
    replica.note_bar(drawn);

    let decided = (own.spans.union(&transfer.keys), in_transfer(TransferPhase::Decided, transfer));
    set_spans(call, &view, latch, decided, donor.descriptor.epoch).await
}

/// Waits until a node has the reservation on disk, and no other replica there owns the keys.
async fn await_vacancy(call: &Call, node: NodeId) -> KvResult<()> {
    let (env, end, mut pause) = (&call.replica.env, call.now() + REPLICAS_WAIT, ASK_AGAIN);
    while call.now() < end {
        let request = RangeRequest {
            range: call.replica.range,
            epoch: call.epoch,
            txn: None,
            timeout_ms: REPLICAS_WAIT.as_millis() as u64,
            body: RangeOp::TransferSpans(Box::new(TransferRequest::ConfirmVacancy)),
        };
        let answer = call.within(end.since(call.now()), env.peers.send_range(node, request)).await;
        let Some(Ok(RangeResponse::TransferSpans(answer))) = answer else { break };
        if matches!(*answer, TransferResponse::Vacant) {
            return Ok(());
        }

        env.clock.sleep(pause).await;
        pause = THAW_AGAIN.min(pause * 2);
    }
    Err(KvError::Unavailable(format!("the keys are not vacant on {node}")))
}

/// Called when a replica begins to lead: finishes the transfer of an earlier leader.
pub(crate) fn resume(replica: &Arc<Replica>, term: u64) {
    let own = replica.replication.descriptor();
    if own.transfer().is_some_and(|(_, transfer)| transfer.recipient == own.range)
        && !Bug::TransferNotResumed.is_planted()
    {
        replica.env.clock.spawn(Box::pin(finish(Arc::clone(replica), term).map(drop)));
    }
}

/// Makes both ranges idle. It tries for as long as the term lasts.
async fn finish(replica: Arc<Replica>, term: u64) -> Option<DonorState> {
    let mut pause = ASK_AGAIN;
    while replica.leadership.is_leading(term) {
        match try_finish(Call::own(&replica), term).await {
            Ok(donor) => return donor,
            Err(error) => {
                tracing::debug!(range = %replica.range, %error, "a span transfer goes on")
            }
        }

        replica.env.clock.sleep(pause).await;
        pause = THAW_AGAIN.min(pause * 2);
    }
    None
}

async fn try_finish(mut call: Call, term: u64) -> KvResult<Option<DonorState>> {
    let own = call.descriptor()?;
    let Some((phase, transfer)) = own.transfer().filter(|(_, it)| it.recipient == own.range) else {
        return Ok(None);
    };
    if phase == TransferPhase::Reserved {
        let aborted = set_phase(&call, term, in_transfer(TransferPhase::Decided, transfer)).await?;
        call.epoch = aborted.epoch;
    }

    // The decision is forgotten only after the donor has it.
    let is_committed = own.spans.is_superset(&transfer.keys);
    let decision = TransferRequest::Finish { transfer: transfer.clone(), is_committed };
    let donor = ask_donor(&call, &transfer.donor_key, decision).await?;
    set_phase(&call, term, MergePhase::Idle).await?;
    Ok(donor)
}

/// `None` if it refuses.
async fn ask_donor(
    call: &Call,
    key: &Key,
    request: TransferRequest,
) -> KvResult<Option<DonorState>> {
    let op = RangeOp::TransferSpans(Box::new(request));
    let RangeResponse::TransferSpans(answer) = Dispatch::of(call).send(key, op).await? else {
        return Err(KvError::Fatal("unexpected answer in a span transfer".into()));
    };
    match *answer {
        TransferResponse::Donor(donor) => Ok(Some(donor)),
        _ => Ok(None),
    }
}
