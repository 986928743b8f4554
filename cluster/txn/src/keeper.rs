//! Lock heartbeats. A range may release the locks of a transaction that it has not heard of for a
//! long time, if another transaction waits for them. One task in each process sends heartbeats for
//! all transactions that have held locks for some time. Short transactions never need it.

use crate::client::Core;
use crate::sender::{Attempt, SendOptions};
use base::SpanSet;
use base::api::RangeOp;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::{Key, MonoTime, TxnId};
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
    /// The spans of the ranges in which it has taken locks. They may have been split since.
    spans: Vec<SpanSet>,
}

/// The entry of one transaction. Dropping it ends the heartbeats.
pub(crate) struct KeptLocks {
    core: Weak<Core>,
    txn: TxnId,
    spans: Vec<SpanSet>,
}

impl KeptLocks {
    /// Called before the first request for a lock and before the first write leaves: from then on the transaction
    /// counts as running.
    pub(crate) fn new(core: &Arc<Core>, txn: TxnId) -> KeptLocks {
        let since = core.env.clock.now();
        core.keeper.state.lock().txns.insert(txn, Held { since, spans: Vec::new() });
        KeptLocks { core: Arc::downgrade(core), txn, spans: Vec::new() }
    }

    /// Records that the transaction has locked a key of the range with these spans.
    pub(crate) fn note(&mut self, spans: &SpanSet) {
        if self.spans.contains(spans) {
            return;
        }
        self.spans.push(spans.clone());
        if let Some(core) = self.core.upgrade() {
            core.keeper.add(&core, self.txn, spans.clone());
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
    fn add(&self, core: &Arc<Core>, txn: TxnId, spans: SpanSet) {
        let since = core.env.clock.now();
        let must_start = {
            let mut state = self.state.lock();
            let fresh = || Held { since, spans: Vec::new() };
            state.txns.entry(txn).or_insert_with(fresh).spans.push(spans);
            !std::mem::replace(&mut state.is_running, true)
        };
        if must_start {
            core.env.clock.spawn(Box::pin(run(Arc::downgrade(core))));
        }
    }

    /// Returns the transactions that have held locks for at least one interval. `None` if no
    /// transaction holds locks: then the task must end.
    fn due(&self, now: MonoTime) -> Option<Vec<(TxnId, Vec<SpanSet>)>> {
        let mut state = self.state.lock();
        state.is_running = !state.txns.is_empty();
        let is_due = |held: &Held| now.since(held.since) >= INTERVAL;
        let due = state.txns.iter().filter(|(_, held)| is_due(held));

        let due = due.map(|(txn, held)| (*txn, held.spans.clone())).collect();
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

        for (txn, spans) in due {
            // One key in each range leads the heartbeat there.
            let mut keys = Vec::new();
            for set in &spans {
                for span in set.iter() {
                    let routes = core.router.ranges(span).await.unwrap_or_default();
                    keys.extend(routes.iter().map(|route| route.descriptor.start().clone()));
                }
            }
            keys.sort();
            keys.dedup();

            let sending = SendOptions::to_each_range(txn, core.env.config.meta_attempt);
            let make = |_: &[Key], _: Attempt| {
                RangeOp::Lock(LockRequest {
                    keys: Vec::new(),
                    strength: LockStrength::Shared,
                    wait: LockWait::Error,
                    rows_only: false,
                    accepts_proposed: Default::default(),
                })
            };
            // If a range cannot be reached, the next heartbeat may reach it.
            let _ = core.scatter(keys, sending, make).await.error;
        }
    }
}
