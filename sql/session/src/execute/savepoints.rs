//! Places in a transaction to go back to: SAVEPOINT, and blocks of code that handle errors.

use crate::locks::advisory;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::{Savepoint, Transaction, UndoMark};
use catalog::{Oid, TableLock};
use std::sync::Arc;
use types::SqlResult;

impl Savepoint {
    /// Marks the place where a transaction is.
    pub(crate) fn set(
        shared: &SessionState,
        transaction: &mut Transaction,
        name: String,
    ) -> Savepoint {
        let large_objects =
            shared.large_objects.lock().iter().map(|open| open.map(|open| open.oid)).collect();
        Savepoint {
            name,
            id: transaction.txn.savepoint(),
            changes: transaction.changes.clone(),
            new_storages: transaction.new_storages.len(),
            locks: transaction.held_locks(),
            large_objects,
            undo: UndoMark::of(shared, transaction),
        }
    }

    /// Undoes what the transaction has done since. The savepoint stays.
    pub(crate) async fn restore(
        &self,
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
    ) -> SqlResult<()> {
        self.undo.restore(shared, transaction);
        let undone = transaction.txn.rollback_to(self.id).await;
        undone.map_err(|e| errors::from_kv(e, &shared.engine.catalog().current()))?;
        transaction.changes = self.changes.clone();
        transaction.changed();

        // Large objects that were opened since are closed. The others keep their positions.
        for (fd, open) in shared.large_objects.lock().iter_mut().enumerate() {
            open.take_if(|open| self.large_objects.get(fd) != Some(&Some(open.oid)));
        }
        self.unlock(shared, transaction).await
    }

    /// Gives back the locks of tables and the advisory locks that the transaction has taken only since then.
    pub(crate) async fn unlock(
        &self,
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
    ) -> SqlResult<()> {
        advisory::return_to(shared, self.undo.advisory).await;
        if transaction.isolation == txn::Isolation::Serializable {
            let pinned = transaction.pins.iter().map(|pin| (pin.table(), pin.at()));
            let fenced =
                transaction.fences.tables().into_iter().map(|table| (table, base::Timestamp::MAX));
            let stays = |table: Oid| {
                let modes = (table, TableLock::AccessShare)..=(table, TableLock::AccessExclusive);
                self.locks.range(modes).next().is_some()
            };
            for (table, at) in pinned.chain(fenced).filter(|(table, _)| !stays(*table)) {
                transaction.unlocked_tables.entry(table).or_insert(at);
            }
        }

        // A value of a sequence stays drawn.
        let is_sequence = |oid| shared.engine.catalog().current().sequence(oid).is_some();
        transaction.pins.retain(|oid, lock| self.locks.contains(&(oid, lock)) || is_sequence(oid));
        transaction.fences.retain(&self.locks).await
    }
}
