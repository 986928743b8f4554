//! The lock on one key: its holders and its queue.

use super::proposed::Proposed;
use super::{Requester, Waker};
use base::TxnId;
use base::api::lock::LockStrength;
use smallvec::SmallVec;
use std::collections::VecDeque;

/// The state of one lock.
#[derive(Default)]
pub(super) struct Lock {
    pub(super) holders: SmallVec<[(TxnId, LockStrength); 1]>,
    pub(super) queue: VecDeque<Waiter>,
    /// The version that a commit has proposed, until its outcome is known.
    pub(super) proposed: Option<Proposed>,
    /// Counts the requests that have got the lock after waiting for their turn. It wraps around.
    pub(super) served: u32,
}

/// One request in the queue.
pub(super) struct Waiter {
    pub(super) asker: Requester,
    pub(super) strength: LockStrength,
    pub(super) waker: Waker,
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
    pub(super) fn hold(&mut self, txn: TxnId, strength: LockStrength) {
        match self.holders.iter_mut().find(|(holder, _)| *holder == txn) {
            Some((_, held)) => *held = (*held).max(strength),
            None => self.holders.push((txn, strength)),
        }
    }

    /// Removes the transaction from the holders.
    pub(super) fn let_go(&mut self, txn: TxnId) {
        self.holders.retain(|(holder, _)| *holder != txn);
    }

    /// Adds a request to the queue. A holder that asks for a stronger lock goes to the front: at
    /// the end it would wait for requests that wait for it.
    pub(super) fn enqueue(&mut self, waiter: Waiter) {
        match self.holds(waiter.asker.txn) {
            Some(_) => self.queue.push_front(waiter),
            None => self.queue.push_back(waiter),
        }
    }

    /// Takes the first request from the queue, if it can be granted now.
    pub(super) fn next(&mut self) -> Option<Waiter> {
        let first = self.queue.front()?;
        if !self.admits(first.asker.txn, first.strength) {
            return None;
        }

        // A holder that asks for a stronger lock does not count: it went to the front of the queue, so
        // the others are no closer to their turn.
        if self.holds(first.asker.txn).is_none() {
            self.served = self.served.wrapping_add(1);
        }
        self.queue.pop_front()
    }

    /// The transactions for which a request waits: the one before it in the queue, or the holders
    /// if it is the first.
    pub(super) fn blockers(&self, asker: Requester) -> Option<SmallVec<[TxnId; 1]>> {
        let place = self.queue.iter().position(|waiter| waiter.asker == asker)?;
        let is_other = |txn: &TxnId| *txn != asker.txn;
        let mut before = self.queue.range(..place).rev().map(|waiter| waiter.asker.txn);
        if let Some(before) = before.find(is_other) {
            return Some(smallvec::smallvec![before]);
        }

        let holders = self.holders.iter().map(|(holder, _)| *holder);
        Some(holders.filter(is_other).collect())
    }
}
