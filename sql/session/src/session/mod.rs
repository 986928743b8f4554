//! Sessions: what stands between a connection and the planner. One [`Engine`] a process, one
//! [`Session`] a connection, driven by the protocol's messages; what a statement produces goes to
//! the connection's [`RowSink`].
//!
//! # How a connection drives it
//!
//! ```text
//! startup      engine.connect(ConnectParams{user, database, options}).await -> Session | FATAL
//!              then session.parameters() are sent as ParameterStatus
//! Query        session.simple_query(text, &mut sink).await
//! a pipeline   session.look_ahead(messages).await   first, if its Sync has arrived
//! Parse        session.parse(name, text, param_type_oids).await
//! Bind         session.bind(portal, statement, BindParams{..}).await
//! Describe     session.describe_statement(name).await / session.describe_portal(name)
//! Execute      session.execute(portal, max_rows, sync_follows, &mut sink).await
//! Close        session.close_statement(name) / session.close_portal(name)
//! Sync         session.sync(&mut sink).await
//! FunctionCall session.call_function(oid, BindParams{..}, &mut sink).await
//! anything     on Err(error): send ErrorResponse; in the extended protocol skip to Sync
//! afterwards   ReadyForQuery(session.status())     after Query and Sync
//! Terminate    session.close().await               drops temporary tables, rolls back
//! cancel key   session.cancel_token() is an Arc; CancelToken::cancel() from any thread
//! ```
//!
//! ```rust,ignore
//! impl Engine {
//!     pub fn new(env: EngineEnv{ client: TxnClient, clock, node: NodeId, .. }) -> Arc<Engine>;
//!     pub async fn open(&self) -> SqlResult<()>;      // first start: bootstrap; loads the catalog
//!     pub async fn connect(self: &Arc<Self>, params: ConnectParams) -> SqlResult<Session>;
//! }
//! impl Session {
//!     pub async fn simple_query(&mut self, sql: &str, sink: &mut dyn RowSink) -> SqlResult<()>;
//!     pub async fn parse(&mut self, name: &str, sql: &str, params: &[Oid]) -> SqlResult<()>;
//!     pub async fn bind(&mut self, portal: &str, statement: &str, params: &BindParams)
//!         -> SqlResult<()>;
//!     pub async fn describe_statement(&mut self, name: &str) -> SqlResult<StatementDescription>;
//!     pub fn describe_portal(&mut self, name: &str) -> SqlResult<PortalDescription>;
//!     pub async fn execute(&mut self, portal: &str, max_rows: u64,
//!         sync_follows: bool, sink: &mut dyn RowSink) -> SqlResult<()>;
//!     pub fn close_statement(&mut self, name: &str);
//!     pub fn close_portal(&mut self, name: &str);
//!     pub async fn sync(&mut self, sink: &mut dyn RowSink) -> SqlResult<()>;
//!     pub fn status(&self) -> TxnStatus;
//!     pub fn parameters(&self) -> Vec<(String, String)>;
//!     pub fn cancel_token(&self) -> Arc<CancelToken>;
//!     pub async fn close(self);
//! }
//! ```
//!
//! * The futures of long and of rare ways are boxed: a future is moved whole with every message, so
//!   the one of the common way is kept small.
//! * Each call, and each poll of its future, runs inside `session.drafts().apply(…)`: the session sees types
//!   as its transaction has changed them.
//! * Every method takes `&mut self` and every future is `Send`; a dropped future leaves a session
//!   that may only be dropped.
//! * `sync_follows`: the connection has already read the Sync that comes next (the common
//!   Bind/Execute/Sync packet). The statement then commits as part of Execute, in one round;
//!   without it the implicit transaction stays open until `sync`.
//! * Notices reach the sink in the order in which they happen, before the CommandComplete they
//!   belong to; changed parameters before ReadyForQuery.
//! * A statement is run again inside the server (READ COMMITTED after a write conflict) only while
//!   [`RowSink::rewind`] can take back what it has produced.
//! * COPY FROM STDIN pulls its data with [`RowSink::copy_data`], also inside `simple_query`.
//!
//! # Inside
//!
//! This is the top tier: all methods of [`Session`] are here, and only `scheduler` names it too. `run`
//! executes one statement with retries, and `blocks` is the state machine of transaction blocks.

