//! A session on another server: its queries, their results, and what an interruption leaves behind.

use futures::FutureExt;
use replication::remote::{Link, Reply, Row};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

pub(crate) type Shared = Arc<futures::lock::Mutex<Connection>>;

/// Counts a connection against a limit, until it is dropped.
pub(super) struct Counted(Arc<AtomicUsize>);

impl Counted {
    pub(super) fn within(count: &Arc<AtomicUsize>, limit: usize, of: &str) -> SqlResult<Counted> {
        let (before, counted) = (count.fetch_add(1, Ordering::Relaxed), Counted(count.clone()));
        if before < limit {
            return Ok(counted);
        }
        let error =
            SqlError::new(sqlstate::TOO_MANY_CONNECTIONS, "too many connections to other servers");
        Err(error
            .with_detail(format!("A {of} may have {limit}."))
            .with_hint("Close some with dblink_disconnect or postgres_fdw_disconnect_all."))
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// What one statement has given.
#[derive(Default)]
pub(crate) struct Outcome {
    /// `None` for a command.
    pub(crate) columns: Option<usize>,
    /// Those of the columns, by the other server's OIDs.
    pub(super) types: Vec<SqlType>,
    pub(crate) rows: Vec<Row>,
    pub(crate) tag: String,
}

/// A NOTIFY: channel, process and payload.
pub(crate) type Notification = (String, i32, String);

pub(crate) struct Connection {
    link: Box<dyn Link>,
    /// Replies that have come before anybody wanted them.
    ahead: VecDeque<Reply>,
    /// The end of the last query is still to be read.
    is_pending: bool,
    /// Nobody wants its results.
    is_abandoned: bool,
    /// That query ends the transaction.
    is_ending: bool,
    is_broken: bool,
    /// As in [`Reply::Ready`].
    status: u8,
    pub(crate) notifications: Vec<Notification>,
    /// The message of the last query's error.
    pub(crate) failure: Option<String>,
    /// The open cursors of `dblink_open`, if that has begun the transaction.
    pub(crate) cursors: Option<usize>,
    _counted: [Counted; 2],
}

/// Cancels the remote query if the local statement ends while it waits: by a timeout, a cancel request or lack of memory.
struct Waiting<'a>(Option<&'a mut Connection>);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(connection) = self.0.take() {
            connection.cancel();
            connection.is_abandoned = true;
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if !self.is_abandoned {
            self.cancel();
        }
    }
}

impl Connection {
    pub(super) fn new(link: Box<dyn Link>, counted: [Counted; 2]) -> Connection {
        Connection {
            link,
            ahead: VecDeque::new(),
            is_pending: false,
            is_abandoned: false,
            is_ending: false,
            is_broken: false,
            status: b'I',
            notifications: Vec::new(),
            failure: None,
            cursors: None,
            _counted: counted,
        }
    }

    pub(super) fn has_used_password(&self) -> bool {
        self.link.has_used_password()
    }

    /// True if the other server stores strings as this one does.
    pub(super) fn has_utf8(&self) -> bool {
        self.link.parameter("server_encoding") == Some("UTF8")
    }

