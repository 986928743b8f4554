//! The sessions of a process that listen, and how far the process has read the queue for them.

use super::super::cancel::CancelToken;
use super::super::engine::Engine;
use super::super::errors;
use super::super::shared::Shared;
use super::Inbox;
use catalog::{CatalogError, Oid, notifications};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use types::SqlResult;

/// How often a process with listeners looks into the queue without being told.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(1);

/// One per process.
#[derive(Default)]
pub(crate) struct Listeners {
    sessions: Mutex<BTreeMap<u64, Listener>>,
    /// [`look_regularly`] runs. Changed while `sessions` is locked.
    is_looking: AtomicBool,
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
    pub(super) async fn add(&self, engine: &Arc<Engine>, shared: &Shared) -> SqlResult<()> {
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
        let mut sessions = self.sessions.lock();
        sessions.insert(shared.session_id, listener);

        // One task looks into the queue for all sessions.
        if !self.is_looking.swap(true, Ordering::AcqRel) {
            engine.clock().spawn(Box::pin(look_regularly(engine.clone())));
        }
        Ok(())
    }

    /// A session listens no more.
    pub(crate) fn remove(&self, session: u64) {
        self.sessions.lock().remove(&session);
    }

    /// True when no session listens: the next one that does begins to look again.
    fn stop_looking(&self) -> bool {
        let sessions = self.sessions.lock();
        if sessions.is_empty() {
            self.is_looking.store(false, Ordering::Release);
        }
        sessions.is_empty()
    }

    /// Tells the other processes that there is news, without waiting for them.
    pub(super) fn tell_others(&self, engine: &Arc<Engine>) {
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
    /// Gives the sessions of this process the notifications that they do not have yet. The server calls
    /// it when another process has told that there are some.
    pub async fn deliver_notifications(&self) {
        let listeners = self.listeners();

        // Without listeners there is no reason to read the queue.
        if listeners.sessions.lock().is_empty() {
            return;
        }
        let mut next = listeners.next.lock().await;
        if let Err(error) = listeners.read(self, &mut next).await {
            tracing::debug!(%error, "notifications could not be read; they will be with the next look");
        }
    }
}

/// Looks into the queue until no session listens any more.
async fn look_regularly(engine: Arc<Engine>) {
    while !engine.listeners().stop_looking() {
        engine.clock().sleep(LOOK_EVERY).await;
        engine.deliver_notifications().await;
    }
}
