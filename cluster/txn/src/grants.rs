//! The row locks that ranges have granted to this node's transactions, for a new leader that reclaims them
//! (`docs/design/transactions.md#failover`).
//!
//! A grant is recorded when its answer arrives, since its statement may go on waiting for other ranges. But the answer of a
//! dead leader may be slower than the question of its successor:
//!
//! ```text
//!   old leader   grants k ──────────────────────────────────► too late: the lock is requested again
//!   new leader              asks ──► report without k ──► grants k to another transaction
//! ```
//!
//! **Every grant of an earlier term is either in the report, or is discarded.**

use crate::keeper::Keeper;
use base::api::lock::{GrantedLock, LockStrength, LockedValue, LocksInRequest, ReportedLock};
use base::codec::{Blob, Since};
use base::zoo::Bug;
use base::{FingerMap, Key, Span, Timestamp, TxnId};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

/// The answer to a request that has seen more reports than these is discarded in any case.
const REPORTS_KEPT: usize = 4_096;

/// Those of one transaction.
pub(crate) type Grants = FingerMap<Key, Grant>;

/// The grants of a key: the strength of the strongest, and the rest of the latest.
pub(crate) struct Grant {
    strength: LockStrength,
    /// The `since` that its commit names, or an earlier one: the lowest of all.
    first: Timestamp,
    since: Timestamp,
    proposed: Option<Box<(Timestamp, Blob)>>,
}

/// A range's answer to a request for locks.
pub(crate) struct Answer<'a> {
    pub(crate) keys: &'a [Key],
    pub(crate) values: &'a [LockedValue],
    pub(crate) strength: LockStrength,
    pub(crate) since: Timestamp,
    pub(crate) is_proposed: bool,
}

/// The questions of new leaders that this node has answered.
#[derive(Default)]
pub(crate) struct Reports {
    /// Changes only while `recent` is locked.
    count: AtomicUsize,
    recent: Mutex<VecDeque<LocksInRequest>>,
}

/// The number of reports when a request was sent. Earlier leaders grant nothing to requests that come after a report.
#[derive(Clone, Copy)]
pub(crate) struct ReportMark(usize);

impl Reports {
    pub(crate) fn mark(&self) -> ReportMark {
        ReportMark(self.count.load(SeqCst))
    }

    fn add(&self, request: &LocksInRequest) {
        let mut recent = self.recent.lock();
        if recent.len() == REPORTS_KEPT {
            recent.pop_front();
        }
        recent.push_back(request.clone());
        self.count.fetch_add(1, SeqCst);
    }

    /// True if a later leader of the keys has had its report since the mark.
    fn have_missed(&self, mark: ReportMark, answer: &Answer<'_>) -> bool {
        if self.count.load(SeqCst) == mark.0 || Bug::LateGrantAccepted.is_planted() {
            return false;
        }
        let recent = self.recent.lock();
        let count = self.count.load(SeqCst) - mark.0;
        let is_successor = |request: &LocksInRequest| {
            answer.since < request.begun
                && answer.keys.iter().any(|key| request.spans.contains(key))
        };
        count > recent.len() || recent.iter().rev().take(count).any(is_successor)
    }
}

impl Keeper {
    /// Records the locks of an answer. False if they have ended with their leader's term: the request has to be repeated.
    #[must_use]
    pub(crate) fn accept(&self, txn: TxnId, sent: ReportMark, answer: &Answer<'_>) -> bool {
        // A report that begins after this look has to wait for the stripe, and so finds the locks.
        let mut txns = self.stripe(txn).lock();
        if self.reports.have_missed(sent, answer) {
            return false;
        }

        let Some(held) = txns.get_mut(&txn) else { return true };
        let Answer { strength, since, .. } = *answer;
        for (key, value) in answer.keys.iter().zip(answer.values) {
            let LockedValue::Held { value, observed } = value else { continue };
            let proposed = value.as_ref().filter(|_| answer.is_proposed);
            let new = || Grant { strength, first: since, since, proposed: None };
            let grant = held.grants.get_or_insert_with(key, new);

            // A later grant may have a lower `since`, if the earlier one has met an announced commit.
            *grant = Grant {
                strength: grant.strength.max(strength),
                first: grant.first.min(since),
                since,
                proposed: proposed.map(|value| Box::new((*observed, value.clone()))),
            };
        }
        true
    }

    /// The number of a release after which the transaction goes on. It has to give the locks up first.
    pub(crate) fn number_release(&self, txn: TxnId) -> u64 {
        let mut txns = self.stripe(txn).lock();
        let number = self.releases.fetch_add(1, SeqCst) + 1;
        txns.get_mut(&txn).into_iter().for_each(|held| held.last_release = number);
        number
    }

    /// See [`base::api::lock::LockRequest::last_release`]. Mostly it is 0, which takes no room in a message.
    pub(crate) fn last_release(&self, txn: TxnId) -> u64 {
        self.stripe(txn).lock().get(&txn).map_or(0, |held| held.last_release)
    }

    /// The transaction gives these locks up, or keeps them with less strength.
    pub(crate) fn give_up<'a>(
        &self,
        txn: TxnId,
        keys: impl IntoIterator<Item = &'a Key>,
        keep: Option<LockStrength>,
    ) {
        let mut txns = self.stripe(txn).lock();
        let Some(held) = txns.get_mut(&txn).filter(|held| !held.grants.is_empty()) else { return };
        for key in keys {
            match (keep, held.grants.get_mut(key)) {
                (Some(strength), Some(grant)) => grant.strength = grant.strength.min(strength),
                (None, Some(_)) => drop(held.grants.remove(key)),
                (_, None) => {}
            }
        }
    }

    /// The transaction has committed or aborted, though its node may take a while to drop it.
    pub(crate) fn give_up_all(&self, txn: TxnId) {
        // They are freed after the stripe is unlocked.
        let _grants =
            self.stripe(txn).lock().get_mut(&txn).map(|held| std::mem::take(&mut held.grants));
    }

    /// Answers a new leader.
    pub(crate) fn report(&self, request: &LocksInRequest) -> Vec<ReportedLock> {
        self.reports.add(request);
        let (Span { start, end }, mut locks) = (request.spans.hull(), Vec::new());
        for stripe in self.txns.iter() {
            for (txn, held) in stripe.lock().iter() {
                let within = held.grants.range(&start..&end);
                for (key, grant) in within.filter(|(key, _)| request.spans.contains(key)) {
                    let Grant { strength, first: since, since: renewed, .. } = *grant;
                    let (key, last_release) = (key.clone(), Since(held.last_release));
                    let lock = GrantedLock { txn: *txn, key, strength, since, last_release };
                    let proposed = grant.proposed.as_deref().cloned();
                    locks.push(ReportedLock { lock, renewed, proposed });
                }
            }
        }
        locks
    }
}
