//! One-phase commit: checks all conditions and writes all versions with one command. Touches the
//! written keys, at or above the commit timestamp.
//!
//! **A repeated commit never applies twice.** Timestamps are unique. So a version at the requested
//! timestamp, or one that remembers it as requested, was written by an earlier copy of this
//! request. Every attempt first looks for such a version, as the network may deliver the first copy
//! last.
//!
//! **If a retry is refused, no copy commits later**, under this leader or another one: the refusal leaves a bar
//! ([`lock_marks`]). So the coordinator knows the outcome, whatever the reason was.
//!
//! With `leader_draws` the requested timestamp is old, and serves only for that search
//! (`docs/design/transactions.md#leader-draws`).

use super::committed::CommittedIntents;
use super::latched::Latched;
use super::ticket::{self, TicketCheck};
use super::write::{self, Newest, TimestampChoice};
use super::{foreign_locks, key_checks, lock_marks};
use crate::admission::admit_writes;
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, Unlock, replicate};
use crate::conflict::{Conflicts, Purpose};
use crate::locks::wait::Taken;
use base::api::Write;
use base::api::commit_1pc::{Commit1PcRequest, Commit1PcResponse};
use base::api::{WriteCondition, WriteOp};
use base::codec::Blob;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp, Version};
use futures::future::{Either, select};
use std::pin::pin;
use std::time::Duration;
use storage::mvcc::Intent;

/// The coordinator must hear that the oracle is silent before it takes the answer for lost.
const DRAW_TIMEOUT: Duration = Duration::from_secs(1);

/// A quicker redraw is no reason to close timestamps later.
const CHEAP_DRAW: Duration = Duration::from_millis(1);

/// The rows of a larger commit are not likely to be hot.
const PASSING_WRITES_MAX: usize = 64;

pub(super) async fn run(call: &Call, request: Commit1PcRequest) -> KvResult<Commit1PcResponse> {
    tracing::trace!(target: "statement", "commit_1pc::run");
    match commit(call, &request).await {
        Err(error) if request.is_retry && !error.is_reroute() && !error.is_ambiguous() => {
            Box::pin(refuse_retry(call, &request, error)).await
        }
        result => result,
    }
}

/// The first copy may still be on its way. It must not commit after the caller has heard of a refusal.
async fn refuse_retry(
    call: &Call,
    request: &Commit1PcRequest,
    error: KvError,
) -> KvResult<Commit1PcResponse> {
    let ends_txn = matches!(
        error,
        KvError::WriteConflict { .. } | KvError::KeyExists { .. } | KvError::TxnAborted { .. }
    );
    if let Some(txn) = call.txn.filter(|_| ends_txn) {
        call.replica.finished.insert(txn);
    }
    if call.replica.env.peers.active_version() < Version::RECLAIMED_LOCKS {
        return Err(error);
    }

    // That copy may have committed while this one waited.
    let (term, latched) = (call.leading().await?, latched(request));
    let latch = latched.acquire(call, request.commit_ts).await;
    let view = call.pin(term).await?;
    if let Some(ts) = search(call, &view, request)? {
        return Ok(committed_before(call, ts));
    }
    replicate(&call.replica, &view, latch, lock_marks::bar(call, request)).await?;

    // The coordinator begins anew, and can then wait for a lock or report an error as after any first attempt.
    if ends_txn { Err(error) } else { Ok(Commit1PcResponse::TooLate(request.commit_ts)) }
}

fn latched(request: &Commit1PcRequest) -> Latched {
    let mut latched = Latched::of(&request.writes, key_checks::is_key_check);
    let tickets = request.receipt.0.iter().map(|receipt| ticket::slot(&receipt.ticket));
    latched.written.keys.extend(tickets);
    latched
}

/// The answer if an earlier copy has committed. That has released the locks only at its own leader.
fn committed_before(call: &Call, ts: Timestamp) -> Commit1PcResponse {
    if let Some(txn) = call.txn {
        call.replica.end_locks(txn, None);
    }
    Commit1PcResponse::Committed(ts)
}