mod abandoned_schemas;
mod audited;
mod bind;
mod blocks;
mod client_log;
mod commands;
mod first_password;
pub(crate) mod function_call;
pub(crate) mod gateway;
mod job_session;
mod lock_log;
mod login;
mod measured;
mod named_statements;
mod open;
mod parameters;
mod parse;
mod parse_wait;
mod pipeline;
mod portals;
mod prepare;
mod read_at;
mod replication;
mod restore;
mod run;
pub(crate) mod shadow;
mod simple;

pub use client_log::Failed;

use crate::common::api::TxnStatus;
use crate::common::sink::{Format, RowSink};
use crate::locks::advisory;
use crate::logical;
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::routine::language::Cache as FunctionCache;
use crate::state::cancel::CancelToken;
use crate::state::engine::Engine;
use crate::state::listed_session::SessionInfo;
use crate::state::notify::Arrived;
use crate::state::session_state::SessionState;
use crate::transaction::{State, Transaction};
use base::{BoxFuture, Clock};
use catalog::notifications::Notification;
use executor::Frame;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use types::{Datum, Drafts, Settings, SqlError, SqlResult};

/// One client's session.
pub struct Session {
    shared: Arc<SessionState>,
    info: Arc<SessionInfo>,
    state: State,
    view: Arc<StatementContext>,
    view_key: ViewKey,
    /// Why the session could not follow `sharddb.read_at`.
    unreachable_past: Option<SqlError>,
    /// The rows that the last statement has returned or changed.
    rows: u64,
    gateway: gateway::Gateway,
    /// While it runs a transaction for another node.
    shadowing: Option<shadow::Shadowing>,
    /// The [`Engine::configuration_version`] of its parameters. `None` for a session that no client has opened.
    configuration: Option<std::sync::atomic::AtomicU64>,
    kept: Kept,
}

/// What a statement leaves for the next one.
#[derive(Default)]
struct Kept {
    job: Frame,
    commit: Frame,
    /// Room for parameters while they are decoded.
    params: Vec<Datum>,
    /// Those of the last Bind message.
    formats: Arc<[Format]>,
    /// A named portal may be bound that has not begun.
    has_fresh_portals: bool,
    /// The statement that runs is not the first of its query string.
    is_later_statement: bool,
    functions: FunctionCache,
    /// One that has ended, and still has its functions.
    transaction: Option<Box<Transaction>>,
}

/// What a view was made from: a new one is needed when it differs.
#[derive(Clone, Copy, PartialEq, Eq)]
struct ViewKey {
    catalog: u64,
    changes: u64,
    first: u64,
    snapshot: Option<base::Timestamp>,
    path: u64,
}

impl Session {
    /// The status byte of ReadyForQuery.
    pub fn status(&self) -> TxnStatus {
        match self.state {
            State::Idle | State::Implicit(_) => TxnStatus::Idle,
            State::Block(_) => TxnStatus::InTransaction,
            State::Failed(_) => TxnStatus::Failed,
        }
    }

    /// All reported parameters, for the start of the session.
    pub fn parameters(&self) -> Vec<(String, String)> {
        self.shared.guc.lock().reports()
    }

    /// What a cancel request interrupts this session with.
    pub fn cancel_token(&self) -> Arc<CancelToken> {
        self.shared.cancel.clone()
    }

    /// Types as the session's transaction has changed them. The caller applies them to all work of the session.
    pub fn drafts(&self) -> Drafts {
        self.shared.drafts.clone()
    }

    /// What tells the connection that [`Session::take_notifications`] has something.
    pub fn arrived(&self) -> Arrived {
        Arrived(self.shared.inbox.clone())
    }

    /// Notifications for the client. Inside of a transaction they wait for its end.
    pub fn take_notifications(&self) -> VecDeque<Notification> {
        match self.state {
            State::Idle => self.shared.inbox.take(),
            _ => VecDeque::new(),
        }
    }

