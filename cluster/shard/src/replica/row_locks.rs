//! The row locks of a replica: each change wakes the requests that got a lock by it.

use crate::locks::table::{LockTable, Waker};
use crate::replica::Replica;
use crate::replica::waits::wake;
use base::{Key, KvError, NodeId, SpanSet, TxnId};

impl Replica {
    /// Changes the lock table, and then wakes the requests that got a lock by the change.
    pub(crate) fn with_locks<T>(&self, f: impl FnOnce(&mut LockTable) -> (T, Vec<Waker>)) -> T {
        let (result, wakers) = f(&mut self.locks.lock());
        for waker in wakers {
            // Sending fails if the request has stopped waiting; it then releases the lock itself.
            let _ = waker.send(Ok(()));
        }
        result
    }

    /// True while the members of the range change. That may outlast its request, and its leader.
    pub(crate) fn changes_members(&self) -> bool {
        let descriptor = self.replication.descriptor();
        std::sync::Arc::strong_count(&self.member_changes) > 1 || descriptor.has_learner()
    }

    /// Locks the lock table, for reading or small changes.
    pub(crate) fn locks(&self) -> parking_lot::MutexGuard<'_, LockTable> {
        self.locks.lock()
    }

    /// Releases the locks of a transaction that has ended, on these keys or on all. Requests of it
    /// that arrive later get no locks.
    pub(crate) fn end_locks(&self, txn: TxnId, keys: Option<&[Key]>) {
        self.with_locks(|locks| {
            let wakers = match keys {
                None => locks.release_all(txn),
                Some(keys) => locks.release_each(txn, keys.iter()),
            };
            // Mark it as ended only after the release. A copy of the request that ended it may be
            // waiting here, and must ask again to get its answer.
            locks.end(txn);
            ((), wakers)
        });
    }

    /// Releases the locks of a node's transactions, up to the number `last`.
    pub(crate) fn release_locks_of(&self, node: NodeId, last: u64) {
        self.with_locks(|locks| {
            let txns = locks.of_node(node, last);
            ((), txns.into_iter().flat_map(|txn| locks.release_all(txn)).collect())
        });
    }

    /// Removes all locks. Waiting requests get the error.
    pub(super) fn drop_locks(&self, error: &KvError) {
        self.locks.lock().retain(&SpanSet::default(), error);
        let waiters = std::mem::take(&mut *self.resolved.lock());
        wake(waiters.into_values().flatten().collect());
    }
}
