//! Advisory locks of a session: `pg_advisory_lock` and its kin. The cluster knows who holds a lock
//! ([`catalog::advisory`]); how often it was taken, the session counts itself.
//!
//! As in PostgreSQL, a lock is lost only with its session: when the lease of its node is revoked, the
//! session ends, and commits nothing more.

mod change;
mod give_back;
mod take;

pub(crate) use give_back::{end_transaction, release_of_earlier_life, unlock, unlock_all};

use super::engine::Engine;
use super::shared::Shared;
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use catalog::Claim;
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
struct Count {
    claim: Claim,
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

    /// The epoch of the lease in which the oldest one was taken.
    pub(crate) fn epoch(&self) -> Option<LeaseEpoch> {
        let oldest = self.held.values().map(|count| count.claim.epoch()).min();
        oldest.filter(|_| !Bug::AdvisoryLockNotChecked.is_planted())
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
    if !is_held {
        let Some(claim) = take(shared, request).await? else { return Ok(false) };
        let (epoch, count) = (claim.epoch(), Count { claim, by_session: 0, by_transaction: false });
        shared.transaction.advisory.lock().held.insert(held, count);

        // The lease was revoked before `end_revoked_sessions` could find the lock.
        if epoch != shared.engine.catalog().lease_epoch() {
            shared.cancel.terminate();
        }
    }

    // Each lock for the session needs an unlock of its own. Those for the transaction all end with
    // it, so they need no number.
    if let Some(count) = shared.transaction.advisory.lock().held.get_mut(&held) {
        match request.for_transaction {
            true => count.by_transaction = true,
            false => count.by_session += 1,
        }
    }
    Ok(true)
}

/// The lease of the node was revoked: ends the sessions whose locks others may have taken since.
pub(crate) fn end_revoked_sessions(engine: &Engine) {
    let epoch = engine.catalog().lease_epoch();
    for session in engine.sessions() {
        let made_in = session.transaction.advisory.lock().epoch();
        if made_in.is_some_and(|made_in| made_in != epoch) {
            let pid = session.process_id;
            tracing::warn!(
                pid,
                "a session ends: the node was cut off, and has lost its advisory locks"
            );
            session.cancel.terminate();
        }
    }
}
