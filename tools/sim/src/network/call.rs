//! Requests and their answers. The caller learns that an answer is lost, never whether the request
//! was; and no node works for a caller that has given up: both sides know the deadline, and the
//! other side hears of a caller that leaves earlier, and of a connection that ends.

use super::calls::Awaited;
use super::{Endpoint, Network};
use crate::executor::{Executor, Owner};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, NodeId, limits};
use bincode::{Decode, Encode};
use futures::channel::oneshot;
use futures::future::{Either, abortable, select};
use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;

/// How long the server waits for an answer of meta.
const META_TIMEOUT: Duration = Duration::from_secs(3);
/// What could not be sent is tried again this often.
const RESEND: Duration = Duration::from_millis(200);

/// A server closes a connection over which nothing has come for this long.
const SERVER_SILENCE_MAX: Duration = limits::SILENCE_MAX.saturating_mul(4);

/// A request on its way.
struct Sent<Q, A> {
    call: u64,
    way: (NodeId, NodeId),
    bytes: Vec<u8>,
    /// How long the other side works on it.
    timeout: Duration,
    handle: fn(&Endpoint, Q) -> BoxFuture<'static, KvResult<A>>,
}

/// An answer as it travels.
#[derive(Debug, Encode, Decode)]
struct Wire<T>(Result<T, KvError>);

impl Network {
    /// A request to a range on another node.
    pub(crate) fn call_range(
        &self,
        from: NodeId,
        to: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        if let RangeOp::Prewrite(_)
        | RangeOp::Committed(..)
        | RangeOp::Cleanup(_)
        | RangeOp::Batch(..)
        | RangeOp::EndTxn(_)
        | RangeOp::Resolve(_) = request.body
        {
            self.state.lock().calls.commit_messages += 1;
        }

        *self.state.lock().calls.range_requests.entry(from).or_default() += 1;
        if request.txn.is_some() {
            *self.state.lock().calls.txn_messages.entry(from).or_default() += 1;
        }

        let timeout = match request.timeout_ms {
            0 => limits::DEFAULT_TIMEOUT,
            ms => Duration::from_millis(ms) + limits::ANSWER_GRACE,
        };
        self.call((from, to), request, timeout, |endpoint, request| {
            endpoint.node.serve_range(request)
        })
    }

