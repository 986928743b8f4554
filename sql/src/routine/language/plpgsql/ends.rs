//! COMMIT and ROLLBACK inside of procedures and DO.

use super::{Interpreter, settings_of};
use crate::execute::ending::{self, commit_within_budget};
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, begin};
use futures::channel::oneshot;
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

impl Interpreter<'_> {
    /// Ends the transaction, and begins the next one in its place.
    pub(super) async fn end_transaction(&mut self, commits: bool, chain: bool) -> SqlResult<()> {
        let code = sqlstate::INVALID_TRANSACTION_TERMINATION;
        let refused = |code, message: &str| Err(SqlError::new(code, message));

        // What calls a function, or is around a procedure in a block, relies on this transaction.
        if !self.transaction.can_end {
            return refused(code, "invalid transaction termination");
        }

        // The EXCEPTION part of a block around this may have to undo what the transaction has done.
        if self.transaction.guards > 0 {
            let message = match commits {
                true => "cannot commit while a subtransaction is active",
                false => "cannot roll back while a subtransaction is active",
            };
            return refused(code, message);
        }

        // PostgreSQL could not keep the rest of the rows.
        if self.transaction.calls.is_in_writing_loop() {
            return refused(
                sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot perform transaction commands inside a cursor loop that is not read-only",
            );
        }

        // AND CHAIN gives these to the next transaction.
        let (isolation, is_read_only) = (self.transaction.isolation, self.transaction.is_read_only);
        let modes = *self.shared.modes.lock();

        // Cursors without HOLD end with their transaction.
        self.shared.portals.retain(|portal| portal.is_held);

        // The code goes on in the same place, so another transaction stands there while the old one
        // ends. What the old one has notified is still to be sent.
        let pending = std::mem::take(&mut *self.shared.pending.lock());
        let between = ending::begin_transaction(self.shared, self.shared.now_micros());
        *self.shared.pending.lock() = pending;
        let mut old = Box::new(std::mem::replace(&mut *self.transaction, between));
        let (calls, endings) = (std::mem::take(&mut old.calls), old.endings + 1);

        let result = complete(self.shared, old, commits).await;

        // The next one has times of its own.
        *self.transaction = ending::begin_transaction(self.shared, self.shared.now_micros());
        let next = &mut *self.transaction;

        // AND CHAIN keeps the modes of the old transaction.
        if chain {
            next.txn = begin(self.shared, &self.shared.guc.lock(), isolation);
            (next.isolation, next.is_read_only) = (isolation, is_read_only);
            *self.shared.modes.lock() = modes;
        }

        // The snapshot needs the catalog of now: younger indexes have no entries for its rows.
        if next.isolation != Isolation::ReadCommitted {
            next.first_catalog = Some(self.shared.engine.catalog().current());
        }

        (next.calls, next.can_end, next.endings) = (calls, true, endings);

        // What SET LOCAL has set ended with the old transaction.
        self.settings = settings_of(self.shared, self.transaction);
        result
    }
}

/// Ends a transaction. It comes to its end even if the statement is cancelled meanwhile.
async fn complete(
    shared: &Arc<SessionState>,
    old: Box<Transaction>,
    commits: bool,
) -> SqlResult<()> {
    let (done, ended) = oneshot::channel();
    let own = shared.clone();
    let is_long = !old.deferred.is_empty() || old.txn.commit_bytes() >= types::memory::SMALL_BYTES;
    let ending = Box::pin(async move {
        let result = match commits {
            true => commit_within_budget(&own, old).await,
            false => {
                ending::roll_back(&own, old).await;
                Ok(())
            }
        };
        let _ = done.send(result);
    });

    // The memory of long work is charged to the session that has begun it.
    let clock = shared.engine.clock();
    if is_long {
        clock.spawn_long(ending)
    } else {
        clock.spawn(ending)
    }
    ended.await.unwrap_or_else(|_| Err(SqlError::internal("the end of a transaction was lost")))
}
