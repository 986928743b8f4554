//! A statement that ends its transaction and goes on in the next one: a procedure, or REINDEX of several tables.

use super::ending::{self, Timer};
use crate::routine::language::finish_loop_queries;
use crate::state::cancel::Irreversible;
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, begin};
use base::BoxFuture;
use std::sync::Arc;
use txn::Isolation;
use types::SqlResult;

/// Commits or rolls back, and begins another transaction in the same place. After an error the statement has to fail,
/// which rolls back whichever transaction is there.
#[inline(never)]
pub fn next_transaction<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    commits: bool,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        shared.require_gateway()?;
        finish_loop_queries(transaction).await?;

        // The statement does not run again, even if this commit fails.
        transaction.endings += 1;
        let decision = match commits {
            true => Some(ending::decide(shared, transaction, Timer::Runs).await?),
            false => None,
        };

        // No interrupt may find the session between two transactions.
        let _guard = Irreversible::begin(shared)?;
        let mut old = take(shared, transaction);
        let (calls, endings) = (std::mem::take(&mut old.calls), old.endings);
        let result = match decision {
            Some(decision) => ending::conclude(shared, old, decision).await,
            None => {
                ending::roll_back(shared, old).await;
                Ok(())
            }
        };

        // The next one has times of its own.
        *transaction = *ending::begin_transaction(shared, shared.now_micros());
        (transaction.calls, transaction.can_end, transaction.endings) = (calls, true, endings);
        result
    })
}

/// Leaves an empty transaction in its place.
fn take(shared: &Arc<SessionState>, transaction: &mut Transaction) -> Box<Transaction> {
    let isolation = Isolation::ReadCommitted;
    let txn = begin(shared, &shared.guc.lock(), isolation);
    let empty = Transaction::new(shared, txn, isolation, true, transaction.started);
    Box::new(std::mem::replace(transaction, empty))
}
