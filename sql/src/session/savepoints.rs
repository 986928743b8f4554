//! Places in a transaction to go back to: SAVEPOINT, and blocks of code that handle errors.

use super::blocks::outside_block;
use super::errors;
use super::failed::Failed;
use super::misplaced::failed_block;
use super::session::Session;
use super::shared::Shared;
use super::transaction::{Savepoint, State, Transaction};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Savepoint {
    /// Marks the place where a transaction is. `portal`: the session's newest one.
    pub(crate) fn set(
        shared: &Shared,
        transaction: &mut Transaction,
        name: String,
        portal: u64,
    ) -> Savepoint {
        // The store returns to `id` by itself. All other state is kept here.
        Savepoint {
            name,
            id: transaction.txn.savepoint(),
            changes: transaction.changes.clone(),
            new_storages: transaction.new_storages.len(),
            guc: shared.guc.lock().mark(),
            constraints: shared.constraints.lock().clone(),
            deferred: transaction.deferred.clone(),
            used: transaction.pins.tables().chain(transaction.fences.tables()).collect(),
            pending: shared.pending.lock().clone(),
            modes: *shared.modes.lock(),
            portal,
        }
    }

    /// Undoes what the transaction has done since. The savepoint stays.
    pub(crate) async fn restore(
        &self,
        shared: &Arc<Shared>,
        transaction: &mut Transaction,
    ) -> SqlResult<()> {
        let undone = transaction.txn.rollback_to(self.id).await;
        undone.map_err(|e| errors::from_kv(e, &shared.engine.catalog().current()))?;
        transaction.changes = self.changes.clone();
        transaction.deferred = self.deferred.clone();
        *shared.constraints.lock() = self.constraints.clone();
        *shared.pending.lock() = self.pending.clone();
        shared.guc.lock().rollback_to(&self.guc);
        self.restore_modes(shared, transaction);
        transaction.changed();
        self.unlock_tables(transaction).await
    }

    /// Gives back the locks of tables that the transaction has used only since then: no other one has to
    /// wait for them any more.
    pub(crate) async fn unlock_tables(&self, transaction: &mut Transaction) -> SqlResult<()> {
        transaction.pins.retain(&self.used);
        transaction.fences.retain(&self.used).await
    }

    /// What SET TRANSACTION says behind a savepoint holds until it is released or returned to.
    pub(crate) fn restore_modes(&self, shared: &Shared, transaction: &mut Transaction) {
        transaction.is_read_only = self.modes.is_read_only;
        *shared.modes.lock() = self.modes;
    }
}

impl Session {
    pub(super) fn set_savepoint(&mut self, name: String) -> SqlResult<()> {
        let portal = self.shared.portals.last();
        match &mut self.state {
            State::Block(open) => {
                let savepoint = Savepoint::set(&self.shared, open, name, portal);
                open.savepoints.push(savepoint);
                Ok(())
            }
            State::Failed(_) => Err(failed_block()),
            _ => Err(outside_block("SAVEPOINT")),
        }
    }

    pub(super) fn release_savepoint(&mut self, name: &str) -> SqlResult<()> {
        match &mut self.state {
            State::Block(open) => {
                let at = open.find_savepoint(name).ok_or_else(|| no_savepoint(name))?;

                // RELEASE also ends the savepoints that were set after this one.
                let savepoint = open.savepoints.swap_remove(at);
                open.savepoints.truncate(at);
                savepoint.restore_modes(&self.shared, open);
                open.txn.release(savepoint.id);
                Ok(())
            }
            // After an error one can only return to a savepoint.
            State::Failed(_) => Err(failed_block()),
            _ => Err(outside_block("RELEASE SAVEPOINT")),
        }
    }

    pub(super) async fn roll_back_to(&mut self, name: &str) -> SqlResult<()> {
        let was_failed = self.is_failed();
        let mut open = match std::mem::take(&mut self.state) {
            State::Block(open) => open,
            State::Failed(failed) => match failed.into_transaction().await {
                Some(open) => open,
                None => {
                    self.state = State::Failed(Failed::RolledBack);
                    return Err(no_savepoint(name));
                }
            },
            other => {
                self.state = other;
                return Err(outside_block("ROLLBACK TO SAVEPOINT"));
            }
        };

        // The caller makes a block fail, which gives its locks back.
        let Some(at) = open.find_savepoint(name) else {
            self.state = if was_failed {
                State::Failed(Failed::AtSavepoint(open))
            } else {
                State::Block(open)
            };
            return Err(no_savepoint(name));
        };

        // Later savepoints are gone, but this one stays: the block can return to it again.
        open.savepoints.truncate(at + 1);
        let Some(savepoint) = open.savepoints.pop() else { return Err(no_savepoint(name)) };
        let newest = savepoint.portal;

        let restored = savepoint.restore(&self.shared, &mut open).await;
        open.savepoints.push(savepoint);
        if let Err(error) = restored {
            self.state = State::Failed(Failed::AtSavepoint(open));
            return Err(error);
        }

        // Cursors that were opened after the savepoint are gone.
        self.shared.portals.retain(|portal| portal.is_held || portal.number <= newest);
        self.state = State::Block(open);
        Ok(())
    }
}

fn no_savepoint(name: &str) -> SqlError {
    SqlError::new(
        sqlstate::S_E_INVALID_SPECIFICATION,
        format!("savepoint \"{name}\" does not exist"),
    )
}
