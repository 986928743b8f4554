//! A statement that ends its transaction and goes on in the next one: a procedure, or REINDEX of several tables.

use super::ending::{self, commit_within_budget};
use crate::routine::language::finish_loop_queries;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use futures::channel::oneshot;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// Commits or rolls back. Another transaction takes the place, also if that fails.
#[inline(never)]
pub fn next_transaction<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    commits: bool,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        shared.require_gateway()?;
        finish_loop_queries(transaction).await?;

        // The statement may be cancelled while the old one ends. What that has notified is still to be sent.
        let pending = std::mem::take(&mut *shared.pending.lock());
        let between = *ending::begin_transaction(shared, shared.now_micros());
        *shared.pending.lock() = pending;
        let mut old = Box::new(std::mem::replace(transaction, between));
        let (calls, endings) = (std::mem::take(&mut old.calls), old.endings + 1);
        let result = complete(shared, old, commits).await;

        // The next one has times of its own.
        *transaction = *ending::begin_transaction(shared, shared.now_micros());
        (transaction.calls, transaction.can_end, transaction.endings) = (calls, true, endings);
        result
    })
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
            true => commit_within_budget(&mut executor::Frame::default(), &own, old).await,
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
