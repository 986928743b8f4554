//! A session's own state and its life from startup to end.

use super::api::TxnStatus;
use super::cancel::CancelToken;
use super::engine::Engine;
use super::listed_session::SessionInfo;
pub(crate) use super::make_view::{make_view, statement_view};
use super::notify::Arrived;
use super::shared::Shared;
use super::transaction::State;
use super::view::SessionView;
use super::{RowSink, advisory};
use base::Clock;
use catalog::notifications::Notification;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use types::{Drafts, Settings, SqlError};

/// One client's session.
pub struct Session {
    pub(super) shared: Arc<Shared>,
    pub(super) info: Arc<SessionInfo>,
    pub(super) state: State,
    pub(super) view: Arc<SessionView>,
    pub(super) view_key: ViewKey,
}

/// What a view was made from: a new one is needed when it differs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct ViewKey {
    pub(super) catalog: u64,
    pub(super) changes: u64,
    pub(super) first: u64,
    pub(super) path: u64,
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

    /// The protocol failed between statements: an open block fails with it; outside of one, the
    /// portals go.
    pub async fn fail(&mut self) {
        if self.is_idle() {
            self.end_portals();
        }
        self.statement_failed().await;
    }

    /// The client is gone: rolls back and drops temporary tables.
    pub async fn close(mut self) {
        self.shared.cancel.begin_close();
        self.shared.portals.retain(|_| false);
        self.roll_back_open().await;
        if let Err(error) = advisory::unlock_all(&self.shared).await {
            // A session that wants them finds them abandoned once this one is gone.
            tracing::warn!(%error, "advisory locks could not be given back");
        }
        if let Err(error) = self.drop_temporary_schema().await {
            tracing::warn!(%error, "temporary tables could not be dropped");
        }
    }

    pub(crate) fn engine(&self) -> &Arc<Engine> {
        &self.shared.engine
    }

    pub(crate) fn clock(&self) -> &Arc<dyn Clock> {
        self.shared.engine.clock()
    }

    /// The session as functions and views see it.
    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// True when no transaction is open, not even a failed one.
    pub(super) fn is_idle(&self) -> bool {
        matches!(self.state, State::Idle)
    }

    /// The catalog as the next statement sees it: the newest committed one and, inside a
    /// transaction that has changed it, those changes.
    pub(crate) fn view(&mut self) -> Arc<SessionView> {
        let transaction = match &self.state {
            State::Implicit(t) | State::Block(t) => Some(&**t),
            _ => None,
        };
        let key = ViewKey {
            catalog: self.shared.engine.catalog().current_id(),
            changes: transaction.map_or(0, |t| t.changes_version),
            first: transaction.and_then(|t| t.first_catalog.as_ref()).map_or(0, |c| c.id()),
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
    pub(super) fn has_lease(&self) -> bool {
        self.shared.engine.catalog().has_lease()
    }

    pub(super) fn settings(&self) -> Settings {
        self.shared.settings()
    }

    /// The settings for rows that go to the client.
    pub(super) fn output_settings(&mut self) -> Settings {
        let settings = self.settings();

        // Names of objects are shown as the search path finds them.
        Settings { names: Some(types::Names(self.view())), ..settings }
    }

    /// Microseconds since 2000.
    pub(super) fn now_micros(&self) -> i64 {
        self.shared.now_micros()
    }

    /// Sends notices that have gathered, in the character set that the client may have asked for.
    pub(super) fn send_reports<S: RowSink>(&mut self, sink: &mut S) {
        let mut notices = std::mem::take(&mut *self.shared.notices.lock());

        // The output takes a copy of them all. A statement that is refused for them loses the later ones.
        if types::memory::need(2 * notices.iter().map(notice_bytes).sum::<usize>()).is_err() {
            let mut bytes = 0;
            notices.retain(|notice| {
                bytes += notice_bytes(notice);
                bytes < types::memory::SMALL_BYTES
            });
            let message = "further notices were dropped for lack of memory";
            notices.push(super::blocks::warning(types::sqlstate::OUT_OF_MEMORY, message));
        }

        let guc = self.shared.guc.lock();
        sink.set_charset(guc.derived().charset);
        for notice in notices.iter().filter(|n| guc.derived().wants(n.severity)) {
            sink.notice(notice);
        }
    }

    /// The same, and parameters that have changed: ReadyForQuery follows.
    pub(super) fn send_last_reports<S: RowSink>(&mut self, sink: &mut S) {
        self.send_reports(sink);
        for (name, value) in self.shared.guc.lock().take_reports() {
            // `pg_stat_activity` shows this name to other sessions.
            if name == "application_name" {
                self.info.activity.lock().application_name.clone_from(&value);
            }
            sink.parameter_status(name, &value);
        }
    }

    pub(super) fn notice(&self, notice: SqlError) {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Connections move between threads while a statement runs.
    #[expect(dead_code, reason = "it has only to compile")]
    fn futures_can_move(
        session: &'static mut Session,
        sink: &'static mut super::super::sink::NoSink,
    ) {
        fn check(_: impl Send) {}
        check(session.simple_query(&Default::default(), sink));
    }

    #[expect(dead_code, reason = "it has only to compile")]
    fn executes_can_move(
        session: &'static mut Session,
        sink: &'static mut super::super::sink::NoSink,
    ) {
        fn check(_: impl Send) {}
        check(session.execute("", 0, true, sink));
    }
}
