//! Accepts the connections of PostgreSQL clients, up to a limit, and ends them at shutdown.

use super::client::Client;
use super::connection;
use super::connection_slots::{ConnectionSlot, ConnectionSlots, SlotAccess};
use super::peer::Peer;
use super::throttle::Throttle;
use super::trust::Openness;
use super::unix_socket::UnixSocket;
use crate::metrics::Metrics;
use crate::open_files::{Gate, OpenFiles};
use crate::security::Security;
use crate::settings::Settings;
use catalog::Through;
use catalog::builtin_roles::PG_USE_RESERVED_CONNECTIONS;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use sql::Engine;
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use wire::ErrorFields;

/// Pause after a failed accept. The usual cause is a lack of file descriptors, which takes time to
/// end.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// For so long clients wait for a starting node. Then they are refused, a few at a time.
const START_PATIENCE: Duration = Duration::from_secs(5);
const REFUSALS_MAX: usize = 16;
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);

/// Where clients connect.
pub(crate) struct Listeners {
    pub(crate) tcp: TcpListener,
    pub(crate) unix: Vec<UnixSocket>,
}

/// The state that all connections share.
pub(crate) struct PgServer {
    pub(crate) engine: Arc<Engine>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) security: Security,
    pub(super) throttle: Throttle,
    pub(super) authentication_timeout: Duration,
    /// A secret of the process: see [`sql::auth::scram::Exchange::begin`].
    pub(super) seed: [u8; 32],
    /// What SHOW says of the server.
    pub(super) parameters: [(&'static str, String); 9],
    /// It still serves, but fails the [checks of pools](super::pool_check).
    is_stopping: AtomicBool,
    slots: ConnectionSlots,
    /// Bounds all sockets, with or without a session.
    gate: Arc<Gate>,
    /// Bounds those that have not logged in.
    pending: Arc<Gate>,
}

impl PgServer {
    /// A server without sessions.
    pub(crate) fn new(
        engine: Arc<Engine>,
        settings: &Settings,
        security: Security,
        files: OpenFiles,
        metrics: Arc<Metrics>,
    ) -> PgServer {
        let (hba, own) = (security.hba.clone(), Arc::downgrade(&engine));
        engine.show_hba_rules(move || {
            let catalog = own.upgrade().map(|engine| engine.catalog().current());
            catalog.map_or(Ok(Vec::new()), |catalog| hba.rows(Openness::of(&catalog)))
        });
        let hba = security.hba.clone();
        engine.show_ident_mappings(move || hba.mapping_rows());
        let own = security.clone();
        let reload = move || own.reload("pg_reload_conf").map_err(|failure| failure.to_string());
        engine.reload_files.get_or_init(|| Box::new(reload));

        let slots = ConnectionSlots::new(
            files.sessions,
            settings.superuser_reserved_connections as usize,
            settings.reserved_connections as usize,
        );
        let data_directory = std::path::absolute(&settings.data_dir).unwrap_or_default();
        let parameters = [
            // The setting, or less if the process may not open as many files.
            ("max_connections", files.sessions.to_string()),
            ("superuser_reserved_connections", slots.for_superusers.to_string()),
            ("reserved_connections", slots.reserved.to_string()),
            ("authentication_timeout", settings.authentication_timeout_s.to_string()),
            ("data_directory", data_directory.display().to_string()),
            ("log_line_prefix", settings.log_line_prefix.clone()),
            ("port", settings.sql_port().to_string()),
            ("unix_socket_directories", settings.unix_socket_directories.join(",")),
            ("ssl", if security.certificates.is_some() { "on" } else { "off" }.to_owned()),
        ];

        PgServer {
            engine,
            metrics,
            security,
            throttle: Throttle::new(settings.login_failures_per_minute),
            authentication_timeout: Duration::from_secs(settings.authentication_timeout_s.into()),
            seed: rand::random(),
            parameters,
            is_stopping: AtomicBool::new(false),
            slots,
            gate: Gate::new(files.sessions + files.logins),
            pending: Gate::new(settings.max_pending_logins as usize),
        }
    }

    /// Takes a slot for a session of a role that has logged in.
    pub(crate) fn admit(
        &self,
        user: &str,
        is_replication: bool,
    ) -> Result<ConnectionSlot, Box<ErrorFields>> {
        let catalog = self.engine.catalog().current();
        let is_member = |role| {
            catalog.roles_of(role, 0, Through::Inheritance).contains(&PG_USE_RESERVED_CONNECTIONS)
        };
        self.slots.take(match catalog.role_named(user).filter(|_| !is_replication) {
            Some(role) if role.is_superuser => SlotAccess::Superuser,
            Some(role) if is_member(role.oid) => SlotAccess::Reserved,
            _ => SlotAccess::Ordinary,
        })
    }

    /// Number of connected sessions.
    pub(crate) fn sessions(&self) -> usize {
        self.slots.taken()
    }

    pub(crate) fn set_stopping(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Relaxed)
    }

    /// Ends all sessions, and the statements that they run, with error 57P01.
    pub(crate) fn terminate_sessions(&self) {
        self.engine.jobs().stop();
        self.engine.sessions_and_shadows().iter().for_each(|session| session.cancel.terminate());
    }
}

/// Accepts connections until the server stops. Returns when all of them have ended. Each connection
/// is a task of its own, so a panic ends only one of them.
pub(crate) async fn serve(
    listeners: Listeners,
    server: Arc<PgServer>,
    mut stop: watch::Receiver<bool>,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = accept(&listeners) => match accepted {
                Ok((stream, peer)) => {
                    let entering = async { [server.pending.enter().await, server.gate.enter().await] };
                    let places = tokio::select! {
                        places = entering => places,
                        _ = stop.changed() => break,
                    };
                    let (server, stop) = (server.clone(), stop.clone());
                    connections.spawn(connection::run(stream, places, peer, server, stop));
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
    drop(listeners);
    while connections.join_next().await.is_some() {}
}

/// Answers clients until the future is dropped. A start may wait for a majority without end.
pub(crate) async fn refuse_while_starting(
    listeners: &Listeners,
    security: &Security,
) -> Infallible {
    tokio::time::sleep(START_PATIENCE).await;
    let refuse_next = async || match accept(listeners).await {
        Ok((stream, peer)) => {
            let refusal = connection::turn_away(Client::new(stream), peer, security);
            let _ = tokio::time::timeout(REFUSAL_TIMEOUT, refusal).await;
        }
        Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
    };

    let mut refusals: FuturesUnordered<_> = (0..REFUSALS_MAX).map(|_| refuse_next()).collect();
    loop {
        refusals.next().await;
        refusals.push(refuse_next());
    }
}

/// The next client of any listener.
async fn accept(Listeners { tcp, unix }: &Listeners) -> io::Result<(TcpStream, Peer)> {
    let local = poll_fn(|context| {
        unix.iter()
            .map(|socket| socket.poll_accept(context))
            .find(Poll::is_ready)
            .unwrap_or(Poll::Pending)
    });
    let (stream, peer) = tokio::select! {
        accepted = local => return accepted,
        accepted = tcp.accept() => accepted?,
    };

    // Otherwise small answers wait for the client's acknowledgement. If this fails, the connection is only slower.
    let _ = stream.set_nodelay(true);
    // An IPv4 client may appear as `::ffff:10.0.0.1`.
    Ok((stream, Peer::Host(peer.ip().to_canonical())))
}
