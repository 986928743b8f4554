//! COMMIT and ROLLBACK inside of procedures and DO.

use super::{Interpreter, settings_of};
use crate::execute::chain::next_transaction;
use crate::portal::cursors::to_hold;
use crate::state::session_state::SessionState;
use crate::transaction::begin;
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

        // A rollback may take away the rows that the domain of a variable has read.
        self.settle_domains().await?;

        // AND CHAIN gives these to the next transaction.
        let (isolation, is_read_only) = (self.transaction.isolation, self.transaction.is_read_only);
        let modes = *self.shared.modes.lock();

        // Cursors without HOLD end with their transaction.
        self.shared.portals.retain(|portal| portal.is_held || commits && portal.wants_hold);

        let mut newly_held = NewlyHeld { shared: self.shared, names: to_hold(self.shared) };
        next_transaction(self.shared, self.transaction, commits).await?;
        newly_held.names.clear();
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

        // What SET LOCAL has set ended with the old transaction.
        self.settings = settings_of(self.shared, self.transaction);
        Ok(())
    }
}

/// Closes the cursors WITH HOLD of a transaction whose commit fails or is interrupted.
struct NewlyHeld<'a> {
    shared: &'a SessionState,
    names: Vec<String>,
}

impl Drop for NewlyHeld<'_> {
    fn drop(&mut self) {
        self.shared.portals.close(&self.names);
    }
}
