//! One connection after its handshake. Many requests share it: each carries an id, and the answers
//! may come back in any order.

mod awaited;
mod greeting;

use crate::config::RpcConfig;
use crate::error::RpcError;
use crate::frame::Kind;
use crate::handshake::Hello;
use crate::identity::LocalIdentity;
use crate::link::{Link, ReadError, SendError};
use crate::policy::{Party, Policy};
use awaited::{Awaited, Pending};
use base::codec::message_version;
use base::{ClusterId, NodeId, Version};
use bytes::{Bytes, BytesMut};
use greeting::{connect, shake_hands};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

/// An open connection. Its two tasks write the queue and read the answers.
#[derive(Debug)]
pub(crate) struct Session {
    address: String,
    /// The cluster that this process named in the handshake.
    cluster: Option<ClusterId>,
    server: Party,
    link: Link,
    pending: Pending,
    next_id: AtomicU64,
    slots: Semaphore,
    payload_bytes_max: usize,
}

impl Session {
    /// Connects and performs the handshake.
    pub(crate) async fn open(
        address: &str,
        node: NodeId,
        local: &LocalIdentity,
        config: &RpcConfig,
    ) -> Result<Arc<Session>, RpcError> {
        let (hello, policy) = (Hello::new(local, node), local.policy());

        // One time limit covers both steps: a process may accept the connection and never answer.
        let opening = async {
            let (stream, tls) = connect(address, policy).await?;
            let (link, mut input) = Link::new(stream, tls, config.queue_bytes_max);
            let server = shake_hands(address, &link, &mut input, &hello, policy).await?;
            local.see_minimum(server.versions.min);
            Ok((link, input, server))
        };

        let Ok(opened) = timeout(config.connect_timeout, opening).await else {
            let reason = "no connection in time".into();
            return Err(RpcError::Unreachable { address: address.into(), reason });
        };
        let (link, input, server) = opened?;

        let session = Arc::new(Session {
            address: address.into(),
            // When this process joins a cluster later, the channel sees the difference and opens
            // a new session.
            cluster: hello.cluster(),
            server,
            link,
            pending: Mutex::new(Some(HashMap::new())),
            next_id: AtomicU64::new(1),
            slots: Semaphore::new(config.in_flight_max),
            payload_bytes_max: config.payload_bytes_max,
        });
        session.clone().start(input, policy.clone(), config);
        Ok(session)
    }

    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }

    pub(crate) fn server_node(&self) -> NodeId {
        self.server.node
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.link.is_closed()
    }

    /// Waits until the connection has closed.
    pub(crate) async fn ended(&self) {
        self.link.closed().await;
    }

    pub(crate) fn close(&self) {
        self.link.close();
    }

    /// Sends a request and waits for its answer.
    pub(crate) async fn call(
        &self,
        kind: Kind,
        payload: &[u8],
        deadline: Instant,
    ) -> Result<Bytes, RpcError> {
        self.check_size(payload)?;
        self.check_version(payload)?;
        let _slot = self.slot(deadline).await?;

        // Register before sending: the answer may arrive before this thread runs again.
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        let is_busy = match &mut *self.pending.lock() {
            Some(pending) => {
                pending.insert(id, sender);
                pending.len() > 1
            }
            None => return Err(self.unreachable()),
        };

        // From here on, dropping this future tells the server to stop working on the request.
        let mut awaited = Awaited { session: self, id, is_sent: false };
        let timeout_ms = milliseconds(deadline.saturating_duration_since(Instant::now()));
        let queued =
            self.link.queue(kind, id, timeout_ms, payload).map_err(|error| self.not_sent(error))?;
        awaited.is_sent = true;
        queued.write(is_busy);

        match timeout_at(deadline, receiver).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(_)) => Err(RpcError::Lost { address: self.address.clone() }),
            Err(_) => Err(RpcError::Timeout { address: self.address.clone() }),
        }
    }

    /// Sends a message without an answer. Returns false when it was dropped.
    pub(crate) fn post(&self, kind: Kind, payload: &[u8]) -> bool {
        payload.len() <= self.payload_bytes_max && self.link.send(kind, 0, payload).is_ok()
    }

    /// Refuses a payload that the other side would not accept.
    fn check_size(&self, payload: &[u8]) -> Result<(), RpcError> {
        let (bytes, limit) = (payload.len(), self.payload_bytes_max);
        if bytes > limit { Err(RpcError::TooLarge { bytes, limit }) } else { Ok(()) }
    }

    /// Refuses a message that the other side could not read.
    fn check_version(&self, payload: &[u8]) -> Result<(), RpcError> {
        let known = self.server.versions.max;
        match message_version(payload) {
            Some(needed) if known < needed && needed <= Version::LATEST => {
                let reason = format!("the request needs version {needed}, it knows up to {known}");
                Err(RpcError::Refused { address: self.address.clone(), reason })
            }
            _ => Ok(()),
        }
    }

    /// Limits the number of requests in flight; waits while there are too many.
    async fn slot(&self, deadline: Instant) -> Result<tokio::sync::SemaphorePermit<'_>, RpcError> {
        if let Ok(slot) = self.slots.try_acquire() {
            return Ok(slot);
        }
        match timeout_at(deadline, self.slots.acquire()).await {
            Ok(Ok(slot)) => Ok(slot),
            Ok(Err(_)) => Err(self.unreachable()),
            Err(_) => Err(RpcError::Full { address: self.address.clone() }),
        }
    }

    fn not_sent(&self, error: SendError) -> RpcError {
        match error {
            SendError::Closed => self.unreachable(),
            SendError::Full => RpcError::Full { address: self.address.clone() },
        }
    }

    fn unreachable(&self) -> RpcError {
        let reason = "the connection was lost".into();
        RpcError::Unreachable { address: self.address.clone(), reason }
    }

    /// Starts the task that writes what callers could not, and the task that reads answers. Both
    /// end when the link closes.
    fn start(self: Arc<Self>, input: BytesMut, policy: Arc<Policy>, config: &RpcConfig) {
        let writer = self.clone();
        tokio::spawn(async move { writer.link.write_rest().await });

        let (ping, silence) = (config.ping_interval, config.silence_max);
        tokio::spawn(async move {
            let ended = tokio::select! {
                error = self.read_answers(input) => error.to_string(),
                reason = self.listen(ping, silence) => reason,
                reason = policy.refuses(&self.server) => reason,
            };
            self.link.close();
            self.slots.close();

            // Dropping the senders wakes every waiting caller with `Lost`.
            *self.pending.lock() = None;
            tracing::debug!(address = %self.address, reason = %ended, "connection ended");
        });
    }

    /// Reads frames until the connection ends, and hands each answer to its caller.
    async fn read_answers(&self, mut input: BytesMut) -> ReadError {
        loop {
            match self.link.read_frame(&mut input, self.payload_bytes_max).await {
                Ok(frame) if frame.kind == Kind::Answer => {
                    let waiting =
                        self.pending.lock().as_mut().and_then(|pending| pending.remove(&frame.id));
                    if let Some(waiting) = waiting {
                        // Sending fails when the caller's deadline has just passed.
                        let _ = waiting.send(frame.payload);
                    }
                }
                Ok(_) => {}
                Err(error) => return error,
            }
        }
    }

    /// Pings a silent peer. Returns the reason to close the connection if the silence lasts.
    async fn listen(&self, ping_interval: Duration, silence_max: Duration) -> String {
        let mut ticks = tokio::time::interval(ping_interval);
        loop {
            ticks.tick().await;
            let silence = self.link.silence();
            if silence > silence_max {
                return format!("nothing heard for {silence:?}");
            }

            if silence >= ping_interval / 2 {
                // If the queue is full, the ping is dropped: the queue itself shows whether the
                // peer reads.
                let _ = self.link.send(Kind::Ping, 0, &[]);
            }
        }
    }
}

/// Rounds up, and never to 0, which would mean "no deadline".
fn milliseconds(left: Duration) -> u32 {
    u32::try_from(left.as_micros().div_ceil(1000)).unwrap_or(u32::MAX).max(1)
}

/// Means "any node" where a client says which node it expects to reach.
pub(crate) const ANY_NODE: NodeId = NodeId(0);
