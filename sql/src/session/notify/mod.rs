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
//! it. A process reads it when another one says that there is news, and every [`LOOK_EVERY`] in case
//! that message was lost.
//!
//! [`LOOK_EVERY`]: listeners::LOOK_EVERY

mod inbox;
mod listeners;

pub use inbox::Arrived;
pub(crate) use inbox::Inbox;
pub(crate) use listeners::Listeners;

use super::errors;
use super::shared::Shared;
use super::transaction::Transaction;
use catalog::notifications::{self, Batch, Notification};
use sqlparser::ast::Statement;
use std::sync::Arc;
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
    sent: Vec<(String, String)>,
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
pub(crate) fn run(shared: &Shared, statement: &Statement) -> Option<SqlResult<String>> {
    let (change, tag) = match statement {
        Statement::LISTEN { channel } => (Change::Listen(super::names::fold(channel)), "LISTEN"),
        // `UNLISTEN "*"` is about a channel with this name.
        Statement::UNLISTEN { channel }
            if channel.value == "*" && channel.quote_style.is_none() =>
        {
            (Change::UnlistenAll, "UNLISTEN")
        }
        Statement::UNLISTEN { channel } => {
            (Change::Unlisten(super::names::fold(channel)), "UNLISTEN")
        }
        Statement::NOTIFY { channel, payload } => {
            let payload = payload.as_deref().unwrap_or_default();
            let sent = send(shared, &super::names::fold(channel), payload);
            return Some(sent.map(|()| "NOTIFY".to_owned()));
        }
        _ => return None,
    };

    // Nothing happens before COMMIT, and nothing at all after ROLLBACK.
    shared.pending.lock().changes.push(change);
    Some(Ok(tag.to_owned()))
}

/// Stops listening on all channels at once: DISCARD ALL, outside of transactions.
pub(crate) fn unlisten_all(shared: &Shared) {
    set_channels(shared, Vec::new());
    shared.inbox.take();
}

/// Notifies, with the transaction.
pub(crate) fn send(shared: &Shared, channel: &str, payload: &str) -> SqlResult<()> {
    let problem = match (channel.len(), payload.len()) {
        (0, _) => "channel name cannot be empty",
        (CHANNEL_BYTES.., _) => "channel name too long",
        (_, PAYLOAD_BYTES..) => "payload string too long",
        _ => {
            let mut pending = shared.pending.lock();
            let sent = (channel.to_owned(), payload.to_owned());

            // PostgreSQL delivers equal notifications of a transaction once.
            if !pending.sent.contains(&sent) {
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
    shared: &Arc<Shared>,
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
pub(crate) async fn after_commit(shared: &Arc<Shared>, is_read_only: bool) {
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
    shared.engine.deliver_notifications().await;
}

/// The transaction is undone, and what it has said with it.
pub(crate) fn after_rollback(shared: &Shared) {
    let pending = std::mem::take(&mut *shared.pending.lock());
    if let Some(channels) = pending.before {
        set_channels(shared, channels);
    }
}

fn set_channels(shared: &Shared, channels: Vec<String>) {
    if channels.is_empty() {
        shared.engine.listeners().remove(shared.session_id);
    }
    *shared.inbox.channels.lock() = channels;
}

/// A read-only transaction may notify, but has no writes that could carry it.
async fn send_alone(shared: &Arc<Shared>, pending: &Pending) -> SqlResult<()> {
    let mut txn = shared.engine.client().begin(Isolation::ReadCommitted, false);
    append(shared, &mut txn, pending).await?;
    let committed = txn.commit().await;
    committed.map_err(|error| errors::from_kv(error, &shared.engine.catalog().current()))?;
    Ok(())
}

async fn append(shared: &Arc<Shared>, txn: &mut Txn, pending: &Pending) -> SqlResult<()> {
    let note = |(channel, payload): &(String, String)| Notification {
        process: shared.process_id,
        channel: channel.clone(),
        payload: payload.clone(),
    };

    let now = shared.engine.clock().wall_millis();
    let batch = Batch {
        database: shared.database,
        sent: now,
        notifications: pending.sent.iter().map(note).collect(),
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
