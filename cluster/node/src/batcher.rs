//! Joins parallel requests of a transaction to one node into one message ([`base::api::batch`]).
//!
//! One task starts all of them. Each joins the open batch for its node and yields once, and the first
//! to be polled again sends the batch. So none waits for a timer, or for another transaction's locks.

use crate::Host;
use base::api::batch::{BatchPart, PartOp, PartResponse};
use base::api::cleanup::CleanupStep;
use base::api::end_txn::EndTxnAction;
use base::api::lock::LockWait;
use base::api::{RangeOp, RangeRequest, RangeResponse, Write, WriteOp};
use base::{BoxFuture, Key, KvError, KvResult, NodeId, TxnId};
use futures::FutureExt;
use futures::future::Shared;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

/// Beside more bytes than these, the cost of a message does not matter.
const BYTES_MAX: usize = 24 << 10;

/// About what the encoding adds to a key, and to a request.
const KEY_OVERHEAD: usize = 24;
const REQUEST_OVERHEAD: usize = 80;

/// What all parts of a batch have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Header {
    node: NodeId,
    txn: Option<TxnId>,
    timeout_ms: u64,
}

/// The answers to a batch, from when it is sent. The call is cancelled when the last part's caller leaves.
type Reply = OnceLock<Shared<BoxFuture<'static, Arc<[PartResponse]>>>>;

struct OpenBatch {
    header: Header,
    parts: Vec<BatchPart>,
    bytes: usize,
    reply: Weak<Reply>,
}

/// The batches that are not sent yet.
#[derive(Default)]
pub(crate) struct Batcher(Mutex<Vec<OpenBatch>>);

impl Batcher {
    /// Sends a request to another node, in a batch if it is of such a kind.
    pub(crate) fn send<H: Host>(
        self: &Arc<Self>,
        host: &Arc<H>,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let RangeRequest { range, epoch, txn, timeout_ms, .. } = request;
        let takes_locks = txn.is_some();
        let op = match request.body {
            RangeOp::Prewrite(prewrite) => PartOp::Prewrite(prewrite),
            RangeOp::Committed(ts) => PartOp::Committed(ts),
            RangeOp::Cleanup(cleanup) => PartOp::Cleanup(cleanup),
            // A part that queues for a lock would hold back the answers of the others.
            RangeOp::Lock(lock) if takes_locks && lock.wait != LockWait::Block => {
                PartOp::Lock(lock)
            }
            RangeOp::Unlock(unlock) if takes_locks => PartOp::Unlock(unlock),
            RangeOp::Refresh(refresh) if takes_locks => PartOp::Refresh(refresh),
            _ => return host.call_range(node, request),
        };

        let (batcher, host, header) =
            (self.clone(), host.clone(), Header { node, txn, timeout_ms });
        Box::pin(async move {
            let (reply, place) = batcher.join(header, BatchPart { range, epoch, op });
            let is_first_poll = AtomicBool::new(true);
            base::yield_if_due(|| is_first_poll.swap(false, Ordering::Relaxed)).await;

            let responses =
                reply.get_or_init(|| call(&*host, header, batcher.close(&reply)).shared());
            responses.clone().await[place].clone().into_result()
        })
    }

    /// Adds a part to an open batch that has room, or opens one. Also returns the part's place.
    fn join(&self, header: Header, part: BatchPart) -> (Arc<Reply>, usize) {
        let bytes = bytes_of(&part.op);
        let mut open = self.0.lock();
        open.retain(|batch| batch.reply.strong_count() > 0);
        if let Some(batch) =
            open.iter_mut().find(|batch| batch.header == header && batch.bytes + bytes <= BYTES_MAX)
            && let Some(reply) = batch.reply.upgrade()
        {
            batch.bytes += bytes;
            batch.parts.push(part);
            return (reply, batch.parts.len() - 1);
        }

        let reply = Arc::new(Reply::new());
        open.push(OpenBatch { header, parts: vec![part], bytes, reply: Arc::downgrade(&reply) });
        (reply, 0)
    }

    fn close(&self, reply: &Arc<Reply>) -> Vec<BatchPart> {
        let mut open = self.0.lock();
        let place =
            open.iter().position(|batch| std::ptr::eq(batch.reply.as_ptr(), Arc::as_ptr(reply)));
        open.swap_remove(place.expect("a batch is open until it is sent")).parts
    }
}

/// Sends a batch, and returns an answer for each part.
fn call(
    host: &impl Host,
    header: Header,
    mut parts: Vec<BatchPart>,
) -> BoxFuture<'static, Arc<[PartResponse]>> {
    let (Header { node, txn, timeout_ms }, count) = (header, parts.len());
    let BatchPart { range, epoch, .. } = parts[0];
    let request = match count {
        1 => parts.remove(0).into_request(txn, timeout_ms),
        _ => RangeRequest { range, epoch, txn, timeout_ms, body: RangeOp::Batch(parts) },
    };

    let answer = host.call_range(node, request);
    Box::pin(async move {
        let common = match answer.await {
            Ok(RangeResponse::Batch(responses)) if responses.len() == count => {
                return Arc::from(responses);
            }
            Ok(_) if count > 1 => Err(KvError::Unreachable { node, maybe_sent: true }),
            other => other,
        };
        Arc::from(vec![PartResponse::of(common); count])
    })
}

/// The rough size of a part in a message.
fn bytes_of(op: &PartOp) -> usize {
    let keys = |keys: &[Key]| keys.iter().map(|key| key.len() + KEY_OVERHEAD).sum::<usize>();
    let write = |write: &Write| match &write.op {
        WriteOp::Put(value) => write.key.len() + KEY_OVERHEAD + value.len(),
        WriteOp::Delete | WriteOp::Check => write.key.len() + KEY_OVERHEAD,
    };
    let step = |step: &CleanupStep| match step {
        CleanupStep::Resolve(resolve) => keys(&resolve.keys),
        CleanupStep::EndTxn(end) => match &end.action {
            EndTxnAction::Commit { keys: all, .. } => end.anchor.anchor.len() + keys(all),
            _ => end.anchor.anchor.len(),
        },
    };

    match op {
        PartOp::Prewrite(prewrite) => {
            let staged = prewrite.staging.as_ref().map_or(0, |staging| keys(&staging.keys));
            let written: usize = prewrite.writes.iter().map(write).sum();
            REQUEST_OVERHEAD + prewrite.anchor.anchor.len() + staged + written
        }
        PartOp::Committed(_) => REQUEST_OVERHEAD,
        PartOp::Lock(lock) => REQUEST_OVERHEAD + keys(&lock.keys),
        PartOp::Unlock(unlock) => REQUEST_OVERHEAD + keys(&unlock.keys),
        PartOp::Refresh(refresh) => {
            let spans =
                refresh.spans.iter().map(|span| span.start.len() + span.end.len() + KEY_OVERHEAD);
            REQUEST_OVERHEAD + spans.sum::<usize>()
        }
        PartOp::Cleanup(cleanup) => {
            cleanup.steps.iter().map(|own| REQUEST_OVERHEAD + step(own)).sum()
        }
    }
}
