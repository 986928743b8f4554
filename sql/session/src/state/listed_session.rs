//! What others can see of a session: `pg_stat_activity` and cancel requests find it here.

use super::engine::Engine;
use super::listed_cursors::ListedCursors;
use crate::common::api::{ConnectParams, TlsInfo};
use crate::delegation::message::Principal;
use crate::monitor::counters::Counters;
use crate::monitor::gathered::Gathered;
use crate::monitor::sessions::Progress;
use crate::transaction::info::TransactionInfo;
use crate::transaction::shared_snapshot::Exports;
use base::layout::FIRST_USER_OID;
use base::{NodeId, Timestamp};
use bytestring::ByteString;
use catalog::{CatalogSnapshot, Oid};
use parking_lot::Mutex;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// Bytes of a statement that others see: `track_activity_query_size`.
const QUERY_BYTES: usize = 1024;

/// The process ids of one node.
const PROCESS_IDS: i32 = 100_000;

/// A process id begins with the number of its node.
fn first_process_id(node: NodeId) -> i32 {
    (node.0 % (i32::MAX / PROCESS_IDS) as u64) as i32 * PROCESS_IDS
}

/// True if a node gives out this process id.
pub fn has_process_id(node: NodeId, process_id: i32) -> bool {
    process_id / PROCESS_IDS * PROCESS_IDS == first_process_id(node)
}

/// What others may know of a session: `pg_stat_activity`.
pub struct SessionInfo {
    /// Unique within the process.
    pub id: u64,
    /// Unique within the cluster.
    pub process_id: i32,
    pub(crate) secret: Option<i32>,
    pub(crate) is_untracked: bool,
    /// It works for a session of another node, whose process id it has, and is listed only meanwhile.
    pub(crate) is_shadow: bool,
    pub(crate) counters: Mutex<Counters>,
    pub(crate) exports: Mutex<Exports>,
    pub(crate) cursors: Arc<ListedCursors>,
    /// That of its running or last statement; 0 until that is known.
    pub(crate) query_id: AtomicI64,
    /// The role that has logged in. It may get another name meanwhile.
    pub role: Oid,
    pub database: Oid,
    pub started_millis: u64,
    /// The ends of its connection: the client's, and the server's.
    pub connection: Option<[SocketAddr; 2]>,
    pub tls: Option<Arc<TlsInfo>>,
    pub cancel: Arc<super::cancel::CancelToken>,
    pub activity: Mutex<Activity>,
    pub transaction: Arc<TransactionInfo>,
}

impl SessionInfo {
    pub(crate) fn of_shadow(engine: &Engine, principal: Principal) -> SessionInfo {
        SessionInfo {
            id: engine.next_session.fetch_add(1, Ordering::Relaxed),
            // Views show a shadow as the session for which it works.
            process_id: principal.process_id,
            secret: None,
            is_untracked: false,
            is_shadow: true,
            counters: Mutex::default(),
            exports: Mutex::default(),
            cursors: Arc::default(),
            query_id: AtomicI64::new(0),
            role: principal.login,
            database: principal.database,
            started_millis: engine.clock.wall_millis(),
            connection: principal.connection,
            tls: None,
            cancel: Arc::new(super::cancel::CancelToken::sticky()),
            activity: Mutex::default(),
            transaction: Arc::default(),
        }
    }
}

/// What a session is doing.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    pub application_name: String,
    /// `active`, `idle`, `idle in transaction`, …
    pub state: &'static str,
    /// The text that the client has sent; of one that has ended only its begin.
    pub query: ByteString,
    pub query_start_millis: u64,
    pub state_change_millis: u64,
    pub progress: Option<Progress>,
    /// By COPY with ON_ERROR.
    pub skipped_rows: u64,
    /// The snapshot that its transaction has kept since the last statement.
    pub(crate) snapshot: Option<Timestamp>,
    /// The next statement reads at that snapshot too.
    pub(crate) keeps_snapshot: bool,
    pub(crate) gathered: Gathered,
}

