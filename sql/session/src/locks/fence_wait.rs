//! Waits for the fences of other sessions, and who goes first in a cycle.

use super::deadlock::{LOOK_AFTER, check_deadlock_again};
use super::fence::release_if_abandoned;
use crate::state::session_state::SessionState;
use crate::transaction::info::AwaitedLock;
use crate::transaction::{Transaction, prepared};
use base::session_wait::SessionId;
use base::{BoxFuture, MonoTime};
use catalog::{Fence, FenceOwner, Oid, Pin, Poller, TableLock};
use futures::future::select;
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// Waits until no other session keeps a lock on a table out.
#[inline(never)]
pub fn wait<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    table: Oid,
    lock: TableLock,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        // The holder may be waiting for the gateway's transaction.
        if let Some(shadow) = &shared.shadow {
            return Err(shadow.decline(crate::delegation::Decline::Transient));
        }

        let mut waiting = FenceWaiter::new(shared);
        let _shown = shared.transaction.wait_for(AwaitedLock::Table(table, lock));
        let wanted = Fence { owner: shared.fence_owner(), lock };

        // A transaction with a fence on the table has already waited for the others.
        while !transaction.fences.has(table) {
            let (catalog, held) = (shared.engine.catalog().current(), transaction.locks_on(table));
            let Some(owner) = catalog.in_the_way_of(table, wanted, &held) else { break };
            waiting.look_or_pass(transaction, table, lock, owner).await?;
        }
        Ok(())
    })
}

/// To wait for a table would be a deadlock. As in PostgreSQL, the transaction goes before sessions that
/// have not got their locks on the table yet; false if one of them has.
fn pass(shared: &SessionState, transaction: &mut Transaction, table: Oid, lock: TableLock) -> bool {
    let catalog = shared.engine.catalog();
    let (current, own) = (catalog.current(), shared.fence_owner());

    // The others wait for locks that statements take. This one keeps out whatever any of those does.
    let wanted = lock;
    let lock = if TableLock::WEAK.contains(&lock) { lock } else { TableLock::RowExclusive };
    let others =
        current.fences().get(&table).into_iter().flatten().filter(|fence| fence.owner != own);
    let in_the_way = |other: &TableLock| other.conflicts(wanted) || other.conflicts(lock);
    let passed: Vec<TableLock> = others.map(|fence| fence.lock).filter(in_the_way).collect();

    let pin = catalog.pin_ahead(table, lock, &passed);
    let is_ahead = pin.is_some();
    pin.into_iter().for_each(|pin| transaction.pins.push(pin));
    is_ahead
}

// A session that waits for the fence of another one.

/// Pause between looks while no change of the catalog would end the wait.
const FENCE_POLL: Duration = Duration::from_millis(5);
/// How often a session tries to go before others that seem to wait for it, [`FENCE_POLL`] apart.
const TRIES_MAX: u32 = 100;

/// A session that waits for a fence. Waits within the process are known to each other, so that a
/// cycle of them does not last.
pub struct FenceWaiter<'a> {
    shared: &'a Arc<SessionState>,
    /// When the fence's owner is looked after next, and whether the wait is part of a cycle.
    next_check: MonoTime,
    /// How often the wait was found to be part of a cycle, without a break.
    cycles: u32,
    waits_for: Option<FenceOwner>,
    until: Option<MonoTime>,
    /// How often the session has tried in vain to go before others.
    tries: u32,
    /// It checks the owner for all sessions of the process.
    poller: Option<Poller<'a, (Oid, SessionId)>>,
}

