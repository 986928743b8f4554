//! A session that waits for the fence of another one.

use super::release::release;
use crate::session::circle::{LOOK_AFTER, check_circle_again};
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use base::MonoTime;
use catalog::{Fence, FenceOwner, Oid, Pin, fence};
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// Pause between looks at the fence of another session.
const FENCE_POLL: Duration = Duration::from_millis(5);
/// How often a session tries to go before others that seem to wait for it, [`FENCE_POLL`] apart.
const TRIES_MAX: u32 = 100;

/// A session that waits for a fence. Waits within the process are known to each other, so that a
/// circle of them does not last.
pub(super) struct Waiting<'a> {
    shared: &'a Arc<Shared>,
    /// When the fence's owner is looked after next, and whether the wait is part of a circle.
    next_check: MonoTime,
    /// How often the wait was found to be part of a circle, without a break.
    circles: u32,
    waits_for: Option<FenceOwner>,
    until: Option<MonoTime>,
    /// How often the session has tried in vain to go before others.
    tries: u32,
}

impl<'a> Waiting<'a> {
    pub(super) fn new(shared: &'a Arc<Shared>) -> Waiting<'a> {
        let until = lock_timeout(shared).map(|limit| shared.engine.clock().now() + limit);
        let next_check = shared.engine.clock().now() + LOOK_AFTER;
        Waiting { shared, next_check, circles: 0, waits_for: None, until, tries: 0 }
    }

    /// True if the session waits for itself by way of others, as far as the last look tells.
    pub(super) fn is_in_circle(&self, looked: &SqlResult<()>) -> bool {
        let is_deadlock = |error: &SqlError| error.code == sqlstate::T_R_DEADLOCK_DETECTED;
        self.circles > 0 || looked.as_ref().is_err_and(is_deadlock)
    }

    /// The others are known to wait a moment after they have taken their fences. Until then none can go before
    /// them, so this pauses; false if it has lasted too long.
    pub(super) async fn tries_again(&mut self) -> bool {
        self.tries += 1;
        if self.tries > TRIES_MAX {
            return false;
        }
        self.shared.engine.clock().sleep(FENCE_POLL).await;
        true
    }

    /// Another session has the fence: pauses until the next look, unless that would be for ever. A
    /// fence whose owner is gone is removed.
    pub(super) async fn look(
        &mut self,
        transaction: &Transaction,
        table: Oid,
        owner: FenceOwner,
    ) -> SqlResult<()> {
        let engine = &self.shared.engine;
        // The owner of a fence waits for all transactions that have used the table in another way, then
        // for its lock.
        let catalog = engine.catalog().current();
        let keeps_waiting = |pin: &Pin| {
            let held = Fence { owner: self.shared.fence_owner(), lock: pin.lock() };
            catalog.in_the_way(pin.table(), held) == Some(owner)
        };
        if transaction.pins.iter().any(keeps_waiting) || transaction.changes.has_changed(table) {
            return Err(deadlock(&owner));
        }

        if self.waits_for != Some(owner) {
            self.waits_for = Some(owner);

            // That session already waits for this one, or for another that does.
            if engine.fence_waits().begin(self.shared.fence_owner(), owner) {
                return Err(deadlock(&owner));
            }
        }

        if self.until.is_some_and(|until| engine.clock().now() >= until) {
            return Err(timed_out());
        }

        if engine.clock().now() >= self.next_check {
            self.next_check = engine.clock().now() + LOOK_AFTER;
            if fence::is_abandoned(engine.catalog(), table, owner).await {
                return release(engine, &[table], owner).await;
            }
            check_circle_again(engine, self.shared.session_id, &mut self.circles).await?;
        }

        engine.clock().sleep(FENCE_POLL).await;
        Ok(())
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.shared.engine.fence_waits().end(self.shared.session_id);
    }
}

pub(super) fn lock_timeout(shared: &Shared) -> Option<Duration> {
    shared.guc.lock().derived().lock_timeout
}

pub(super) fn timed_out() -> SqlError {
    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout")
}

fn deadlock(owner: &FenceOwner) -> SqlError {
    SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected").with_detail(format!(
        "A session of node {} changes the table and waits for this transaction.",
        owner.node.0
    ))
}
