//! Gives locks back: by hand, and at the end of transactions, sessions and processes.

use super::Held;
use super::change::change;
use crate::session::engine::Engine;
use crate::session::shared::Shared;
use catalog::FenceOwner;
use catalog::advisory::{self, AdvisoryKey, Holder};
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// Gives a lock back that was taken for the session; false, with a warning, when it was not.
pub(crate) async fn unlock(
    shared: &Arc<Shared>,
    key: AdvisoryKey,
    is_shared: bool,
) -> SqlResult<bool> {
    let held = (key, is_shared);
    let is_last = {
        let mut locks = shared.transaction.advisory.lock();

        // The transaction's own locks end with it: pg_advisory_unlock does not find them.
        match locks.held.get_mut(&held).filter(|count| count.by_session > 0) {
            None => {
                drop(locks);
                let mode = if is_shared { "ShareLock" } else { "ExclusiveLock" };
                let message = format!("you don't own a lock of type {mode}");
                let warning = SqlError::new(sqlstate::WARNING, message);
                shared.notice(warning.with_severity(Severity::Warning));
                return Ok(false);
            }
            Some(count) => {
                count.by_session -= 1;

                // The transaction may still hold the lock.
                let is_last = count.by_session == 0 && !count.by_transaction;
                if is_last {
                    locks.held.remove(&held);
                }
                is_last
            }
        }
    };

    // Others can get the lock once nothing in this session holds it.
    if is_last {
        give_back(shared, vec![held]).await?;
    }
    Ok(true)
}

/// Gives back all that was taken for the session.
pub(crate) async fn unlock_all(shared: &Arc<Shared>) -> SqlResult<()> {
    let gone = shared.transaction.advisory.lock().end(|count| count.by_session = 0);
    give_back(shared, gone).await
}

/// A transaction has ended: what was taken for it goes. Answers at once if that is nothing.
pub(crate) async fn end_transaction(shared: &Arc<Shared>) {
    let gone = shared.transaction.advisory.lock().end(|count| count.by_transaction = false);
    if gone.is_empty() {
        return;
    }
    if let Err(error) = Box::pin(give_back(shared, gone)).await {
        tracing::warn!(%error, "advisory locks could not be given back");
    }
}

/// Removes what an earlier life of this process has left.
pub(crate) async fn release_of_earlier_life(engine: &Arc<Engine>) -> SqlResult<()> {
    let now =
        FenceOwner { node: engine.node(), session: 0, process_started: engine.started_millis() };
    change(engine, |catalog, txn| Box::pin(advisory::forget_earlier_life(catalog, txn, now))).await
}

async fn give_back(shared: &Arc<Shared>, locks: Vec<Held>) -> SqlResult<()> {
    let owner = shared.fence_owner();
    for (key, is_shared) in locks {
        let holder = Holder { owner, is_shared };
        change(&shared.engine, |catalog, txn| {
            Box::pin(advisory::release(catalog, txn, key, holder))
        })
        .await?;
        shared.engine.freed_locks().tell();
    }
    Ok(())
}
