//! Remembers when coordinators were last heard of. A heartbeat is written to the transaction's record, but while
//! a range is busy with the writes of a large transaction, its heartbeats wait behind them.

use base::api::push::TXN_EXPIRY_MS;
use base::{Timestamp, TxnId};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// The last heartbeats by transaction. A new leader knows none: it has the records.
#[derive(Default)]
pub(crate) struct Heartbeats {
    last: Mutex<BTreeMap<TxnId, Timestamp>>,
}

impl Heartbeats {
    /// Notes a heartbeat that has arrived, and forgets those that say nothing any more.
    pub(crate) fn insert(&self, txn: TxnId, now: Timestamp) {
        let mut last = self.last.lock();
        last.retain(|_, at| now.millis().saturating_sub(at.millis()) <= TXN_EXPIRY_MS);
        let known = last.entry(txn).or_insert(now);
        *known = now.max(*known);
    }

    /// The last heartbeat of a transaction; zero without one.
    pub(crate) fn last(&self, txn: TxnId) -> Timestamp {
        self.last.lock().get(&txn).copied().unwrap_or(Timestamp::ZERO)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_counts_and_old_ones_are_forgotten() {
        let heartbeats = Heartbeats::default();
        let (first, second) = (TxnId(1), TxnId(2));
        heartbeats.insert(first, Timestamp::new(2_000, 0));
        heartbeats.insert(first, Timestamp::new(1_000, 0));
        assert_eq!(heartbeats.last(first), Timestamp::new(2_000, 0));
        assert_eq!(heartbeats.last(second), Timestamp::ZERO);

        heartbeats.insert(second, Timestamp::new(2_001 + TXN_EXPIRY_MS, 0));
        assert_eq!(heartbeats.last(first), Timestamp::ZERO);
    }
}
