//! Prewrite: checks conditions and writes intents. For the commit itself, the anchor's range also
//! writes the STAGING record. Touches the written keys at or above the requested timestamp, and the
//! key that represents the record.
//!
//! **A retry never moves an existing intent.** Another request may have counted it and committed
//! the transaction already. So a retry returns the result of the first attempt.
//!
//! A copy that arrives after the transaction has ended may still write an intent. That intent lies
//! above everything that the transaction has written there, so it is above the commit timestamp and
//! has no meaning ([`crate::conflict::Conflicts::meaning`]).

mod evaluate;
mod plan;

use crate::admission::admit_writes;
use crate::call::Call;
use crate::command::proposal::replicate;
use crate::conflict::{Conflicts, Purpose};
use crate::eval::foreign_locks;
use crate::eval::key_checks::is_key_check;
use crate::eval::latched::Latched;
use crate::eval::prewrite::evaluate::{Evaluated, evaluate};
use crate::eval::prewrite::plan::plan;
use crate::eval::ticket;
use crate::eval::write::{self, TimestampChoice};
use crate::locks::wait::Taken;
use crate::replica::{intent_slot, record_slot};
use base::api::TxnStatus;
use base::api::lock::LockStrength;
use base::api::prewrite::{PrewriteRequest, PrewriteResponse};
use base::{Key, KvError, KvResult};
use storage::Snapshot;
use storage::mvcc;

pub(super) async fn run(call: &Call, request: PrewriteRequest) -> KvResult<PrewriteResponse> {
    write::check_disk(call, &request.writes)?;
    let _turn = admit_writes(call, &request.writes).await;

    let record = writes_record(&request).then(|| record_slot(&request.anchor));
    let mut latched = Latched::of(&request.writes, is_key_check);
    latched.written.keys.extend(record);
    latched
        .written
        .keys
        .extend(request.receipt.0.iter().map(|receipt| ticket::slot(&receipt.ticket)));
    if !latched.checked.is_empty() {
        latched.written.keys.push(intent_slot(request.anchor.txn));
    }

    // A new leader knows the locks only when it serves.
    call.leading().await?;
    let mut conflicts = Conflicts::default();
    let mut foreign = blocking_locks(call, &request)?;
    foreign_locks::omit_duplicates(call, &request.writes, &mut foreign);
    let taken = foreign_locks::wait_for(call, &request.writes, foreign).await?;
    let mut taken: Vec<Taken> = taken.into_iter().collect();
    loop {
        let term = call.leading().await?;

        let latch = latched.acquire(call, request.ts).await;
        let view = call.pin(term).await?;

        match evaluate(call, &view, &request)? {
            Evaluated::Blocked(intents) => {
                drop((latch, view));
                // The owner of an intent may need its lock again.
                taken.clear();
                conflicts.settle(call, intents, Purpose::Write).await?;
            }
            Evaluated::Written(ts) => return Ok(PrewriteResponse::Written(ts)),
            Evaluated::Allowed(allowed) => {
                // Another transaction may have locked a key meanwhile, and rely on what it has found there.
                let foreign = blocking_locks(call, &request)?;
                if !foreign.is_empty() {
                    drop((latch, view));
                    taken.extend(foreign_locks::wait_for(call, &request.writes, foreign).await?);
                    continue;
                }

                let floor = allowed.floor;
                let PrewriteRequest { ts, exact, deadline, .. } = request;
                let ts = match write::choose(call, ts, floor, exact, deadline).await? {
                    TimestampChoice::Take(ts) => ts,
                    TimestampChoice::TooLate(ts) => return Ok(PrewriteResponse::TooLate(ts)),
                };
                assert!(ts > floor, "an intent at {ts} would change what was read at {floor}");

                let at = ts.max(allowed.standing_ts);
                let plan = plan(call, &request, *allowed, ts);
                replicate(&call.replica, &view, latch, plan).await?;

                // Keep the locks that were taken on the way. Resolving the intents releases them.
                taken.into_iter().for_each(|taken| taken.keep());
                return Ok(PrewriteResponse::Written(at));
            }
        }
    }
}

/// The claim of a ticket needs a record too, be it a PENDING one.
fn writes_record(request: &PrewriteRequest) -> bool {
    request.staging.is_some() || request.receipt.0.is_some()
}

/// The row locks for which the request has to wait.
fn blocking_locks(call: &Call, request: &PrewriteRequest) -> KvResult<Vec<(Key, LockStrength)>> {
    if foreign_locks::find(call, &request.writes).is_empty() {
        return Ok(Vec::new());
    }
    let snapshot = call.replica.env.engine.snapshot();
    check_alive(&snapshot, request)?;
    Ok(foreign_locks::find_unless_own(call, &snapshot, &request.writes))
}

/// Fails if another transaction has aborted this one: then it need not wait for locks.
fn check_alive(snapshot: &Snapshot, request: &PrewriteRequest) -> KvResult<()> {
    let record = mvcc::record(snapshot, &request.anchor)?;
    match record.map(|record| record.status) {
        Some(TxnStatus::Aborted) => Err(KvError::TxnAborted { txn: request.anchor.txn }),
        _ => Ok(()),
    }
}
