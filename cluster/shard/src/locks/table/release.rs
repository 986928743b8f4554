//! Releases locks, and grants them to the requests that wait.

use super::lock::Waiter;
use super::reclaim::since_of_heir;
use super::{LockTable, Requester, Waker};
use base::Timestamp;
use base::api::lock::LockStrength;
use base::{FingerMap, Key, KvError, TxnId};
use std::collections::VecDeque;

impl LockTable {
    /// Called when a request has succeeded: its transaction keeps these locks, even if another
    /// request that has also found them held fails. `since` is what it is told, if anything. False if one of the locks
    /// was taken away while the request ran.
    pub(crate) fn keep(
        &mut self,
        asker: Requester,
        keys: &[Key],
        since: Option<Timestamp>,
    ) -> bool {
        let mut kept = 0;
        self.txns.change(asker.txn, |txn| {
            kept = keys.iter().filter(|key| txn.keep(key, since.unwrap_or(Timestamp::MAX))).count();
            txn.last_grant = txn.last_grant.max(since.unwrap_or_default());
        });
        kept == keys.len()
    }

    /// Called when a request has failed: releases one of its locks, unless another request of the
    /// transaction needs it. Requests of the transaction that wait for the key continue to wait.
    #[must_use]
    pub(crate) fn give_back(&mut self, asker: Requester, key: &Key) -> Vec<Waker> {
        let mut is_free = false;
        self.txns.change(asker.txn, |txn| is_free = txn.give_back(key, asker.ticket));
        if is_free { self.let_go(asker.txn, key) } else { Vec::new() }
    }

    /// Releases the transaction's lock on a key, and ends its requests that wait for it.
    #[must_use]
    pub(crate) fn release(&mut self, txn: TxnId, key: &Key) -> Vec<Waker> {
        let is_waiting = self.txns.get(txn).is_some_and(|txn| txn.awaited.contains(key));

        // A request that still waits would get the lock after it was given back.
        if is_waiting && let Some(lock) = self.locks.get_mut(key) {
            let (own, others): (VecDeque<_>, _) =
                lock.queue.drain(..).partition(|waiter| waiter.asker.txn == txn);
            lock.queue = others;
            dismiss(own, &self.sent_away(txn));
            self.txns.change(txn, |txn| txn.awaited.retain(|awaited| awaited != key));
        }

        self.txns.change(txn, |txn| {
            txn.held.remove(key);
        });
        self.let_go(txn, key)
    }

    /// The same for many keys.
    #[must_use]
    pub(crate) fn release_each<'a>(
        &mut self,
        txn: TxnId,
        keys: impl Iterator<Item = &'a Key> + Clone,
    ) -> Vec<Waker> {
        // Without this a large transaction whose locks have become intents would look up each of its keys in vain.
        let Some(found) = self.txns.get(txn) else { return Vec::new() };
        if !found.awaited.is_empty() {
            return keys.flat_map(|key| self.release(txn, key)).collect();
        }

        self.txns.change(txn, |txn| keys.clone().for_each(|key| drop(txn.held.remove(key))));
        keys.flat_map(|key| self.let_go(txn, key)).collect()
    }

    /// The same for all keys of the transaction.
    #[must_use]
    pub(crate) fn release_all(&mut self, txn: TxnId) -> Vec<Waker> {
        let awaited = self.txns.get(txn).map(|found| found.awaited.clone()).unwrap_or_default();
        let mut wakers = self.release_each(txn, awaited.iter());

        let mut held = FingerMap::default();
        self.txns.change(txn, |txn| held = std::mem::take(&mut txn.held));
        held.into_iter().for_each(|(key, _)| wakers.extend(self.let_go(txn, &key)));
        wakers
    }

    /// Makes the transaction's lock on a key as weak as this, if it holds one.
    #[must_use]
    pub(crate) fn weaken(&mut self, txn: TxnId, key: &Key, strength: LockStrength) -> Vec<Waker> {
        let Some(lock) = self.locks.get_mut(key) else { return Vec::new() };
        if let Some((_, held)) = lock.holders.iter_mut().find(|(holder, _)| *holder == txn) {
            *held = (*held).min(strength);
        }
        self.grant(key)
    }

    /// Ends the waits of all requests for these keys with an error. The holders keep their locks.
    pub(crate) fn send_away(&mut self, keys: &[Key], error: &KvError) {
        for key in keys {
            let Some(lock) = self.locks.get_mut(key) else { continue };
            let waiters = std::mem::take(&mut lock.queue);
            for waiter in &waiters {
                self.txns.change(waiter.asker.txn, |txn| txn.stop_waiting(key));
            }
            dismiss(waiters, error);
        }
    }

    /// The error for a request that is removed from the queue. It may be a late copy of a request
    /// that has succeeded. So while its transaction is running, the error makes the sender ask
    /// again.
    fn sent_away(&self, txn: TxnId) -> KvError {
        match self.has_ended(txn) {
            true => KvError::Cancelled,
            false => KvError::Unavailable(format!("{txn} has given up its place in the queue")),
        }
    }

    /// Removes the transaction from the key's holders.
    fn let_go(&mut self, txn: TxnId, key: &Key) -> Vec<Waker> {
        let Some(lock) = self.locks.get_mut(key) else { return Vec::new() };
        lock.let_go(txn);
        if lock.is_free() {
            self.locks.remove(key);
            return Vec::new();
        }
        self.grant(key)
    }

    /// Grants the lock to all requests in the queue that its holders admit.
    pub(super) fn grant(&mut self, key: &Key) -> Vec<Waker> {
        let Some(lock) = self.locks.get_mut(key) else { return Vec::new() };
        lock.note_change();
        let mut wakers = Vec::new();

        // Several shared locks may be granted at once.
        while let Some(waiter) = lock.next() {
            let Requester { txn, ticket, .. } = waiter.asker;
            lock.hold(txn, waiter.strength, waiter.asker.is_lock_only);
            let inherited = since_of_heir(&self.heirs, key, waiter.asker);
            self.txns.change(txn, |txn| {
                txn.claim(key, ticket);
                txn.stop_waiting(key);
                if let Some(since) = inherited {
                    txn.keep(key, since);
                }
            });
            wakers.push(waiter.waker);
        }

        // The table holds only keys that are locked or waited for.
        if lock.is_free() {
            self.locks.remove(key);
        }
        wakers
    }
}

/// Ends the waits of these requests with an error.
pub(super) fn dismiss(waiters: impl IntoIterator<Item = Waiter>, error: &KvError) {
    for waiter in waiters {
        // Sending fails if the request has stopped waiting.
        let _ = waiter.waker.send(Err(error.clone()));
    }
}
