//! Accepts the connections of PostgreSQL clients, up to a limit, and ends them at shutdown.

use super::cancel::CancelRegistry;
use super::connection;
use super::trust::{Auth, Trust};
use crate::metrics::Metrics;
use crate::open_files::{Gate, OpenFiles};
use crate::settings::Settings;
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;

/// Pause after a failed accept. The usual cause is a lack of file descriptors, which takes time to
/// end.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The state that all connections share.
pub(crate) struct PgServer {
    pub(super) engine: Arc<Engine>,
    pub(super) cancels: Arc<CancelRegistry>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) trust: Trust,
    pub(super) auth: Auth,
    /// A secret of the process: see [`sql::auth::scram::Exchange::begin`].
    pub(super) seed: [u8; 32],
    /// The setting, or less if the process may not open as many files.
    pub(super) max_connections: u32,
    slots: Arc<Semaphore>,
    /// Bounds all sockets, with or without a session.
    gate: Arc<Gate>,
}

impl PgServer {
    /// A server without sessions.
    pub(crate) fn new(
        engine: Arc<Engine>,
        settings: &Settings,
        files: OpenFiles,
        metrics: Arc<Metrics>,
    ) -> PgServer {
        PgServer {
            engine,
            cancels: Arc::default(),
            metrics,
            trust: settings.sql_trust,
            auth: settings.sql_auth,
            seed: rand::random(),
            max_connections: files.sessions as u32,
            slots: Arc::new(Semaphore::new(files.sessions)),
            gate: Gate::new(files.sessions + files.logins),
        }
    }

    /// Takes one of the slots for sessions; `None` if there are too many sessions.
    pub(super) fn admit(&self) -> Option<OwnedSemaphorePermit> {
        self.slots.clone().try_acquire_owned().ok()
    }

    /// Number of connected sessions.
    pub(crate) fn sessions(&self) -> usize {
        self.cancels.len()
    }

    /// Ends all sessions, and the statements that they run, with error 57P01.
    pub(crate) fn terminate_sessions(&self) {
        self.cancels.terminate_all();
    }
}

/// Accepts connections until the server stops. Returns when all of them have ended. Each connection
/// is a task of its own, so a panic ends only one of them.
pub(crate) async fn serve(
    listener: TcpListener,
    server: Arc<PgServer>,
    mut stop: watch::Receiver<bool>,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, peer)) => {
                    // Otherwise small answers wait for the client's acknowledgement. If this fails,
                    // the connection is only slower.
                    let _ = stream.set_nodelay(true);
                    let place = tokio::select! {
                        place = server.gate.enter() => place,
                        _ = stop.changed() => break,
                    };
                    let (server, stop) = (server.clone(), stop.clone());
                    connections.spawn(connection::run(stream, place, peer.ip(), server, stop));
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
            Some(_) = connections.join_next() => {}
            _ = stop.changed() => break,
        }
    }

    // Refuse new clients at once, and wait for the present ones.
    drop(listener);
    while connections.join_next().await.is_some() {}
}
