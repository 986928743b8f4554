//! Remembers transactions that have recently ended, as late copies of their requests may still
//! arrive.

use base::TxnId;
use parking_lot::Mutex;
use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};

/// Number of remembered transactions. With a thousand transactions a second they cover the last
/// four seconds.
const CAPACITY: usize = 4_096;

/// A set of limited size. A new entry replaces the oldest one.
#[derive(Default)]
pub(crate) struct RecentTxns {
    is_used: AtomicBool,
    state: Mutex<(BTreeSet<TxnId>, VecDeque<TxnId>)>,
}

impl RecentTxns {
    /// Adds a transaction.
    pub(crate) fn insert(&self, txn: TxnId) {
        self.is_used.store(true, Ordering::Release);
        let (set, order) = &mut *self.state.lock();
        if !set.insert(txn) {
            return;
        }
        order.push_back(txn);
        if order.len() > CAPACITY
            && let Some(oldest) = order.pop_front()
        {
            set.remove(&oldest);
        }
    }

    /// True if the transaction is in the set.
    pub(crate) fn contains(&self, txn: TxnId) -> bool {
        self.is_used.load(Ordering::Acquire) && self.state.lock().0.contains(&txn)
    }
}