/// Repeats the evaluation until no intent or lock of another transaction blocks it.
async fn commit(call: &Call, request: &Commit1PcRequest) -> KvResult<Commit1PcResponse> {
    write::check_disk(call, &request.writes)?;
    let _turn = admit_writes(call, &request.writes).await;
    let Some(wanted) = lowest_timestamp(call, request).await? else {
        return Ok(Commit1PcResponse::TooLate(request.commit_ts));
    };

    // A new leader knows the locks only when it serves.
    call.leading().await?;
    let (latched, mut conflicts) = (latched(request), Conflicts::default());
    let mut foreign = foreign_locks::find(call, &request.writes);
    foreign_locks::omit_duplicates(call, &request.writes, &mut foreign);

    if request.is_retry
        && !foreign.is_empty()
        && let Some(ts) = done_before(call, request, &latched).await?
    {
        // The first attempt has committed and released its locks, so another transaction may hold
        // them now. Do not wait for that one.
        return Ok(committed_before(call, ts));
    }

    let taken = foreign_locks::wait_for(call, &request.writes, foreign).await?;
    let mut taken: Vec<Taken> = taken.into_iter().collect();
    loop {
        let term = call.leading().await?;

        let latch = latched.acquire(call, wanted).await;

        // A retry that missed its own versions would report a commit as refused, so it pins them.
        let view = if request.is_retry { call.pin(term).await? } else { call.live(term).await? };
        let evaluated = evaluate(call, &view, request, wanted);

        // Under the latches, only the loss of the range and garbage collection change these keys.
        if !call.is_current(&view) {
            continue;
        }
        let too_old = if request.is_retry { None } else { check_age(call, request)? };

        match too_old.map_or(evaluated, Ok)? {
            Evaluated::Blocked(intents) => {
                drop((latch, view));
                // The owner of an intent may need its lock again.
                taken.clear();
                conflicts.settle(call, intents, Purpose::Write).await?;
            }
            Evaluated::Committed(ts) => return Ok(committed_before(call, ts)),
            Evaluated::TooOld(safe_point) => return Ok(Commit1PcResponse::TooLate(safe_point)),
            Evaluated::Allowed { floor, intents, committed } => {
                // Another transaction may have locked a key meanwhile, and rely on what it has found there.
                let foreign = foreign_locks::find(call, &request.writes);
                if !foreign.is_empty() {
                    drop((latch, view));
                    taken.extend(foreign_locks::wait_for(call, &request.writes, foreign).await?);
                    continue;
                }

                let ts = match choose(call, request, wanted, floor).await? {
                    TimestampChoice::Take(ts) => ts,
                    TimestampChoice::TooLate(ts) => return Ok(Commit1PcResponse::TooLate(ts)),
                };
                assert!(ts > floor, "a commit at {ts} would change what was read at {floor}");

                // Keys that are only checked get no version. Record them as read at the commit
                // timestamp, so that no later write goes below it.
                let checked = request.writes.iter().filter(|write| !write::leaves_version(write));
                call.replica.sequencer.record(checked.map(|write| &write.key), ts);

                if let Some(txn) = call.txn {
                    call.replica.locks().note_commit(txn, &request.writes, ts);
                }
                let plan = plan(call, request, ts, &intents, &committed);
                replicate(&call.replica, &view, latch, plan).await?;
                taken.into_iter().for_each(|taken| taken.keep());
                return Ok(Commit1PcResponse::Committed(ts));
            }
        }
    }
}

/// This copy of the request writes nothing below the result. `None` if the coordinator has to draw after all.
async fn lowest_timestamp(call: &Call, request: &Commit1PcRequest) -> KvResult<Option<Timestamp>> {
    // A retry draws last: finding its versions takes no oracle.
    if !request.leader_draws.0 || request.is_retry || Bug::CommitAtPrefetchedDraw.is_planted() {
        return Ok(Some(request.commit_ts));
    }

    call.leading().await?;
    let env = &call.replica.env;
    let timeout = pin!(async { env.clock.sleep(DRAW_TIMEOUT).await });
    Ok(match select(env.oracle.now(), timeout).await {
        Either::Left((Ok(ts), _)) if ts <= request.deadline => Some(ts),
        _ => None,
    })
}

/// Chooses the timestamp under the latches.
async fn choose(
    call: &Call,
    request: &Commit1PcRequest,
    wanted: Timestamp,
    floor: Timestamp,
) -> KvResult<TimestampChoice> {
    let must_draw = request.leader_draws.0 && request.is_retry;
    let floor = if must_draw { floor.max(wanted) } else { floor };
    let redrawn_at = (wanted <= floor).then(|| call.now());
    let choice = write::choose(call, wanted, floor, request.exact, request.deadline).await?;
    let was_cheap =
        !request.exact && redrawn_at.is_some_and(|at| call.now().since(at) < CHEAP_DRAW);
    if !was_cheap && !request.is_retry {
        call.replica.adapt_closing(wanted);
    }

    // The first copy may have drawn in time and still be running. This makes it draw again, beyond the deadline.
    if must_draw && matches!(choice, TimestampChoice::TooLate(_)) {
        let keys = request.writes.iter().map(|write| &write.key);
        call.replica.sequencer.record(keys, request.deadline);
    }
    Ok(choice)
}