    /// `idle_in_transaction_session_timeout`, or outside of a transaction `idle_session_timeout`: the
    /// connection ends the session when the client stays silent for longer.
    pub fn idle_timeout(&self) -> Option<Duration> {
        let guc = self.shared.guc.lock();
        match self.state {
            State::Block(_) | State::Failed(_) => guc.derived().idle_in_transaction_timeout,
            State::Idle => guc.derived().idle_session_timeout,
            // The statements of a pipeline may still follow one another.
            State::Implicit(_) => None,
        }
    }

    /// Between two messages: how long until the connection has to end the session for `transaction_timeout`.
    pub fn transaction_time_left(&self) -> Option<Duration> {
        if self.shared.cancel.has_transaction_timed_out() {
            return Some(Duration::ZERO);
        }

        match self.state {
            State::Idle => self.shared.cancel.set_transaction_deadline(None),
            // RESET ALL or the return to a savepoint may have changed the setting.
            State::Implicit(_) | State::Block(_) => {
                self.shared.time_transaction(&self.shared.guc.lock())
            }
            State::Failed(_) => {}
        }
        self.shared.cancel.transaction_deadline().map(|deadline| deadline.since(self.clock().now()))
    }

    /// The protocol failed between statements: an open block fails with it; outside of one, the
    /// portals go.
    pub async fn fail(&mut self) {
        if self.is_idle() {
            self.end_portals();
        }
        self.statement_failed().await;
    }

    /// The client is gone: rolls back and drops temporary tables.
    #[inline(never)]
    pub fn close(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.log_disconnection();
            self.shared.cancel.begin_close();
            self.shared.portals.retain(|_| false);
            self.roll_back_open().await;
            self.move_to(None);

            // The clean-up has no time limit.
            self.shared.guc.lock().store_initial("transaction_timeout".to_owned(), "0".to_owned());
            if let Err(error) = advisory::unlock_all(&self.shared).await {
                // A session that wants them finds them abandoned once this one is gone.
                tracing::warn!(%error, "advisory locks could not be given back");
            }
            if self.shared.has_slots.load(Ordering::Relaxed)
                && let Err(error) = logical::drop_temporary_slots(&self.shared).await
            {
                tracing::warn!(%error, "temporary replication slots stay for now");
            }
            if let Err(error) = self.drop_temporary_schema().await {
                tracing::warn!(%error, "temporary tables could not be dropped");
            }
        })
    }

    fn engine(&self) -> &Arc<Engine> {
        &self.shared.engine
    }

    fn clock(&self) -> &Arc<dyn Clock> {
        self.shared.engine.clock()
    }

    /// The version of PostgreSQL that it answers as.
    pub fn postgres_version(&self) -> types::PostgresVersion {
        self.shared.postgres_version()
    }

    /// `pg_backend_pid()`.
    pub fn process_id(&self) -> i32 {
        self.info.process_id
    }

    /// The session as functions and views see it.
    fn shared(&self) -> &Arc<SessionState> {
        &self.shared
    }

    /// True when no transaction is open, not even a failed one.
    fn is_idle(&self) -> bool {
        matches!(self.state, State::Idle)
    }

    /// The catalog as the next statement sees it: the newest committed one and, inside a
    /// transaction that has changed it, those changes.
    fn view(&mut self) -> Arc<StatementContext> {
        let transaction = match &self.state {
            State::Implicit(t) | State::Block(t) => Some(&**t),
            _ => None,
        };
        let key = ViewKey {
            catalog: match self.shared.past() {
                Some(past) => past.catalog.id(),
                None => self.shared.engine.catalog().current_id(),
            },
            changes: transaction.map_or(0, |t| t.changes_version),
            first: transaction.and_then(|t| t.first_catalog.as_ref()).map_or(0, |c| c.id()),
            snapshot: transaction.and_then(|t| t.old_snapshot(&self.shared)),
            path: self.shared.guc.lock().path_version(),
        };

        // Most statements see the same catalog as the one before.
        if key != self.view_key {
            self.view = Arc::new(statement_view(&self.shared, transaction));
            self.view_key = key;
        }
        self.view.clone()
    }

    /// False when this node may not know the newest catalog.
    fn has_lease(&self) -> bool {
        self.shared.engine.catalog().has_lease()
    }

    fn settings(&self) -> Settings {
        self.shared.settings()
    }

    /// The settings for rows that go to the client.
    fn output_settings(&mut self) -> Settings {
        let settings = self.settings();

        // Names of objects are shown as the search path finds them.
        Settings { names: Some(types::Names(self.view())), ..settings }
    }

    /// Microseconds since 2000.
    fn now_micros(&self) -> i64 {
        self.shared.now_micros()
    }

    /// Sends notices that have gathered, in the character set that the client may have asked for.
    fn send_reports(&mut self, sink: &mut dyn RowSink) {
        sink.set_charset(self.shared.guc.lock().derived().charset);
        let sent = self.shared.notices_sent.swap(0, Ordering::Relaxed);
        if !self.shared.notices.lock().is_empty() {
            self.send_notices(sent, sink);
        }
    }

    /// Those after the first ones, which were sent ahead.
    #[cold]
    fn send_notices(&mut self, sent: usize, sink: &mut dyn RowSink) {
        let mut notices = std::mem::take(&mut *self.shared.notices.lock());
        notices.drain(..sent.min(notices.len()));

        // The output takes a copy of them all. A statement that is refused for them loses the later ones.
        if types::memory::need(2 * notices.iter().map(notice_bytes).sum::<usize>()).is_err() {
            let mut bytes = 0;
            notices.retain(|notice| {
                bytes += notice_bytes(notice);
                bytes < types::memory::SMALL_BYTES
            });
            let message = "further notices were dropped for lack of memory";
            notices.push(crate::transaction::misplaced::warning(
                types::sqlstate::OUT_OF_MEMORY,
                message,
            ));
        }

        let guc = self.shared.guc.lock();
        for notice in notices.iter().filter(|n| guc.derived().wants(n.severity)) {
            sink.notice(notice);
        }
    }

    /// The same, and parameters that have changed: ReadyForQuery follows.
    fn send_last_reports(&mut self, sink: &mut dyn RowSink) {
        self.send_reports(sink);
        for (name, value) in self.shared.guc.lock().take_reports() {
            // `pg_stat_activity` shows this name to other sessions.
            if name == "application_name" {
                self.info.activity.lock().application_name.clone_from(&value);
            }
            sink.parameter_status(name, &value);
        }
    }

    fn notice(&self, notice: SqlError) {
        self.shared.notice(notice);
    }
}

