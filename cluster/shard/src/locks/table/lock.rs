//! The lock on one key: its holders and its queue.

use super::proposed::Proposed;
use super::{Requester, Waker};
use base::TxnId;
use base::api::lock::LockStrength;
use futures::channel::oneshot;
use smallvec::SmallVec;
use std::collections::VecDeque;

/// The state of one lock.
#[derive(Default)]
pub(super) struct Lock {
    pub(super) holders: SmallVec<(TxnId, LockStrength), 1>,
    /// The last transaction that has locked the key in order to write it. See [`Lock::is_writer`].
    writer: Option<TxnId>,
    pub(super) queue: VecDeque<Waiter>,
    /// The version that a commit has proposed, until its outcome is known.
    pub(super) proposed: Option<Proposed>,
    /// Counts the requests that have got the lock after waiting for their turn. It wraps around.
    pub(super) served: u32,
    /// Some request in the queue has an `on_change`.
    pub(super) is_watched: bool,
}

/// One request in the queue.
pub(super) struct Waiter {
    pub(super) asker: Requester,
    pub(super) strength: LockStrength,
    pub(super) waker: Waker,
    /// Dropped when its blockers may have changed.
    pub(super) on_change: Option<oneshot::Sender<()>>,
}

impl Lock {
    /// True if no transaction holds the lock or waits for it.
    pub(super) fn is_free(&self) -> bool {
        self.holders.is_empty() && self.queue.is_empty()
    }

    /// The strength with which the transaction holds the lock, if it does.
    pub(super) fn holds(&self, txn: TxnId) -> Option<LockStrength> {
        self.holders.iter().find(|(holder, _)| *holder == txn).map(|(_, strength)| *strength)
    }

    /// True if the lock is compatible with those of the other holders.
    pub(super) fn admits(&self, txn: TxnId, strength: LockStrength) -> bool {
        self.holders
            .iter()
            .filter(|(holder, _)| *holder != txn)
            .all(|(_, held)| !held.conflicts_with(strength))
    }

    /// Adds the transaction to the holders, or makes its lock stronger.
    pub(super) fn hold(&mut self, txn: TxnId, strength: LockStrength, is_lock_only: bool) {
        self.note_change();
        if strength >= LockStrength::NoKeyExclusive && !is_lock_only {
            self.writer = Some(txn);
        }
        match self.holders.iter_mut().find(|(holder, _)| *holder == txn) {
            Some((_, held)) => *held = (*held).max(strength),
            None => self.holders.push((txn, strength)),
        }
    }

    /// True if the transaction holds the lock, and may have written the key.
    pub(super) fn is_writer(&self, txn: TxnId) -> bool {
        self.writer == Some(txn) && self.holds(txn) >= Some(LockStrength::NoKeyExclusive)
    }

    /// Removes the transaction from the holders.
    pub(super) fn let_go(&mut self, txn: TxnId) {
        self.holders.retain(|(holder, _)| *holder != txn);
        self.writer.take_if(|writer| *writer == txn);
    }

    /// The holders have changed, or a request has left the queue.
    pub(super) fn note_change(&mut self) {
        if std::mem::take(&mut self.is_watched) {
            self.queue.iter_mut().for_each(|waiter| waiter.on_change = None);
        }
    }

    /// Takes the first request from the queue that the holders admit.
    pub(super) fn next(&mut self) -> Option<Waiter> {
        self.queue.front()?;

        // The strongest lock keeps out all that the others do. Asking each holder would be quadratic.
        let strongest = self.holders.iter().copied().max_by_key(|(_, held)| *held);
        let place = self.queue.iter().position(|waiter| match strongest {
            Some((holder, held)) if holder != waiter.asker.txn => {
                !held.conflicts_with(waiter.strength)
            }
            _ => self.admits(waiter.asker.txn, waiter.strength),
        })?;

        // A request that passes the first one brings that no closer to its turn.
        self.served = self.served.wrapping_add(u32::from(place == 0));
        self.queue.remove(place)
    }

    /// The transactions for which a request waits: the holders that conflict with it. An earlier request for the same
    /// exclusive lock stands for them, so that the answer does not change with each turn of a long queue.
    pub(super) fn blockers(&self, asker: Requester) -> Option<SmallVec<TxnId, 1>> {
        let place = self.queue.iter().position(|waiter| waiter.asker == asker)?;
        let wanted = self.queue[place].strength;

        // If that request waits for this transaction's weaker lock, this one will pass it.
        let may_pass = self.holds(asker.txn).is_some_and(|held| held.conflicts_with(wanted));
        let is_ahead =
            |waiter: &&Waiter| waiter.asker.txn != asker.txn && waiter.strength == wanted;
        if wanted.conflicts_with(wanted)
            && !may_pass
            && let Some(ahead) = self.queue.range(..place).rfind(is_ahead)
        {
            return Some(SmallVec::from([ahead.asker.txn]));
        }

        let others = self.holders.iter().filter(|(holder, _)| *holder != asker.txn);
        Some(
            others
                .filter(|(_, held)| held.conflicts_with(wanted))
                .map(|(holder, _)| *holder)
                .collect(),
        )
    }
}
