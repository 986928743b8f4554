//! The lock table: the row locks of running transactions in one range. It lives in the memory of
//! the range's leader.
//!
//! Every key has holders, and a queue in order of arrival:
//!
//! ```text
//!   key 7:  held by t1 (shared), t2 (shared)     queue: t3 (exclusive), t4 (exclusive)
//! ```
//!
//! **A request waits only while a holder conflicts with it.** A request for a shared lock is granted here at once, as in
//! PostgreSQL: if it waited behind t3, there could be deadlocks that applications do not expect. Among the
//! requests that the holders admit, the earliest comes first.
//!
//! A lock that gets lost, because its holder's node was silent, costs a retry but never a wrong result:
//! COMMIT asks this table for each lock.
//!
//! **A transaction that has ended leaves nothing here**, neither locks nor places in queues. Late
//! copies of its requests (Lock, Commit1Pc and Prewrite take locks) come after its end was recorded
//! here, and get none. That holds because only the leader confirms a release ([`crate::eval`]'s
//! Unlock), and the sender repeats it until then. A leader that is elected later does not know the
//! end. A copy that reaches it even later leaves a lock there, until a request that waits for it asks
//! the transaction's node ([`crate::locks::probe`]).
//!
//! This module is a plain data structure; [`crate::locks::wait`] does the waiting.

mod blockers;
mod handover;
mod lock;
mod proposed;
mod reclaim;
mod release;
mod txns;

use crate::replica::recent::RecentTxns;
use base::api::lock::LockStrength;
use base::{FingerMap, Key, KvError, KvResult, MonoTime, NodeId, SpanSet, Timestamp, TxnId};
use futures::channel::oneshot;
pub(crate) use handover::Moment;
use lock::{Lock, Waiter};
use release::dismiss;
use txns::Txns;

/// Tells a waiting request that it holds the lock, or why it never will.
pub(crate) type Waker = oneshot::Sender<KvResult<()>>;

/// Identifies a request in the queues, in order of arrival.
type Ticket = u64;

/// A request on behalf of a transaction; it asks for one key at a time.
///
/// If the request succeeds, the transaction keeps the locks ([`LockTable::keep`]). If it fails,
/// they are given back. But the sender may have lost the connection and repeated the request: a
/// lock that the repeated request has also found held stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Requester {
    pub(crate) txn: TxnId,
    ticket: Ticket,
    /// It need not wait for a holder whose commit is proposed.
    pub(crate) accepts_proposed: bool,
    /// It is not going to write what it locks.
    pub(crate) is_lock_only: bool,
    /// It releases the lock at once, so it goes to the head of the queue.
    pub(crate) is_momentary: bool,
    /// See [`base::api::lock::LockRequest::last_release`].
    pub(crate) last_release: u64,
}

/// The answer to a request for a lock.
pub(crate) enum Requested {
    Held,
    /// The request waits in the queue. The receiver completes when the wait is over.
    Waiting(oneshot::Receiver<KvResult<()>>),
}

/// All locks of one range.
#[derive(Default)]
pub(crate) struct LockTable {
    next: Ticket,
    locks: FingerMap<Key, Lock>,
    txns: Txns,
    ended: RecentTxns,
    freeze: handover::Freeze,
    heirs: Vec<reclaim::Heir>,
}

impl LockTable {
    /// True if there are no locks.
    pub(crate) fn is_empty(&self) -> bool {
        self.locks.is_empty()
    }

    /// Number of locked keys.
    pub(crate) fn len(&self) -> usize {
        self.locks.len()
    }

    /// Number of requests that wait.
    pub(crate) fn waiting(&self) -> usize {
        self.locks.values().map(|lock| lock.queue.len()).sum()
    }

    /// Registers a new request of a transaction. This also shows that the transaction is alive.
    pub(crate) fn asker(&mut self, txn: TxnId, now: MonoTime) -> Requester {
        self.touch(txn, now);
        self.next += 1;
        Requester {
            txn,
            ticket: self.next,
            accepts_proposed: false,
            is_lock_only: false,
            is_momentary: false,
            last_release: 0,
        }
    }

    /// Requests a lock. Joins the queue if it is not free.
    pub(crate) fn request(
        &mut self,
        key: &Key,
        asker: Requester,
        strength: LockStrength,
        now: MonoTime,
    ) -> Requested {
        if self.try_request(key, asker, strength, now) {
            return Requested::Held;
        }

        let (waker, receiver) = oneshot::channel();
        let ahead = if asker.is_momentary { Some(0) } else { self.place_of_heir(key, asker.txn) };
        let lock = self.locks.get_or_insert_with(key, Lock::default);
        let place = ahead.unwrap_or(lock.queue.len());
        lock.queue.insert(place, Waiter { asker, strength, waker, on_change: None });
        self.txns.note(asker.txn, asker.last_release, now).awaited.push(key.clone());
        Requested::Waiting(receiver)
    }

