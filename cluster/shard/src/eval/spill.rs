//! Spill: writes intents of a transaction that goes on. Touches the written keys at or above the requested timestamp.
//!
//! **A request replaces only intents below its timestamp**, so neither a repeated nor a late copy takes back a later
//! write. A copy that arrives after the commit writes above it, which has no meaning ([`super::prewrite`]).

use super::latched::Latched;
use super::write::{self, Newest};
use super::{foreign_locks, lock_marks};
use crate::admission::{admit, bytes_of};
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use base::api::lock::LockStrength;
use base::api::spill::SpillRequest;
use base::api::{Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{KvError, KvResult, Timestamp, Version};
use storage::mvcc::Intent;

pub(super) async fn run(call: &Call, request: SpillRequest) -> KvResult<()> {
    let (writes, txn) = (&request.writes, request.anchor.txn);
    write::check_disk(call, writes)?;
    admit(call, bytes_of(writes)).await;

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

        let locked = foreign_locks::find_unless_own(call, &view.snapshot, writes);
        if !locked.is_empty() {
            drop((latch, view));
            taken.extend(foreign_locks::wait_for(call, writes, locked).await?);
            continue;
        }

        let intents = write::intents(&view, writes)?;
        let strengths = strengths(call, &request);
        let locks = writes.iter().map(|write| &write.key).zip(strengths.iter().copied());
        let foreign = write::conflicting(call, &view, locks, &intents)?;
        if !foreign.is_empty() {
            drop((latch, view));
            // The owner of an intent may need its lock again.
            taken.clear();
            conflicts.settle(call, foreign, Purpose::Write).await?;
            continue;
        }

        let fresh = evaluate(call, &view, &request, &intents, &strengths)?;
        if !fresh.writes.is_empty() {
            let is_allowed = request.ts > fresh.floor;
            let ts = if is_allowed { request.ts } else { call.draw_above(fresh.floor).await? };
            let marked = lock_marks::timestamp(call, writes, ts).await?;
            replicate(&call.replica, &view, latch, plan(call, &request, &fresh, ts, marked))
                .await?;
        }

        if fresh.is_complete {
            call.replica.release_locks(txn, writes.iter().map(|write| &write.key));
            return Ok(());
        }
    }
}

/// For each write, the lock that its intent has to stand for.
fn strengths(call: &Call, request: &SpillRequest) -> Vec<LockStrength> {
    let locks = call.replica.locks();
    let strength = |write: &Write| {
        let held = locks.strength_of(&write.key, request.anchor.txn);
        write::strength(write).max(held.unwrap_or(LockStrength::KeyShared))
    };
    request.writes.iter().map(strength).collect()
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
    strength: LockStrength,
    /// The transaction's part stays, and only its lock gets stronger.
    is_upgrade: bool,
}

/// Checks the conditions. No part of another transaction is in the way.
fn evaluate<'a>(
    call: &Call,
    view: &View,
    request: &'a SpillRequest,
    intents: &'a [Option<Intent>],
    strengths: &[LockStrength],
) -> KvResult<Fresh<'a>> {
    let own = write::own(request.anchor.txn, intents);
    let weaker_than = |strength| {
        let both = request.writes.iter().zip(&own);
        let weak =
            both.filter(move |(_, own)| own.as_ref().is_none_or(|own| own.strength() < strength));
        weak.map(|(write, _)| write)
    };
    write::check_held(call, weaker_than(LockStrength::Exclusive))?;
    lock_marks::check(call, view, weaker_than(LockStrength::Shared))?;

    // Versions at or below the safe point may have been collected, and a late copy must lie above them too.
    let (mut writes, mut floor) = (Vec::with_capacity(intents.len()), call.replica.safe_point());
    let (mut copied, mut is_complete) = (0, true);

    // Another draw costs less than the reads that could spare it.
    let newest = write::newest(call, view, &request.writes, Timestamp::MAX)?;
    for (at, (write, newest)) in request.writes.iter().zip(newest).enumerate() {
        let (stored, own) = (intents[at].as_ref(), own[at].as_ref());
        let held = own.map_or(LockStrength::KeyShared, Intent::strength);
        let is_upgrade = !is_fresh(call, write, own, newest.as_ref(), request.ts)?;
        if is_upgrade && held >= strengths[at] {
            continue;
        }
        if copied >= call.config().command_bytes_max {
            is_complete = false;
            break;
        }

        copied += write::copied_bytes(write, stored);
        floor = floor.max(newest.map(|newest| newest.ts).unwrap_or_default());
        writes.push(FreshWrite { write, stored, strength: held.max(strengths[at]), is_upgrade });
    }

    let written =
        writes.iter().map(|fresh| fresh.write).filter(|write| write::leaves_version(write));
    let keys = written.map(|write| &write.key);
    floor = floor.max(call.replica.sequencer.floor_below(request.ts, keys, call.txn));
    Ok(Fresh { writes, floor, is_complete })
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
    ts: Timestamp,
    marked: Timestamp,
) -> Plan {
    let mut effects = Effects::with_capacity(fresh.writes.len());
    let knows_strengths = call.replica.env.peers.active_version() >= Version::INTEGRITY;
    for &FreshWrite { write, stored, strength, is_upgrade } in &fresh.writes {
        let kept =
            stored.filter(|_| is_upgrade).and_then(|stored| stored.part_of(request.anchor.txn));
        let part =
            kept.unwrap_or_else(|| Intent::new(request.anchor.clone(), ts, write.op.clone()));
        let intent = match stored {
            Some(stored) if stored.has_strength() => stored.with(part.with_strength(strength)),
            None if knows_strengths => part.with_strength(strength),
            _ => part,
        };
        effects.put_intent(&write.key, &intent);
    }

    lock_marks::leave(call, &mut effects, fresh.writes.iter().map(|fresh| fresh.write), marked);
    let intents_added = fresh.writes.iter().filter(|fresh| fresh.stored.is_none()).count();
    Plan { effects, max_ts: marked, intents_added, ..Plan::default() }
}
