//! Waits of statements that need no fence of their own, and who goes first in a circle.

use super::waiting::Waiting;
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use crate::session::transaction_info::Awaited;
use catalog::{Fence, Oid, TableLock};
use std::sync::Arc;
use types::SqlResult;

/// Waits until no other session keeps a lock on a table out.
pub(crate) async fn wait(
    shared: &Arc<Shared>,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    let mut waiting = Waiting::new(shared);
    let _shown = shared.transaction.wait_for(Awaited::Table(table, lock));
    let wanted = Fence { owner: shared.fence_owner(), lock };

    // A transaction with a fence on the table has already waited for the others.
    while !transaction.fences.has(table) {
        let (catalog, held) = (shared.engine.catalog().current(), transaction.pins.locks_on(table));
        let Some(owner) = catalog.in_the_way_of(table, wanted, &held) else { break };
        let looked = waiting.look(transaction, table, owner).await;
        let may_pass = waiting.is_in_circle(&looked) && TableLock::WEAK.contains(&lock);
        let is_ahead = may_pass && pass(shared, transaction, table, lock);
        if !(is_ahead || may_pass && waiting.tries_again().await) {
            looked?;
        }
    }
    Ok(())
}

/// To wait for a table would be a deadlock. As in PostgreSQL, the transaction goes before sessions that
/// have not got their locks on the table yet; false if one of them has.
pub(super) fn pass(
    shared: &Shared,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> bool {
    let catalog = shared.engine.catalog();
    let (current, own) = (catalog.current(), shared.fence_owner());
    let fences = current.fences().get(&table).into_iter().flatten();
    let in_the_way = fences.filter(|fence| fence.owner != own && fence.lock.conflicts(lock));
    let passed: Vec<TableLock> = in_the_way.map(|fence| fence.lock).collect();

    // The others wait for locks that statements take. This one keeps out whatever any of those does.
    let lock = if TableLock::WEAK.contains(&lock) { lock } else { TableLock::RowExclusive };
    let pin = catalog.pin_ahead(table, lock, &passed);
    let is_ahead = pin.is_some();
    pin.into_iter().for_each(|pin| transaction.pins.push(pin));
    is_ahead
}
