//! Span transfer: a two-phase commit between two ranges, which the recipient's log decides
//! (`docs/design/placement.md#span-transfers`).
//!
//! ```text
//!   recipient   Reserved ─────────────► all its nodes confirm ─► Decided ───────► Idle
//!   donor                 Withdrawn ─►                                    Idle ─►
//! ```

mod donor;
mod recipient;

pub(crate) use recipient::resume;

use crate::call::{Call, View};
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::sequencer::LatchGuard;
use crate::sequencer::latches::LatchSpans;
use base::api::span_transfer::{SpanTransfer, TransferPhase, TransferRequest, TransferResponse};
use base::{KvError, KvResult, MergePhase, RangeDescriptor, Span, SpanSet, Timestamp};
use futures::channel::oneshot;
use std::sync::Arc;

pub(super) async fn run(call: Call, request: TransferRequest) -> KvResult<TransferResponse> {
    match request {
        TransferRequest::Acquire(keys) => {
            // It goes on if the caller leaves: nobody serves withdrawn keys.
            let (sender, answer) = oneshot::channel();
            let clock = Arc::clone(&call.replica.env.clock);
            clock.spawn(Box::pin(async move {
                drop(sender.send(recipient::acquire(&call, keys).await))
            }));
            answer.await.unwrap_or(Err(KvError::Shutdown))
        }
        TransferRequest::ConfirmVacancy => {
            let is_vacant = call.replica.replication.confirm_vacancy(call.epoch).await?;
            Ok(if is_vacant { TransferResponse::Vacant } else { TransferResponse::Refused })
        }

        TransferRequest::Check(keys) => donor::check(&call, &keys).await,
        TransferRequest::Withdraw(transfer) => donor::withdraw(&call, &transfer).await,
        TransferRequest::Finish { transfer, is_committed } => {
            donor::finish(&call, &transfer, is_committed).await
        }
    }
}

fn in_transfer(phase: TransferPhase, transfer: &SpanTransfer) -> MergePhase {
    MergePhase::Transfer(phase, Box::new(transfer.clone()))
}

/// True if a range may own these spans instead of its own. An operator's split key stays its lowest.
fn may_own(range: &RangeDescriptor, spans: &SpanSet) -> bool {
    !spans.is_empty()
        && RangeDescriptor::can_hold(spans)
        && (range.merging.0.is_allowed || spans.start() == range.start())
}

/// A new epoch would refuse the commits that are proposed behind it.
async fn latch_all(call: &Call) -> LatchGuard {
    call.replica.sequencer.write(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await
}

/// Replicates other spans and another phase, with an epoch above the range's own and above `floor`.
async fn set_spans(
    call: &Call,
    view: &View,
    latches: impl Send + 'static,
    (spans, phase): (SpanSet, MergePhase),
    floor: u64,
) -> KvResult<()> {
    let epoch = call.epoch.max(floor) + 1;
    let mut descriptor = RangeDescriptor { spans, epoch, ..(*view.descriptor).clone() };
    descriptor.merging.0.phase = phase;
    let plan = Plan::of(Trigger::MergePhase { descriptor });
    replicate(&call.replica, view, latches, plan).await
}
