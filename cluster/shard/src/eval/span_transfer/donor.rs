//! The donor's steps. **It never takes withdrawn keys back by itself.** Each step may be repeated.

use super::{in_transfer, latch_all, may_own, set_spans};
use crate::call::{Call, View};
use crate::replica::handover::FrozenLocks;
use base::api::span_transfer::{DonorState, SpanTransfer, TransferPhase, TransferResponse};
use base::zoo::Bug;
use base::{KvResult, MergePhase, SpanSet};
use storage::mvcc;

pub(super) async fn check(call: &Call, keys: &SpanSet) -> KvResult<TransferResponse> {
    let view = call.pin(call.leading().await?).await?;
    Ok(if may_give(&view, keys)? { state(call) } else { TransferResponse::Refused })
}

pub(super) async fn withdraw(call: &Call, transfer: &SpanTransfer) -> KvResult<TransferResponse> {
    let term = call.leading().await?;
    let latch = latch_all(call).await;
    let view = call.pin(term).await?;
    if has_withdrawn(&view, transfer) {
        return Ok(state(call));
    }

    // An insert locks its key before there is a row.
    let (frozen, locks) = FrozenLocks::new(call, vec![latch], &transfer.keys);
    if !awaits_withdrawal(&view, transfer) || !locks.is_empty() || !may_give(&view, &transfer.keys)?
    {
        return Ok(TransferResponse::Refused);
    }

    let kept = view.descriptor.spans.subtract(&transfer.keys);
    set_spans(call, &view, frozen, (kept, in_transfer(TransferPhase::Withdrawn, transfer)), 0)
        .await?;
    Ok(state(call))
}

pub(super) async fn finish(
    call: &Call,
    transfer: &SpanTransfer,
    is_committed: bool,
) -> KvResult<TransferResponse> {
    let term = call.leading().await?;
    let latch = latch_all(call).await;
    let view = call.pin(term).await?;
    view.check_keys([&transfer.donor_key])?;

    // A donor that has not withdrawn gets the next epoch too: that request may still be on its way.
    if has_withdrawn(&view, transfer) || awaits_withdrawal(&view, transfer) {
        let own = &view.descriptor;
        let spans = if is_committed { own.spans.clone() } else { own.spans_with_withdrawn() };
        set_spans(call, &view, latch, (spans, MergePhase::Idle), 0).await?;
    }
    Ok(state(call))
}

fn awaits_withdrawal(view: &View, transfer: &SpanTransfer) -> bool {
    let own = &view.descriptor;
    (own.range, own.epoch) == (transfer.donor, transfer.donor_epoch)
        && own.merge_phase() == MergePhase::Idle
}

fn has_withdrawn(view: &View, transfer: &SpanTransfer) -> bool {
    view.descriptor.transfer() == Some((TransferPhase::Withdrawn, transfer))
}

/// Nothing may be stored under the keys, not even a tombstone or a transaction record.
fn may_give(view: &View, keys: &SpanSet) -> KvResult<bool> {
    for (keyspace, lower, upper) in keys.iter().flat_map(mvcc::range_parts) {
        if view.snapshot.iter(keyspace, &lower, &upper).seek_to_first()?
            && !Bug::TransferIgnoresRows.is_planted()
        {
            return Ok(false);
        }
    }
    let own = &view.descriptor;
    Ok(own.spans.is_superset(keys) && may_own(own, &own.spans.subtract(keys)))
}

fn state(call: &Call) -> TransferResponse {
    TransferResponse::Donor(DonorState {
        descriptor: (*call.replica.replication.descriptor()).clone(),
        leader: call.replica.env.node,
        // First, since the other one replaces those that it passes.
        table_safe_points: base::codec::Since(call.replica.replication.table_safe_points()),
        safe_point: call.replica.safe_point(),
        forfeits: base::codec::Since(call.replica.replication.forfeits()),
    })
}
