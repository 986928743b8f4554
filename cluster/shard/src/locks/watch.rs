//! Reports a long wait of a transaction to the deadlock detector.
//!
//! The detector must know every edge of a cycle soon after the cycle has closed. So a wait is reported
//! again at once when its holders change, and with growing pauses while they stay the same.
//!
//! **Every deadlock is reported.** A request in a queue that moves delays its first report. But only a
//! limited number of requests are ahead of it, so the queue either serves it or stops moving.

use crate::call::Call;
use crate::replica::Env;
use base::codec::Since;
use base::meta_api::{WaitEdge, WaitEnd};
use base::{Key, KvError, KvResult, MonoTime, TxnId, Version};
use std::sync::Arc;
use std::time::Duration;

/// The longest pause between two reports, in `report_wait_again`. The detector keeps a wait for over twice as long.
const BACKOFF_MAX: u32 = 4;

/// The reports of one wait.
pub(crate) struct WaitWatch {
    env: Arc<Env>,
    next_report: MonoTime,
    /// What the detector knows of this wait.
    reported: Option<WaitEdge>,
    /// How often in a row it has accepted that.
    repetitions: u32,
}

impl WaitWatch {
    /// Called when a wait begins.
    pub(crate) fn new(call: &Call) -> WaitWatch {
        let next_report = call.now() + call.config().report_wait_after;
        WaitWatch {
            env: Arc::clone(&call.replica.env),
            next_report,
            reported: None,
            repetitions: 0,
        }
    }

    /// The time until the caller should look at its blockers again, unless they change.
    pub(crate) fn next_look_in(&self, now: MonoTime) -> Duration {
        self.next_report.since(now)
    }

    /// Moves the first report to later, as if the wait began at `start`. Returns false if the detector
    /// already knows of the wait: that knowledge must stay up to date.
    pub(crate) fn delay_first_report(&mut self, start: MonoTime) -> bool {
        if self.reported.is_none() {
            self.next_report = start + self.env.config.report_wait_after;
        }
        self.reported.is_none()
    }

    /// True if it is time for a regular report, or if the last report no longer holds.
    pub(crate) fn is_due(&self, now: MonoTime, key: &Key, holders: &[TxnId]) -> bool {
        let is_stale = |edge: &WaitEdge| edge.key != *key || edge.holders != holders;
        now >= self.next_report || self.reported.as_ref().is_some_and(is_stale)
    }

    /// Reports the wait. Fails if it is part of a deadlock and this transaction must be aborted.
    pub(crate) async fn report(
        &mut self,
        call: &Call,
        key: &Key,
        holders: &[TxnId],
    ) -> KvResult<()> {
        // The detector forgets a wait that is not reported again.
        let again = self.env.config.report_wait_again;
        self.next_report = call.now() + again;

        // A request without a transaction holds no locks, so it cannot be part of a deadlock. And a wait
        // without holders has just ended.
        let Some(waiter) = call.txn.filter(|_| !holders.is_empty()) else { return Ok(()) };

        // A commit takes its unlocked keys in no order, so it backs off before it can close a cycle.
        if call.is_repeatable_commit && call.replica.locks().strength_of(key, waiter).is_none() {
            return Err(KvError::LockNotAvailable { key: key.clone() });
        }

        // A write may meet one intent after the other.
        if self.reported.as_ref().is_some_and(|edge| edge.key != *key) {
            self.end(false);
        }
        let has_terms = self.env.peers.active_version() >= Version::RECLAIMED_LOCKS;
        let term = call.replica.leadership.serving().filter(|_| has_terms);
        let term = Since(term.map(|term| (call.replica.range, term)));
        let edge = WaitEdge { waiter, holders: holders.to_vec(), key: key.clone(), term };
        let repetitions = std::mem::take(&mut self.repetitions);
        let repetitions = if self.reported.as_ref() == Some(&edge) { repetitions } else { 0 };
        self.reported = Some(edge.clone());

        // Without an answer the wait simply goes on, and the next report follows.
        match call.within(again, self.env.waits.wait(edge)).await {
            Some(Ok(cycle)) if !cycle.is_empty() => {
                Err(KvError::Deadlock { detail: describe(&cycle) })
            }
            Some(Ok(_)) => {
                // Each report also shows that the waiter is alive.
                let longer = (again * repetitions).min(self.env.config.lock_expiry / 8);
                self.next_report = self.next_report + longer;
                self.repetitions = (repetitions + 1).min(BACKOFF_MAX - 1);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Tells the detector that the wait is over, if it knows of it.
    pub(crate) fn end(&mut self, has_lock: bool) {
        if let Some(WaitEdge { waiter, key, .. }) = self.reported.take() {
            self.env.clock.spawn(self.env.waits.done(WaitEnd { waiter, key, has_lock }));
        }
    }
}

impl Drop for WaitWatch {
    fn drop(&mut self) {
        self.end(false);
    }
}

/// The detail of the error: the whole cycle, like PostgreSQL's.
fn describe(cycle: &[TxnId]) -> String {
    let next = cycle.iter().cycle().skip(1);
    let edges = cycle.iter().zip(next);
    let lines: Vec<String> = edges
        .map(|(waiter, holder)| {
            format!("Transaction {waiter} waits for a lock of transaction {holder}.")
        })
        .collect();
    lines.join("\n")
}
