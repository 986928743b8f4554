//! Lock heartbeats. A range may release the locks of a transaction that it has not heard of for a
//! long time, if another transaction waits for them. One task in each process sends heartbeats for
//! all transactions that have held locks for some time. Short transactions never need it.

use crate::client::Core;
use crate::sender::{Attempt, SendOptions};
use base::api::RangeOp;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::{Key, MonoTime, RangeId, TxnId};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Pause between two heartbeats. Ranges wait much longer before they release locks.
const INTERVAL: Duration = Duration::from_secs(10);

/// The locks of this process's transactions, by range.
#[derive(Default)]
pub(crate) struct Keeper {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    txns: BTreeMap<TxnId, Held>,
    is_running: bool,
}

struct Held {
    since: MonoTime,
    /// One locked key in each range: it leads the heartbeat to the range.
    ranges: BTreeMap<RangeId, Key>,
}

/// The entry of one transaction. Dropping it ends the heartbeats.
pub(crate) struct KeptLocks {
    core: Weak<Core>,
    txn: TxnId,
    ranges: Vec<RangeId>,
}

impl KeptLocks {
    /// Called before the first request for a lock and before the first write leaves: from then on the transaction
    /// counts as running.
    pub(crate) fn new(core: &Arc<Core>, txn: TxnId) -> KeptLocks {
        let since = core.env.clock.now();
        core.keeper.state.lock().txns.insert(txn, Held { since, ranges: BTreeMap::new() });
        KeptLocks { core: Arc::downgrade(core), txn, ranges: Vec::new() }
    }

    /// Records that the transaction has locked a key of a range.
    pub(crate) fn note(&mut self, range: RangeId, key: &Key) {
        if self.ranges.contains(&range) {
            return;
        }
        self.ranges.push(range);
        if let Some(core) = self.core.upgrade() {
            core.keeper.add(&core, self.txn, range, key.clone());
        }
    }
}

impl Drop for KeptLocks {
    fn drop(&mut self) {
        if let Some(core) = self.core.upgrade() {
            core.keeper.state.lock().txns.remove(&self.txn);
        }
    }
}

impl Keeper {
    /// True while the transaction may hold locks, or write.
    pub(crate) fn is_running(&self, txn: TxnId) -> bool {
        self.state.lock().txns.contains_key(&txn)
    }

    /// Adds a range to a transaction's entry, and starts the task if it is not running.
    fn add(&self, core: &Arc<Core>, txn: TxnId, range: RangeId, key: Key) {
        let since = core.env.clock.now();
        let must_start = {
            let mut state = self.state.lock();
            let fresh = || Held { since, ranges: BTreeMap::new() };
            state.txns.entry(txn).or_insert_with(fresh).ranges.insert(range, key);
            !std::mem::replace(&mut state.is_running, true)
        };
        if must_start {
            core.env.clock.spawn(Box::pin(run(Arc::downgrade(core))));
        }
    }

    /// Returns the transactions that have held locks for at least one interval. `None` if no
    /// transaction holds locks: then the task must end.
    fn due(&self, now: MonoTime) -> Option<Vec<(TxnId, Vec<Key>)>> {
        let mut state = self.state.lock();
        state.is_running = !state.txns.is_empty();
        let is_due = |held: &Held| now.since(held.since) >= INTERVAL;
        let due = state.txns.iter().filter(|(_, held)| is_due(held));
        let keys = |held: &Held| held.ranges.values().cloned().collect();
        let due = due.map(|(txn, held)| (*txn, keys(held))).collect();
        state.is_running.then_some(due)
    }
}

/// The task that sends the heartbeats. A lock request without keys is a heartbeat.
async fn run(core: Weak<Core>) {
    loop {
        let Some(clock) = core.upgrade().map(|core| core.env.clock.clone()) else { return };
        clock.sleep(INTERVAL).await;
        let Some(core) = core.upgrade() else { return };
        let Some(due) = core.keeper.due(clock.now()) else { return };

        for (txn, mut keys) in due {
            keys.sort();
            let sending = SendOptions::to_each_range(txn, core.env.config.meta_attempt);
            let make = |_: &[Key], _: Attempt| {
                RangeOp::Lock(LockRequest {
                    keys: Vec::new(),
                    strength: LockStrength::Shared,
                    wait: LockWait::Error,
                    rows_only: false,
                })
            };
            // If a range cannot be reached, the next heartbeat may reach it. If its leader has
            // changed, the locks are lost
            // anyway, and COMMIT will find out.
            let _ = core.scatter(keys, sending, make).await.error;
        }
    }
}
