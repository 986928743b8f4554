//! A part of a statement that may fail, after which the statement takes another way.

use crate::state::session_state::SessionState;
use crate::transaction::{Savepoint, Transaction};
use std::sync::Arc;
use types::SqlResult;

/// A savepoint without a name.
#[must_use]
pub struct Attempt(Savepoint);

impl Attempt {
    pub fn begin(shared: &SessionState, transaction: &mut Transaction) -> Attempt {
        transaction.guards += 1;
        Attempt(Savepoint::set(shared, transaction, String::new()))
    }

    /// What it has done stays.
    pub fn keep(self, transaction: &mut Transaction) {
        transaction.guards -= 1;
        transaction.txn.release(self.0.id);
    }

    pub async fn undo(
        self,
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
    ) -> SqlResult<()> {
        let undone = self.0.restore(shared, transaction).await;
        self.keep(transaction);
        undone
    }
}