/// About the length of a notice as a message.
fn notice_bytes(notice: &SqlError) -> usize {
    let further = [&notice.detail, &notice.hint, &notice.context].into_iter().flatten();
    100 + notice.message.len() + further.map(String::len).sum::<usize>()
}

impl Drop for Session {
    fn drop(&mut self) {
        self.shared.engine.unregister(self.info.id);
    }
}

impl Session {
    /// Drops the session's temporary tables.
    async fn drop_temporary_schema(&mut self) -> SqlResult<()> {
        let name = self.shared().temp_schema_name();
        self.drop_schema_named(&name).await
    }

    async fn drop_schema_named(&mut self, name: &str) -> SqlResult<()> {
        let Some(schema) = self.view().schema_named(name).cloned() else { return Ok(()) };
        let shared = self.shared().clone();
        let mut transaction = self.new_transaction();
        let dropped = shared.engine.ddl.drop_schema(&shared, &mut transaction, schema.oid).await;

        // The client has not asked for this DROP.
        shared.notices.lock().clear();
        match dropped {
            Ok(()) => self.commit_transaction(transaction).await,
            Err(error) => {
                self.roll_back(transaction).await;
                Err(error)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Connections move between threads while a statement runs.
    #[expect(dead_code, reason = "it has only to compile")]
    fn futures_can_move(
        session: &'static mut Session,
        sink: &'static mut crate::common::sink::NoSink,
    ) {
        fn check(_: impl Send) {}
        check(session.simple_query(&Default::default(), sink));
    }

    #[expect(dead_code, reason = "it has only to compile")]
    fn executes_can_move(
        session: &'static mut Session,
        sink: &'static mut crate::common::sink::NoSink,
    ) {
        fn check(_: impl Send) {}
        check(session.execute("", 0, true, sink));
    }
}