/// [`write::version_of`]. Many versions may lie above a prefetched draw, so it avoids reading them.
fn earlier_commit(
    call: &Call,
    view: &View,
    request: &Commit1PcRequest,
    newest: &[Option<Newest>],
) -> KvResult<Option<Timestamp>> {
    let (writes, id) = (&request.writes, request.commit_ts);

    if request.is_retry && !writes.iter().any(write::leaves_version) && has_released(call, writes) {
        return Ok(Some(id));
    }
    if !request.leader_draws.0 {
        return write::version_of(view, writes, newest, id);
    }

    // All versions are written at once, so one unchanged key rules the commit out.
    let is_unchanged = |(write, newest): (&Write, &Option<Newest>)| {
        let before_commit = match write.condition {
            WriteCondition::Locked { observed, .. }
            | WriteCondition::Held(observed)
            | WriteCondition::Exclusive { observed, .. }
            | WriteCondition::Retaken { observed, .. } => observed.max(id),
            _ => id,
        };
        write::leaves_version(write) && newest.is_none_or(|newest| newest.ts <= before_commit)
    };
    match writes.iter().position(write::leaves_version) {
        Some(first) if !writes.iter().zip(newest).any(is_unchanged) => {
            write::version_of(view, &writes[first..=first], &newest[first..=first], id)
        }
        _ => Ok(None),
    }
}

/// A transaction that has only locked rows leaves no version. But if its locks are gone, and its node has not forfeited
/// them, an earlier copy has released them.
fn has_released(call: &Call, writes: &[Write]) -> bool {
    let (Some(txn), Err(_)) = (call.txn, write::check_locks(call, writes)) else { return false };
    let forfeits = call.replica.replication.forfeits();
    let mut locks = writes.iter().filter_map(|write| write.condition.lock());
    locks.all(|(_, since)| forfeits.spare(txn.coordinator(), since))
}

/// Looks for the versions of an earlier attempt. Returns their timestamp.
async fn done_before(
    call: &Call,
    request: &Commit1PcRequest,
    latched: &Latched,
) -> KvResult<Option<Timestamp>> {
    let term = call.leading().await?;

    // The first attempt may still be running.
    call.replica.sequencer.settle(latched.written.latch_spans(), Timestamp::MAX).await;

    let view = call.pin(term).await?;
    search(call, &view, request)
}

/// The same on a state in which no copy is running.
fn search(call: &Call, view: &View, request: &Commit1PcRequest) -> KvResult<Option<Timestamp>> {
    view.check_keys(request.writes.iter().map(|write| &write.key))?;
    check_age(call, request)?;

    let keys: Vec<&Key> = request.writes.iter().map(|write| &write.key).collect();
    let newest = write::read_newest(view, &keys)?;
    earlier_commit(call, view, request, &newest)
}

/// The result of checking the request on one state of the data.
enum Evaluated {
    /// Intents of other transactions block the request.
    Blocked(Vec<(Key, Intent)>),
    /// An earlier attempt has written the versions, at this timestamp.
    Committed(Timestamp),
    /// The requested timestamp is barred, or not above the safe point. Nothing was written.
    TooOld(Timestamp),
    /// All conditions are met. The versions must lie above `floor`. None of the intents is in the way.
    Allowed { floor: Timestamp, intents: Vec<(Key, Intent)>, committed: CommittedIntents },
}

/// Checks the request on one state of the data. The caller holds the latches.
fn evaluate(
    call: &Call,
    view: &View,
    request: &Commit1PcRequest,
    wanted: Timestamp,
) -> KvResult<Evaluated> {
    let writes = &request.writes;
    view.check_keys(writes.iter().map(|write| &write.key))?;

    if let Some(too_old) = check_age(call, request)? {
        return Ok(too_old);
    }

    // Look for an earlier attempt before checking conditions: after its success they may not be met
    // any more.
    let mut newest = write::newest(call, view, writes, wanted)?;
    if let Some(ts) = earlier_commit(call, view, request, &newest)? {
        return Ok(Evaluated::Committed(ts));
    }

    // An earlier copy was refused, and the caller knows it.
    if let Some(txn) = call.txn
        && call.replica.finished.contains(txn)
    {
        return Err(KvError::TxnAborted { txn });
    }
    if lock_marks::is_barred(call, view, request)? {
        return Ok(Evaluated::TooOld(request.commit_ts));
    }

    if let TicketCheck::Blocked(claim) = ticket::check(call, view, request.receipt.0.as_ref())? {
        return Ok(Evaluated::Blocked(claim));
    }

    let mut intents = write::intents(view, writes)?;
    let committed = CommittedIntents::take(call, writes, &mut intents, true);
    committed.overlay(&mut newest);
    let foreign = write::foreign(call, view, writes, &intents, &newest)?;
    if !foreign.is_empty() {
        return Ok(Evaluated::Blocked(foreign));
    }

    write::check_locks(call, writes)?;
    for (write, newest) in writes.iter().zip(&newest) {
        write::check(call, write, newest.as_ref())?;
    }

    allow(call, view, writes, wanted, &intents, &newest, committed)
}

