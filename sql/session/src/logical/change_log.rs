//! What a session's transaction stores for those who observe it: its change log (`docs/design/jobs.md#change-logs`), its id,
//! and the record of its commit (`docs/design/transactions.md#transaction-ids`).

use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::id::number_in;
use base::{KvResult, transaction_id};
use catalog::CatalogSnapshot;
use catalog::layout::{row_span, with_writer};
use replication::publication::published_in;

impl Transaction {
    /// True if it has an id, or a slot may send it.
    pub(crate) fn is_observed(&self, shared: &SessionState) -> bool {
        let has_id = self.id.lock().is_some();
        has_id || self.txn.needs_log(|| true) || self.needs_log(shared)
    }

    /// True if a slot could not tell from the versions alone what the transaction has done.
    fn needs_log(&self, shared: &SessionState) -> bool {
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
    pub(crate) async fn write_for_observers(
        &mut self,
        shared: &SessionState,
        is_prepared: bool,
    ) -> KvResult<()> {
        let (slot, engine) = (self.id.clone(), &shared.engine);
        let counts = engine.client().counts_transactions();
        if self.needs_log(shared) || counts && !self.mark_only_row(shared).await? {
            let xid = async {
                if counts {
                    return number_in(&slot, engine, false).await.map(Some);
                }

                // Snapshots judge a prepared transaction by the tick of its commit.
                Ok(slot.lock().as_ref().map(|id| id.number).filter(|_| !is_prepared))
            };
            self.txn.write_log(shared.database, xid, shared.is_subscriber()).await?;
        }

        // No node knows when a prepared transaction has committed, so snapshots look for its record.
        if let Some(id) = slot.lock().as_mut()
            && counts
            && (is_prepared || transaction_id::is_asked(id.number) && self.txn.has_writes())
        {
            self.txn.record_commit(id.number);
            id.is_recorded = true;
        }
        Ok(())
    }

    /// Puts the id into the one published row that it changes, if any, which thus keeps its one-phase commit. False if
    /// there is no room for that, as in a deletion.
    async fn mark_only_row(&mut self, shared: &SessionState) -> KvResult<bool> {
        let Some(table) = self.txn.only_changed_table() else { return Ok(true) };
        let span = shared.engine.catalog().current().table(table).map(|table| row_span(table));
        let Some((key, row)) = span.and_then(|span| self.txn.only_write_in(&span)) else {
            return Ok(false);
        };

        let id = number_in(&self.id, &shared.engine, false).await?;
        let Ok(marked) = with_writer(&row, id as u32) else { return Ok(false) };
        self.txn.amend_write(&key, marked);
        Ok(true)
    }
}
