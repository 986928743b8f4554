//! Counts the intents of a range again that had too many, live or removed, when it split or got its leader. Until then
//! each read looks for intents, and takes the ways that suit many of them.

use super::Replica;
use super::intent_count::LARGE;
use crate::call::{Call, View};
use crate::sequencer::latches::LatchSpans;
use base::{KvResult, MonoTime, Span, Timestamp};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use storage::mvcc::{self, ScanMode};

/// Time from the end of one attempt to the next.
const PAUSE: Duration = Duration::from_secs(1);

impl Replica {
    /// Begins an attempt in the background, unless one runs or has just ended.
    pub(crate) fn recount_soon(self: &Arc<Self>) {
        let mut due = self.next_recount.lock();
        if self.env.clock.now() < *due {
            return;
        }
        *due = MonoTime(u64::MAX);
        drop(due);

        let call = Call::own(self);
        self.env.clock.spawn(Box::pin(async move {
            // A later read tries it again.
            let _ = recount(&call).await;
            *call.replica.next_recount.lock() = call.now() + PAUSE;
        }));
    }
}

async fn recount(call: &Call) -> KvResult<()> {
    // While there are many, no writer is stopped.
    let (term, replica) = (call.leading().await?, &call.replica);
    let view = call.pin(term).await?;
    if replica.env.read_blocking(move |_| count_few(&view)).await?.is_none() {
        return Ok(());
    }

    // Requests wait only for the snapshot: reading it may take seconds.
    let latch = replica.sequencer.write(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    replica.intents.begin_recount(term);
    drop(latch);

    if let Some(count) = replica.env.read_blocking(move |_| count_few(&view)).await? {
        replica.intents.finish_recount(term, count);
    }
    Ok(())
}

/// `None` if there are many.
fn count_few(view: &View) -> KvResult<Option<u64>> {
    let mut count = 0;
    for span in &view.descriptor.spans {
        let refused = mvcc::visit_intents(&view.snapshot, span, ScanMode::Forward, &mut |_, _| {
            count += 1;
            if count < LARGE { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        if refused.is_some() {
            return Ok(None);
        }
    }
    Ok(Some(count))
}