impl<'a> FenceWaiter<'a> {
    pub fn new(shared: &'a Arc<SessionState>) -> FenceWaiter<'a> {
        let until = lock_timeout(shared).map(|limit| shared.engine.clock().now() + limit);
        let next_check = shared.engine.clock().now() + LOOK_AFTER;
        FenceWaiter {
            shared,
            next_check,
            cycles: 0,
            waits_for: None,
            until,
            tries: 0,
            poller: None,
        }
    }

    /// [`FenceWaiter::look`], or [`pass`] where the wait is part of a cycle.
    pub async fn look_or_pass(
        &mut self,
        transaction: &mut Transaction,
        table: Oid,
        lock: TableLock,
        owner: FenceOwner,
    ) -> SqlResult<()> {
        let looked = self.look(transaction, table, owner).await;
        if self.is_in_cycle(&looked)
            && (pass(self.shared, transaction, table, lock) || self.tries_again().await)
        {
            return Ok(());
        }
        looked
    }

    /// True if the session waits for itself by way of others, as far as the last look tells.
    fn is_in_cycle(&self, looked: &SqlResult<()>) -> bool {
        let is_deadlock = |error: &SqlError| error.code == sqlstate::T_R_DEADLOCK_DETECTED;
        self.cycles > 0 || looked.as_ref().is_err_and(is_deadlock)
    }

    /// The others are known to wait a moment after they have taken their fences. Until then none can go before
    /// them, so this pauses; false if it has lasted too long.
    async fn tries_again(&mut self) -> bool {
        self.tries += 1;
        if self.tries > TRIES_MAX {
            return false;
        }
        self.shared.engine.clock().sleep(FENCE_POLL).await;
        true
    }

    /// Another session has the fence: sleeps until fences change or a check is due, unless that would be for ever. A
    /// fence whose owner is gone is removed.
    #[inline(never)]
    pub fn look<'f>(
        &'f mut self,
        transaction: &'f Transaction,
        table: Oid,
        owner: FenceOwner,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let shared: &'a Arc<SessionState> = self.shared;
            let engine = &shared.engine;
            shared.transaction.rows.note_observation();
            let has_pins = transaction.pins.iter().next().is_some();
            let changed = engine.catalog().fence_change((!has_pins).then_some(table));

            // The owner of a fence waits for all transactions that have used the table in another way, then
            // for its lock.
            let catalog = engine.catalog().current();
            let keeps_waiting = |pin: &Pin| {
                let held = Fence { owner: self.shared.fence_owner(), lock: pin.lock() };
                catalog.in_the_way(pin.table(), held) == Some(owner)
            };
            if transaction.pins.iter().any(keeps_waiting) || transaction.changes.has_changed(table)
            {
                return Err(deadlock(&owner));
            }

            if self.waits_for != Some(owner) {
                // That session already waits for this one, or for another that does. The wait is not noted then, so the
                // next look has to find that again.
                if engine.fence_waits().begin(self.shared.fence_owner(), owner) {
                    return Err(deadlock(&owner));
                }
                self.waits_for = Some(owner);
            }

            self.poller.take_if(|own| own.key != (table, (owner.node, owner.session)));
            if self.until.is_some_and(|until| engine.clock().now() >= until) {
                return Err(timed_out());
            }

            if engine.clock().now() >= self.next_check {
                self.next_check = engine.clock().now() + LOOK_AFTER;
                let is_poller = self.is_poller(table, owner);
                if is_poller && owner.is_prepared() {
                    Box::pin(prepared::release_if_ended(engine, table, owner)).await?;
                } else if is_poller && release_if_abandoned(engine, table, owner).await? {
                    return Ok(());
                }
                check_deadlock_again(engine, self.shared.session_id, &mut self.cycles).await?;
            }

            // The caller may have read the fence from its row, before it is announced.
            let is_listed = catalog
                .fences()
                .get(&table)
                .is_some_and(|all| all.iter().any(|own| own.owner == owner));
            let due = self.until.map_or(self.next_check, |until| until.min(self.next_check));
            let pause = match is_listed && self.cycles == 0 {
                true => due.since(engine.clock().now()),
                false => FENCE_POLL,
            };
            select(changed, engine.clock().sleep(pause)).await;
            Ok(())
        })
    }

    fn is_poller(&mut self, table: Oid, owner: FenceOwner) -> bool {
        let shared: &'a Arc<SessionState> = self.shared;
        if self.poller.is_none() {
            let pollers = &shared.engine.fence_waits().owner_pollers;
            self.poller = pollers.elect((table, (owner.node, owner.session)));
        }
        self.poller.is_some()
    }
}

impl Drop for FenceWaiter<'_> {
    fn drop(&mut self) {
        self.shared.engine.fence_waits().end(self.shared.session_id);
    }
}

pub fn lock_timeout(shared: &SessionState) -> Option<Duration> {
    shared.guc.lock().derived().lock_timeout
}

pub fn timed_out() -> SqlError {
    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout")
}

fn deadlock(owner: &FenceOwner) -> SqlError {
    SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected").with_detail(format!(
        "A session of node {} changes the table and waits for this transaction.",
        owner.node.0
    ))
}
