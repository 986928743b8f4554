//! Operations of the cluster: splits, garbage collection, the state of ranges.

use super::{TxnClient, fate};
use crate::backoff::Backoff;
use crate::meta_client::mismatch;
use crate::router::Route;
use crate::sender::{Failed, SendOptions};
use base::api::admin::{SplitRequest, SplitResponse};
use base::api::gc::ClearRequest;
use base::api::gc::{GcRequest, GcResponse};
use base::api::stats::{StatsRequest, StatsResponse};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::Since;
use base::meta_api::{IdKind, MetaRequest, RangeReport};
use base::safe_points::Horizon;
use base::zoo::Bug;
use base::{
    BoxFuture, Key, KvError, KvResult, NodeId, RangeDescriptor, RangeId, Span, SpanSet, Timestamp,
};
use std::sync::Arc;
use std::time::Duration;

/// Shortest pause between two pages of garbage collection.
const GC_PAUSE_MIN: Duration = Duration::from_millis(1);

/// Counting takes time in proportion to the range, which may hold a large part of a disk.
const COUNT_TIMEOUT: Duration = Duration::from_secs(600);

impl TxnClient {
    /// Sends a cluster operation (transfer, gc…) to the leader of a range.
    #[inline(never)]
    pub fn admin(&self, range: RangeId, op: RangeOp) -> BoxFuture<'_, KvResult<RangeResponse>> {
        Box::pin(async move { self.administer(range, self.core.env.config.outage, op).await })
    }

    /// The same with another time limit for one attempt.
    pub(crate) async fn administer(
        &self,
        range: RangeId,
        wait: Duration,
        op: RangeOp,
    ) -> KvResult<RangeResponse> {
        let mut backoff = Backoff::default();
        loop {
            let route = self.core.router.find(range).await?;
            match self.core.send(route, SendOptions::new(None, wait), |_| op.clone()).await {
                Ok(sent) => {
                    // Other nodes should learn of a split or a move at once.
                    self.note_change(&sent.response, sent.node).await;
                    return Ok(sent.response);
                }
                // The range was split or has moved meanwhile: look for it again.
                Err(Failed::Recut { .. }) => backoff.recut(&self.core.env).await?,
                Err(Failed::Error { error, maybe_done }) => return Err(fate(error, maybe_done)),
            }
        }
    }

    /// Removes the versions of a table that are below the safe point. It leaves other tables alone,
    /// which may lie in the same ranges and be much larger.
    pub async fn collect_garbage_of(
        &self,
        span: &Span,
        horizon: impl Into<Horizon>,
    ) -> KvResult<()> {
        let horizon: Horizon = horizon.into();
        let (safe_point, table_safe_point) = (horizon.safe_point, Since(horizon.ahead(span)));
        let (clock, mut next) = (&self.core.env.clock, span.start.clone());
        while next < span.end {
            // By key: the range may be merged away meanwhile.
            let (begun, page) = (
                clock.now(),
                GcRequest { safe_point, resume: Some(next.clone()), table_safe_point },
            );
            let resume = next_page(self.admin_at(&next, RangeOp::Gc(page)).await?)?;

            // A range skips its gaps.
            let route = self.core.router.lookup(&next).await?;
            let end = route.descriptor.spans.span_of(&next).map_or(&span.end, |own| &own.end);
            next = resume.filter(|resume| resume < end).unwrap_or_else(|| end.clone());

            if next < *end && next < span.end {
                // It gets half of the range's time.
                clock.sleep(clock.now().since(begun).max(GC_PAUSE_MIN)).await;
            }
        }
        Ok(())
    }

    /// Leaves that to the next round of the leaders, which know where there has been a write.
    pub async fn vacuum(&self, span: &Span) -> KvResult<()> {
        let mut next = Some(span.start.clone());
        while let Some(start) = next {
            let rest = RangeOp::Vacuum(Span::new(start.clone(), span.end.clone()));
            next = next_page(self.admin_at(&start, rest).await?)?;
        }
        Ok(())
    }

    /// Raises the safe point of a range, and looks after its abandoned transactions.
    pub async fn begin_collection(&self, range: RangeId, safe_point: Timestamp) -> KvResult<()> {
        let request = GcRequest { safe_point, resume: None, table_safe_point: Since::default() };
        self.admin(range, RangeOp::Gc(request)).await.map(drop)
    }

    /// Removes all versions in a span: see [`ClearRequest`].
    pub async fn clear(&self, mut span: Span, horizon: &Horizon) -> KvResult<()> {
        let (safe_point, table_safe_point) = (horizon.safe_point, Since(horizon.ahead(&span)));
        let _writer = self.exclude_read_leases(std::iter::once(&span.start)).await?;
        loop {
            let request = ClearRequest { span: span.clone(), safe_point, table_safe_point };
            match self.admin_at(&span.start, RangeOp::Clear(request)).await? {
                RangeResponse::Gc(GcResponse { next: Some(next) }) => span.start = next,
                RangeResponse::Gc(GcResponse { next: None }) => return Ok(()),
                _ => return Err(mismatch("the clearing of a span")),
            }
        }
    }

    /// Sends an operation to the leader of the range that holds a key.
    pub async fn admin_at(&self, key: &Key, op: RangeOp) -> KvResult<RangeResponse> {
        self.at_key(key, || op.clone()).await
    }

    /// Splits the range that holds a key, at this key. Returns `None` if a range starts there
    /// already.
    pub async fn split(&self, key: &Key) -> KvResult<Option<SplitResponse>> {
        let mut backoff = Backoff::default();
        loop {
            let route = self.core.router.lookup(key).await?;

            // An earlier attempt may have split the range. An operator still makes the cluster's own bound stay.
            let fixes_bound = route.descriptor.merging.0.is_allowed;
            if route.descriptor.start() == key && !fixes_bound {
                return Ok(None);
            }

            let request = |new_range| SplitRequest::at(key.clone(), new_range);
            match self.try_split(route, request).await? {
                Some(RangeResponse::Split(split)) => return Ok(Some(split)),
                Some(RangeResponse::Descriptor(_)) => return Ok(None),
                Some(_) => return Err(mismatch("a split")),
                None => backoff.recut(&self.core.env).await?,
            }
        }
    }

    /// Gives a range's part of these spans to a new range. It fails if the range is known to have left this epoch.
    pub async fn split_off(
        &self,
        range: RangeId,
        epoch: u64,
        spans: SpanSet,
    ) -> KvResult<SplitResponse> {
        let mut backoff = Backoff::default();
        loop {
            let route = self.core.router.find(range).await?;
            if route.descriptor.epoch > epoch {
                return Err(KvError::StaleEpoch { current: Box::new(route.descriptor.clone()) });
            }

            let request = |new_range| SplitRequest::of(spans.clone(), new_range);
            match self.try_split(route, request).await? {
                Some(RangeResponse::Split(split)) => return Ok(split),
                Some(_) => return Err(mismatch("a split")),
                None => backoff.recut(&self.core.env).await?,
            }
        }
    }

    /// Asks for a split under the epoch of a route. Returns `None` if the range has left that epoch.
    ///
    /// The id of the new range is used under one epoch only. An attempt whose answer was lost may have made the range,
    /// and a merge may have ended it since. The stores would delete the rows of a second range with that id.
    async fn try_split(
        &self,
        route: Arc<Route>,
        request: impl FnOnce(RangeId) -> SplitRequest,
    ) -> KvResult<Option<RangeResponse>> {
        let op = RangeOp::Split(request(RangeId(self.next_ids(IdKind::Range, 1).await?)));
        let is_for_one_epoch = !Bug::SplitReusesRangeId.is_planted();
        let sending = SendOptions { is_for_one_epoch, ..self.patient() };

        match self.core.send(route, sending, |_| op.clone()).await {
            Ok(sent) => {
                self.note_change(&sent.response, sent.node).await;
                Ok(Some(sent.response))
            }
            Err(Failed::Recut { .. }) => Ok(None),
            Err(Failed::Error { error, maybe_done }) => Err(fate(error, maybe_done)),
        }
    }

    /// The state of a range as its replica on one node sees it.
    pub async fn stats(
        &self,
        node: NodeId,
        range: RangeId,
        request: StatsRequest,
    ) -> KvResult<StatsResponse> {
        let config = &self.core.env.config;

        let timeout = if request.count { COUNT_TIMEOUT } else { config.meta_attempt };
        let request = RangeRequest {
            range,

            // Any epoch will do: the answer says what the replica knows.
            epoch: 0,
            txn: None,
            timeout_ms: timeout.as_millis() as u64,
            body: RangeOp::Stats(request),
        };

        match self.core.env.transport.send_range(node, request).await? {
            RangeResponse::Stats(stats) => Ok(stats),
            _ => Err(mismatch("a request for statistics")),
        }
    }

    /// Gives a new descriptor to the router, and returns its report for meta.
    pub(super) fn note_descriptor(
        &self,
        descriptor: &RangeDescriptor,
        leader: NodeId,
    ) -> RangeReport {
        self.core.router.insert(descriptor.clone(), Some(leader));
        RangeReport {
            descriptor: descriptor.clone(),
            leader,
            term: 0,
            bytes: 0,
            span_bytes: Since::default(),
        }
    }

    /// Records changed descriptors and reports them to meta, so that the next lookup by any node
    /// finds them. The leaders report them too, but only with their next heartbeat.
    pub(crate) async fn note_change(&self, response: &RangeResponse, leader: NodeId) {
        let report = |descriptor: &RangeDescriptor| self.note_descriptor(descriptor, leader);
        let news = match response {
            RangeResponse::Split(split) => MetaRequest::ReportSplit {
                left: Box::new(report(&split.left)),
                right: Box::new(report(&split.right)),
            },
            RangeResponse::Descriptor(descriptor) => MetaRequest::ReportRange(report(descriptor)),
            _ => return,
        };
        // If the report fails, the operation is done all the same, and the heartbeats will report
        // it.
        let _ = self.meta(news).await;
    }
}

fn next_page(response: RangeResponse) -> KvResult<Option<Key>> {
    match response {
        RangeResponse::Gc(GcResponse { next }) => Ok(next),
        _ => Err(mismatch("garbage collection")),
    }
}
