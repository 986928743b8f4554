//! The end of a transaction: writes or removes its record. Touches the key that represents the
//! record. For a commit it also touches the written keys in the record's range, because their
//! intents are resolved by the same command.
//!
//! A commit after a STAGING record needs no look at the timestamp cache: since that record was
//! written, no reader was allowed to pass the transaction's intents. A commit without STAGING must
//! lie above all readers that were allowed to pass. If it does not, the answer is `Pending`,
//! nothing is written, and the coordinator may try a higher timestamp, or leave it to the leader.

use super::key_checks::latch_to_resolve;
use super::resolve;
use super::write::{self, TimestampChoice};
use crate::call::{Call, View};
use crate::command::proposal::{Plan, Unlock, replicate};
use crate::replica::record_slot;
use base::api::TxnStatus;
use base::api::end_txn::{EndTxnAction, EndTxnRequest, EndTxnResponse};
use base::codec::{Blob, Since};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Span, Timestamp, TxnId};
use storage::mvcc::{self, TxnRecord};

/// Most intents that are resolved together with the decision. Cleanup resolves the rest.
pub(super) const RESOLVED_MAX: usize = 256;

pub(super) async fn run(call: &Call, mut request: EndTxnRequest) -> KvResult<EndTxnResponse> {
    // It counts from now on, also if the record has to wait.
    if let EndTxnAction::Heartbeat { now } | EndTxnAction::Reserve { now, .. } = &request.action {
        call.replica.heartbeats.insert(request.anchor.txn, *now);
    }
    if let EndTxnAction::Reserve { now, .. } = &request.action {
        call.replica.reservations.insert(request.anchor.txn, *now);
    }

    let beside = keys_beside(call, &request)?;
    let record = [record_slot(&request.anchor)];
    let term = call.leading().await?;
    let (latch, view) =
        latch_to_resolve(call, term, &[(request.anchor.txn, &beside[..])], &record).await?;

    // Under the latch no reader can pass.
    let movable = match &mut request.action {
        EndTxnAction::CommitBy { ts, deadline, .. } => Some((ts, *deadline)),
        EndTxnAction::EndPrepared { commit: Some(ts), .. } => Some((ts, Timestamp::MAX)),
        _ => None,
    };
    if let Some((ts, deadline)) = movable {
        let floor = call.replica.sequencer.floor([&record_slot(&request.anchor)], None);
        if let TimestampChoice::Take(drawn) =
            write::choose(call, *ts, floor, false, deadline).await?
        {
            *ts = drawn;
        }
    }
    view.check_keys([&request.anchor.anchor])?;

    let mut plan = Plan::default();
    let (status, resolved) = add(call, &view, &mut plan, &request, &beside)?;
    if plan.effects.len() > 0 {
        if resolved > 0 {
            plan.unlock = Unlock::Keys(vec![(request.anchor.txn, beside[..resolved].to_vec())]);
        }
        replicate(&call.replica, &view, latch, plan).await?;
    }
    Ok(EndTxnResponse { status })
}

/// Adds the change of the record to a command. Returns the status afterwards, and under how many of the keys
/// `beside` the command resolves the intents.
pub(super) fn add(
    call: &Call,
    view: &View,
    plan: &mut Plan,
    request: &EndTxnRequest,
    beside: &[Key],
) -> KvResult<(TxnStatus, usize)> {
    let status = match decide(call, view, request, &record_slot(&request.anchor))? {
        Step::Stay(status) => status,
        Step::Write(record) => {
            plan.effects.put_record(&request.anchor, &record);
            record.status
        }
        Step::Remove(status) => {
            plan.effects.remove_record(&request.anchor);
            if matches!(status, TxnStatus::Committed(_)) {
                super::ticket::confirm_claim(view, plan, &request.anchor)?;
            }
            status
        }
    };

    // The transaction is committed: resolve its intents in this range with the same command.
    if matches!(status, TxnStatus::Committed(_)) && !beside.is_empty() {
        return Ok((status, resolve::add(call, view, plan, request.anchor.txn, status, beside)?));
    }
    Ok((status, 0))
}

