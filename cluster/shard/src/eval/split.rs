//! Split: gives some of a range's keys to a new, *right* range. Touches the whole range:
//!
//! * writes wait until the split is done, because with the old epoch they would be refused when
//!   they are applied;
//! * reads of the right part wait too: from the moment the command is committed, another node
//!   may lead the new range and write to it.
//!
//! The new range must respect the reads that were served before the split. Its first leader starts
//! its timestamp cache with a draw from the oracle, which is made after the last of these reads.
//! It gets the row locks through the log ([`crate::replica::handover`]).

use super::merge;
use crate::call::Call;
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::replica::handover::{FrozenLocks, bequeath};
use crate::sequencer::latches::{Access, LatchSpans};
use base::api::RangeResponse;
use base::api::admin::{SplitRequest, SplitResponse};
use base::{
    KvError, KvResult, MergePhase, Merging, RangeDescriptor, RangeId, Span, SpanSet, Timestamp,
};

pub(super) async fn run(call: &Call, request: SplitRequest) -> KvResult<RangeResponse> {
    let before = call.descriptor()?;
    if before.merge_phase() != MergePhase::Idle {
        return Err(KvError::Unavailable(format!("{} is being changed", before.range)));
    }
    if request.spans.0.is_none() && !request.is_automatic.0 && request.key == *before.start() {
        let (term, fixed) =
            (call.leading().await?, Merging { is_allowed: false, phase: MergePhase::Idle });
        return merge::set_merging(call, term, fixed).await.map(RangeResponse::Descriptor);
    }
    let (left, right) = halves(&before, &request)?;
    super::sequence::hand_over(call, &right.spans).await;

    // Every request would have to search latches on many spans.
    let (all, hull) = ([Span::all()], [right.spans.hull()]);
    let writes = (LatchSpans::spans(&all), Access::Write(Timestamp::MAX));
    let reads = (LatchSpans::spans(&hull), Access::Write(Timestamp::ZERO));
    let latches = call.replica.sequencer.latch_both([writes, reads]).await;

    // This fails if the range has changed while the request waited for the latches.
    let term = call.leading().await?;
    let view = call.pin(term).await?;

    let (frozen, locks) = FrozenLocks::new(call, vec![latches.0, latches.1], &right.spans);
    bequeath(call, &view, locks, true).await?;

    // The intents of the right half no longer count here.
    let trigger = Trigger::Split { left: left.clone(), right: right.clone() };
    let plan = Plan { shrunk_to: Some(left.spans.clone()), ..Plan::of(trigger) };
    replicate(&call.replica, &view, frozen, plan).await?;
    Ok(RangeResponse::Split(SplitResponse { left, right }))
}

/// The descriptors of both halves, with the same replicas, so that no data moves. Both epochs are higher than the old
/// one, so that every node that knows the old descriptor accepts them as newer.
fn halves(
    old: &RangeDescriptor,
    request: &SplitRequest,
) -> KvResult<(RangeDescriptor, RangeDescriptor)> {
    let taken = request.taken_from(&old.spans);
    let kept = old.spans.subtract(&taken);

    let fail = |reason: &str| Err(KvError::Fatal(format!("cannot split: {reason}")));
    if taken.is_empty() || kept.is_empty() {
        return fail("one half would have no keys");
    }
    if !RangeDescriptor::can_hold(&taken) || !RangeDescriptor::can_hold(&kept) {
        return fail("one half would have too many spans");
    }
    if request.new_range == old.range || request.new_range == RangeId::META {
        return fail("the new range needs an id of its own");
    }

    let half = |range: RangeId, spans: SpanSet| {
        let mut half = RangeDescriptor { range, spans, epoch: old.epoch + 1, ..old.clone() };
        if half.start() != old.start() {
            half.merging.0.is_allowed = request.is_automatic.0;
        }
        half
    };
    Ok((half(old.range, kept), half(request.new_range, taken)))
}
