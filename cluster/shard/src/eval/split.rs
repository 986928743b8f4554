//! Split: divides a range in two. Touches the whole range:
//!
//! * writes wait until the split is done, because with the old epoch they would be refused when
//!   they are applied;
//! * reads of the right-hand part wait too: from the moment the command is committed, another node
//!   may lead the new range and write to it.
//!
//! The new range must respect the reads that were served before the split. Its first leader starts
//! its timestamp cache with a draw from the oracle, which is made after the last of these reads.
//! It gets the row locks through the log ([`crate::replica::handover`]).

use crate::call::Call;
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::replica::handover::{FrozenLocks, bequeath};
use crate::sequencer::latches::{Access, LatchSpans};
use base::api::admin::{SplitRequest, SplitResponse};
use base::codec::Since;
use base::{KvError, KvResult, RangeDescriptor, RangeId, Span, Timestamp};
use base::{MergePhase, Merging};

pub(super) async fn run(call: &Call, request: SplitRequest) -> KvResult<SplitResponse> {
    let before = call.descriptor()?;
    check(&before, &request)?;

    let left = [Span::new(before.span.start.clone(), request.key.clone())];
    let right = [Span::new(request.key.clone(), before.span.end.clone())];
    let writes = (LatchSpans::spans(&left), Access::Write(Timestamp::MAX));
    let all = (LatchSpans::spans(&right), Access::Write(Timestamp::ZERO));
    let latches = call.replica.sequencer.latch_both([writes, all]).await;

    let term = call.leading().await?;
    let view = call.pin(term).await?;

    // The range may have changed while the request waited for the latches.
    check(&view.descriptor, &request)?;

    let (frozen, locks) = FrozenLocks::new(call, vec![latches.0, latches.1], &right[0]);
    bequeath(call, &view, locks).await?;

    let (left, right) = halves(&view.descriptor, &request);
    let trigger = Trigger::Split { left: left.clone(), right: right.clone() };

    // The intents of the right half no longer count here.
    let shrunk_to = Some(left.span.clone());
    let plan = Plan { trigger: Some(trigger), shrunk_to, ..Plan::default() };

    replicate(&call.replica, &view, frozen, plan).await?;
    Ok(SplitResponse { left, right })
}

/// Refuses a split that does not make sense.
fn check(descriptor: &RangeDescriptor, request: &SplitRequest) -> KvResult<()> {
    let fail = |reason: &str| Err(KvError::Fatal(format!("cannot split: {reason}")));
    if !descriptor.contains(&request.key) || request.key == descriptor.span.start {
        return fail("the key is not strictly inside the range");
    }
    if request.new_range == descriptor.range || request.new_range == RangeId::META {
        return fail("the new range needs an id of its own");
    }
    Ok(())
}

/// The descriptors of both halves, with the same replicas. Both epochs are higher than the old one,
/// so that every node that knows the old descriptor accepts them as newer.
fn halves(
    descriptor: &RangeDescriptor,
    request: &SplitRequest,
) -> (RangeDescriptor, RangeDescriptor) {
    let epoch = descriptor.epoch + 1;
    let Span { start, end } = descriptor.span.clone();

    let left = RangeDescriptor {
        span: Span::new(start, request.key.clone()),
        epoch,
        ..descriptor.clone()
    };

    // The new range keeps the replicas of the old one, so no data moves.
    let right = RangeDescriptor {
        range: request.new_range,
        span: Span::new(request.key.clone(), end),
        merging: Since(Merging { is_allowed: request.is_automatic.0, phase: MergePhase::Idle }),
        epoch,
        ..descriptor.clone()
    };
    (left, right)
}