impl Activity {
    /// As much of its text as other sessions see.
    pub fn shown_query(&self) -> &str {
        &self.query[..self.query.floor_char_boundary(QUERY_BYTES)]
    }

    /// The session waits for its client. Long texts go, the begin of them stays.
    pub(crate) fn end(&mut self, state: &'static str, now_millis: u64) {
        (self.state, self.state_change_millis, self.progress) = (state, now_millis, None);
        (self.skipped_rows, self.gathered) = (0, Gathered::default());
        if self.query.len() > QUERY_BYTES {
            self.query = self.shown_query().into();
        }
    }
}

impl Engine {
    /// The sessions of this process, in the order in which they began.
    pub fn sessions(&self) -> Vec<Arc<SessionInfo>> {
        self.sessions.lock().values().filter(|session| !session.is_shadow).cloned().collect()
    }

    /// The same with the shadows that are running: all that may hold locks.
    pub fn sessions_and_shadows(&self) -> Vec<Arc<SessionInfo>> {
        self.sessions.lock().values().cloned().collect()
    }

    /// The number of sessions of this process in a database; `end` tells them to end.
    pub fn sessions_in(&self, database: Oid, end: bool) -> usize {
        let mut sessions = self.sessions();
        sessions.retain(|session| session.database == database);
        if end {
            sessions.iter().for_each(|session| session.cancel.terminate());
        }
        sessions.len()
    }

    /// A standby replays DROP DATABASE whoever is connected. Those who set it up may stay in the first database.
    pub fn end_sessions_without_database(&self) {
        // The catalog is not older than any of their logins.
        let (sessions, catalog) = (self.sessions(), self.catalog().current());
        let is_gone = |oid: Oid| oid >= FIRST_USER_OID && catalog.database(oid).is_none();
        for session in sessions.iter().filter(|session| is_gone(session.database)) {
            session.cancel.terminate();
        }
    }

    pub(crate) fn register(
        &self,
        params: &ConnectParams,
        role: Oid,
        database: Oid,
        cancel: Arc<super::cancel::CancelToken>,
    ) -> Arc<SessionInfo> {
        // A crash leaves temporary schemas behind, and the id in their names would make them this session's.
        let catalog = self.catalog().current();
        let has_schema = |process_id: i32| {
            let name = CatalogSnapshot::temporary_schema_name(self.node().0, process_id.into());
            catalog.schema_named(database, &name).is_some()
        };

        let mut sessions = self.sessions.lock();
        let (id, process_id) = loop {
            let id = self.next_session.fetch_add(1, Ordering::Relaxed);
            let process_id = first_process_id(self.node()) + (id % PROCESS_IDS as u64) as i32;
            let is_free = id < PROCESS_IDS as u64
                || sessions.values().all(|other| other.process_id != process_id);
            if is_free && !has_schema(process_id) {
                break (id, process_id);
            }
        };

        let info = Arc::new(SessionInfo {
            id,
            process_id,
            secret: params.secret,
            is_untracked: params.is_untracked,
            is_shadow: false,
            counters: Mutex::default(),
            exports: Mutex::default(),
            cursors: Arc::default(),
            query_id: AtomicI64::new(0),
            role,
            database,
            started_millis: self.clock.wall_millis(),
            connection: params.connection,
            tls: params.tls.clone(),
            cancel,
            activity: Mutex::new(Activity { state: "idle", ..Activity::default() }),
            transaction: Arc::default(),
        });

        // Cancel requests and `pg_stat_activity` find the session by this entry.
        sessions.insert(info.id, info.clone());
        info
    }

    pub(crate) fn unregister(&self, id: u64) {
        let mut ended = self.ended_counters.lock();
        let session = self.sessions.lock().remove(&id);
        if let Some(session) = session {
            ended.absorb(std::mem::take(&mut session.counters.lock()), self);
        }
        drop(ended);
        self.listeners.remove(id);
    }
}
