//! Requests that wait for an event on a replica.

use crate::replica::Replica;
use base::TxnId;
use futures::channel::oneshot;
use std::sync::Arc;

/// Shows a wait for an intent to `pg_blocking_pids`, until it is dropped.
pub(crate) struct IntentWait {
    replica: Arc<Replica>,
    edge: (TxnId, TxnId),
}

impl IntentWait {
    pub(crate) fn new(replica: &Arc<Replica>, waiter: TxnId, holder: TxnId) -> IntentWait {
        replica.intent_waits.lock().push((waiter, holder));
        IntentWait { replica: Arc::clone(replica), edge: (waiter, holder) }
    }
}

impl Drop for IntentWait {
    fn drop(&mut self) {
        let mut waits = self.replica.intent_waits.lock();
        if let Some(place) = waits.iter().position(|edge| *edge == self.edge) {
            waits.swap_remove(place);
        }
    }
}

impl Replica {
    /// The transactions for whose locks or intents another one waits, sorted.
    pub(crate) fn blockers_of(&self, txn: TxnId) -> Vec<TxnId> {
        let mut blockers = self.locks().blockers_of(txn);
        let waits = self.intent_waits.lock();
        blockers
            .extend(waits.iter().filter(|(waiter, _)| *waiter == txn).map(|(_, holder)| *holder));
        blockers.sort_unstable();
        blockers.dedup();
        blockers
    }

    /// Returns a receiver that completes when intents of the transaction are resolved here.
    pub(crate) fn on_resolved(&self, txn: TxnId) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut resolved = self.resolved.lock();
        let waiters = resolved.entry(txn).or_default();
        waiters.retain(|waiter| !waiter.is_canceled());
        waiters.push(sender);
        receiver
    }

    /// Wakes the requests that wait for the transaction's intents.
    pub(crate) fn resolved(&self, txn: TxnId) {
        wake(self.resolved.lock().remove(&txn).unwrap_or_default());
    }

    /// Removes requests that no longer wait for the transaction.
    pub(crate) fn sweep_resolved(&self, txn: TxnId) {
        let mut resolved = self.resolved.lock();
        if let Some(waiters) = resolved.get_mut(&txn) {
            waiters.retain(|waiter| !waiter.is_canceled());
            if waiters.is_empty() {
                resolved.remove(&txn);
            }
        }
    }

    /// Returns a receiver that completes when this replica has applied another command.
    pub(crate) fn on_applied(&self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut applied = self.applied.lock();
        // Remove old entries here: in a range without writes nothing else would.
        applied.retain(|waiter| !waiter.is_canceled());
        applied.push(sender);
        receiver
    }
}

pub(super) fn wake(waiters: Vec<oneshot::Sender<()>>) {
    for waiter in waiters {
        let _ = waiter.send(());
    }
}
