//! LISTEN, UNLISTEN and NOTIFY. All three count from COMMIT on.
//!
//! ```text
//! NOTIFY ──► Pending ──COMMIT──► queue of the cluster (catalog::notifications)
//!                                  │ every process with listeners reads it
//!                                  ▼
//!                        Listeners ──► Inbox of each session ──► its client, between transactions
//! ```
//!
//! The queue is an ordinary table: what was committed is not lost with the process that has committed
//! it. A process reads it when another one says that there is news, and every second in case
//! that message was lost.

use super::cancel::CancelToken;
use super::engine::Engine;
use super::errors;
use super::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::notifications::{self, Batch, Notification};
use catalog::{CatalogError, Oid};
use futures::task::AtomicWaker;
use grammar::ast::Statement;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use txn::{Isolation, Txn};
use types::{SqlError, SqlResult, sqlstate};

/// A channel's name has fewer bytes, as all names have.
const CHANNEL_BYTES: usize = 64;
/// A payload has fewer bytes.
const PAYLOAD_BYTES: usize = 8000;

/// What a transaction has said, until its COMMIT.
#[derive(Clone, Default)]
pub(crate) struct Pending {
    changes: Vec<Change>,
    /// Channel and payload, each pair once.
    sent: Vec<Arc<(String, String)>>,
    /// The same, to find duplicates.
    seen: BTreeSet<Arc<(String, String)>>,
    /// The session's channels before COMMIT has begun, which has changed them.
    before: Option<Vec<String>>,
}

/// A change of the channels that the session listens on.
#[derive(Clone)]
enum Change {
    Listen(String),
    Unlisten(String),
    UnlistenAll,
}

impl Pending {
    /// True when the transaction has said nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.sent.is_empty()
    }

    /// The place for [`Pending::truncate`].
    pub(crate) fn mark(&self) -> (usize, usize) {
        (self.changes.len(), self.sent.len())
    }

    /// Forgets what was said since the mark.
    pub(crate) fn truncate(&mut self, (changes, sent): (usize, usize)) {
        self.changes.truncate(changes);
        for undone in self.sent.drain(sent.min(self.sent.len())..) {
            self.seen.remove(&undone);
        }
    }

    /// The channels after COMMIT.
    fn apply(&self, channels: &mut Vec<String>) {
        for change in &self.changes {
            match change {
                Change::Listen(channel) if channels.contains(channel) => {}
                Change::Listen(channel) => channels.push(channel.clone()),
                Change::Unlisten(channel) => channels.retain(|other| other != channel),
                Change::UnlistenAll => channels.clear(),
            }
        }
    }
}

/// Carries out LISTEN, UNLISTEN or NOTIFY; the command tag. `None` for other statements.
pub(crate) fn run(shared: &SessionState, statement: &Statement) -> Option<SqlResult<String>> {
    let (change, tag) = match statement {
        Statement::Listen(channel) => {
            (Change::Listen(crate::common::names::fold(channel)), "LISTEN")
        }
        Statement::Unlisten(None) => (Change::UnlistenAll, "UNLISTEN"),
        Statement::Unlisten(Some(channel)) => {
            (Change::Unlisten(crate::common::names::fold(channel)), "UNLISTEN")
        }
        Statement::Notify { channel, payload } => {
            let payload = payload.as_deref().unwrap_or_default();
            let sent = send(shared, &crate::common::names::fold(channel), payload);
            return Some(sent.map(|()| "NOTIFY".to_owned()));
        }
        _ => return None,
    };

    // Nothing happens before COMMIT, and nothing at all after ROLLBACK.
    shared.pending.lock().changes.push(change);
    Some(Ok(tag.to_owned()))
}

/// Stops listening on all channels at once: DISCARD ALL, outside of transactions.
pub(crate) fn unlisten_all(shared: &SessionState) {
    set_channels(shared, Vec::new());
    shared.inbox.take();
}

/// Notifies, with the transaction.
pub(crate) fn send(shared: &SessionState, channel: &str, payload: &str) -> SqlResult<()> {
    let problem = match (channel.len(), payload.len()) {
        (0, _) => "channel name cannot be empty",
        (CHANNEL_BYTES.., _) => "channel name too long",
        (_, PAYLOAD_BYTES..) => "payload string too long",
        _ => {
            let mut pending = shared.pending.lock();
            let sent = Arc::new((channel.to_owned(), payload.to_owned()));

            // PostgreSQL delivers equal notifications of a transaction once.
            if pending.seen.insert(sent.clone()) {
                pending.sent.push(sent);
            }
            return Ok(());
        }
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, problem))
}

