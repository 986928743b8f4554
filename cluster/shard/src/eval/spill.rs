//! Spill: writes intents of a transaction that goes on. Touches the written keys at or above the requested timestamp.
//!
//! **A request replaces only intents below its timestamp**, so neither a repeated nor a late copy takes back a later
//! write. A copy that arrives after the commit writes above it, which has no meaning ([`super::prewrite`]).

use super::committed::CommittedIntents;
use super::latched::Latched;
use super::lock_intents::has_row;
use super::write::{self, Newest};
use super::{foreign_locks, lock_marks};
use crate::admission::admit_writes;
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use base::api::lock::LockStrength;
use base::api::spill::{Boundaries, KeyHistory, LockHistory, SpillRequest};
use base::api::{Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp};
use storage::mvcc::{self, Intent};

pub(super) async fn run(call: &Call, request: SpillRequest) -> KvResult<()> {
    let (writes, txn) = (&request.writes, request.anchor.txn);
    write::check_disk(call, writes)?;
    let _turn = admit_writes(call, writes).await;

    let latched = Latched::of(writes, |_| false);
    let (mut conflicts, mut taken) = (Conflicts::default(), Vec::new());
    loop {
        let term = call.leading().await?;
        let latch = latched.acquire(call, request.ts).await;
        let view = call.pin(term).await?;
        view.check_keys(writes.iter().map(|write| &write.key))?;
        if call.replica.finished.contains(txn) {
            return Err(KvError::TxnAborted { txn });
        }

        if let Some(sequencing) = &request.sequencing.0 {
            call.replica.rollbacks.check(txn, sequencing.sent)?;
        }

        let locked = foreign_locks::find_unless_own(call, &view.snapshot, writes);
        if !locked.is_empty() {
            refuse_duplicates(call, &view, writes, locked.iter().map(|(key, _)| key))?;
            drop((latch, view));
            taken.extend(foreign_locks::wait_for(call, writes, locked).await?);
            continue;
        }

        let mut intents = write::intents(&view, writes)?;
        let committed = CommittedIntents::take(call, writes, &mut intents, false);
        let wanted = wanted_locks(call, &request);
        let strengths =
            wanted.iter().map(|locks| locks.strength().unwrap_or(LockStrength::Exclusive));
        let locks = writes.iter().map(|write| &write.key).zip(strengths);
        let foreign = write::conflicting(call, &view, locks, &intents)?;
        if !foreign.is_empty() {
            refuse_duplicates(call, &view, writes, foreign.iter().map(|(key, _)| key))?;
            drop((latch, view));
            // The owner of an intent may need its lock again.
            taken.clear();
            conflicts.settle(call, foreign, Purpose::Write).await?;
            continue;
        }

        let fresh = evaluate(call, &view, &request, &intents, &wanted, &committed)?;
        if !fresh.writes.is_empty() {
            let is_allowed = request.ts > fresh.floor;
            let ts = if is_allowed { request.ts } else { call.draw_above(fresh.floor).await? };
            replicate(&call.replica, &view, latch, plan(call, &request, &fresh, &committed, ts))
                .await?;
        }

        if fresh.is_complete {
            release_locks(call, &request, &wanted);
            return Ok(());
        }
    }
}

/// The intents are the locks now. A late copy of the request leaves those that have become stronger since.
fn release_locks(call: &Call, request: &SpillRequest, wanted: &[LockHistory]) {
    let txn = request.anchor.txn;
    call.replica.with_locks(|locks| {
        let both = request.writes.iter().map(|write| &write.key).zip(wanted);
        let covered = both.filter(|(key, own)| locks.strength_of(key, txn) <= own.strength());
        let keys: Vec<&Key> = covered.map(|(key, _)| key).collect();
        ((), locks.release_each(txn, keys.into_iter()))
    });
}

