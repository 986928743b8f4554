//! The locks by transaction: which keys each one holds, and for which it waits.

use super::Ticket;
use base::{FingerMap, Key, MonoTime, NodeId, SpanSet, Timestamp, TxnId};
use smallvec::SmallVec;
use std::collections::BTreeMap;

/// All transactions that hold a lock or wait for one.
#[derive(Default)]
pub(super) struct Txns(BTreeMap<TxnId, TxnLocks>);

/// The locks of one transaction.
pub(super) struct TxnLocks {
    /// The held keys. A map, because a large transaction releases its many keys one by one.
    pub(super) held: FingerMap<Key, Hold>,
    /// The key of every waiting request.
    pub(super) awaited: SmallVec<Key, 1>,
    /// The time of its last request.
    seen: MonoTime,
    /// The highest `since` that it was told.
    pub(super) last_grant: Timestamp,
    /// The highest that its requests have named.
    pub(super) last_release: u64,
}

/// The reason why a transaction holds a key.
pub(super) enum Hold {
    /// These requests have taken the lock and are not complete. If all of them fail, it is
    /// released.
    Claimed(SmallVec<Ticket, 1>),
    /// A request has succeeded: the transaction holds the lock until it releases it. No other one has
    /// passed the lock after this timestamp.
    Kept(Timestamp),
}

impl TxnLocks {
    /// Records that a request has taken the lock.
    pub(super) fn claim(&mut self, key: &Key, ticket: Ticket) {
        match self.held.get_mut(key) {
            Some(Hold::Kept(_)) => {}
            Some(Hold::Claimed(requests)) if requests.contains(&ticket) => {}
            Some(Hold::Claimed(requests)) => requests.push(ticket),
            None => {
                self.held.insert(key.clone(), Hold::Claimed(SmallVec::from([ticket])));
            }
        }
    }

    /// Called when a request has succeeded. The lock is known to be held from `since` on. False if it was taken away
    /// meanwhile.
    pub(super) fn keep(&mut self, key: &Key, since: Timestamp) -> bool {
        match self.held.get_mut(key) {
            Some(Hold::Kept(kept)) => *kept = since.min(*kept),
            Some(claimed) => *claimed = Hold::Kept(since),
            None => return false,
        }
        true
    }

    /// True if the lock has been held without a gap from `since` on.
    pub(super) fn has_held(&self, key: &Key, since: Timestamp) -> bool {
        matches!(self.held.get(key), Some(Hold::Kept(kept)) if *kept <= since)
    }

    /// Called when a request has failed. Returns true if the transaction no longer holds the key.
    pub(super) fn give_back(&mut self, key: &Key, ticket: Ticket) -> bool {
        let Some(Hold::Claimed(requests)) = self.held.get_mut(key) else { return false };
        requests.retain(|request| *request != ticket);
        requests.is_empty() && self.held.remove(key).is_some()
    }

    /// Called when one of its requests for the key stops waiting.
    pub(super) fn stop_waiting(&mut self, key: &Key) {
        if let Some(place) = self.awaited.iter().position(|awaited| awaited == key) {
            self.awaited.swap_remove(place);
        }
    }

    fn is_idle(&self) -> bool {
        self.held.is_empty() && self.awaited.is_empty()
    }
}

impl Txns {
    /// Returns the entry of a transaction and creates it if necessary. Records that the transaction
    /// is alive.
    pub(super) fn note(&mut self, txn: TxnId, last_release: u64, now: MonoTime) -> &mut TxnLocks {
        let fresh = || TxnLocks {
            held: FingerMap::default(),
            awaited: SmallVec::new(),
            seen: now,
            last_grant: Timestamp::ZERO,
            last_release,
        };
        let found = self.0.entry(txn).or_insert_with(fresh);
        (found.seen, found.last_release) = (now, found.last_release.max(last_release));
        found
    }

    pub(super) fn get(&self, txn: TxnId) -> Option<&TxnLocks> {
        self.0.get(&txn)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (TxnId, &TxnLocks)> {
        self.0.iter().map(|(txn, locks)| (*txn, locks))
    }

    /// Changes an entry, and removes it if it is empty afterwards.
    pub(super) fn change(&mut self, txn: TxnId, change: impl FnOnce(&mut TxnLocks)) {
        let Some(found) = self.0.get_mut(&txn) else { return };
        change(found);
        if found.is_idle() {
            self.0.remove(&txn);
        }
    }

    /// Records that the transaction is alive.
    pub(super) fn touch(&mut self, txn: TxnId, now: MonoTime) {
        if let Some(found) = self.0.get_mut(&txn) {
            found.seen = now;
        }
    }

    pub(super) fn seen(&self, txn: TxnId) -> Option<MonoTime> {
        self.0.get(&txn).map(|found| found.seen)
    }

    /// The transactions of a node, up to the number `last`.
    pub(super) fn of_node(&self, node: NodeId, last: u64) -> Vec<TxnId> {
        let (first, last) = (TxnId::new(node, 0), TxnId::new(node, last));
        self.0.range(first..=last).map(|(txn, _)| *txn).collect()
    }

    /// Removes all keys outside the spans.
    pub(super) fn retain(&mut self, spans: &SpanSet) {
        self.0.retain(|_, txn| {
            txn.held.retain(|key, _| spans.contains(key));
            txn.awaited.retain(|key| spans.contains(key));
            !txn.is_idle()
        });
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
