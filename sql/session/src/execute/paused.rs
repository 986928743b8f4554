//! A paused query with effects keeps its transaction from spilling. It runs to its end rather than let a write fail for that.

use super::retry::{RetryPoint, finish_spills};
use crate::portal::Portal;
use crate::routine::language::finish_loop_queries;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use catalog::CatalogChanges;
use std::sync::Arc;
use txn::SavepointId;
use types::{SqlError, SqlResult, sqlstate};

fn blocks_spills(shared: &SessionState, transaction: &Transaction) -> bool {
    transaction.may_spill()
        && (transaction.calls.has_paused_query() || shared.portals.any(Portal::is_paused))
        && shared.guc.lock().derived().spill_bytes < usize::MAX
}

/// True once the writes take a quarter of their limit. `pending`: bytes that are not in the buffer yet.
pub(crate) fn must_finish(
    shared: &SessionState,
    transaction: &Transaction,
    pending: usize,
) -> bool {
    let bytes = transaction.txn.unspilled_bytes() + pending;
    bytes > 0
        && blocks_spills(shared, transaction)
        && bytes > shared.guc.lock().derived().transaction_bytes_max / 4
}

/// Between two statements. Writes that only paused queries keep in memory take no room from those that cannot spill.
pub(crate) fn exempt_held_writes(shared: &SessionState, transaction: &mut Transaction) {
    let bytes = transaction.txn.unspilled_bytes();
    if bytes > 0 && blocks_spills(shared, transaction) {
        transaction.txn.exempt(bytes.min(shared.guc.lock().derived().transaction_bytes_max / 4));
    }
}

/// Runs the paused queries of loops, cursors and portals to their end.
pub(crate) fn finish<'a>(
    shared: &'a SessionState,
    transaction: &'a mut Transaction,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let mut names = shared.portals.names(Portal::is_paused);
        names.sort_by_cached_key(|name| shared.portals.of(name, |portal| portal.number));
        for name in names {
            let Some(mut portal) = shared.portals.take(&name) else { continue };
            let finished = portal.finish_query(transaction).await;
            portal.has_failed |= finished.is_err();
            shared.portals.put(&name, portal);
            finished?;
        }
        finish_loop_queries(transaction).await
    })
}

/// The state before a statement that may be too large to run beside paused queries.
pub(crate) struct SizeRetry {
    savepoint: SavepointId,
    before: RetryPoint,
    changes: CatalogChanges,
    endings: u32,
    portal_uses: u64,
}

impl SizeRetry {
    /// `None` if no query is in the way.
    pub(crate) fn begin(
        shared: &SessionState,
        transaction: &mut Transaction,
    ) -> Option<Box<SizeRetry>> {
        blocks_spills(shared, transaction).then(|| {
            Box::new(SizeRetry {
                savepoint: transaction.txn.savepoint(),
                before: RetryPoint::of(shared, transaction),
                changes: transaction.changes.clone(),
                endings: transaction.endings,
                portal_uses: shared.portals.uses(),
            })
        })
    }

    /// The statement has ended. True if it was undone and the queries have finished, so that it should run again.
    pub(crate) fn end<'a>(
        self: Box<Self>,
        shared: &'a Arc<SessionState>,
        transaction: &'a mut Transaction,
        error: Option<&'a SqlError>,
    ) -> BoxFuture<'a, SqlResult<bool>> {
        Box::pin(async move {
            let SizeRetry { savepoint, before, changes, endings, portal_uses } = *self;
            if transaction.endings != endings {
                return Ok(false);
            }

            // A cursor does not get back the rows that the statement has fetched.
            let error = error.filter(|error| {
                error.code == sqlstate::OUT_OF_MEMORY
                    && transaction.txn.has_savepoint(savepoint)
                    && shared.portals.uses() == portal_uses
                    && blocks_spills(shared, transaction)
            });
            let Some(error) = error else {
                transaction.txn.release(savepoint);
                return Ok(false);
            };

            transaction.changes = changes;
            transaction.changed();
            before.restore(shared, transaction, savepoint, error).await?;
            transaction.txn.release(savepoint);
            shared.sequences.lock().forget_unused();
            finish(shared, transaction).await?;
            finish_spills(shared, transaction).await?;
            Ok(true)
        })
    }
}
