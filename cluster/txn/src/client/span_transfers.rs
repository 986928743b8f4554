//! Gives empty spans to the ranges in which they belong (`docs/design/placement.md#span-transfers`).

use super::{TxnClient, fate};
use crate::backoff::Backoff;
use crate::meta_client::mismatch;
use crate::sender::Failed;
use base::api::span_transfer::{TransferRequest, TransferResponse};
use base::api::{RangeOp, RangeResponse};
use base::colocation::NewIndex;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, RangeId, SpanSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// For so long a transfer is tried again, with such pauses: either range may be in another change.
const RETRY_TIME: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// After so many failed transfers in a row the others are not tried. A node is probably down.
const FAILURES_MAX: u32 = 2;

impl TxnClient {
    /// Spreads an index without entries over the ranges of its colocation group. Placement leaves it there while the
    /// answer lives, and mends later what has failed here.
    #[inline(never)]
    pub fn place_index(&self, index: NewIndex) -> BoxFuture<'_, Option<Arc<NewIndex>>> {
        Box::pin(async move {
            let slices = match self.meta(MetaRequest::PlaceIndex(index)).await {
                Ok(MetaResponse::Slices(slices)) if !slices.is_empty() => slices,
                _ => return None,
            };

            let index = Arc::new(index);
            self.core.new_indexes.lock().push(Arc::downgrade(&index));
            if let Err(error) = self.transfer_spans(slices).await {
                tracing::warn!(%error, "a new index is colocated after its build");
            }
            Some(index)
        })
    }

    /// Those whose answers from [`TxnClient::place_index`] still live.
    pub fn new_indexes(&self) -> Vec<NewIndex> {
        let mut all = self.core.new_indexes.lock();
        all.retain(|index| index.strong_count() > 0);
        all.iter().filter_map(Weak::upgrade).map(|index| *index).collect()
    }

    /// Gives each range its keys, if those are empty and have one owner. False if none were.
    #[inline(never)]
    pub fn transfer_spans(&self, parts: Vec<(RangeId, SpanSet)>) -> BoxFuture<'_, KvResult<bool>> {
        Box::pin(async move {
            let (mut outcome, mut failures) = (Ok(false), 0);
            for (to, keys) in parts {
                let result = self.transfer_with_retries(to, &keys).await;
                failures = if result.is_err() { failures + 1 } else { 0 };

                // After any progress, placement tries the rest again before it splits.
                if outcome != Ok(true) && result != Ok(false) {
                    outcome = result;
                }
                if failures == FAILURES_MAX {
                    break;
                }
            }
            outcome
        })
    }

    async fn transfer_with_retries(&self, to: RangeId, keys: &SpanSet) -> KvResult<bool> {
        let clock = &self.core.env.clock;
        let end = clock.now() + RETRY_TIME;
        loop {
            match self.try_transfer(to, keys).await {
                // It was merged away.
                Err(KvError::RangeNotFound(_)) => return Ok(false),
                Err(_) if clock.now() < end => clock.sleep(RETRY_PAUSE).await,
                result => return result,
            }
        }
    }

    async fn try_transfer(&self, to: RangeId, keys: &SpanSet) -> KvResult<bool> {
        let op = RangeOp::TransferSpans(Box::new(TransferRequest::Acquire(keys.clone())));
        let mut backoff = Backoff::default();
        let sent = loop {
            let route = self.core.router.find(to).await?;
            match self.core.send(route, self.patient(), |_| op.clone()).await {
                Ok(sent) => break sent,
                Err(Failed::Recut { .. }) => backoff.recut(&self.core.env).await?,
                Err(Failed::Error { error, maybe_done }) => return Err(fate(error, maybe_done)),
            }
        };
        let RangeResponse::TransferSpans(answer) = sent.response else {
            return Err(mismatch("a span transfer"));
        };
        let TransferResponse::Committed { donor, recipient } = *answer else { return Ok(false) };

        // Both at once, so that meta's map has no gap. If this fails, heartbeats report them.
        let left = Box::new(self.note_descriptor(&donor.descriptor, donor.leader));
        let right = Box::new(self.note_descriptor(&recipient, sent.node));
        let _ = self.meta(MetaRequest::ReportSplit { left, right }).await;
        Ok(true)
    }
}
