//! VACUUM and ANALYZE of tables that other sessions have locked: the tables are waited for, or left out.

use crate::locks::fence_wait;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::{Fence, Oid, Table, TableLock};
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, SqlState, sqlstate};

/// How a statement treats locked tables.
pub(super) struct Busy<'a> {
    /// `vacuum` or `analyze`, for warnings.
    pub done: &'a str,
    /// SKIP_LOCKED.
    pub skips: bool,
    /// Tables that the statement names: only their absence is worth a warning.
    pub named: Vec<Oid>,
}

impl Busy<'_> {
    /// The tables that the statement can work on.
    pub(super) async fn free(
        &self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        tables: Vec<Arc<Table>>,
    ) -> SqlResult<Vec<Arc<Table>>> {
        let lock = TableLock::ShareUpdateExclusive;
        let wanted = Fence { owner: shared.fence_owner(), lock };
        let mut free = Vec::with_capacity(tables.len());
        for table in tables {
            // It has no rows of its own, and is locked already when one of its partitions is.
            if table.is_partitioned() {
                free.push(table);
                continue;
            }

            let catalog = shared.engine.catalog();
            if self.skips && catalog.current().in_the_way(table.oid, wanted).is_some() {
                self.warn(shared, &table, sqlstate::LOCK_NOT_AVAILABLE, "lock not available");
                continue;
            }

            fence_wait::wait(shared, tx, table.oid, lock).await?;

            // The session that had locked the table may have dropped it.
            if is_gone(shared, tx, table.oid) {
                self.warn(shared, &table, sqlstate::UNDEFINED_TABLE, "relation no longer exists");
                continue;
            }
            free.push(table);
        }
        Ok(free)
    }

    fn warn(&self, shared: &SessionState, table: &Table, code: SqlState, reason: &str) {
        if self.named.contains(&table.oid) {
            let message = format!("skipping {} of \"{}\" --- {reason}", self.done, table.name);
            warn(shared, code, message);
        }
    }
}

/// True when neither the newest catalog nor the transaction itself has a table.
fn is_gone(shared: &SessionState, tx: &Transaction, table: Oid) -> bool {
    shared.engine.catalog().current().table(table).is_none() && !tx.changes.has_created(table)
}

/// Sends a warning to the client.
pub(super) fn warn(shared: &SessionState, code: SqlState, message: String) {
    shared.notices.lock().push(SqlError::new(code, message).with_severity(Severity::Warning));
}
