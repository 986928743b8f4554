//! One accepted connection. When it ends, the server stops all requests that came on it, as their
//! answers have no receiver.

use super::greeting::{Greeted, OpenLink};
use super::short::Request;
use crate::config::RpcConfig;
use crate::frame::{Frame, Kind};
use crate::handler::{Caller, Handler};
use crate::link::{Link, ReadError};
use crate::policy::Policy;
use base::codec::{from_message, from_shared_message, to_message};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvError, KvResult};
use bincode::{Decode, Encode};
use bytes::{Bytes, BytesMut};
use futures::FutureExt;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;

/// Clients ping long before `silence_max`. A connection that is silent for this many times as long
/// has no client any more.
const SILENCE_FACTOR: u32 = 4;

/// Serves requests until the connection ends, or the policy no longer lets its client in.
pub(super) async fn serve(
    greeted: Greeted,
    address: SocketAddr,
    policy: &Policy,
    handler: Arc<dyn Handler>,
    config: Arc<RpcConfig>,
) {
    let Greeted { link, input, caller, party } = greeted;
    let error = tokio::select! {
        Err(error) = open(link, input, caller, handler, config) => error,
        reason = policy.refuses(&party) => {
            return tracing::info!(target: "audit", %address, %reason, "connection closed");
        }
    };
    if !matches!(error, ReadError::Closed) {
        tracing::info!(%address, node = %caller.node, %error, "connection ended");
    }
}

/// Serves a connection on the threads that its first frame asks for.
async fn open(
    mut link: Link,
    mut input: BytesMut,
    caller: Caller,
    handler: Arc<dyn Handler>,
    config: Arc<RpcConfig>,
) -> Result<std::convert::Infallible, ReadError> {
    let first = tokio::select! {
        frame = next_frame(&link, &mut input, &config) => frame?,
        () = link.write_rest() => return Err(ReadError::Closed),
    };
    let sessions = handler.sessions().filter(|_| first.kind == Kind::Statement).cloned();
    if let Some(sessions) = &sessions {
        link = link.move_to(sessions)?;
    }

    let run = async move {
        let open = OpenLink::new(link);
        let connection = Connection {
            link: open.link.clone(),
            handler,
            config,
            caller,
            running: Arc::default(),
        };
        connection.frame(first, false);
        connection.run(input).await
    };
    let Some(sessions) = sessions else { return Err(run.await) };

    // The set ends the task when this one ends.
    let mut task = JoinSet::new();
    task.spawn_on(run, &sessions);
    Err(task.join_next().await.and_then(Result::ok).unwrap_or(ReadError::Closed))
}

async fn next_frame(
    link: &Link,
    input: &mut BytesMut,
    config: &RpcConfig,
) -> Result<Frame, ReadError> {
    // A living client would have sent a ping.
    let read = link.read_frame(input, config.payload_bytes_max);
    timeout(config.silence_max * SILENCE_FACTOR, read).await.unwrap_or(Err(ReadError::Closed))
}

/// A connection after its handshake.
struct Connection {
    link: Arc<Link>,
    handler: Arc<dyn Handler>,
    config: Arc<RpcConfig>,
    caller: Caller,
    running: Arc<Running>,
}

/// The tasks that evaluate requests, by request id, so that a cancellation can abort them.
type Running = Mutex<HashMap<u64, AbortHandle>>;

impl Drop for Connection {
    fn drop(&mut self) {
        self.running.lock().drain().for_each(|(_, task)| task.abort());
    }
}

impl Connection {
    /// Reads and dispatches frames until the connection ends.
    async fn run(&self, mut input: BytesMut) -> ReadError {
        loop {
            // Back-pressure: while the client does not read its answers, read no more of its
            // requests.
            self.link.wait_queue_below(self.config.queue_bytes_max).await;

            match next_frame(&self.link, &mut input, &self.config).await {
                Ok(frame) => self.frame(frame, !input.is_empty()),
                Err(error) => return error,
            }

            // A steady stream of frames must not keep the thread from the tasks that they start.
            tokio::task::coop::consume_budget().await;
        }
    }

    /// Handles one frame. A request that waits gets a task of its own. `has_more`: further input has arrived.
    fn frame(&self, frame: Frame, has_more: bool) {
        let handler = self.handler.clone();
        match frame.kind {
            Kind::Range => self.request(frame, has_more, move |request| handler.range(request)),
            Kind::Meta => self.request(frame, has_more, move |request| handler.meta(request)),
            // Control answers are opaque bytes without an error form: an empty one means failure.
            Kind::Control | Kind::Statement if self.is_full() => {
                self.send_answer(frame.id, &[], false)
            }
            Kind::Control | Kind::Statement => {
                let work = handler.control(self.caller, frame.payload.to_vec());
                self.answer(&frame, work, Vec::new);
            }
            Kind::Cancel => {
                if let Some(task) = self.running.lock().remove(&frame.id) {
                    task.abort();
                }
            }
            Kind::Peer => self.peer(&frame.payload),
            Kind::Ping => {
                // A full queue may drop the pong: the client will ping again.
                let _ = self.link.send(Kind::Pong, 0, &[]);
            }
            // Frames that a client never sends after its handshake.
            Kind::Hello
            | Kind::Welcome
            | Kind::Refused
            | Kind::OtherCluster
            | Kind::Denied
            | Kind::Challenge
            | Kind::Proof
            | Kind::Answer
            | Kind::Pong => {}
        }
    }