/// Decides the change of the record.
fn decide(call: &Call, view: &View, request: &EndTxnRequest, slot: &Key) -> KvResult<Step> {
    // Without a record, the transaction may have ended and been cleaned up: then no new record may
    // appear.
    let known = mvcc::record(&view.snapshot, &request.anchor)?;
    if request.action != EndTxnAction::Forget {
        check_not_forgotten(call, request.anchor.txn, request.begun, known.as_ref())?;
    }

    let forgotten = KvError::TxnForgotten { txn: request.anchor.txn };
    Ok(match &request.action {
        EndTxnAction::Heartbeat { now } | EndTxnAction::Reserve { now, .. } => {
            heartbeat(known, *now)
        }
        EndTxnAction::Commit { ts, keys, spans }
        | EndTxnAction::CommitBy { ts, keys, spans, .. } => {
            commit(call, slot, known, *ts, keys).with_spans(spans)
        }
        // Only `EndPrepared` ends a prepared transaction.
        EndTxnAction::Abort if known.as_ref().is_some_and(is_prepared) => {
            Step::Stay(TxnStatus::Pending)
        }
        EndTxnAction::Abort => abort(call, request, known),
        EndTxnAction::Prepare { spans, entry, .. } => {
            prepare(request, known.ok_or(forgotten)?, &entry.0).with_spans(spans)
        }
        EndTxnAction::EndPrepared { commit, .. } => {
            let known = known.filter(|known| !is_bare(known)).ok_or(forgotten)?;
            end_prepared(call, slot, known, *commit)
        }
        EndTxnAction::Forget => forget(call, request, known),
    })
}

/// Refuses to create a record for a transaction whose record may have been removed. Such a
/// transaction has ended and its intents are resolved. With a new record an aborted transaction
/// could still be committed, without any of its writes.
pub(super) fn check_not_forgotten(
    call: &Call,
    txn: TxnId,
    begun: Timestamp,
    known: Option<&TxnRecord>,
) -> KvResult<()> {
    let may_be_forgotten =
        || begun < call.replica.safe_point() || call.replica.finished.contains(txn);
    if known.is_none_or(is_bare) && may_be_forgotten() {
        return Err(KvError::TxnForgotten { txn });
    }
    Ok(())
}

/// A push that meets the intent of a late prewrite writes such a record, also for a transaction that
/// was committed and forgotten.
fn is_bare(record: &TxnRecord) -> bool {
    record.status == TxnStatus::Aborted && record.keys.is_empty()
}

/// The written keys in the record's own range. Their intents are resolved by the command that
/// commits, which saves another command.
pub(super) fn keys_beside(call: &Call, request: &EndTxnRequest) -> KvResult<Vec<Key>> {
    let EndTxnAction::Commit { keys, .. } = &request.action else { return Ok(Vec::new()) };
    let descriptor = call.descriptor()?;

    let mut beside: Vec<Key> =
        keys.iter().filter(|key| descriptor.contains(key)).take(RESOLVED_MAX).cloned().collect();

    // A key that is named twice must not be resolved twice by one command.
    beside.sort_unstable();
    beside.dedup();
    Ok(beside)
}

/// The change of the record.
enum Step {
    /// No change. The record has this status.
    Stay(TxnStatus),
    /// Write this record.
    Write(TxnRecord),
    /// Remove the record, which had this status.
    Remove(TxnStatus),
}

impl Step {
    fn with_spans(self, spans: &[Span]) -> Step {
        match self {
            Step::Write(record) => Step::Write(TxnRecord { spans: spans.to_vec(), ..record }),
            other => other,
        }
    }
}

/// Creates a record that no reader has restricted.
pub(super) fn record(status: TxnStatus, heartbeat: Timestamp, keys: Vec<Key>) -> TxnRecord {
    TxnRecord {
        status,
        heartbeat,
        min_commit_ts: Timestamp::ZERO,
        keys,
        entry: Since::default(),
        spans: Vec::new(),
    }
}

