//! Clear: removes the versions of a dropped table or index with one short command. Touches the span's first part inside
//! the range.

use super::gc::raise_safe_point;
use crate::call::{Call, near_part};
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::sequencer::latches::LatchSpans;
use base::api::gc::{ClearRequest, GcResponse};
use base::{KvResult, Span, Timestamp};

pub(super) async fn run(call: &Call, request: ClearRequest) -> KvResult<GcResponse> {
    // An older snapshot is refused instead of finding the table empty.
    raise_safe_point(call, request.safe_point).await?;

    let part = [near_part(&*call.descriptor()?, &request.span, false)?];
    let term = call.leading().await?;
    let latch = call.replica.sequencer.write(LatchSpans::spans(&part), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    call.replica.locks().forget_rows(&part[0]);

    let [Span { start, end }] = part;
    let next = (end < request.span.end).then(|| end.clone());
    replicate(&call.replica, &view, latch, Plan::of(Trigger::Clear { start, end })).await?;
    Ok(GcResponse { next })
}
