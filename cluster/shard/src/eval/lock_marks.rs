//! Lock marks: the trace of a transaction that has locked a row and committed without changing it.
//!
//! A row lock is lost when its leader changes or its coordinator is silent. If the next holder changes
//! the row, the first one's commit finds the version. But `SELECT … FOR UPDATE` also serves as a mutex
//! for other rows, and then there is no version. **So such a commit leaves a mark, and a commit fails
//! on a mark that is younger than its own lock.**
//!
//! A mark is stored as the record of a transaction that no node runs, anchored at the row. So it is
//! replicated, split and moved with the row. Garbage collection removes it below the safe point.
//!
//! A *bar* is stored in the same way. It says that a one-phase commit was refused, so no copy of it may commit.

use super::latched::Latched;
use super::write::conflict;
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use base::api::commit_1pc::Commit1PcRequest;
use base::api::lock::LockStrength;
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

/// The timestamp for the marks of writes at `ts`, whose latches the caller holds. If a lock was lost, another
/// transaction may have got it after `ts` was drawn, and the mark has to be younger than that lock too.
pub(super) async fn timestamp(call: &Call, writes: &[Write], ts: Timestamp) -> KvResult<Timestamp> {
    let is_lost = |write: &Write| match (&write.op, write.condition.as_locked(), call.txn) {
        (WriteOp::Check, WriteCondition::Locked { since, .. }, Some(txn)) => {
            !call.replica.locks().has_held(&write.key, txn, since)
        }
        _ => false,
    };
    if !writes.iter().any(is_lost) || Bug::OldMarkOfLostLock.is_planted() {
        return Ok(ts);
    }
    call.draw_above(ts).await
}

/// Adds the marks of a commit to its command, whose `max_ts` must cover their [`timestamp`].
pub(super) fn leave<'a>(
    call: &Call,
    effects: &mut Effects,
    writes: impl IntoIterator<Item = &'a Write>,
    ts: Timestamp,
) {
    for write in writes.into_iter().filter(|write| write.op == WriteOp::Check) {
        let is_shared = match write.condition {
            _ if Bug::NoLockMark.is_planted() => continue,
            WriteCondition::Locked { is_shared, .. } => is_shared,
            WriteCondition::Held(_)
            | WriteCondition::Retaken { .. }
            | WriteCondition::Exclusive { .. } => false,
            // A foreign key check: whoever deletes the row must still hold its lock.
            _ => continue,
        };
        put(call, effects, &mark(&write.key, is_shared), ts);
    }
}

fn put(call: &Call, effects: &mut Effects, place: &TxnAnchor, ts: Timestamp) {
    let record = TxnRecord {
        status: TxnStatus::Committed(ts),
        heartbeat: ts,
        min_commit_ts: Timestamp::ZERO,
        keys: Vec::new(),
        entry: Default::default(),
        spans: Vec::new(),
    };
    call.replica.note_lock_mark(ts);
    effects.put_record(place, &record);
}

/// The command that bars a commit. The bar lasts until the safe point refuses its timestamp.
pub(super) fn bar(call: &Call, request: &Commit1PcRequest) -> Plan {
    let mut plan = Plan::default();
    if let Some(place) = bar_of(request) {
        put(call, &mut plan.effects, &place, request.commit_ts);
    }
    plan
}

pub(super) fn is_barred(call: &Call, view: &View, request: &Commit1PcRequest) -> KvResult<bool> {
    if request.commit_ts > call.replica.newest_lock_mark() || Bug::BarredCommitApplies.is_planted()
    {
        return Ok(false);
    }
    let Some(place) = bar_of(request) else { return Ok(false) };
    Ok(mvcc::record(&view.snapshot, &place)?.is_some())
}

/// True if a commit at `ts` has left a mark on one of these keys.
pub(super) fn are_left_at(view: &View, writes: &[Write], ts: Timestamp) -> KvResult<bool> {
    for write in writes.iter().filter(|write| write.condition != WriteCondition::Present) {
        let is_shared = matches!(write.condition, WriteCondition::Locked { is_shared: true, .. });
        let found = mvcc::record(&view.snapshot, &mark(&write.key, is_shared))?;
        if found.is_some_and(|found| found.heartbeat == ts) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Refuses writes whose lock another transaction has passed.
pub(super) fn check<'a>(
    call: &Call,
    view: &View,
    writes: impl IntoIterator<Item = &'a Write>,
) -> KvResult<()> {
    let newest = call.replica.newest_lock_mark();
    for write in writes {
        let (since, is_shared) = match write.condition {
            WriteCondition::Locked { since, is_shared, .. } => (since, is_shared),
            WriteCondition::Retaken { since, .. } if !Bug::RetakenLockIgnoresMarks.is_planted() => {
                (since, false)
            }
            WriteCondition::Exclusive { observed, since, is_needed, .. } => {
                let is_in_doubt = match is_needed {
                    true => !Bug::HeldLockNotChecked.is_planted(),
                    false => call.replica.may_have_key_check(&write.key, since),
                };
                if is_in_doubt && !Bug::GapOfLockIgnored.is_planted() {
                    match has_held(call, &write.key, since) {
                        true => continue,
                        false => return Err(conflict(write, observed)),
                    }
                }
                (since, false)
            }
            _ => continue,
        };

        // Most ranges have no marks at all.
        if newest <= since {
            continue;
        }
        for of_shared in [false, true].into_iter().filter(|of_shared| !(is_shared && *of_shared)) {
            let found = mvcc::record(&view.snapshot, &mark(&write.key, of_shared))?;
            if let Some(found) = found.filter(|found| found.heartbeat > since)
                && !(of_shared && was_shared(call, &write.key, since))
            {
                return Err(conflict(write, found.heartbeat));
            }
        }

        // A mark of that age may have been collected, so only the lock itself can tell. One that was lost and
        // taken again does not.
        if since < call.replica.safe_point() && !has_held(call, &write.key, since) {
            return Err(conflict(write, since));
        }
    }
    Ok(())
}

fn has_held(call: &Call, key: &Key, since: Timestamp) -> bool {
    call.txn.is_some_and(|txn| call.replica.locks().has_held(key, txn, since))
}

/// True if a lock was never lost and is not shared now. Then others can have shared it only before it was made stronger.
fn was_shared(call: &Call, key: &Key, since: Timestamp) -> bool {
    let strength = call.txn.and_then(|txn| call.replica.locks().strength_of(key, txn));
    strength > Some(LockStrength::Shared) && has_held(call, key, since)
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
