//! Commits that requests of this node have learned of in the last moments. The first statement after a large COPY
//! meets millions of its intents, thousands in each request, and needs to ask about the transaction only once.
//!
//! Nothing else is remembered. A commit is final, but a running transaction may end, and the answer "aborted" may
//! mean that the transaction was committed and its record forgotten ([`crate::eval`]'s push): that one is true only
//! for a state that is pinned after the answer.

use base::{MonoTime, Timestamp, TxnId};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use storage::mvcc::Intent;

/// After this time a request asks again. It then has the intents resolved that it meets: the coordinator, which
/// should do that, may have died.
const REMEMBERED_FOR: Duration = Duration::from_secs(1);

/// Number of remembered transactions.
const CAPACITY: usize = 16;

/// The latest commits, oldest first.
#[derive(Default)]
pub(crate) struct Commits {
    is_used: AtomicBool,
    latest: Mutex<VecDeque<Commit>>,
}

#[derive(Clone, Copy)]
struct Commit {
    txn: TxnId,
    ts: Timestamp,
    learned: MonoTime,
    /// Its record says so, and not only its coordinator.
    is_recorded: bool,
}

impl Commits {
    /// Remembers that the transaction's record has a commit at this timestamp.
    pub(crate) fn learn(&self, txn: TxnId, ts: Timestamp, now: MonoTime) {
        self.insert(Commit { txn, ts, learned: now, is_recorded: true });
    }

    /// Remembers an announced commit, for reads.
    pub(crate) fn learn_announced(&self, txn: TxnId, ts: Timestamp, now: MonoTime) {
        self.insert(Commit { txn, ts, learned: now, is_recorded: false });
    }

    /// The timestamp at which a writer may take a spilled intent for committed, and resolve it in its own command.
    pub(crate) fn commit_of(&self, intent: &Intent) -> Option<Timestamp> {
        if !intent.has_strength() || !self.is_used.load(Ordering::Acquire) {
            return None;
        }
        let known = *self.latest.lock().iter().find(|known| known.txn == intent.anchor.txn)?;
        (known.is_recorded && intent.ts <= known.ts && intent.parts().count() == 1)
            .then_some(known.ts)
    }

    fn insert(&self, mut commit: Commit) {
        let (mut latest, txn) = (self.latest.lock(), commit.txn);
        commit.is_recorded |= latest.iter().any(|known| known.txn == txn && known.is_recorded);
        latest.retain(|known| known.txn != txn);
        if latest.len() == CAPACITY {
            latest.pop_front();
        }
        latest.push_back(commit);
        self.is_used.store(true, Ordering::Release);
    }

    /// What is remembered. Mostly there is nothing, and then the time is not asked for.
    pub(crate) fn known(&self, now: impl Fn() -> MonoTime) -> Vec<(TxnId, Timestamp)> {
        if !self.is_used.load(Ordering::Acquire) {
            return Vec::new();
        }
        let mut latest = self.latest.lock();
        let now = now();
        latest.retain(|known| now.since(known.learned) < REMEMBERED_FOR);
        self.is_used.store(!latest.is_empty(), Ordering::Release);
        latest.iter().map(|known| (known.txn, known.ts)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_are_known_for_a_moment() {
        let commits = Commits::default();
        let at = |millis| MonoTime::default() + Duration::from_millis(millis);
        for txn in 0..20 {
            commits.learn(TxnId(txn), Timestamp(txn as u64), at(0));
        }
        commits.learn(TxnId(19), Timestamp(19), at(500));
        let txns = |now| commits.known(|| at(now)).iter().map(|(txn, _)| txn.0).collect::<Vec<_>>();
        assert_eq!(txns(900), (4..20).collect::<Vec<_>>());
        assert_eq!(txns(1_100), [19]);
        assert_eq!(txns(1_500), [0; 0]);
    }
}
