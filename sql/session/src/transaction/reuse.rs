//! A transaction without effects ends by a plain call, and its value serves the session's next one.

use super::{Transaction, configure, store_isolation};
use crate::state::guc::Guc;
use crate::state::session_state::SessionState;
use txn::Isolation;

impl Transaction {
    /// Commits it if it holds nothing but a snapshot and pins for reading. Only [`Transaction::begin_again`] may follow then.
    pub(crate) fn try_end_reading(&mut self) -> bool {
        // Each field is either as new, or reset by one of these two functions.
        let Transaction {
            changes_version: 0,
            text_aliases: None,
            copied_keys: None,
            wants_tables: None,
            has_garbage: false,
            is_in_stable_function: false,
            unstarted_at: None,
            transition: None,
            named_drops: None,
            guards: 0,
            endings: 0,
            last_step: None,
            txn,
            changes,
            changed_apart,
            savepoints,
            pins,
            written,
            new_storages,
            drawn_oids,
            freed_oids: _,
            large_object_views,
            placed_indexes,
            placed_storages,
            fences,
            deferred,
            first_catalog,
            stored,
            unlocked_tables,
            exported,
            id,
            firing,
            rewritten,
            calls,
            functions,
            uncommitted_types,
            isolation: _,
            is_read_only: _,
            is_read_only_for_past: _,
            has_run: _,
            started: _,
            can_end: _,
        } = self
        else {
            return false;
        };

        let has_ended = pins.write_epoch().is_none()
            && changes.is_empty()
            && changed_apart.is_empty()
            && savepoints.is_empty()
            && written.is_empty()
            && new_storages.is_empty()
            && drawn_oids.is_empty()
            && large_object_views.is_empty()
            && placed_indexes.is_empty()
            && placed_storages.is_empty()
            && fences.is_empty()
            && fences.epoch().is_none()
            && deferred.is_empty()
            && stored.is_empty()
            && unlocked_tables.is_empty()
            && exported.is_empty()
            && firing.is_empty()
            && rewritten.is_empty()
            && id.lock().is_none()
            && txn.try_end_reading();
        if has_ended {
            *first_catalog = None;
            uncommitted_types.clear();
            pins.clear();
            calls.clear();
            functions.keep_lasting();
        }
        has_ended
    }

    /// Like [`Transaction::new`].
    pub(crate) fn begin_again(
        &mut self,
        shared: &SessionState,
        guc: &Guc,
        isolation: Isolation,
        is_read_only: bool,
        started: i64,
    ) {
        shared.transaction.begin(started);
        self.txn.begin_again(store_isolation(shared, isolation));
        configure(&mut self.txn, shared, guc);
        (self.isolation, self.is_read_only, self.started) = (isolation, is_read_only, started);
        (self.is_read_only_for_past, self.has_run, self.can_end) = (false, false, false);
    }
}
