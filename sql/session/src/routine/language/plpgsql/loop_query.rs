//! The queries of loops that have effects. They run as far ahead of the body as PostgreSQL's do.

use crate::execute::reading::Reading;
use crate::transaction::Transaction;
use parking_lot::Mutex;
use std::collections::VecDeque;
use types::{Datum, SqlResult};

/// Rows that a loop with prefetching takes at first, and then each time.
const FIRST_ROWS: usize = 10;
const LATER_ROWS: usize = 50;

/// Shared by its loop and the transaction, which it cannot outlive.
pub(super) struct LoopQuery {
    reading: Mutex<Option<Box<Reading>>>,
    rows: Mutex<VecDeque<Vec<Datum>>>,
}

impl LoopQuery {
    pub(super) fn new(reading: Box<Reading>) -> LoopQuery {
        LoopQuery { reading: Mutex::new(Some(reading)), rows: Mutex::default() }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.reading.lock().is_some()
    }

    /// The rows for the next rounds; none at the end.
    pub(super) async fn fetch(
        &self,
        transaction: &mut Transaction,
        prefetches: bool,
    ) -> SqlResult<VecDeque<Vec<Datum>>> {
        let sent = self.reading.lock().as_ref().map(|reading| reading.run.rows_sent);
        let wanted = match sent {
            _ if !prefetches => 1,
            Some(0) => FIRST_ROWS,
            _ => LATER_ROWS,
        };

        self.fill(transaction, wanted).await?;
        let mut rows = self.rows.lock();
        let count = wanted.min(rows.len());
        Ok(rows.drain(..count).collect())
    }

    /// Reads on until so many rows wait.
    async fn fill(&self, transaction: &mut Transaction, wanted: usize) -> SqlResult<()> {
        let Some(mut reading) = self.reading.lock().take() else { return Ok(()) };
        let mut missing = wanted.saturating_sub(self.rows.lock().len());
        while missing > 0 {
            let rows = reading.next(transaction, missing as u64).await?;
            if rows.is_empty() {
                return Ok(());
            }
            missing = missing.saturating_sub(rows.len());
            self.rows.lock().extend(rows);
        }
        *self.reading.lock() = Some(reading);
        Ok(())
    }
}

/// Runs the queries of all loops to their end.
pub(crate) async fn finish_loop_queries(transaction: &mut Transaction) -> SqlResult<()> {
    while let Some(query) = transaction.calls.paused_query() {
        query.fill(transaction, usize::MAX).await?;
    }
    Ok(())
}
