//! Vacuum: has the next round of garbage collection take less garbage than usual in a span. Touches no keys.

use crate::call::{Call, near_part};
use base::api::gc::GcResponse;
use base::{KvResult, Span};

pub(super) async fn run(call: &Call, span: Span) -> KvResult<GcResponse> {
    call.leading().await?;
    let part = near_part(&*call.descriptor()?, &span, false)?;
    call.replica.garbage.expedite(&part);
    Ok(GcResponse { next: (part.end < span.end).then_some(part.end) })
}