/// Before a wait for some keys: an insert fails at once if others have only locked the row under its key.
fn refuse_duplicates<'a>(
    call: &Call,
    view: &View,
    writes: &[Write],
    keys: impl Iterator<Item = &'a Key>,
) -> KvResult<()> {
    for key in keys {
        let place = writes.binary_search_by(|write| write.key.cmp(key));
        if place.is_ok_and(|at| writes[at].condition == WriteCondition::Absent)
            && !call.replica.locks().has_foreign_writer(key, call.txn)
            && mvcc::intent(&view.snapshot, key)?.is_none_or(|intent| intent.op == WriteOp::Check)
            && has_row(view, key)?
        {
            return Err(KvError::KeyExists { key: key.clone() });
        }
    }
    Ok(())
}

/// For each write, the lock that its intent has to stand for.
fn wanted_locks(call: &Call, request: &SpillRequest) -> Vec<LockHistory> {
    let (table, sequencing) = (call.replica.locks(), request.sequencing.0.as_ref());
    let wanted = |(at, write): (usize, &Write)| {
        let Some(history) = sequencing.and_then(|sequencing| sequencing.histories.get(at)) else {
            let held = table.strength_of(&write.key, request.anchor.txn);
            let strength = write::strength(write).max(held.unwrap_or(LockStrength::KeyShared));
            return LockHistory::of(strength, sequencing.map_or(0, |own| own.stamp.sequence));
        };

        let earlier = history.earlier.iter().map(|(stamp, op)| {
            let is_update = *op != WriteOp::Delete && write.condition != WriteCondition::Absent;
            let strength =
                if is_update { LockStrength::NoKeyExclusive } else { LockStrength::Exclusive };
            LockHistory::of(strength, stamp.sequence)
        });
        let newest = LockHistory::of(write::strength(write), history.stamp.sequence);
        earlier.fold(history.locks.union(newest), LockHistory::union)
    };
    request.writes.iter().enumerate().map(wanted).collect()
}

/// The writes of one command.
struct Fresh<'a> {
    writes: Vec<FreshWrite<'a>>,
    /// The intents must lie above this.
    floor: Timestamp,
    /// No write is left for another command.
    is_complete: bool,
}

/// A write that changes the intent under its key.
struct FreshWrite<'a> {
    write: &'a Write,
    stored: Option<&'a Intent>,
    /// Its place in the request.
    at: usize,
    locks: LockHistory,
    /// The transaction's part stays, and only its lock gets stronger.
    is_upgrade: bool,
}

/// Checks the conditions. No part of another transaction is in the way.
fn evaluate<'a>(
    call: &Call,
    view: &View,
    request: &'a SpillRequest,
    intents: &'a [Option<Intent>],
    wanted: &[LockHistory],
    committed: &CommittedIntents,
) -> KvResult<Fresh<'a>> {
    let own = write::own(request.anchor.txn, intents);
    let both = request.writes.iter().zip(&own);
    let unguarded = both.filter(|(write, own)| !rests_on_intent(call, write, own.as_ref()));

    // The filter locks the table too.
    write::check_locks(call, unguarded.map(|(write, _)| write).collect::<Vec<_>>())?;

    // Versions at or below the safe point may have been collected, and a late copy must lie above them too.
    let (mut writes, mut floor) =
        (Vec::with_capacity(intents.len()), call.replica.highest_safe_point());
    let (mut copied, mut is_complete) = (0, true);

    // Another draw costs less than the reads that could spare it.
    let mut newest = write::newest(call, view, &request.writes, Timestamp::MAX)?;
    committed.overlay(&mut newest);
    floor = floor.max(committed.floor());
    for (at, (write, newest)) in request.writes.iter().zip(newest).enumerate() {
        let (stored, own) = (intents[at].as_ref(), own[at].as_ref());
        let held = own.map(Intent::locks).unwrap_or_default();
        let is_upgrade = !is_fresh(call, write, own, newest.as_ref(), request.ts)?;
        if is_upgrade && held.union(wanted[at]) == held {
            continue;
        }

        // The command may carry the stored values again.
        copied += stored.map_or(0, Intent::value_bytes);
        if copied > call.config().command_bytes_max && !writes.is_empty() {
            is_complete = false;
            break;
        }

        floor = floor.max(newest.map(|newest| newest.ts).unwrap_or_default());
        writes.push(FreshWrite { write, stored, at, locks: wanted[at], is_upgrade });
    }

    let written =
        writes.iter().map(|fresh| fresh.write).filter(|write| write::leaves_version(write));
    let keys = written.map(|write| &write.key);
    floor = floor.max(call.replica.sequencer.floor_below(request.ts, keys, call.txn));
    Ok(Fresh { writes, floor, is_complete })
}

