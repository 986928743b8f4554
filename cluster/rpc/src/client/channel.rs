//! A connection to one address that reconnects by itself.
//!
//! ```text
//!   Down ──a caller asks──► Opening ──handshake done──► Up
//!    ▲                        │                          │
//!    └────────failed──────────┘◄──────connection lost────┘
//! ```
//!
//! After a failure it pauses, longer each time. During the pause callers get the last error at
//! once, so a node that is down costs them no waiting.

use super::session::Session;
use super::watch::Watch;
use crate::config::RpcConfig;
use crate::error::RpcError;
use crate::identity::LocalIdentity;
use base::NodeId;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

/// The result of an attempt to connect, sent to every caller that waits for it.
type Opened = Result<Arc<Session>, RpcError>;

/// The connection to one address. It is opened when first used, and again after it was lost.
#[derive(Debug)]
pub(crate) struct Channel {
    address: String,
    /// The node that must answer there; [`ANY_NODE`] accepts every node.
    node: NodeId,
    local: Arc<LocalIdentity>,
    config: Arc<RpcConfig>,
    /// Notified when the address refuses connections. A channel with a watch reconnects as soon as
    /// its session is lost; one without waits until it is next used.
    watch: Option<Arc<Watch>>,
    /// The runtime for its tasks: callers may run on threads that have none.
    runtime: Handle,
    state: Mutex<State>,
}

#[derive(Debug)]
enum State {
    /// Not connected. Until `retry_at` callers get the last error.
    Down {
        retry_at: Instant,
        failures: u32,
        last: Option<RpcError>,
    },
    /// A task is connecting; these callers wait for the result.
    Opening {
        waiting: Vec<oneshot::Sender<Opened>>,
        failures: u32,
    },
    Up(Arc<Session>),
    /// Closed by its owner; it never connects again.
    Closed,
}

/// The result of asking for the session.
enum Found {
    /// An open session.
    Open(Arc<Session>),
    /// A task is connecting and will send the result here.
    Opening(oneshot::Receiver<Opened>),
}

impl Channel {
    pub(crate) fn new(
        address: &str,
        node: NodeId,
        local: Arc<LocalIdentity>,
        config: Arc<RpcConfig>,
        watch: Option<Arc<Watch>>,
    ) -> Channel {
        let state = State::Down { retry_at: Instant::now(), failures: 0, last: None };
        let (address, runtime) = (address.into(), Handle::current());
        Channel { address, node, local, config, watch, runtime, state: Mutex::new(state) }
    }

    /// Returns the session and connects first if necessary. Fails at once during the pause after a
    /// failure.
    pub(crate) async fn session(self: &Arc<Self>, deadline: Instant) -> Opened {
        let opening = match self.session_or_open()? {
            Found::Open(session) => return Ok(session),
            Found::Opening(opening) => opening,
        };

        match timeout_at(deadline, opening).await {
            Ok(Ok(opened)) => opened,
            Ok(Err(_)) | Err(_) => Err(self.unreachable("not connected yet")),
        }
    }

    /// Returns the session if there is one. Otherwise starts to connect and returns `None`.
    pub(crate) fn session_now(self: &Arc<Self>) -> Option<Arc<Session>> {
        match self.session_or_open() {
            Ok(Found::Open(session)) => Some(session),
            Ok(Found::Opening(_)) | Err(_) => None,
        }
    }

    /// Closes the connection for good.
    pub(crate) fn close(&self) {
        if let State::Up(session) = std::mem::replace(&mut *self.state.lock(), State::Closed) {
            session.close();
        }
    }

    /// Returns the session, or makes sure that a task connects. Fails during the pause after a
    /// failure.
    fn session_or_open(self: &Arc<Self>) -> Result<Found, RpcError> {
        let mut state = self.state.lock();
        let failures = match &mut *state {
            State::Up(session) if self.is_usable(session) => {
                return Ok(Found::Open(session.clone()));
            }
            // The session has ended, or this process has joined a cluster since.
            State::Up(session) => {
                session.close();
                0
            }
            State::Opening { waiting, .. } => {
                let (sender, receiver) = oneshot::channel();
                waiting.push(sender);
                return Ok(Found::Opening(receiver));
            }
            // During the pause callers fail at once and can try another node.
            State::Down { retry_at, last: Some(last), .. } if Instant::now() < *retry_at => {
                return Err(last.clone());
            }
            State::Down { failures, .. } => *failures,
            State::Closed => return Err(self.unreachable("the connection was given up")),
        };

        // No usable session, and no other caller is connecting: start, and be the first to wait.
        let (sender, receiver) = oneshot::channel();
        *state = State::Opening { waiting: vec![sender], failures };
        drop(state);
        self.runtime.spawn(self.clone().open());
        Ok(Found::Opening(receiver))
    }

    /// True for a session that is open and was opened under our present identity. A process that
    /// has joined a cluster since must introduce itself again.
    fn is_usable(&self, session: &Session) -> bool {
        !session.is_closed() && session.cluster() == self.local.cluster()
    }

    /// Connects, records the result and sends it to all waiting callers.
    async fn open(self: Arc<Self>) {
        let opened = Session::open(&self.address, self.node, &self.local, &self.config).await;

        let waiting = {
            let mut state = self.state.lock();
            let State::Opening { waiting, failures } = &mut *state else {
                // The channel was closed in the meantime.
                opened.iter().for_each(|session| session.close());
                return;
            };
            let (waiting, failures) = (std::mem::take(waiting), *failures);
            *state = match &opened {
                Ok(session) => State::Up(session.clone()),
                Err(error) => self.down(failures, error.clone()),
            };
            waiting
        };

        self.report(&opened);
        for waiter in waiting {
            // Sending fails when the caller has stopped waiting, which is fine.
            let _ = waiter.send(opened.clone());
        }
    }

    /// For a watched channel: reconnects as soon as the session ends, to learn whether the process
    /// still runs, and reports a refused connection.
    fn report(self: &Arc<Self>, opened: &Opened) {
        let Some(watch) = &self.watch else { return };
        match opened {
            Ok(session) => {
                // A strong reference would keep the channel alive after its owner has dropped it.
                let (channel, session) = (Arc::downgrade(self), session.clone());
                tokio::spawn(async move {
                    session.ended().await;
                    if let Some(channel) = channel.upgrade() {
                        channel.session_now();
                    }
                });
            }
            Err(RpcError::ConnectionRefused { .. }) => watch.refused(self.node),
            Err(_) => {}
        }
    }

    /// The state after a failed attempt. Only the first failure in a row is logged.
    fn down(&self, failures: u32, error: RpcError) -> State {
        if failures == 0 {
            tracing::info!(%error, "no connection");
        }
        let retry_at = Instant::now() + self.pause(failures);
        State::Down { retry_at, failures: failures.saturating_add(1), last: Some(error) }
    }

    /// The pause doubles with every failure in a row, up to `backoff_max`.
    fn pause(&self, failures: u32) -> Duration {
        let factor = 1_u32.checked_shl(failures.min(16)).unwrap_or(u32::MAX);
        self.config.backoff_min.saturating_mul(factor).min(self.config.backoff_max)
    }

    fn unreachable(&self, reason: &str) -> RpcError {
        RpcError::Unreachable { address: self.address.clone(), reason: reason.into() }
    }
}
