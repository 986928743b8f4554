//! The short transactions in which a concurrent build writes beside the table's writers.
//!
//! A transaction of many rows gives up when it meets a lock. Only one of a single row waits, and it holds nothing meanwhile.

use crate::Ddl;
use base::zoo::Bug;
use sql::state::errors;
use sql::transaction::begin;
use std::time::Duration;
use txn::{Isolation, Txn};
use types::{SqlError, SqlResult, sqlstate};

/// Most rows of a transaction.
const BATCH_ROWS_MAX: u64 = 2_048;

/// A very low `sharddb.transaction_spill_bytes` lowers that, down to this.
const BATCH_ROWS_MIN: u64 = 16;

/// How long a transaction of many rows waits for a lock. Writers may be waiting for its other keys.
const LOCK_PATIENCE: Duration = Duration::from_millis(20);

/// Pause before a single row is tried again.
const ROW_AGAIN: Duration = Duration::from_millis(5);

/// Batches shrink where they meet writers, and grow again behind that.
pub(super) struct BatchSize {
    pub(super) rows: u64,
    most: u64,
}

impl BatchSize {
    pub(super) fn new(ddl: &Ddl<'_>) -> BatchSize {
        let spill_bytes = ddl.shared.guc.lock().derived().spill_bytes as u64;
        let most = spill_bytes.clamp(BATCH_ROWS_MIN, BATCH_ROWS_MAX);
        BatchSize { rows: most, most }
    }

    pub(super) fn grow(&mut self) {
        self.rows = (self.rows * 2).min(self.most);
    }

    /// Fails unless the batch should be tried again. A single row waits for locks as the session would, so its timeout
    /// and its deadlock count.
    pub(super) async fn shrink(&mut self, error: SqlError, ddl: &Ddl<'_>) -> SqlResult<()> {
        // The loss of the fence looks like a conflict, but every further batch would meet it.
        if !Bug::BackfillOutlivesFence.is_planted() {
            ddl.fence_epoch()?;
        }

        let is_locked = error.code == sqlstate::LOCK_NOT_AVAILABLE || errors::is_deadlock(&error);
        match (self.rows, errors::is_retryable(&error)) {
            (1, true) => ddl.shared.engine.clock().sleep(ROW_AGAIN).await,
            (2.., is_retryable) if is_retryable || is_locked => self.rows = self.rows.div_ceil(4),
            _ => return Err(error),
        }
        Ok(())
    }
}

impl Ddl<'_> {
    /// A transaction for so many rows.
    pub(super) fn begin_batch(&self, isolation: Isolation, rows: u64) -> SqlResult<Txn> {
        let mut txn = begin(self.shared, &self.shared.guc.lock(), isolation);
        txn.set_follower_reads(false);
        txn.require_lease(self.fence_epoch()?);
        if rows > 1 {
            txn.set_lock_timeout(Some(LOCK_PATIENCE));
        }
        Ok(txn)
    }
}