    /// Hands Raft messages to the process. Only members of the cluster may send them.
    fn peer(&self, payload: &Bytes) {
        if self.caller.cluster.is_none() {
            return tracing::warn!("Raft traffic of a process without a cluster");
        }
        match from_shared_message::<Vec<PeerMessage>>(payload) {
            Ok(messages) => self.handler.peer(self.caller.node, messages),
            Err(error) => tracing::warn!(%error, node = %self.caller.node, "Raft traffic"),
        }
    }

    /// Decodes a request and runs it, or answers with the reason why not.
    fn request<Q, A>(
        &self,
        frame: Frame,
        has_more: bool,
        handle: impl FnOnce(Q) -> BoxFuture<'static, KvResult<A>>,
    ) where
        Q: Decode<()> + Request,
        A: Encode + Send + 'static,
    {
        // A process that still has to join may send control requests only.
        let refusal = if self.caller.cluster.is_none() {
            KvError::Unavailable("the caller belongs to no cluster yet".into())
        } else if self.is_full() {
            KvError::Unavailable("too many requests are running".into())
        } else {
            match from_message::<Q>(&frame.payload) {
                Ok(request) => {
                    let is_short = request.is_short();
                    let mut work = handle(request).map(|answer| to_message(&answer));
                    if is_short
                        && let Some(answer) =
                            AssertUnwindSafe(&mut work).catch_unwind().now_or_never()
                    {
                        return self.send_answer(
                            frame.id,
                            &answer.unwrap_or_else(|_| panicked::<A>()),
                            has_more,
                        );
                    }
                    return self.answer(&frame, work, panicked::<A>);
                }
                Err(error) => KvError::Fatal(error.to_string()),
            }
        };

        self.send_answer(frame.id, &to_message::<KvResult<A>>(&Err(refusal)), false);
    }

    /// True when the connection has as many running requests as allowed.
    fn is_full(&self) -> bool {
        self.running.lock().len() >= self.config.in_flight_max
    }

    /// How long the caller waits for the answer, counted from now.
    fn timeout(&self, frame: &Frame) -> Duration {
        match frame.timeout_ms {
            0 => self.config.default_timeout,
            ms => Duration::from_millis(u64::from(ms)),
        }
    }

    /// Runs a request in its own task and sends the answer. A panic fails this request only. At the
    /// deadline, or when the caller cancels earlier, the task ends without an answer.
    fn answer(
        &self,
        frame: &Frame,
        work: impl Future<Output = Vec<u8>> + Send + 'static,
        panicked: fn() -> Vec<u8>,
    ) {
        let (id, deadline, is_statement) =
            (frame.id, self.timeout(frame), frame.kind == Kind::Statement);
        let runtime = self
            .handler
            .sessions()
            .filter(|_| is_statement)
            .cloned()
            .unwrap_or_else(Handle::current);
        let (link, running) = (self.link.clone(), self.running.clone());
        let payload_bytes_max = self.config.payload_bytes_max;

        // Hold the lock until the task is registered: otherwise a fast task could remove itself
        // first and would then stay registered for ever.
        let mut entered = self.running.lock();
        let task = runtime.spawn(async move {
            let answer = timeout(deadline, AssertUnwindSafe(work).catch_unwind()).await;
            let is_busy = {
                let mut running = running.lock();
                running.remove(&id);
                !running.is_empty()
            };
            let Ok(answer) = answer else { return };
            let answer = answer.unwrap_or_else(|_| panicked());
            write_answer(&link, id, &answer, payload_bytes_max, is_busy);
        });
        entered.insert(id, task.abort_handle());
    }

    fn send_answer(&self, id: u64, answer: &[u8], gathers: bool) {
        write_answer(&self.link, id, answer, self.config.payload_bytes_max, gathers);
    }
}

/// The answer to a request that panicked. It may have taken effect before.
fn panicked<A: Encode>() -> Vec<u8> {
    to_message::<KvResult<A>>(&Err(KvError::Ambiguous("the request failed badly".into())))
}

/// Sends an answer, or an error in its place if it is too long for a frame.
fn write_answer(link: &Link, id: u64, answer: &[u8], payload_bytes_max: usize, gathers: bool) {
    let queued = if answer.len() <= payload_bytes_max {
        link.queue(Kind::Answer, id, 0, answer)
    } else {
        let reason = format!("answer of {} bytes is longer than {payload_bytes_max}", answer.len());
        tracing::warn!(%reason);
        link.queue(Kind::Answer, id, 0, &to_message::<KvResult<()>>(&Err(KvError::Fatal(reason))))
    };

    // If the connection is lost, the caller knows.
    if let Ok(queued) = queued {
        queued.write(gathers);
    }
}
