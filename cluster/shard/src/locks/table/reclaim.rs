//! Installs the locks that SQL nodes have reported to a new leader (`docs/design/transactions.md#failover`).
//!
//! **A reclaimed lock counts as held since its first grant.** The caller has left out those that were forfeited.
//!
//! Several transactions may report one key. The latest grant counts: the earlier holders have committed without
//! hearing so. But if it was made at a proposal, that commit may be lost, and its retry needs the lock:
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
use base::{Key, MonoTime, Timestamp, TxnId};
use futures::channel::oneshot;

/// That of an heir's place in the queue. No request has it.
const HEIR_TICKET: Ticket = 0;

/// A transaction that has built on a proposed version, and waits for the commit to be repeated.
pub(super) struct Heir {
    pub(super) lock: GrantedLock,
    /// The version that it was granted. A handover does not carry it.
    proposed: Option<(Timestamp, Blob)>,
    /// The holder of the lock before it.
    committer: TxnId,
    /// The timestamp at which that one has written the same value.
    rewritten: Option<Timestamp>,
}

/// Since when a requester has held the key, if it stands for an heir.
pub(super) fn since_of_heir(heirs: &[Heir], key: &Key, asker: Requester) -> Option<Timestamp> {
    let is_meant = |heir: &&Heir| heir.lock.txn == asker.txn && heir.lock.key == *key;
    heirs.iter().rfind(is_meant).filter(|_| asker.ticket == HEIR_TICKET).map(|heir| heir.lock.since)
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
                    self.try_install(&own.lock, now);
                }
            }

            if let Some((lock, proposed)) = blind
                && !self.try_install(lock, now)
            {
                self.queue_heir(lock.clone(), Some(proposed.clone()), now);
            }
        }
    }

    /// False if a holder conflicts with it.
    pub(super) fn try_install(&mut self, granted: &GrantedLock, now: MonoTime) -> bool {
        let GrantedLock { txn, ref key, strength, since, last_release } = *granted;
        let lock = self.locks.get_or_insert_with(key, Lock::default);
        if !lock.admits(txn, strength) {
            return false;
        }

        lock.hold(txn, strength, false);
        self.txns.note(txn, last_release.0, now).held.insert(key.clone(), Hold::Kept(since));
        true
    }

    /// Makes it the next holder, though none of its requests waits.
    pub(super) fn queue_heir(
        &mut self,
        lock: GrantedLock,
        proposed: Option<(Timestamp, Blob)>,
        now: MonoTime,
    ) {
        let GrantedLock { txn, ref key, strength, last_release, .. } = lock;
        let Some(committer) = self.in_the_way(key, Some(txn), strength).next() else { return };
        let asker = Requester { ticket: HEIR_TICKET, ..self.asker(txn, now) };
        let waiter = Waiter { asker, strength, waker: oneshot::channel().0, on_change: None };
        self.locks.get_or_insert_with(key, Lock::default).queue.push_front(waiter);

        self.txns.note(txn, last_release.0, now).awaited.push(key.clone());
        self.heirs.push(Heir { lock, proposed, committer, rewritten: None });
    }

    /// The locks of the heirs that have not had their turn.
    pub(super) fn waiting_heirs(&self) -> impl Iterator<Item = &GrantedLock> {
        let locks = self.heirs.iter().map(|heir| &heir.lock);
        locks.filter(|own| self.place_of_heir(&own.key, own.txn).is_some())
    }

    /// The place in the queue for a request of an heir. Further behind, it would seem to wait for those who wait for it.
    pub(super) fn place_of_heir(&self, key: &Key, txn: TxnId) -> Option<usize> {
        self.heirs.iter().find(|heir| heir.lock.txn == txn)?;
        let is_own =
            |waiter: &Waiter| waiter.asker.txn == txn && waiter.asker.ticket == HEIR_TICKET;
        Some(self.locks.get(key)?.queue.iter().position(is_own)? + 1)
    }

    /// A transaction is about to commit these sorted writes. If it fails, no version will ever have that timestamp.
    pub(crate) fn note_commit(&mut self, txn: TxnId, writes: &[Write], ts: Timestamp) {
        self.heirs.retain(|heir| self.txns.get(heir.lock.txn).is_some());
        for heir in self.heirs.iter_mut().filter(|heir| heir.committer == txn) {
            let Ok(at) = writes.binary_search_by(|write| write.key.cmp(&heir.lock.key)) else {
                continue;
            };
            let proposed = heir.proposed.as_ref().map(|(_, value)| value);
            if matches!(&writes[at].op, WriteOp::Put(value) if Some(value) == proposed) {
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
        let is_meant = |heir: &&Heir| heir.lock.txn == txn && heir.lock.key == *key;
        let heir = self.heirs.iter().find(is_meant)?;
        heir.rewritten.filter(|_| heir.proposed.as_ref().is_some_and(|(ts, _)| *ts == observed))
    }
}
