//! Clear: removes the versions of a dropped table or index with one short command. Touches the span's first part inside
//! the range.

use super::gc::{raise_safe_point, raise_table_safe_point};
use crate::call::{Call, near_part};
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::gc::{ClearRequest, GcResponse};
use base::{KvResult, Span, Timestamp};
use storage::mvcc;

/// Intents that one request resolves.
const INTENTS_MAX: usize = 1_024;

pub(super) async fn run(call: &Call, request: ClearRequest) -> KvResult<GcResponse> {
    // An older snapshot is refused instead of finding the table empty.
    raise_safe_point(call, request.safe_point).await?;
    raise_table_safe_point(call, &request.span.start, request.table_safe_point.0).await?;

    let part = [near_part(&*call.descriptor()?, &request.span, false)?];
    let term = call.leading().await?;

    // An intent that is resolved afterwards would leave its version for ever.
    let begun = call.now();
    let intents = mvcc::bare_intents(&call.pin(term).await?.snapshot, &part[0], INTENTS_MAX)?;
    let has_more = intents.len() == INTENTS_MAX;
    if Conflicts::default().ask(call, intents, Purpose::Write).await?.is_empty() && has_more {
        crate::admission::pause(call, begun).await;
        return Ok(GcResponse { next: Some(request.span.start) });
    }

    let latch = call.replica.sequencer.write(LatchSpans::spans(&part), Timestamp::MAX).await;
    let view = call.pin(term).await?;

    let [Span { start, end }] = part;
    let next = (end < request.span.end).then(|| end.clone());
    replicate(&call.replica, &view, latch, Plan::of(Trigger::Clear { start, end })).await?;
    Ok(GcResponse { next })
}
