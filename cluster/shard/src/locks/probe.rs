//! Checks whether the holders of locks still run.
//!
//! Locks are in the memory of the range's leader, and not of the coordinator. If the coordinator's
//! node dies, no request releases them. And a copy of a request that the network has kept for long may
//! take a lock after the end of its transaction. So a request that waits for a lock asks the holder's
//! node, about once a second. If the transaction has ended, or the node cannot be reached, the locks go.
//! So do those of a transaction that has been silent for long. If it was running after all, its COMMIT will find out.
//!
//! A request that does not wait (NOWAIT, SKIP LOCKED) asks at once: COMMIT answers its client before all
//! intents are resolved and all locks released, and from then on no transaction holds the rows any more.

use crate::call::Call;
use crate::replica::Replica;
use base::api::lock::{LockStrength, RunningRequest};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::{Key, KvError, KvResult, MonoTime, NodeId, RangeId, Timestamp, TxnId};
use parking_lot::Mutex;
use smallvec::SmallVec;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage::mvcc;

/// An id that no range has: the question is for the node.
const NO_RANGE: RangeId = RangeId(u64::MAX);

/// The transactions that were asked for, and when; and the time of the next sweep.
#[derive(Default)]
pub(crate) struct Probes(Mutex<(BTreeMap<TxnId, MonoTime>, MonoTime)>);

impl Probes {
    /// Returns true if it is time to ask for the transaction, and records that this is done.
    fn is_due(&self, txn: TxnId, now: MonoTime, pause: std::time::Duration) -> bool {
        let (asked, next_sweep) = &mut *self.0.lock();
        if asked.get(&txn).is_some_and(|last| now.since(*last) < pause) {
            return false;
        }
        if now >= *next_sweep {
            asked.retain(|_, last| now.since(*last) < pause);
            *next_sweep = now + pause;
        }
        asked.insert(txn, now);
        true
    }
}

/// Asks for a transaction in the background, unless that was done recently.
pub(crate) fn probe(replica: &Arc<Replica>, txn: TxnId) {
    let env = Arc::clone(&replica.env);
    let (node, pause) = (txn.coordinator(), env.config.report_wait_again);
    if !replica.probes.is_due(txn, env.clock.now(), pause / 2) {
        return;
    }

    let seen = replica.locks().seen(txn);
    if seen.is_some_and(|seen| env.clock.now().since(seen) > env.config.lock_expiry) {
        return env.clock.spawn(Box::pin(evict(Arc::clone(replica), node, Some(txn))));
    }

    // This node knows its own transactions without a message.
    if node == env.node {
        if !env.coordinator.is_running(txn) {
            release(replica, txn);
        }
        return;
    }

    let answer = env.peers.send_range(node, question(txn, pause));
    let replica = Arc::clone(replica);
    env.clock.spawn(Box::pin(async move {
        match answer.await {
            Ok(RangeResponse::Running(false)) => release(&replica, txn),
            Err(KvError::Unreachable { .. }) => evict(replica, node, None).await,

            // It runs, or the answer is not clear. The next wait asks again.
            _ => {}
        }
    }));
}

/// After a failure the locks stay, and the next wait tries again.
async fn evict(replica: Arc<Replica>, node: NodeId, only: Option<TxnId>) {
    let result = replica.evict(node, only).await;
    tracing::debug!(%node, ?only, range = %replica.range, ?result, "evicted the locks of a silent node");
}

/// True if the transaction is known to have ended, whatever it has left here.
pub(crate) async fn has_ended(call: &Call, txn: TxnId) -> bool {
    let env = &call.replica.env;
    let (node, patience) = (txn.coordinator(), env.config.report_wait_again);
    if node == env.node {
        return !env.coordinator.is_running(txn);
    }
    let answer = env.peers.send_range(node, question(txn, patience));
    matches!(call.within(patience, answer).await, Some(Ok(RangeResponse::Running(false))))
}

/// True if the node of a silent transaction says in time that it runs.
pub(crate) async fn is_running(call: &Call, txn: TxnId) -> bool {
    let env = &call.replica.env;
    let Some(patience) = env.config.expiry_grace else { return false };
    if txn.coordinator() == env.node {
        return env.coordinator.is_running(txn);
    }
    let answer = env.peers.send_range(txn.coordinator(), question(txn, patience));
    matches!(call.within(patience, answer).await, Some(Ok(RangeResponse::Running(true))))
}

/// The timestamp of a transaction's commit, if it was announced, or its node knows it and answers soon.
pub(crate) async fn commit_of(call: &Call, txn: TxnId) -> Option<Timestamp> {
    let announced = &call.replica.env.announced;
    if let Some(ts) = announced.get(txn) {
        return Some(ts);
    }
    let ts = ask_outcome(call, txn).await?;

    // With this, writers leave check intents.
    announced.insert(txn, ts);
    Some(ts)
}

async fn ask_outcome(call: &Call, txn: TxnId) -> Option<Timestamp> {
    let env = &call.replica.env;
    let (node, patience) = (txn.coordinator(), env.config.ask_again_max);
    if node == env.node {
        return env.coordinator.commit_of(txn);
    }
    let request = to_node(RangeOp::Outcome(txn), patience);
    match call.within(patience, env.peers.send_range(node, request)).await {
        Some(Ok(RangeResponse::QueryCommit(commit))) => commit,
        _ => None,
    }
}

/// Releases the locks on a key that are in the way of a request and whose transactions have ended.
pub(crate) async fn release_ended(
    call: &Call,
    term: u64,
    key: &Key,
    strength: LockStrength,
) -> KvResult<()> {
    let (replica, own) = (&call.replica, call.replica.env.node);
    let holders: SmallVec<TxnId, 1> = replica.locks().in_the_way(key, call.txn, strength).collect();

    // Another node is asked only about a transaction that has begun to commit. Most holders still run.
    let has_intent = holders.iter().any(|txn| txn.coordinator() != own) && {
        let view = call.pin(term).await?;
        !view.is_free_of_intents && mvcc::intent(&view.snapshot, key)?.is_some()
    };

    for txn in holders {
        let is_committing = has_intent || replica.checks.contains(key, txn);
        if (is_committing || txn.coordinator() == own) && has_ended(call, txn).await {
            replica.with_locks(|locks| ((), locks.release(txn, key)));
        }

        // Nobody may ever wait for a row of a queue, so its holder's end would go unnoticed.
        let seen = replica.locks().seen(txn);
        if seen.is_some_and(|seen| call.now().since(seen) > call.config().report_wait_again) {
            probe(replica, txn);
        }
    }
    Ok(())
}

/// Asks whether the transaction is running.
fn question(txn: TxnId, timeout: Duration) -> RangeRequest {
    to_node(RangeOp::Running(RunningRequest { txn }), timeout)
}

/// A question for a node, and not for one of its ranges.
pub(crate) fn to_node(body: RangeOp, timeout: Duration) -> RangeRequest {
    let timeout_ms = timeout.as_millis() as u64;
    RangeRequest { range: NO_RANGE, epoch: 0, txn: None, timeout_ms, body }
}

/// Releases what a transaction has left behind.
fn release(replica: &Replica, txn: TxnId) {
    tracing::debug!(%txn, range = %replica.range, "released the locks of a transaction that has ended");
    replica.with_locks(|locks| ((), locks.release_all(txn)));
}
