//! What a return to a savepoint and the retry of a statement both undo, besides the writes in the store.
//!
//! Drivers set a savepoint for each statement, and PL/pgSQL one for each block that handles errors. So a mark holds lengths
//! and shared copies, and its cost does not grow with the rows that the transaction has written.

use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, UndoMark};

impl UndoMark {
    pub(super) fn of(shared: &SessionState, transaction: &mut Transaction) -> UndoMark {
        // All fields are named here, so a new one does not compile until it has its place.
        #[rustfmt::skip]
        let SessionState {
            guc, constraints, pending, modes, portals, transaction: info,
            // `Savepoint` and `RetryPoint` each undo these in their own way.
            large_objects: _,
            // Only `RetryPoint` undoes these. As in PostgreSQL, they outlast a rollback.
            sequences: _, notices: _, statements: _, former_statements: _, random: _, audit: _,
            // Nothing undoes an effect on another server, so no retry follows one.
            remotes: _,
            // These follow the portals, the changes of the catalog or the settings.
            cursors: _, current_rows: _, drafts: _, past: _,
            // The code that sets one of these also resets it.
            happened: _, trigger_depth: _, code_depth: _, script: _, domain_checks: _, borrowed: _,
            // These are caches, counters and hints.
            lent_oids: _, last_uuid_nanos: _, orders: _, has_commit_actions: _, temp_bytes: _,
            notices_sent: _, sizes: _, shown_ids: _, has_slots: _,
            // No transaction owns these.
            engine: _, database: _, database_name: _, login: _, process_id: _, session_id: _,
            cancel: _, inbox: _, is_replication: _, info: _, is_subscriber: _, is_unattended: _,
            is_internal: _, copy_checkpoint: _, job: _, shadow: _,
        } = shared;
        #[rustfmt::skip]
        let Transaction {
            deferred, firing, rewritten, transition, is_read_only, is_read_only_for_past,
            // `Savepoint` and `RetryPoint` each undo these in their own way.
            txn: _, changes: _, changes_version: _, uncommitted_types: _, pins: _, fences: _,
            unlocked_tables: _, large_object_views: _,
            // The end of the transaction cleans up or checks these, also for work that was undone.
            written: _, new_storages: _, drawn_oids: _, freed_oids: _, has_garbage: _,
            placed_indexes: _, placed_storages: _, exported: _,
            // The code that sets one of these also resets it.
            changed_apart: _, wants_tables: _, copied_keys: _, is_in_stable_function: _,
            unstarted_at: _, named_drops: _, calls: _, guards: _,
            // These hold for the whole transaction.
            isolation: _, savepoints: _, text_aliases: _, has_run: _, first_catalog: _, stored: _,
            started: _, id: _, functions: _, can_end: _, endings: _, last_step: _,
        } = transaction;

        // Each lock is released before the next one is taken.
        let guc = guc.lock().mark();
        let constraints = constraints.lock().clone();
        let pending = pending.lock().mark();
        let modes = *modes.lock();
        let advisory = info.advisory.lock().mark();
        UndoMark {
            guc,
            constraints,
            pending,
            modes,
            advisory,
            portal: portals.last(),
            deferred: deferred.mark(),
            firing: firing.len(),
            rewritten: rewritten.len(),
            transition: transition.clone(),
            read_only: (*is_read_only, *is_read_only_for_past),
        }
    }

    /// Comes before the rollback in the store, because it closes cursors that read there. The mark stays.
    pub(super) fn restore(&self, shared: &SessionState, transaction: &mut Transaction) {
        shared.close_cursors_since(self.portal);
        transaction.deferred.return_to(&self.deferred);
        transaction.firing.truncate(self.firing);
        transaction.rewritten.truncate(self.rewritten);
        transaction.transition.clone_from(&self.transition);
        shared.constraints.lock().clone_from(&self.constraints);
        shared.pending.lock().truncate(self.pending);
        self.restore_modes(shared, transaction);

        let mut guc = shared.guc.lock();
        if guc.has_changed(&self.guc) {
            guc.rollback_to(&self.guc);
            shared.time_transaction(&guc);
        }
    }

    /// What SET TRANSACTION says behind a savepoint holds until that is released or returned to.
    pub(crate) fn restore_modes(&self, shared: &SessionState, transaction: &mut Transaction) {
        (transaction.is_read_only, transaction.is_read_only_for_past) = self.read_only;
        *shared.modes.lock() = self.modes;
    }
}