/// The last step before COMMIT: notifications join the queue, and the session is ready to receive what
/// others commit after it.
pub(crate) async fn before_commit(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
) -> SqlResult<()> {
    let pending = shared.pending.lock().clone();
    if !pending.changes.is_empty() {
        let before = shared.inbox.channels.lock().clone();
        let mut after = before.clone();
        pending.apply(&mut after);
        if !after.is_empty() {
            shared.engine.listeners().add(&shared.engine, shared).await?;
            // It may hear of commits right after its own. What it gives up it hears until then.
            after.retain(|channel| !before.contains(channel));
            shared.inbox.channels.lock().append(&mut after);
        }
        shared.pending.lock().before = Some(before);
    }

    // Those of a read-only transaction follow after it: see `send_alone`.
    if !pending.sent.is_empty() && !transaction.is_read_only {
        append(shared, &mut transaction.txn, &pending).await?;
    }
    Ok(())
}

/// The transaction is committed: its changes count, and what it has sent is delivered. This session
/// has its own notifications before its client hears of the commit.
pub(crate) async fn after_commit(shared: &Arc<SessionState>, is_read_only: bool) {
    let pending = std::mem::take(&mut *shared.pending.lock());

    // LISTEN and UNLISTEN count from the commit on.
    if let Some(mut channels) = pending.before.clone() {
        pending.apply(&mut channels);
        set_channels(shared, channels);
    }

    if pending.sent.is_empty() {
        return;
    }

    // A read-only transaction could not write to the queue itself.
    if is_read_only && let Err(error) = send_alone(shared, &pending).await {
        tracing::warn!(%error, "notifications of a read-only transaction were not sent");
    }

    // Sessions of other processes may listen, too.
    shared.engine.listeners().tell_others(&shared.engine);
    // After an error the node's background loop delivers them.
    let _ = shared.engine.deliver_notifications().await;
}

/// The transaction is undone, and what it has said with it.
pub(crate) fn after_rollback(shared: &SessionState) {
    let pending = std::mem::take(&mut *shared.pending.lock());
    if let Some(channels) = pending.before {
        set_channels(shared, channels);
    }
}

fn set_channels(shared: &SessionState, channels: Vec<String>) {
    if channels.is_empty() {
        shared.engine.listeners().remove(shared.session_id);
    }
    *shared.inbox.channels.lock() = channels;
}

/// A read-only transaction may notify, but has no writes that could carry it.
async fn send_alone(shared: &Arc<SessionState>, pending: &Pending) -> SqlResult<()> {
    let mut txn = shared.engine.client().begin(Isolation::ReadCommitted, false);
    append(shared, &mut txn, pending).await?;
    let committed = txn.commit().await;
    committed.map_err(|error| errors::from_kv(error, &shared.engine.catalog().current()))?;
    Ok(())
}

async fn append(shared: &Arc<SessionState>, txn: &mut Txn, pending: &Pending) -> SqlResult<()> {
    let note = |(channel, payload): &(String, String)| Notification {
        process: shared.process_id,
        channel: channel.clone(),
        payload: payload.clone(),
    };

    let now = shared.engine.clock().wall_millis();
    let batch = Batch {
        database: shared.database,
        sent: now,
        notifications: pending.sent.iter().map(Arc::as_ref).map(note).collect(),
    };
    let number = notifications::append(txn, &batch).await;
    let number =
        number.map_err(|error| errors::from_catalog(error, &shared.engine.catalog().current()))?;

    // The COMMIT does not wait until old notifications are deleted.
    let client = shared.engine.client().clone();
    shared.engine.clock().spawn(Box::pin(async move {
        if let Err(error) = notifications::trim(&client, number, now).await {
            tracing::debug!(%error, "old notifications were not deleted");
        }
    }));
    Ok(())
}

// Notifications on their way to one client.

/// What a session listens on, and what has come for it.
#[derive(Default)]
pub(crate) struct Inbox {
    /// Its channels, in the order in which it began to listen.
    channels: Mutex<Vec<String>>,
    arrived: Mutex<VecDeque<Notification>>,
    waker: AtomicWaker,
}