    /// True if it holds nothing on the other server, or will not once its last command has run.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_broken && if self.is_pending { self.is_ending } else { self.status == b'I' }
    }

    /// True while somebody is still to ask for results.
    pub(crate) fn has_results(&self) -> bool {
        self.is_pending && !self.is_abandoned
    }

    pub(crate) fn cancel(&mut self) {
        if self.is_pending && !self.is_broken {
            self.link.cancel();
        }
    }

    /// Reads to the end of the last query. Answers the status of the transaction.
    pub(crate) async fn settle(&mut self) -> SqlResult<u8> {
        while self.is_pending {
            if let Err(error) = self.next_outcome().await
                && (self.is_broken || !error.is_raised)
            {
                return Err(error);
            }
        }
        Ok(self.status)
    }

    /// Begins a query. The last one has to be [settled](Connection::settle).
    pub(crate) fn send(&mut self, sql: &str) -> SqlResult<bool> {
        if self.is_broken {
            return Err(SqlError::new(sqlstate::CONNECTION_FAILURE, "no connection to the server"));
        }
        let is_sent = self.link.send(sql).map_err(|error| self.broken_by(error))?;
        (self.is_pending, self.is_abandoned, self.failure) = (true, false, None);
        self.is_ending = false;
        Ok(is_sent)
    }

    /// Sends the end of a transaction without waiting. False if the connection has to be closed instead.
    pub(super) fn send_last(&mut self, sql: &str) -> bool {
        let is_sent = !self.is_pending && self.send(sql).unwrap_or(false);
        self.is_abandoned |= is_sent;
        self.is_ending = is_sent;
        is_sent
    }

    /// Runs statements. Answers the outcome of the last one that `is_wanted`.
    pub(crate) async fn run(
        &mut self,
        sql: &str,
        is_wanted: fn(&Outcome) -> bool,
    ) -> SqlResult<Outcome> {
        self.settle().await?;
        self.send(sql)?;

        let mut last = Outcome::default();
        loop {
            match self.next_outcome().await {
                Ok(Some(outcome)) if is_wanted(&outcome) => last = outcome,
                Ok(Some(_)) => {}
                Ok(None) => return Ok(last),
                Err(error) => {
                    if !self.is_abandoned {
                        _ = self.settle().await;
                    }
                    return Err(error);
                }
            }
        }
    }

    /// What the next statement of the query has given; `None` behind the last. Errors of the other side are `is_raised`,
    /// so that nothing takes them for conflicts of the local transaction.
    pub(crate) async fn next_outcome(&mut self) -> SqlResult<Option<Outcome>> {
        let mut waiting = Waiting(Some(self));
        let Some(connection) = &mut waiting.0 else { return Ok(None) };
        let mut outcome = Outcome::default();

        let result = loop {
            if !connection.is_pending {
                break Ok(None);
            }
            types::memory::check()?;
            match connection.reply().await? {
                Reply::Columns(types) => {
                    (outcome.columns, outcome.types) = (Some(types.len()), types)
                }
                Reply::Row(_) if connection.is_abandoned => {}
                Reply::Row(row) => outcome.rows.push(row),
                Reply::Complete(tag) => break Ok(Some(Outcome { tag, ..outcome })),
                Reply::Failure(mut error) => {
                    connection.failure = Some(format!("ERROR:  {}", error.message));
                    error.is_raised = true;
                    break Err(error);
                }
                Reply::Notification { channel, process, payload } => {
                    connection.notifications.push((channel, process, payload))
                }
                Reply::Ready(status) => {
                    (connection.status, connection.is_pending) = (status, false)
                }
            }
        };
        waiting.0 = None;
        result
    }

    async fn reply(&mut self) -> SqlResult<Reply> {
        match self.ahead.pop_front() {
            Some(reply) => Ok(reply),
            None => self.link.next().await.map_err(|error| self.broken_by(error)),
        }
    }

    fn broken_by(&mut self, mut error: SqlError) -> SqlError {
        (self.is_broken, self.is_pending, error.is_raised) = (true, false, true);
        self.failure = Some(error.message.clone());
        error
    }

    /// Takes what has arrived. True if [`Connection::next_outcome`] would have to wait.
    pub(crate) fn is_busy(&mut self) -> SqlResult<bool> {
        let is_end = |reply: &Reply| {
            matches!(reply, Reply::Complete(_) | Reply::Failure(_) | Reply::Ready(_))
        };
        let mut has_end = self.ahead.iter().any(is_end);

        while !self.is_broken && !has_end {
            types::memory::check()?;
            match self.link.next().now_or_never() {
                None => break,
                Some(Ok(Reply::Notification { channel, process, payload })) => {
                    self.notifications.push((channel, process, payload))
                }
                Some(Ok(reply)) => {
                    has_end = is_end(&reply);
                    self.ahead.push_back(reply);
                }
                // The one who asks for the result gets the error.
                Some(Err(_)) if self.is_pending => has_end = true,
                Some(Err(error)) => _ = self.broken_by(error),
            }
        }
        Ok(self.is_pending && !has_end)
    }

    /// The settings by which its values are read.
    pub(crate) fn styled(&self, mut settings: Settings) -> Settings {
        if let Some(style) = self.link.parameter("DateStyle") {
            settings.date_order = match style.rsplit(' ').next() {
                Some("DMY") => types::DateOrder::Dmy,
                Some("YMD") => types::DateOrder::Ymd,
                _ => types::DateOrder::Mdy,
            };
        }
        settings.interval_style = match self.link.parameter("IntervalStyle") {
            Some("sql_standard") => types::IntervalStyle::SqlStandard,
            _ => types::IntervalStyle::Postgres,
        };
        settings
    }
}

/// The text of a remote value.
pub(super) fn text_of(bytes: &[u8]) -> SqlResult<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        let message = "invalid byte sequence for encoding \"UTF8\" from the other server";
        SqlError::new(sqlstate::CHARACTER_NOT_IN_REPERTOIRE, message)
    })
}

/// A remote value in a local type.
pub(crate) fn value_of(bytes: Option<&[u8]>, ty: SqlType, settings: &Settings) -> SqlResult<Datum> {
    match bytes {
        Some(bytes) => types::text::parse(ty, text_of(bytes)?, settings),
        // A domain may refuse NULL.
        None => types::null_of(ty, settings),
    }
}
