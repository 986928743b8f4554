//! Which sessions of the process wait for whose fence, so that a circle is found.

use catalog::FenceOwner;
use std::collections::BTreeMap;
use types::{SqlError, SqlResult, sqlstate};

/// Which sessions of the process wait for whose fence.
#[derive(Default)]
pub(crate) struct FenceWaits {
    by_session: parking_lot::Mutex<BTreeMap<u64, FenceOwner>>,
}

impl FenceWaits {
    /// Notes a wait; true when it closes a circle, and is not noted.
    pub(super) fn begin(&self, waiter: FenceOwner, owner: FenceOwner) -> bool {
        let mut waits = self.by_session.lock();
        let mut at = owner;

        // A session waits for one other at a time, so no chain is longer than the list.
        for _ in 0..=waits.len() {
            if at == waiter {
                return true;
            }
            match waits.get(&at.session).filter(|_| at.node == waiter.node) {
                Some(next) => at = *next,
                None => break,
            }
        }
        waits.insert(waiter.session, owner);
        false
    }

    /// The session for whose fence or advisory lock a session waits.
    pub(crate) fn awaited_by(&self, session: u64) -> Option<FenceOwner> {
        self.by_session.lock().get(&session).copied()
    }

    pub(super) fn end(&self, session: u64) {
        self.by_session.lock().remove(&session);
    }

    /// Notes a wait until the answer is dropped; fails where it closes a circle.
    pub(crate) fn waiting(&self, waiter: FenceOwner, owner: FenceOwner) -> SqlResult<Noted<'_>> {
        match self.begin(waiter, owner) {
            true => Err(SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected")),
            false => Ok(Noted { waits: self, session: waiter.session }),
        }
    }
}

/// A wait that is known to the others of the process.
pub(crate) struct Noted<'a> {
    waits: &'a FenceWaits,
    session: u64,
}

impl Drop for Noted<'_> {
    fn drop(&mut self) {
        self.waits.end(self.session);
    }
}