/// True if the transaction's intent vouches for the lock of a write. A grant by that intent leaves no entry in the lock table,
/// so the entry of a later upgrade is younger than the write says. It is still the first one unless the node has forfeited.
fn rests_on_intent(call: &Call, write: &Write, own: Option<&Intent>) -> bool {
    let Some((strength, since)) = write.condition.lock() else { return true };
    let Some(own) = own else { return false };
    let txn = own.anchor.txn;
    own.strength() >= strength
        || call.replica.replication.forfeits().spare(txn.coordinator(), since)
            && call.replica.locks().has_held(&write.key, txn, strength, Timestamp::MAX)
}

/// Whether a write gets a new intent. Fails if its condition is not met.
fn is_fresh(
    call: &Call,
    write: &Write,
    own: Option<&Intent>,
    newest: Option<&Newest>,
    ts: Timestamp,
) -> KvResult<bool> {
    let Some(own) = own else { return write::check(call, write, newest).map(|()| true) };
    if own.ts >= ts {
        return Ok(Bug::LateSpillReplaces.is_planted() && write.op != WriteOp::Check);
    }

    // Nobody else has written the key since the intent's condition was checked, unless that only keeps the key.
    match (write.condition, &own.op) {
        (WriteCondition::Absent, WriteOp::Put(_)) => {
            return Err(KvError::KeyExists { key: write.key.clone() });
        }
        (WriteCondition::Absent, WriteOp::Check) => write::check(call, write, newest)?,
        _ if own.strength() == LockStrength::KeyShared => write::check(call, write, newest)?,
        _ => {}
    }
    Ok(write.op != WriteOp::Check)
}

fn plan(
    call: &Call,
    request: &SpillRequest,
    fresh: &Fresh<'_>,
    committed: &CommittedIntents,
    ts: Timestamp,
) -> Plan {
    let effects = Effects::with_capacity(fresh.writes.len());
    let key_checks = call.replica.trace_of(fresh.writes.iter().map(|fresh| fresh.write));
    let mut plan = Plan { effects, max_ts: ts, key_checks, ..Plan::default() };
    committed.replace_by(call, &mut plan, fresh.is_complete);

    let (sequencing, none) = (request.sequencing.0.as_ref(), Boundaries::default());
    let boundaries = sequencing.map_or(&none, |own| &own.boundaries);
    let common = KeyHistory {
        stamp: sequencing.map(|own| own.stamp).unwrap_or_default(),
        ..KeyHistory::default()
    };

    for &FreshWrite { write, stored, at, locks, is_upgrade } in &fresh.writes {
        let op = if is_upgrade { WriteOp::Check } else { write.op.clone() };
        let part = Intent::new(request.anchor.clone(), ts, op);
        let history = sequencing.and_then(|own| own.histories.get(at)).unwrap_or(&common);
        let history = KeyHistory { locks, ..history.clone() };

        let intent = match stored {
            Some(stored) if stored.has_strength() => {
                stored.with(part.on_top_of(stored.part_of(request.anchor.txn), history, boundaries))
            }
            Some(_) => part,
            None => part.on_top_of(None, history, boundaries),
        };
        plan.effects.put_intent(&write.key, &intent);
    }

    lock_marks::leave(&mut plan.effects, fresh.writes.iter().map(|fresh| fresh.write), ts);
    let intents_added = fresh.writes.iter().filter(|fresh| fresh.stored.is_none()).count();
    Plan { intents_added, ..plan }
}
