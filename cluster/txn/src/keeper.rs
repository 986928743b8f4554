//! Lock heartbeats. A range may release the locks of a transaction that it has not heard of for a
//! long time, if another transaction waits for them. One task in each process sends heartbeats for
//! all transactions that have held locks for some time. Short transactions never need it.

use crate::client::Core;
use crate::grants::{Grants, Reports};
use crate::sender::{Attempt, SendOptions};
use base::SpanSet;
use base::api::RangeOp;
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockStrength, LockWait};
use base::{Key, MonoTime, Striped, TxnId};
use parking_lot::Mutex;
use smallvec::SmallVec;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Pause between two heartbeats. Ranges wait much longer before they release locks.
const INTERVAL: Duration = Duration::from_secs(10);

/// The locks of this process's transactions, by range.
#[derive(Default)]
pub(crate) struct Keeper {
    pub(crate) txns: Striped<Mutex<BTreeMap<TxnId, Held>>>,
    pub(crate) reports: Reports,
    /// The highest number that a release of any transaction has got.
    pub(crate) releases: AtomicU64,
    has_task: AtomicBool,
}

type Ranges = SmallVec<SpanSet, 2>;

pub(crate) struct Held {
    since: MonoTime,
    /// The spans of the ranges in which it has taken locks. They may have been split since.
    spans: Ranges,
    pub(crate) grants: Grants,
    pub(crate) last_release: u64,
}

impl Held {
    fn new(since: MonoTime) -> Held {
        Held { since, spans: Ranges::new(), grants: Grants::default(), last_release: 0 }
    }
}

/// The entry of one transaction. Dropping it ends the heartbeats.
pub(crate) struct KeptLocks {
    core: Weak<Core>,
    txn: TxnId,
    spans: Ranges,
}

impl KeptLocks {
    /// Called before the first request for a lock and before the first write leaves: from then on the transaction
    /// counts as running.
    pub(crate) fn new(core: &Arc<Core>, txn: TxnId) -> KeptLocks {
        let since = core.env.clock.now();
        core.keeper.stripe(txn).lock().insert(txn, Held::new(since));
        KeptLocks { core: Arc::downgrade(core), txn, spans: Ranges::new() }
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
            // Its grants are freed after the stripe is unlocked.
            let _held = core.keeper.stripe(self.txn).lock().remove(&self.txn);
        }
    }
}

impl Keeper {
    pub(crate) fn stripe(&self, txn: TxnId) -> &Mutex<BTreeMap<TxnId, Held>> {
        self.txns.get(txn.0 as usize)
    }

    /// True while the transaction may hold locks, or write.
    pub(crate) fn is_running(&self, txn: TxnId) -> bool {
        self.stripe(txn).lock().contains_key(&txn)
    }

    /// Adds a range to a transaction's entry, and starts the task if it is not running.
    fn add(&self, core: &Arc<Core>, txn: TxnId, spans: SpanSet) {
        let fresh = || Held::new(core.env.clock.now());
        self.stripe(txn).lock().entry(txn).or_insert_with(fresh).spans.push(spans);
        if !self.has_task.load(SeqCst) && !self.has_task.swap(true, SeqCst) {
            core.env.clock.spawn(Box::pin(run(Arc::downgrade(core))));
        }
    }

    /// Returns the transactions that have held locks for at least one interval. `None` if no
    /// transaction holds locks: then the task must end.
    fn due(&self, now: MonoTime) -> Option<Vec<(TxnId, Ranges)>> {
        // All at once: a transaction that is not seen here finds that the task has ended.
        let stripes: Vec<_> = self.txns.iter().map(Mutex::lock).collect();
        if stripes.iter().all(|txns| txns.is_empty()) {
            self.has_task.store(false, SeqCst);
            return None;
        }

        let all = stripes.iter().flat_map(|txns| txns.iter());
        let due = all.filter(|(_, held)| now.since(held.since) >= INTERVAL);
        Some(due.map(|(txn, held)| (*txn, held.spans.clone())).collect())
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
                RangeOp::Lock(LockRequest::new(
                    Vec::new(),
                    LockMode::keys(LockStrength::Shared),
                    LockWait::Error,
                ))
            };
            // If a range cannot be reached, the next heartbeat may reach it.
            let _ = core.scatter(keys, sending, make).await.error;
        }
    }
}
