//! Passes a row's lock on while its holder's commit is being replicated
//! (`docs/design/transactions.md#early-lock-release`).
//!
//! **A proposed version is known here only while its commit holds the row's latch.** So whoever reads the store, or
//! commits, waits for its outcome as before. And the next holder's commit finds out whether the version is there.

use super::lock::Lock;
use super::txns::Txns;
use super::{LockTable, Requester, Waker};
use base::codec::Blob;
use base::{Key, Timestamp, TxnId};

/// A version that replaces a row.
pub(super) struct Proposed {
    txn: TxnId,
    ts: Timestamp,
    value: Blob,
    /// Its transaction runs on the leader's node, so one crash ends both the proposal and its repetition.
    is_local: bool,
}

impl Lock {
    /// True if a request may build on the proposed version. The crash of another node must not fail its transaction.
    pub(super) fn is_offered_to(&self, asker: Requester) -> bool {
        let shares_fate = |own: &Proposed| own.txn.coordinator() == asker.txn.coordinator();
        asker.accepts_proposed
            && self.proposed.as_ref().is_some_and(|own| !own.is_local || shares_fate(own))
    }

    /// Takes the lock from the transaction whose commit is proposed, if there is one.
    pub(super) fn pass_on(&mut self, key: &Key, txns: &mut Txns) {
        if let Some(txn) = self.proposed.as_ref().map(|proposed| proposed.txn) {
            self.let_go(txn);
            txns.change(txn, |txn| {
                txn.held.remove(key);
            });
        }
    }
}

impl LockTable {
    /// The transaction's commit replaces these rows, which it has locked.
    #[must_use]
    pub(crate) fn propose(
        &mut self,
        txn: TxnId,
        is_local: bool,
        ts: Timestamp,
        rows: &[(Key, Blob)],
    ) -> Vec<Waker> {
        let mut wakers = Vec::new();
        for (key, value) in rows {
            let Some(lock) = self.locks.get_mut(key).filter(|lock| lock.holds(txn).is_some())
            else {
                continue;
            };
            lock.proposed = Some(Proposed { txn, ts, value: value.clone(), is_local });

            // Others would only wait for the latch instead.
            if lock.queue.front().is_some_and(|waiter| lock.is_offered_to(waiter.asker)) {
                lock.pass_on(key, &mut self.txns);
                wakers.extend(self.grant(key));
            }
        }
        wakers
    }

    /// The outcome of that commit is known. Called before its latches are released.
    pub(crate) fn decide(&mut self, rows: &[(Key, Blob)]) {
        for (key, _) in rows {
            if let Some(lock) = self.locks.get_mut(key) {
                lock.proposed = None;
            }
        }
    }

    /// True if a version is proposed under a locked key.
    pub(crate) fn has_proposal(&self, key: &Key) -> bool {
        self.locks.get(key).is_some_and(|lock| lock.proposed.is_some())
    }

    /// That version, if the request may build on it.
    pub(crate) fn proposed(&self, key: &Key, asker: Requester) -> Option<(Timestamp, Blob)> {
        let lock = self.locks.get(key).filter(|lock| lock.is_offered_to(asker))?;
        let proposed = lock.proposed.as_ref()?;
        Some((proposed.ts, proposed.value.clone()))
    }
}