impl Inbox {
    /// The channels, for `pg_listening_channels`.
    pub(crate) fn channels(&self) -> Vec<String> {
        self.channels.lock().clone()
    }

    /// Takes notifications of the session's channels.
    fn put(&self, notifications: &[Notification]) {
        let channels = self.channels.lock();
        let wanted = notifications.iter().filter(|n| channels.contains(&n.channel));
        self.arrived.lock().extend(wanted.cloned());
        self.waker.wake();
    }

    /// All that has come, in order.
    pub(crate) fn take(&self) -> VecDeque<Notification> {
        std::mem::take(&mut *self.arrived.lock())
    }
}

/// Tells a connection that notifications wait for its client.
pub struct Arrived(pub(crate) Arc<Inbox>);

impl Arrived {
    /// Ends when there is a notification. Only the connection's task waits for it.
    pub async fn wait(&self) {
        poll_fn(|context| {
            self.0.waker.register(context.waker());
            if self.0.arrived.lock().is_empty() { Poll::Pending } else { Poll::Ready(()) }
        })
        .await
    }
}

// The sessions of a process that listen, and how far the process has read the queue for them.

/// One per process.
#[derive(Default)]
pub(crate) struct Listeners {
    sessions: Mutex<BTreeMap<u64, Listener>>,
    /// Number of the first batch that was not read yet. Locked while the queue is read.
    next: futures::lock::Mutex<u64>,
}

#[derive(Clone)]
struct Listener {
    database: Oid,
    inbox: Arc<Inbox>,
    cancel: Arc<CancelToken>,
}

impl Listeners {
    /// Adds a session: it gets what is committed from now on.
    async fn add(&self, engine: &Arc<Engine>, shared: &SessionState) -> SqlResult<()> {
        if self.sessions.lock().contains_key(&shared.session_id) {
            return Ok(());
        }

        // The queue is not read meanwhile, so the session misses nothing and gets nothing twice.
        let mut next = self.next.lock().await;

        // The first listener begins at the end of the queue. For a later one the queue is read up
        // to here, so that it gets nothing older.
        let is_first = self.sessions.lock().is_empty();
        let up_to_date = match is_first {
            true => notifications::next_number(engine.client()).await.map(|number| *next = number),
            false => self.read(engine, &mut next).await,
        };
        up_to_date.map_err(|error| errors::from_catalog(error, &engine.catalog().current()))?;

        let (database, inbox) = (shared.database, shared.inbox.clone());
        let listener = Listener { database, inbox, cancel: shared.cancel.clone() };
        self.sessions.lock().insert(shared.session_id, listener);
        Ok(())
    }

    /// A session listens no more.
    pub(crate) fn remove(&self, session: u64) {
        self.sessions.lock().remove(&session);
    }

    /// Tells the other processes that there is news, without waiting for them.
    fn tell_others(&self, engine: &Arc<Engine>) {
        let telling = engine.catalog().announce_notifications();
        engine.clock().spawn(telling);
    }

    /// Reads what is new in the queue and gives it to the sessions.
    async fn read(&self, engine: &Engine, next: &mut u64) -> Result<(), CatalogError> {
        for (number, batch) in notifications::read(engine.client(), *next).await? {
            let listeners: Vec<Listener> = self.sessions.lock().values().cloned().collect();
            if number != *next {
                // This process was cut off for so long that batches are deleted by now. A client that
                // has lost its connection knows that it may have missed something.
                tracing::warn!(
                    next,
                    number,
                    "notifications were missed: their listeners are ended"
                );
                listeners.iter().for_each(|listener| listener.cancel.terminate());
            }

            // NOTIFY reaches only sessions of the same database.
            let in_database = listeners.iter().filter(|l| l.database == batch.database);
            in_database.for_each(|listener| listener.inbox.put(&batch.notifications));
            *next = number + 1;
        }
        Ok(())
    }
}

impl Engine {
    /// Gives the sessions of this process the notifications that they do not have yet. The node calls
    /// it regularly, and when another process has told that there are some.
    pub async fn deliver_notifications(&self) -> Result<(), CatalogError> {
        let listeners = self.listeners();

        // Without listeners there is no reason to read the queue.
        if listeners.sessions.lock().is_empty() {
            return Ok(());
        }
        let mut next = listeners.next.lock().await;
        listeners.read(self, &mut next).await
    }
}