    /// Requests a lock without waiting. Returns true if the transaction holds it now.
    pub(crate) fn try_request(
        &mut self,
        key: &Key,
        asker: Requester,
        strength: LockStrength,
        now: MonoTime,
    ) -> bool {
        self.request_while_free(std::slice::from_ref(key), asker, strength, now, |_, _| {}) == 1
    }

    /// Requests locks up to the first that is not free, and returns their number. `upgrade` is told of those that the
    /// transaction has held more weakly.
    pub(crate) fn request_while_free(
        &mut self,
        keys: &[Key],
        asker: Requester,
        strength: LockStrength,
        now: MonoTime,
        mut upgrade: impl FnMut(&Key, LockStrength),
    ) -> usize {
        let mut count = 0;
        for key in keys {
            let lock = self.locks.get_or_insert_with(key, Lock::default);
            if lock.queue.is_empty() && lock.is_offered_to(asker) {
                lock.pass_on(key, &mut self.txns);
            }

            // `FOR UPDATE` after `FOR SHARE` needs a stronger lock.
            let held = lock.holds(asker.txn);
            if held < Some(strength) && !lock.admits(asker.txn, strength) {
                break;
            }
            if let Some(weaker) = held.filter(|held| *held < strength) {
                upgrade(key, weaker);
            }
            lock.hold(asker.txn, strength, asker.is_lock_only);
            count += 1;
        }

        // Now another request that fails cannot release the locks.
        if count > 0 {
            let txn = self.txns.note(asker.txn, asker.last_release, now);
            keys[..count].iter().for_each(|key| txn.claim(key, asker.ticket));
        }
        count
    }

    /// Stops waiting. Returns false if the request does not wait any more: it holds the lock, or
    /// was removed from the queue.
    #[must_use]
    pub(crate) fn cancel(&mut self, key: &Key, asker: Requester) -> (bool, Vec<Waker>) {
        let Some(lock) = self.locks.get_mut(key) else { return (false, Vec::new()) };
        let Some(place) = lock.queue.iter().position(|waiter| waiter.asker == asker) else {
            return (false, Vec::new());
        };
        lock.queue.remove(place);
        self.txns.change(asker.txn, |txn| txn.stop_waiting(key));
        (true, self.grant(key))
    }

    /// Called when a transaction has ended: requests that arrive later get no lock.
    pub(crate) fn end(&mut self, txn: TxnId) {
        self.ended.insert(txn);
    }

    /// True if the transaction is known to have ended.
    pub(crate) fn has_ended(&self, txn: TxnId) -> bool {
        self.ended.contains(txn)
    }

    /// The transactions of a node that hold a lock or wait for one, up to the number `last`.
    pub(crate) fn of_node(&self, node: NodeId, last: u64) -> Vec<TxnId> {
        self.txns.of_node(node, last)
    }

    /// The `since` of the latest grant to a transaction.
    pub(crate) fn last_grant(&self, txn: TxnId) -> Timestamp {
        self.txns.get(txn).map(|found| found.last_grant).unwrap_or_default()
    }

    /// True if the transaction has asked for locks after it has sent the release with this number.
    pub(crate) fn has_overtaken(&self, txn: TxnId, release: u64) -> bool {
        release > 0 && self.txns.get(txn).is_some_and(|found| found.last_release >= release)
    }

    /// Records that the transaction is alive.
    pub(crate) fn touch(&mut self, txn: TxnId, now: MonoTime) {
        self.txns.touch(txn, now);
    }

    /// The time of the transaction's last request; `None` if it neither holds a lock nor waits for
    /// one.
    pub(crate) fn seen(&self, txn: TxnId) -> Option<MonoTime> {
        self.txns.seen(txn)
    }

    /// Removes all locks outside the spans. Requests that wait for them get the error.
    pub(crate) fn retain(&mut self, spans: &SpanSet, error: &KvError) {
        let gone: Vec<Key> =
            self.locks.keys().filter(|key| !spans.contains(key)).cloned().collect();
        for key in gone {
            if let Some(lock) = self.locks.remove(&key) {
                dismiss(lock.queue, error);
            }
        }
        self.txns.retain(spans);
        self.heirs.retain(|heir| spans.contains(&heir.lock.key));
    }
}

#[cfg(test)]
mod tests;