/// Calculates the lowest timestamp for the versions.
fn allow(
    call: &Call,
    view: &View,
    writes: &[Write],
    wanted: Timestamp,
    intents: &[Option<Intent>],
    newest: &[Option<Newest>],
    committed: CommittedIntents,
) -> KvResult<Evaluated> {
    let checked = key_checks::floor(view, writes, newest, wanted)?;

    // The versions must lie above every read of their keys and above the versions that exist.
    let written = writes.iter().zip(newest).filter(|(write, _)| write::leaves_version(write));
    let newest = written.clone().filter_map(|(_, newest)| Some(newest.as_ref()?.ts)).max();
    let sequencer = &call.replica.sequencer;
    let floor = sequencer.floor_below(wanted, written.map(|(write, _)| &write.key), call.txn);

    let found = writes
        .iter()
        .zip(intents)
        .filter(|(write, _)| !key_checks::is_key_check(write))
        .filter_map(|(write, intent)| intent.clone().map(|intent| (write.key.clone(), intent)));
    let floor = floor.max(newest.unwrap_or_default()).max(committed.floor()).max(checked);
    Ok(Evaluated::Allowed { floor, intents: found.collect(), committed })
}

/// Checks that the requested timestamp is above the safe point. Below it the versions of an earlier
/// attempt may have been collected, so its outcome cannot be found out any more. A first attempt is
/// told to take a newer timestamp.
fn check_age(call: &Call, request: &Commit1PcRequest) -> KvResult<Option<Evaluated>> {
    if request.commit_ts > call.replica.highest_safe_point() {
        return Ok(None);
    }
    let own = request.writes.iter().map(|write| call.replica.safe_point_of_key(&write.key));
    let safe_point = own.fold(call.replica.safe_point(), Timestamp::max);
    if request.commit_ts > safe_point {
        return Ok(None);
    }
    if request.is_retry {
        return Err(KvError::Ambiguous("the first attempt is too long ago to be told".into()));
    }
    Ok(Some(Evaluated::TooOld(safe_point)))
}

/// The command: writes the versions, removes the transaction's own intents, and releases its locks.
fn plan(
    call: &Call,
    request: &Commit1PcRequest,
    ts: Timestamp,
    intents: &[(Key, Intent)],
    committed: &CommittedIntents,
) -> Plan {
    let mut plan = Plan {
        effects: Effects::with_capacity(request.writes.len()),
        max_ts: ts,
        // Whoever gets a lock at proposal looks for no intents, and takes `max_ts` for the version's.
        replaced: if intents.is_empty() { replaced(call, &request.writes) } else { Vec::new() },
        unlock: call.txn.map_or(Unlock::Nothing, Unlock::All),
        key_checks: call.replica.trace_of(&request.writes),
        ..Plan::default()
    };
    committed.replace(call, &mut plan);

    // If the version gets another timestamp, it remembers the requested one. A retry finds it by
    // that. Where this is the rule, the first version does so for all.
    let mut requested = (ts != request.commit_ts).then_some(request.commit_ts);
    let effects = &mut plan.effects;
    for write in request.writes.iter().filter(|write| write::leaves_version(write)) {
        effects.put_version(&write.key, ts, write::value(&write.op), requested);
        requested.take_if(|_| request.leader_draws.0);
    }
    lock_marks::leave(effects, &request.writes, ts);
    if let Some(receipt) = &request.receipt.0 {
        ticket::commit(&mut plan, receipt, ts);
    }

    if let Some(txn) = call.txn {
        for (key, intent) in intents {
            plan.remove_part(key, intent, txn);
        }
    }
    plan
}

/// The locked rows that are there before the commit and after it.
fn replaced(call: &Call, writes: &[Write]) -> Vec<(Key, Blob)> {
    // A change of members would refuse the command, and the next holders would fail with it.
    if writes.len() > PASSING_WRITES_MAX || call.replica.changes_members() {
        return Vec::new();
    }
    let replaced = |write: &Write| match (&write.op, write.condition.as_locked()) {
        (WriteOp::Put(value), WriteCondition::Locked { .. }) => {
            Some((write.key.clone(), value.clone()))
        }
        _ => None,
    };
    let mut rows = Vec::with_capacity(writes.len());
    rows.extend(writes.iter().filter_map(replaced));
    rows
}
