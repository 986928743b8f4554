//! Installs the locks that SQL nodes have reported to a new leader (`docs/design/transactions.md#failover`).
//!
//! **A reclaimed lock counts as newly taken.** An earlier leader may have given it away for a while, unknown to its holder.
//!
//! Several transactions may report one key. The latest grant counts: the earlier holders have committed, or have lost the
//! lock. But if it was made at a proposal, that commit may be lost, and its retry needs the lock:
//!
//! ```text
//!   old leader   t1 proposes k = 5 at 20 ─► t2 gets the lock, and computes 6 ─► crash
//!   new leader   t1 holds k, t2 is its heir ─► t1 commits k = 5 at 30 ─► t2 holds k, and takes 30 for 20
//! ```

use super::lock::{Lock, Waiter};
use super::txns::Hold;
use super::{LockTable, Requester, Ticket};
use base::api::lock::{GrantedLock, LockStrength, ReportedLock};
use base::api::{Write, WriteOp};
use base::codec::Blob;
use base::zoo::Bug;
use base::{Key, MonoTime, Timestamp, TxnId};
use futures::channel::oneshot;

/// The `since` of a lock that vouches for no time at all, until a statement takes it again.
pub(super) const RECLAIMED: Timestamp = Timestamp::MAX;

/// That of an heir's place in the queue. No request has it.
const HEIR_TICKET: Ticket = 0;

/// A transaction that has built on a proposed version, and waits for the commit to be repeated.
pub(super) struct Heir {
    pub(super) key: Key,
    txn: TxnId,
    /// The version that it was granted.
    proposed: (Timestamp, Blob),
    /// The holder of the lock before it.
    committer: TxnId,
    /// The timestamp at which that one has written the same value.
    rewritten: Option<Timestamp>,
}

impl LockTable {
    /// Takes reports that are sorted by key, with the latest grant first.
    pub(crate) fn reclaim(&mut self, mut reported: Vec<ReportedLock>, now: MonoTime) {
        reported.retain(|own| !self.has_ended(own.lock.txn));
        for of_key in reported.chunk_by(|a, b| a.lock.key == b.lock.key) {
            let writer =
                of_key.iter().find(|own| own.lock.strength >= LockStrength::NoKeyExclusive);
            let blind = writer.and_then(|own| Some((&own.lock, own.proposed.as_ref()?)));
            for own in of_key {
                if blind.is_none_or(|(lock, _)| lock.txn != own.lock.txn) {
                    self.try_reclaim(&own.lock, now);
                }
            }

            if let Some((lock, proposed)) = blind
                && !self.try_reclaim(lock, now)
            {
                self.queue_heir(lock, proposed.clone(), now);
            }
        }
    }

    /// False if a holder conflicts with it.
    fn try_reclaim(&mut self, reported: &GrantedLock, now: MonoTime) -> bool {
        let GrantedLock { txn, ref key, strength, since } = *reported;
        let lock = self.locks.get_or_insert_with(key, Lock::default);
        if !lock.admits(txn, strength) {
            return false;
        }

        lock.hold(txn, strength, false);
        let since = if Bug::ReclaimHidesGap.is_planted() { since } else { RECLAIMED };
        self.txns.note(txn, now).held.insert(key.clone(), Hold::Kept(since));
        true
    }

    /// Makes it the next holder, though none of its requests waits.
    fn queue_heir(&mut self, reported: &GrantedLock, proposed: (Timestamp, Blob), now: MonoTime) {
        let GrantedLock { txn, ref key, strength, .. } = *reported;
        let Some(committer) = self.in_the_way(key, Some(txn), strength).next() else { return };
        self.heirs.push(Heir { key: key.clone(), txn, proposed, committer, rewritten: None });

        let asker = Requester { ticket: HEIR_TICKET, ..self.asker(txn, now) };
        let waiter = Waiter { asker, strength, waker: oneshot::channel().0, on_change: None };
        self.locks.get_or_insert_with(key, Lock::default).queue.push_front(waiter);
        self.txns.note(txn, now).awaited.push(key.clone());
    }

    /// The place in the queue for a request of an heir. Further behind, it would seem to wait for those who wait for it.
    pub(super) fn place_of_heir(&self, key: &Key, txn: TxnId) -> Option<usize> {
        self.heirs.iter().find(|heir| heir.txn == txn)?;
        let is_own =
            |waiter: &Waiter| waiter.asker.txn == txn && waiter.asker.ticket == HEIR_TICKET;
        Some(self.locks.get(key)?.queue.iter().position(is_own)? + 1)
    }

    /// A transaction is about to commit these sorted writes. If it fails, no version will ever have that timestamp.
    pub(crate) fn note_commit(&mut self, txn: TxnId, writes: &[Write], ts: Timestamp) {
        self.heirs.retain(|heir| self.txns.get(heir.txn).is_some());
        for heir in self.heirs.iter_mut().filter(|heir| heir.committer == txn) {
            let Ok(at) = writes.binary_search_by(|write| write.key.cmp(&heir.key)) else {
                continue;
            };
            if matches!(&writes[at].op, WriteOp::Put(value) if *value == heir.proposed.1)
                || Bug::HeirTakesAnyVersion.is_planted()
            {
                heir.rewritten = Some(ts);
            }
        }
    }

    /// The timestamp that a proposed version, which the transaction has observed, has got when its commit was repeated.
    pub(crate) fn rewritten(
        &self,
        key: &Key,
        txn: TxnId,
        observed: Timestamp,
    ) -> Option<Timestamp> {
        let is_meant = |heir: &&Heir| heir.txn == txn && heir.key == *key;
        self.heirs.iter().find(is_meant).filter(|heir| heir.proposed.0 == observed)?.rewritten
    }
}