/// Records a heartbeat of the coordinator.
fn heartbeat(known: Option<TxnRecord>, now: Timestamp) -> Step {
    match known {
        Some(known) => match known.status {
            // A late heartbeat must not make the transaction look older than it is.
            TxnStatus::Pending | TxnStatus::Staging(_) if known.heartbeat < now => {
                Step::Write(TxnRecord { heartbeat: now, ..known })
            }
            status => Step::Stay(status),
        },
        None => Step::Write(record(TxnStatus::Pending, now, Vec::new())),
    }
}

/// Commits the transaction, unless it has ended or a reader was allowed to pass the timestamp.
fn commit(call: &Call, slot: &Key, known: Option<TxnRecord>, ts: Timestamp, keys: &[Key]) -> Step {
    let status = known.as_ref().map_or(TxnStatus::Pending, |record| record.status);
    match status {
        TxnStatus::Committed(_) | TxnStatus::Aborted => return Step::Stay(status),
        // Readers were allowed to pass the intents up to there, so the commit must lie above.
        TxnStatus::Pending if ts <= call.replica.sequencer.floor([slot], None) => {
            return Step::Stay(TxnStatus::Pending);
        }
        TxnStatus::Pending | TxnStatus::Staging(_) => {}
    }

    let keys = match known {
        // The STAGING record has named the keys already.
        Some(known) if keys.is_empty() => known.keys,
        _ => keys.to_vec(),
    };
    Step::Write(record(TxnStatus::Committed(ts), ts, keys))
}

/// Aborts the transaction, unless it has ended.
fn abort(call: &Call, request: &EndTxnRequest, known: Option<TxnRecord>) -> Step {
    match known {
        Some(known) => match known.status {
            TxnStatus::Committed(_) | TxnStatus::Aborted => Step::Stay(known.status),
            TxnStatus::Pending | TxnStatus::Staging(_) => {
                Step::Write(TxnRecord { status: TxnStatus::Aborted, ..known })
            }
        },
        // Write a record even if there is none: a prewrite that arrives later must find it. Garbage
        // collection removes it when the safe point has passed the transaction's first intents.
        None => {
            let last_sign = call.replica.seen().max(request.begun);
            Step::Write(record(TxnStatus::Aborted, last_sign, Vec::new()))
        }
    }
}

/// A prepared transaction has a heartbeat that never grows old, so no push and no collection takes it for dead.
pub(super) fn is_prepared(record: &TxnRecord) -> bool {
    record.status == TxnStatus::Pending && record.heartbeat == Timestamp::MAX
}

/// Prepares the transaction, unless it has ended.
fn prepare(request: &EndTxnRequest, known: TxnRecord, entry: &Blob) -> Step {
    if known.status != TxnStatus::Pending {
        return Step::Stay(known.status);
    }
    let keys = vec![request.anchor.anchor.clone()];
    let heartbeat =
        if Bug::PreparedExpires.is_planted() { known.heartbeat } else { Timestamp::MAX };
    Step::Write(TxnRecord {
        entry: Since(entry.clone()),
        ..record(TxnStatus::Pending, heartbeat, keys)
    })
}

/// Commits a prepared transaction at a timestamp, or aborts it.
fn end_prepared(call: &Call, slot: &Key, known: TxnRecord, ts: Option<Timestamp>) -> Step {
    match ts {
        _ if known.status != TxnStatus::Pending => Step::Stay(known.status),
        // Only `prepare` gives a pending record a key.
        Some(_) if known.keys.is_empty() => Step::Stay(known.status),
        Some(ts) => {
            let spans = known.spans.clone();
            commit(call, slot, Some(known), ts, &[]).with_spans(&spans)
        }
        None => {
            let heartbeat = call.replica.seen();
            Step::Write(TxnRecord { status: TxnStatus::Aborted, heartbeat, ..known })
        }
    }
}

/// Removes the record of a transaction that has ended. Its intents are resolved.
fn forget(call: &Call, request: &EndTxnRequest, known: Option<TxnRecord>) -> Step {
    let status = known.map_or(TxnStatus::Aborted, |record| record.status);
    match status {
        TxnStatus::Pending | TxnStatus::Staging(_) => Step::Stay(status),
        TxnStatus::Committed(_) | TxnStatus::Aborted => {
            // Late copies of requests must not create the record again.
            call.replica.finished.insert(request.anchor.txn);
            Step::Remove(status)
        }
    }
}
