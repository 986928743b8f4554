//! Finds DDL that has not waited for a reader.
//!
//! DDL revokes the lease of a silent node instead of waiting for its pins, and a standby replays DDL without any lock. A
//! transaction there may have copied the rows of `inbox`, and now be about to empty another table of that name.
//!
//! **No statement runs in a transaction that has read a relation whose meaning or storage has changed since.** A pin for more
//! than reading needs no such look, since the commit checks its lease.

use crate::resolve::definitions::has_same_meaning;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use catalog::{Catalog, Fence, Object, Pin, Table, TableLock};
use types::SqlResult;

/// Before each further statement of a transaction whose first pin was made in this epoch.
pub(super) fn check(
    shared: &SessionState,
    transaction: &Transaction,
    first_epoch: LeaseEpoch,
) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    let epoch = catalog.lease_epoch();
    if epoch == first_epoch && !catalog.is_standby() || Bug::LostPinIgnored.is_planted() {
        return Ok(());
    }

    // A fence that was granted while the lease was revoked does not wait for the pin, although that is still there.
    let (current, owner) = (catalog.current(), shared.fence_owner());
    let may_be_passed = |pin: &Pin| {
        pin.epoch() != epoch
            && current.in_the_way(pin.table(), Fence { owner, lock: pin.lock() }).is_some()
    };
    let mut pins = transaction.pins.iter().filter(|pin| pin.lock() == TableLock::AccessShare);
    match pins.find(|pin| may_be_passed(pin) || has_changed(catalog, pin)) {
        None => Ok(()),
        Some(pin) => Err(errors::aborted(format!(
            "DDL has not waited for its lock on the relation with OID {}.",
            pin.table()
        ))),
    }
}

/// Before a fence is taken: TRUNCATE or DROP may be about to empty the successor of a table that the transaction has read.
pub fn check_before_fence(shared: &SessionState, transaction: &Transaction) -> SqlResult<()> {
    transaction.pins.first_epoch().map_or(Ok(()), |epoch| check(shared, transaction, epoch))
}

/// True if the relation has undergone what takes ACCESS EXCLUSIVE, or has gained a child.
fn has_changed(catalog: &Catalog, pin: &Pin) -> bool {
    let Some(then) = catalog.earlier_relation(pin.table(), pin.at()) else { return false };
    let current = catalog.current();
    let Some(now) = current.object(pin.table()) else { return true };

    // REFRESH CONCURRENTLY replaces the storage beside readers anyway.
    let has_moved = Table::of(&then)
        .zip(Table::of(now))
        .is_some_and(|(then, now)| then.storage_id != now.storage_id && now.materialized.is_none());
    has_moved || !has_same_meaning(&then, now)
}
