//! Lock marks: the trace of a transaction that has locked a row and committed without changing it.
//!
//! `SELECT … FOR UPDATE` also serves as a mutex for other rows, and then no version tells when the last holder has
//! committed. A delegated transaction has to know that (`docs/design/placement.md#delegation`), and a leader of the previous
//! release judges lost locks by it.
//!
//! A mark is stored as the record of a transaction that no node runs, anchored at the row. So it is
//! replicated, split and moved with the row. Garbage collection removes it below the safe point.
//!
//! A *bar* is stored in the same way. It says that a one-phase commit was refused, so no copy of it may commit.

use super::latched::Latched;
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use base::api::commit_1pc::Commit1PcRequest;
use base::api::{TxnAnchor, TxnStatus, Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{Key, KvResult, NodeId, Timestamp, TxnId};
use storage::mvcc::{self, TxnRecord};

/// A row has two marks, because shared locks do not keep each other out.
fn mark(key: &Key, is_shared: bool) -> TxnAnchor {
    TxnAnchor { txn: TxnId::new(NodeId(0), u64::from(is_shared)), anchor: key.clone() }
}

/// The place of the bar of a commit. Its timestamp is unique, and far above the numbers of the two marks.
fn bar_of(request: &Commit1PcRequest) -> Option<TxnAnchor> {
    let anchor = request.writes.first()?.key.clone();
    Some(TxnAnchor { txn: TxnId::new(NodeId(0), request.commit_ts.0), anchor })
}

/// True for the record of a mark or a bar.
pub(super) fn is_mark(anchor: &TxnAnchor) -> bool {
    anchor.txn.coordinator() == NodeId(0)
}

/// Adds the marks of a commit at `ts` to its command.
pub(super) fn leave<'a>(
    effects: &mut Effects,
    writes: impl IntoIterator<Item = &'a Write>,
    ts: Timestamp,
) {
    for write in writes.into_iter().filter(|write| write.op == WriteOp::Check) {
        let is_shared = match write.condition {
            WriteCondition::Locked { is_shared, .. } => is_shared,
            WriteCondition::Held(_)
            | WriteCondition::Retaken { .. }
            | WriteCondition::Exclusive { .. } => false,
            // A foreign key check: whoever deletes the row must still hold its lock.
            _ => continue,
        };
        put(effects, &mark(&write.key, is_shared), ts);
    }
}

fn put(effects: &mut Effects, place: &TxnAnchor, ts: Timestamp) {
    let record = TxnRecord {
        status: TxnStatus::Committed(ts),
        heartbeat: ts,
        min_commit_ts: Timestamp::ZERO,
        keys: Vec::new(),
        entry: Default::default(),
        spans: Vec::new(),
    };
    effects.put_record(place, &record);
}

/// The command that bars a commit. The bar lasts until the safe point refuses its timestamp.
pub(super) fn bar(call: &Call, request: &Commit1PcRequest) -> Plan {
    let mut plan = Plan::default();
    if let Some(place) = bar_of(request) {
        call.replica.note_bar(request.commit_ts);
        put(&mut plan.effects, &place, request.commit_ts);
    }
    plan
}

pub(super) fn is_barred(call: &Call, view: &View, request: &Commit1PcRequest) -> KvResult<bool> {
    if request.commit_ts > call.replica.newest_bar() || Bug::BarredCommitApplies.is_planted() {
        return Ok(false);
    }
    let Some(place) = bar_of(request) else { return Ok(false) };
    Ok(mvcc::record(&view.snapshot, &place)?.is_some())
}

/// Removes those of these sorted marks that lie below the safe point, with one command.
pub(super) async fn collect(
    call: &Call,
    marks: &[TxnAnchor],
    safe_point: Timestamp,
) -> KvResult<()> {
    let mut keys: Vec<Key> = marks.iter().map(|mark| mark.anchor.clone()).collect();
    keys.dedup();
    let term = call.leading().await?;
    let latched = Latched::of_keys(&keys);
    let latch = latched.acquire(call, Timestamp::MAX).await;
    let view = call.pin(term).await?;

    // A commit may have renewed a mark since it was found.
    let mut plan = Plan::default();
    for mark in marks {
        if mvcc::record(&view.snapshot, mark)?.is_some_and(|found| found.heartbeat < safe_point) {
            plan.effects.remove_record(mark);
        }
    }
    replicate(&call.replica, &view, latch, plan).await
}
