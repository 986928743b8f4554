//! What happens to an open transaction when one of its statements fails.

use super::session::Session;
use super::transaction::{State, Transaction};
use futures::channel::oneshot;
use futures::future::{Either, select};
use std::time::Duration;

/// How long the answer to a cancelled statement waits for the return to the last savepoint. Nearly
/// all returns are done by then.
const UNDO_WAIT: Duration = Duration::from_millis(30);

/// What is left of a block in which a statement has failed.
pub(crate) enum Failed {
    /// The block had no savepoint, so its transaction is rolled back already.
    RolledBack,
    /// The transaction stands at its last savepoint.
    AtSavepoint(Box<Transaction>),
    /// Another task returns the transaction to its last savepoint, and then sends it here.
    Undoing(oneshot::Receiver<Box<Transaction>>),
}

impl Failed {
    /// The transaction at its last savepoint, if it has one.
    pub(super) async fn into_transaction(self) -> Option<Box<Transaction>> {
        match self {
            Failed::RolledBack => None,
            Failed::AtSavepoint(open) => Some(open),
            Failed::Undoing(undone) => undone.await.ok(),
        }
    }
}

impl Session {
    /// A statement has failed: its transaction fails with it.
    pub(super) async fn statement_failed(&mut self) {
        match std::mem::take(&mut self.state) {
            State::Idle => self.shared.guc.lock().rollback(),
            State::Implicit(open) => {
                self.end_portals();
                Box::pin(self.roll_back(open)).await;
            }
            // Without savepoints the block cannot go on, so all of it is undone now.
            State::Block(open) if open.savepoints.is_empty() => {
                self.end_portals();
                Box::pin(self.roll_back(open)).await;
                self.state = State::Failed(Failed::RolledBack);
            }
            State::Block(open) => {
                let failed = match self.shared.interrupted() {
                    Some(_) => self.undo_apart(open).await,
                    None => Failed::AtSavepoint(Box::pin(undo(open)).await),
                };
                self.state = State::Failed(failed);
            }
            failed => self.state = failed,
        }
    }

    /// Returns to the last savepoint in another task. The client has cancelled the statement, and
    /// should not wait while a million writes are undone or a range is silent.
    async fn undo_apart(&mut self, open: Box<Transaction>) -> Failed {
        let (sender, undone) = oneshot::channel();
        self.clock().spawn_long(Box::pin(async move {
            // If the session is gone, the drop of the transaction releases its locks.
            let _ = sender.send(undo(open).await);
        }));

        match select(undone, self.clock().sleep(UNDO_WAIT)).await {
            Either::Left((open, _)) => open.map_or(Failed::RolledBack, Failed::AtSavepoint),
            Either::Right(((), undone)) => Failed::Undoing(undone),
        }
    }
}

/// Undoes the writes and releases the locks since the last savepoint. The block cannot keep them,
/// so no other transaction should wait for them.
async fn undo(mut open: Box<Transaction>) -> Box<Transaction> {
    let Some(last) = open.savepoints.pop() else { return open };

    if let Err(error) = open.txn.rollback_to(last.id).await {
        tracing::debug!(%error, "locks of a failed block stay until its end");
    }
    if let Err(error) = last.unlock_tables(&mut open).await {
        tracing::debug!(%error, "table locks of a failed block stay until its end");
    }

    open.savepoints.push(last);
    open
}
