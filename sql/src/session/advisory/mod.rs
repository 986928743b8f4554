//! Advisory locks of a session: `pg_advisory_lock` and its kin. The cluster knows who holds a lock
//! ([`catalog::advisory`]); how often it was taken, the session counts itself.

mod change;
mod give_back;
mod take;

pub(crate) use give_back::{end_transaction, release_of_earlier_life, unlock, unlock_all};

use super::shared::Shared;
use catalog::advisory::AdvisoryKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use take::take;
use types::SqlResult;

/// Pauses between looks at a lock that others hold.
const POLL_MIN: Duration = Duration::from_millis(2);
const POLL_MAX: Duration = Duration::from_millis(50);

/// A lock in one of its strengths: true if it is shared.
pub(crate) type Held = (AdvisoryKey, bool);

/// The locks that a session holds.
#[derive(Default)]
pub(crate) struct AdvisoryLocks {
    held: BTreeMap<Held, Count>,
}

/// How often a lock was taken.
#[derive(Clone, Copy, Default)]
struct Count {
    /// To be given back by hand, or when the session ends.
    by_session: u32,
    /// Goes with the transaction.
    by_transaction: bool,
}

/// What a call asks for.
#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub key: AdvisoryKey,
    pub is_shared: bool,
    /// The lock ends with the transaction.
    pub for_transaction: bool,
    /// Others are waited for.
    pub waits: bool,
}

impl AdvisoryLocks {
    /// What is locked, and whether others may share it.
    pub(crate) fn held(&self) -> Vec<Held> {
        self.held.keys().copied().collect()
    }

    /// Changes all counts; answers the locks that the session no longer needs.
    fn end(&mut self, change: impl Fn(&mut Count)) -> Vec<Held> {
        let mut gone = Vec::new();
        self.held.retain(|held, count| {
            change(count);
            let is_needed = count.by_session > 0 || count.by_transaction;
            if !is_needed {
                gone.push(*held);
            }
            is_needed
        });
        gone
    }
}

/// Takes a lock; false when others hold it and they are not waited for.
pub(crate) async fn lock(shared: &Arc<Shared>, request: Request) -> SqlResult<bool> {
    let held = (request.key, request.is_shared);
    let is_held = shared.transaction.advisory.lock().held.contains_key(&held);
    // A lock that the session has already is only counted.
    if !is_held && !take(shared, request).await? {
        return Ok(false);
    }

    let mut locks = shared.transaction.advisory.lock();

    // Each lock for the session needs an unlock of its own. Those for the transaction all end with
    // it, so they need no number.
    let count = locks.held.entry(held).or_default();
    match request.for_transaction {
        true => count.by_transaction = true,
        false => count.by_session += 1,
    }
    Ok(true)
}