    pub(crate) fn range_requests(&self, node: NodeId) -> u64 {
        self.state.lock().calls.range_requests.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn txn_messages(&self, node: NodeId) -> u64 {
        self.state.lock().calls.txn_messages.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn commit_messages(&self) -> u64 {
        self.state.lock().calls.commit_messages
    }

    /// A request that the network keeps until it is released, maybe long after its sender has given up.
    pub(crate) fn straggle(
        &self,
        to: NodeId,
        request: RangeRequest,
        released: oneshot::Receiver<()>,
    ) -> oneshot::Receiver<KvResult<RangeResponse>> {
        let (network, (answer, answered)) = (self.clone(), oneshot::channel());
        let deliver = async move {
            let _ = released.await;
            let Some(endpoint) = network.endpoint(to) else { return };
            let owner = endpoint.owner;
            let work = async move { drop(answer.send(endpoint.node.serve_range(request).await)) };
            network.executor.spawn(owner, Box::pin(work));
        };
        self.executor.spawn(Owner::OUTSIDE, Box::pin(deliver));
        answered
    }

    /// A request to the meta replica on another node.
    pub(crate) fn call_meta(
        &self,
        from: NodeId,
        to: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.call((from, to), request, META_TIMEOUT, |endpoint, request| {
            endpoint.node.serve_meta(request)
        })
    }

    /// A request to another node, which `handle` answers there.
    pub(crate) fn call<Q, A>(
        &self,
        way: (NodeId, NodeId),
        request: Q,
        timeout: Duration,
        handle: fn(&Endpoint, Q) -> BoxFuture<'static, KvResult<A>>,
    ) -> BoxFuture<'static, KvResult<A>>
    where
        Q: Debug + Encode + Decode<()> + Send + 'static,
        A: Debug + Encode + Decode<()> + Send + 'static,
    {
        let network = self.clone();
        let bytes = self.encode(&request);
        Box::pin(async move {
            let (executor, node) = (&network.executor, way.1);
            check_size(&bytes, network.frame_bytes_max)?;

            // Without a connection the request has certainly not been sent.
            let begun = executor.now();
            if within(executor, timeout, network.connect(way.0, node)).await != Some(true) {
                return Err(KvError::Unreachable { node, maybe_sent: false });
            }

            let timeout = timeout.saturating_sub(Duration::from_nanos(executor.now() - begun));
            let (call, answer) = network.state.lock().calls.add(way);
            // Dropped when the caller gives up, it tells the other side.
            let _awaited = Awaited { network: &network, call, way };
            network.send(Sent { call, way, bytes, timeout, handle });
            let answer = within(executor, timeout, answer).await;
            // From here on the request may have been carried out.
            let lost = KvError::Unreachable { node, maybe_sent: true };
            let Some(Ok(answer)) = answer else { return Err(lost) };
            from_message::<Wire<A>>(&answer).map_or(Err(lost), |wire| wire.0)
        })
    }

    fn send<Q, A>(&self, sent: Sent<Q, A>)
    where
        Q: Decode<()> + Send + 'static,
        A: Debug + Encode + Send + 'static,
    {
        let (weather, way) = (self.state.lock().weather.clone(), sent.way);
        if !self.executor.chance(weather.loss) {
            return self.deliver(sent, self.next(way, self.delay(way)));
        }
        self.lose(sent.call);
        // What its caller believes to be lost may still arrive.
        if self.executor.chance(weather.zombie) {
            let late = self.executor.between(Duration::ZERO, Duration::from_secs(8));
            self.deliver(sent, late);
        }
    }

    /// What meets a partition is sent again, as long as the connection lasts, and sometimes longer.
    fn deliver<Q, A>(&self, sent: Sent<Q, A>, delay: Duration)
    where
        Q: Decode<()> + Send + 'static,
        A: Debug + Encode + Send + 'static,
    {
        let network = self.clone();
        self.executor.after(delay, move || {
            if network.is_blocked(sent.way.0, sent.way.1) {
                let (has_line, zombie) = {
                    let state = network.state.lock();
                    (state.lines.contains_key(&sent.way), state.weather.zombie)
                };
                if has_line || network.executor.chance(zombie) {
                    let delay = network.next(sent.way, RESEND);
                    network.deliver(sent, delay);
                }
                return;
            }

            // The process is gone. Its connections have ended, which tells the callers.
            let Some(endpoint) = network.endpoint(sent.way.1) else { return };
            let Ok(request) = from_message::<Q>(&sent.bytes) else { return };
            // Only what arrives counts for the fingerprint.
            network.executor.mark(&sent.bytes);
            network.work(sent, endpoint, request);
        });
    }

    /// Works on a request until it is answered or its caller does not wait for the answer any more.
    fn work<Q, A>(&self, sent: Sent<Q, A>, endpoint: Endpoint, request: Q)
    where
        Q: Send + 'static,
        A: Debug + Encode + Send + 'static,
    {
        let (network, call, way) = (self.clone(), sent.call, sent.way);
        let owner = endpoint.owner;
        let (work, abort) = abortable(async move {
            let work = (sent.handle)(&endpoint, request);
            let answer = within(&network.executor, sent.timeout, work).await;
            network.state.lock().calls.running.remove(&call);
            let Some(answer) = answer else { return };
            let mut bytes = network.encode(&Wire(answer));

            // As in the server, an answer that is too long is replaced by an error.
            if let Err(too_large) = check_size(&bytes, network.frame_bytes_max) {
                bytes = to_message(&Wire::<A>(Err(too_large)));
            }
            network.answer(call, way, bytes);
        });

        let is_awaited = {
            let calls = &mut self.state.lock().calls;
            calls.running.insert(call, (way, abort));
            calls.waiting.contains_key(&call)
        };

        self.executor.spawn(
            owner,
            Box::pin(async move {
                // It was answered, or its caller has given up.
                let _ = work.await;
            }),
        );

        if !is_awaited {
            // Word of that was on its way right behind the request.
            self.cancel(call, way);
        }
    }

    /// Tells the other side that the caller does not wait for an answer any more.
    pub(super) fn cancel(&self, call: u64, way: (NodeId, NodeId)) {
        self.cancel_until(call, way, self.executor.now() + SERVER_SILENCE_MAX.as_nanos() as u64);
    }

    fn cancel_until(&self, call: u64, way: (NodeId, NodeId), end: u64) {
        let network = self.clone();
        let is_blocked = self.is_blocked(way.0, way.1);
        let delay = self.next(way, if is_blocked { RESEND } else { self.delay(way) });

        self.executor.after(delay, move || {
            // Like a request, this is sent again as long as the connection may last.
            if network.is_blocked(way.0, way.1) && network.executor.now() < end {
                return network.cancel_until(call, way, end);
            }

            let running = network.state.lock().calls.running.remove(&call);
            if let Some((_, work)) = running {
                work.abort();
            }
        });
    }

    /// The delay of what goes over a connection next: nothing overtakes there.
    pub(super) fn next(&self, way: (NodeId, NodeId), delay: Duration) -> Duration {
        self.in_order(delay, self.state.lock().last_request.entry(way).or_default())
    }

    fn answer(&self, call: u64, way: (NodeId, NodeId), bytes: Vec<u8>) {
        let loss = self.state.lock().weather.loss;
        if self.executor.chance(loss) {
            return self.lose(call);
        }

        let network = self.clone();
        self.executor.after(self.delay(way), move || {
            // The caller has given up, or has learnt that the connection is lost.
            if !network.state.lock().calls.waiting.contains_key(&call) {
                return;
            }
            // The answer waits for the end of the partition.
            if network.state.lock().blocked.contains_key(&(way.1, way.0)) {
                let again = network.clone();
                return network.executor.after(RESEND, move || again.answer(call, way, bytes));
            }

            let waiting = network.state.lock().calls.waiting.remove(&call);
            // The caller may have given up this very moment.
            waiting.map(|call| call.answer.send(bytes));
        });
    }

    /// A connection breaks, which both sides notice after a while.
    fn lose(&self, call: u64) {
        let notice = self.executor.between(Duration::from_millis(1), Duration::from_secs(1));
        let network = self.clone();
        self.executor.after(notice, move || {
            // The caller learns of the loss when its entry is dropped.
            let lost = network.state.lock().calls.waiting.remove(&call);
            if let Some(lost) = lost {
                network.cancel(call, lost.way);
            }
        });
    }
}

fn check_size(bytes: &[u8], limit: usize) -> KvResult<()> {
    if bytes.len() <= limit {
        return Ok(());
    }
    Err(KvError::TooLarge { bytes: bytes.len() as u64, limit: limit as u64 })
}

/// Ends with `None` when the time is over first.
pub(crate) async fn within<T>(
    executor: &Executor,
    limit: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    match select(pin!(future), executor.sleep(limit)).await {
        Either::Left((value, _)) => Some(value),
        Either::Right(_) => None,
    }
}
