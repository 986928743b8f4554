//! Counts the intents of a range again that had too many when it split or got its leader, as during a load. Until then
//! each read looks for intents, and takes the ways that suit many of them.

use super::Replica;
use super::intent_count::LARGE;
use crate::call::Call;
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
        self.env.clock.spawn_long(Box::pin(async move {
            // A later read tries it again.
            let _ = recount(&call).await;
            *call.replica.next_recount.lock() = call.now() + PAUSE;
        }));
    }
}

async fn recount(call: &Call) -> KvResult<()> {
    // The first look stops no writer, and leaves dead spans over the intents that are gone. So the second is quick.
    let term = call.leading().await?;
    if count_few(call, term).await?.is_none() {
        return Ok(());
    }

    let _latch =
        call.replica.sequencer.write(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await;
    if let Some(count) = count_few(call, term).await? {
        call.replica.intents.learn(term, count);
    }
    Ok(())
}

/// `None` if there are many.
async fn count_few(call: &Call, term: u64) -> KvResult<Option<u64>> {
    let (view, mut count) = (call.pin(term).await?, 0);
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
