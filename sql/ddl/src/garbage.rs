//! What DDL abandons, and what it writes outside of its own transaction.

use super::Ddl;
use base::layout::table_span;
use base::zoo::Bug;
use catalog::{Garbage, Table, TableKind, garbage};
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// Leaves the keys of a table, or of one of its indexes, to be deleted after the commit.
    pub(super) fn abandon(&mut self, table: &Table, index: Option<u16>) {
        self.tx.has_garbage = true;
        if index.is_some() {
            self.shared.retire_storage(table.storage_id);
        }
        garbage::leave(&mut self.tx.txn, &of(table, index));
    }

    /// Keys of a fenced table are about to be written in transactions of their own: they are
    /// garbage unless this transaction commits.
    pub(super) async fn answer_for(&mut self, table: &Table, index: Option<u16>) -> SqlResult<()> {
        // The sweeper leaves the keys of fenced tables alone. A table may be loaded before its descriptor is written.
        let is_new = self.is_own(table.oid) || self.view().catalog.table(table.oid).is_none();
        if is_new || table.kind != TableKind::Ordinary {
            if !Bug::LiveStorageSwept.is_planted() {
                self.fence_own(table.oid).await?;
            }
        } else if self.tx.fences.locks_on(table.oid).next().is_none() {
            return Err(SqlError::internal(format!("\"{}\" is loaded without a lock", table.name)));
        }

        self.shared.retire_storage(table.storage_id);
        self.tx.fences.write_rows(&[table.oid]).await?;
        self.tx.has_garbage = true;
        self.tx.txn.set_empty(table_span(table.storage_id), false);
        let announced = garbage::announce(self.shared.engine.client(), &of(table, index)).await;
        announced.map_err(|error| self.catalog_error(error))?;

        // If this transaction commits, the keys are in use: the commit takes the note back.
        garbage::forget(&mut self.tx.txn, &of(table, index));
        Ok(())
    }
}

fn of(table: &Table, index: Option<u16>) -> Garbage {
    Garbage { storage: table.storage_id, index, table: table.oid }
}
