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
use base::api::spill::SpillRequest;
use base::api::{Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{KvError, KvResult, Timestamp};
use storage::mvcc::Intent;

pub(super) async fn run(call: &Call, request: SpillRequest) -> KvResult<()> {
    let (writes, txn) = (&request.writes, request.anchor.txn);
    write::check_disk(call, writes)?;
    admit(call, bytes_of(writes)).await;

    let latched = Latched::of(writes, None);
    let (mut conflicts, mut taken) = (Conflicts::default(), Vec::new());
    loop {
        let term = call.leading().await?;
        let latch = call.replica.sequencer.write(latched.latch_spans(), request.ts).await;
        let view = call.pin(term).await?;
        view.check_keys(writes.iter().map(|write| &write.key))?;
        if call.replica.finished.contains(txn) {
            return Err(KvError::TxnAborted { txn });
        }

        // Locks before intents: their holders are ahead in the queue for an intent.
        let locked = foreign_locks::find_unless_own(call, &view.snapshot, writes);
        if !locked.is_empty() {
            drop((latch, view));
            taken.extend(foreign_locks::wait_for(call, writes, locked).await?);
            continue;
        }

        let intents = write::intents(&view, writes)?;
        let foreign = write::foreign(call, writes, &intents);
        if !foreign.is_empty() {
            drop((latch, view));
            conflicts.settle(call, foreign, Purpose::Write).await?;
            continue;
        }

        let fresh = evaluate(call, &view, &request, &intents)?;
        if !fresh.writes.is_empty() {
            let is_allowed = request.ts > fresh.floor;
            let ts = if is_allowed { request.ts } else { call.draw_above(fresh.floor).await? };
            replicate(&call.replica, &view, latch, plan(call, &request, &fresh, ts)).await?;
        }

        call.replica.release_locks(txn, writes.iter().map(|write| &write.key));
        return Ok(());
    }
}

/// The writes that get a new intent.
struct Fresh<'a> {
    writes: Vec<&'a Write>,
    /// How many of their keys have had none.
    added: usize,
    /// The intents must lie above this.
    floor: Timestamp,
}

/// Checks the conditions. All of the intents are the transaction's own.
fn evaluate<'a>(
    call: &Call,
    view: &View,
    request: &'a SpillRequest,
    intents: &[Option<Intent>],
) -> KvResult<Fresh<'a>> {
    let both = || request.writes.iter().zip(intents);
    let bare = both().filter(|(_, intent)| intent.is_none()).map(|(write, _)| write);
    write::check_held(call, bare.clone())?;
    lock_marks::check(call, view, bare.clone())?;

    // Versions at or below the safe point may have been collected, and a late copy must lie above them too.
    let (mut writes, mut floor) = (Vec::with_capacity(intents.len()), call.replica.safe_point());

    // Another draw costs less than the reads that could spare it.
    let newest = write::newest(call, view, &request.writes, Timestamp::MAX)?;
    for ((write, intent), newest) in both().zip(newest) {
        if is_fresh(write, intent.as_ref(), newest.as_ref(), request.ts)? {
            floor = floor.max(newest.map(|newest| newest.ts).unwrap_or_default());
            writes.push(write);
        }
    }

    let keys = writes.iter().filter(|write| write::leaves_version(write)).map(|write| &write.key);
    floor = floor.max(call.replica.sequencer.floor_below(request.ts, keys, call.txn));
    Ok(Fresh { writes, added: bare.count(), floor })
}

/// Whether a write gets a new intent. Fails if its condition is not met.
fn is_fresh(
    write: &Write,
    own: Option<&Intent>,
    newest: Option<&Newest>,
    ts: Timestamp,
) -> KvResult<bool> {
    let Some(own) = own else { return write::check(write, newest).map(|()| true) };
    if own.ts >= ts {
        return Ok(Bug::LateSpillReplaces.is_planted() && write.op != WriteOp::Check);
    }

    // Nobody else has written the key since the intent's condition was checked.
    match (write.condition, &own.op) {
        (WriteCondition::Absent, WriteOp::Put(_)) => {
            return Err(KvError::KeyExists { key: write.key.clone() });
        }
        (WriteCondition::Absent, WriteOp::Check) => write::check(write, newest)?,
        _ => {}
    }
    Ok(write.op != WriteOp::Check)
}

fn plan(call: &Call, request: &SpillRequest, fresh: &Fresh<'_>, ts: Timestamp) -> Plan {
    let mut effects = Effects::with_capacity(fresh.writes.len());
    for write in &fresh.writes {
        let intent = Intent { anchor: request.anchor.clone(), ts, op: write.op.clone() };
        effects.put_intent(&write.key, &intent);
    }
    lock_marks::leave(call, &mut effects, fresh.writes.iter().copied(), ts);
    Plan { effects, max_ts: ts, intents_added: fresh.added, ..Plan::default() }
}
