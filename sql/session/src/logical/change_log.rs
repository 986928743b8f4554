//! When a session's transaction stores its change log (`docs/design/jobs.md#change-logs`).

use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::KvResult;
use catalog::CatalogSnapshot;
use replication::publication::published_in;

impl Transaction {
    /// True if a slot could not tell from the versions alone what the transaction has done.
    pub(crate) fn needs_log(&self, shared: &SessionState) -> bool {
        // Only a log has the transaction's descriptors and its origin.
        let has_context = !self.changes.is_empty() || shared.is_subscriber();
        let is_needed = self.txn.needs_log(|| has_context || self.id.lock().is_some());
        if is_needed || !has_context {
            return is_needed;
        }

        // The log says whether a table was written before it was published.
        let publishes_unlogged = |catalog: &CatalogSnapshot| {
            let mut tables = self.txn.unlogged_tables().filter_map(|oid| catalog.table(oid));
            tables.any(|table| published_in(catalog, table).is_some())
        };
        publishes_unlogged(&self.changes.over(&shared.engine.catalog().current()))
    }

    /// After the last change, before COMMIT or PREPARE TRANSACTION.
    pub(crate) async fn write_log(&mut self, shared: &SessionState) -> KvResult<()> {
        let xid = self.id.lock().as_ref().map(|id| id.number);
        self.txn.write_log(shared.database, xid, shared.is_subscriber()).await
    }
}
