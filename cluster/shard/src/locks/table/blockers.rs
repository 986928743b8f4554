//! Tells which transactions stand in the way of others.

use super::lock::Lock;
use super::{LockTable, Requester};
use base::api::lock::{ListedLock, LockStrength};
use base::{Key, Span, Timestamp, TxnId};
use futures::channel::oneshot;
use smallvec::SmallVec;

impl LockTable {
    /// True when the transaction has held the key's lock without a gap from `since` on, and has at least this strength.
    pub(crate) fn has_held(
        &self,
        key: &Key,
        txn: TxnId,
        strength: LockStrength,
        since: Timestamp,
    ) -> bool {
        let is_unbroken = self.txns.get(txn).is_some_and(|locks| locks.has_held(key, since));
        is_unbroken && self.strength_of(key, txn) >= Some(strength)
            || self.place_of_heir(key, txn).is_some()
    }

    /// The strength with which the transaction holds the key's lock, if it does.
    pub(crate) fn strength_of(&self, key: &Key, txn: TxnId) -> Option<LockStrength> {
        self.locks.get(key)?.holds(txn)
    }

    /// True if another transaction's lock conflicts with a lock of this strength.
    pub(crate) fn is_foreign(&self, key: &Key, txn: Option<TxnId>, strength: LockStrength) -> bool {
        self.in_the_way(key, txn, strength).next().is_some()
    }

    /// The other transactions whose locks conflict with a lock of this strength.
    pub(crate) fn in_the_way(
        &self,
        key: &Key,
        txn: Option<TxnId>,
        strength: LockStrength,
    ) -> impl Iterator<Item = TxnId> {
        let holders = self.locks.get(key).into_iter().flat_map(|lock| &lock.holders);
        let others = holders.filter(move |(holder, _)| Some(*holder) != txn);
        others.filter(move |(_, held)| held.conflicts_with(strength)).map(|(holder, _)| *holder)
    }

    /// True if another transaction has locked the key in order to write it.
    pub(crate) fn has_foreign_writer(&self, key: &Key, txn: Option<TxnId>) -> bool {
        let mut others = self.in_the_way(key, txn, LockStrength::Shared);
        self.locks.get(key).is_some_and(|lock| others.any(|other| lock.is_writer(other)))
    }

    /// The keys in a span that another transaction than this one has locked exclusively.
    pub(crate) fn list(&self, span: &Span, txn: Option<TxnId>) -> impl Iterator<Item = ListedLock> {
        let keys = self.locks.keys_from(&span.start).take_while(|key| **key < span.end);
        keys.filter(move |key| self.is_foreign(key, txn, LockStrength::Shared)).map(move |key| {
            ListedLock { key: key.clone(), is_writer: self.has_foreign_writer(key, txn) }
        })
    }

    /// See [`Lock::blockers`]. Empty if the request no longer waits.
    pub(crate) fn blockers(&self, key: &Key, asker: Requester) -> SmallVec<TxnId, 1> {
        self.locks.get(key).and_then(|lock| lock.blockers(asker)).unwrap_or_default()
    }

    /// Completes when those may have changed. Also true if the request is the first in its queue.
    pub(crate) fn watch(&mut self, key: &Key, asker: Requester) -> (oneshot::Receiver<()>, bool) {
        let (sender, changed) = oneshot::channel();
        let Some(lock) = self.locks.get_mut(key) else { return (changed, false) };
        let place = lock.queue.iter().position(|waiter| waiter.asker == asker);
        if let Some(place) = place {
            (lock.queue[place].on_change, lock.is_watched) = (Some(sender), true);
        }
        (changed, place == Some(0))
    }

    /// A number that changes whenever the requests in the key's queue come closer to their turn.
    pub(crate) fn progress(&self, key: &Key) -> u32 {
        self.locks.get(key).map_or(0, |lock| lock.served)
    }

    /// The number of requests that wait for the key.
    pub(crate) fn queue_len(&self, key: &Key) -> usize {
        self.locks.get(key).map_or(0, |lock| lock.queue.len())
    }

    /// The transactions for which any request of a transaction waits, sorted.
    pub(crate) fn blockers_of(&self, txn: TxnId) -> Vec<TxnId> {
        let Some(found) = self.txns.get(txn) else { return Vec::new() };
        let of_key = |key| {
            let lock: &Lock = self.locks.get(key)?;
            let waiter = lock.queue.iter().find(|waiter| waiter.asker.txn == txn)?;
            lock.blockers(waiter.asker)
        };

        let mut txns: Vec<TxnId> = found.awaited.iter().filter_map(of_key).flatten().collect();
        txns.sort_unstable();
        txns.dedup();
        txns
    }
}
