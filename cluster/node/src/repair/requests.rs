//! What nodes ask of each other's replicas, to repair and to compare them.

use crate::Node;
use crate::control::{ControlRequest, ControlResponse};
use base::{KvError, KvResult, NodeId, RangeId, Span, SpanSet, Timestamp, timeout};
use bincode::{Decode, Encode};
use futures::channel::oneshot;
use std::sync::Arc;
use std::time::Duration;
use storage::checksum::{self, Checksum};
use storage::{Engine, Keyspace, Patch, mvcc};

/// A replica whose leader fails during a comparison goes on after this time.
const COMPARISON_HOLD: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Encode, Decode)]
pub enum Request {
    /// Asks for the first entries of a span of stored keys, as of this entry or a later one.
    Fetch { range: RangeId, index: u64, keyspace: Keyspace, span: Span },
    /// Stops a replica until [`Request::Sum`], and asks for its applied index.
    Hold { range: RangeId },
    /// Asks for the checksum of its rows in a span, at exactly this entry.
    Sum { range: RangeId, index: u64, span: Span, safe_point: Timestamp },
    /// These rows of the replica differ from those of a majority.
    Distrust { range: RangeId, spans: SpanSet },
}

#[derive(Clone, Debug, Encode, Decode)]
pub enum Response {
    Fetched { index: u64, patch: Patch },
    Held { index: u64 },
    Sum(Checksum),
    Distrusted,
}

pub(super) fn unavailable(why: impl Into<String>) -> KvError {
    KvError::Unavailable(why.into())
}

impl Node {
    /// Asks any node, this one too.
    pub(super) async fn ask_replica(
        self: &Arc<Self>,
        node: NodeId,
        request: Request,
        limit: Duration,
    ) -> KvResult<Response> {
        if node == self.id {
            return self.within(limit, self.serve_repair(request)).await;
        }
        match self.host.call_control(node, &ControlRequest::Repair(request), limit).await? {
            ControlResponse::Repair(response) => Ok(response),
            ControlResponse::Failed(why) => Err(unavailable(format!("{node}: {why}"))),
            _ => Err(unavailable(format!("{node} gave an unexpected answer"))),
        }
    }

    pub(crate) async fn serve_repair(&self, request: Request) -> KvResult<Response> {
        match request {
            Request::Fetch { range, index, keyspace, span } => {
                let pinned = self.raft.pin_from(range, index).await?;
                if !pinned.owns(keyspace, &span) {
                    return Err(unavailable(format!("{range} has other keys now")));
                }
                // Meta's state is replaced as a whole.
                let bytes_max = if range == RangeId::META { usize::MAX } else { self.patch_bytes };
                let index = pinned.index;
                let read =
                    self.on_disk(move |_| Ok(pinned.view.patch(keyspace, &span, bytes_max)?));
                Ok(Response::Fetched { index, patch: read.await? })
            }

            // Its repair needs the holds.
            Request::Hold { .. } if self.disk.is_damaged() => Err(unavailable("it is damaged")),
            Request::Hold { range } => {
                Ok(Response::Held { index: self.raft.hold(range, COMPARISON_HOLD).await? })
            }
            Request::Sum { range, index, span, safe_point } => {
                let pinned = self.raft.pin_at(range, index).await?;
                if pinned.safe_point > safe_point {
                    return Err(unavailable(format!("{range} has collected more")));
                }
                let spans = pinned.descriptor.spans.intersect(&span.into());
                let sum = self
                    .on_disk(move |_| Ok(checksum::of_spans(&pinned.view, &spans, safe_point)?));
                sum.await.map(Response::Sum)
            }
            Request::Distrust { range, spans } => {
                self.on_disk(move |disk| distrust(disk, range, &spans)).await?;
                Ok(Response::Distrusted)
            }
        }
    }

    /// Runs work that may wait for the disk beside the tasks.
    pub(super) async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Engine) -> KvResult<T> + Send + 'static,
    ) -> KvResult<T> {
        let ((sender, answer), disk) = (oneshot::channel(), self.disk.clone());
        self.clock.compute(Box::new(move || drop(sender.send(work(&disk)))));
        answer.await.unwrap_or(Err(KvError::Shutdown))
    }

    pub(super) async fn within<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = KvResult<T>>,
    ) -> KvResult<T> {
        let outcome = timeout(&*self.clock, limit, work).await;
        outcome.unwrap_or_else(|| Err(unavailable("the replica does not answer")))
    }
}

fn distrust(disk: &Engine, range: RangeId, spans: &SpanSet) -> KvResult<()> {
    let cause =
        format!("the rows of {range} in {} differ from those of the majority", spans.hull());
    for keyspace in [Keyspace::Data, Keyspace::Locks] {
        let parts = spans.iter().flat_map(mvcc::range_parts).filter(|(own, ..)| *own == keyspace);
        let stored = parts.map(|(_, lower, upper)| Span::new(lower.into(), upper.into()));
        disk.add_holes(keyspace, &stored.collect(), &cause)?;
    }
    Ok(disk.sync()?)
}
