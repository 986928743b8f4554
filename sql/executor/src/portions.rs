//! Locks rows in batches, yet in the order of their statement.
//!
//! **A statement that waits for a row holds the rows before it, and none behind it**, as in PostgreSQL. So a portion of
//! several rows never waits. It is given up and halved, until the contended row is alone.

use crate::errors::{ExecError, ExecResult};
use base::KvError;
use base::api::lock::LockWait;
use std::ops::Range;
use txn::{LockMark, Txn};

/// How far the rows of a batch are locked.
pub(crate) struct Portions {
    rest: Range<usize>,
    size: usize,
    size_max: usize,
    /// A request that waits keeps the rows' order by itself.
    may_wait: bool,
}

/// Rows that are locked together.
pub(crate) struct Portion {
    pub(crate) rows: Range<usize>,
    /// In place of [`LockWait::Block`].
    pub(crate) wait: LockWait,
    /// Where its locks begin.
    pub(crate) mark: LockMark,
}

impl Portions {
    /// `may_wait`: each row has one key, and these ascend; or nothing is waited for.
    pub(crate) fn new(rows: usize, may_wait: bool) -> Portions {
        Portions { rest: 0..rows, size: rows, size_max: rows, may_wait }
    }

    pub(crate) fn at_most(self, size: usize) -> Portions {
        Portions { size, size_max: size, ..self }
    }

    pub(crate) fn next(&self, txn: &Txn) -> Option<Portion> {
        let rows = self.rest.start..self.rest.end.min(self.rest.start + self.size);
        let wait = if self.may_wait || rows.len() == 1 { LockWait::Block } else { LockWait::Error };
        (!rows.is_empty()).then(|| Portion { rows, wait, mark: LockMark::of(txn) })
    }

    /// Takes the result of locking a portion. `None` if its rows come again.
    pub(crate) async fn end<T>(
        &mut self,
        portion: Portion,
        result: ExecResult<T>,
        txn: &mut Txn,
    ) -> ExecResult<Option<T>> {
        match result {
            Err(ExecError::Kv(KvError::LockNotAvailable { .. }))
                if portion.wait == LockWait::Error =>
            {
                Box::pin(portion.mark.unlock(txn, &|_| true)).await;
                self.halve(&portion);
                Ok(None)
            }
            result => {
                self.advance(&portion);
                result.map(Some)
            }
        }
    }

    /// A row of the portion is contended, and its locks were given up.
    pub(crate) fn halve(&mut self, portion: &Portion) {
        self.size = portion.rows.len() / 2;
    }

    /// The portion is locked.
    pub(crate) fn advance(&mut self, portion: &Portion) {
        self.rest.start = portion.rows.end;
        self.size = self.size_max.min(2 * portion.rows.len());
    }
}
