//! Checks a prewrite on one state of the data.

use super::writes_record;
use crate::call::{Call, View};
use crate::eval::committed::{CommittedIntents, replaced_intent};
use crate::eval::end_txn;
use crate::eval::key_checks::{self, is_key_check};
use crate::eval::ticket::{self, TicketCheck};
use crate::eval::write::{self, Newest};
use crate::replica::{intent_slot, record_slot};
use base::api::prewrite::PrewriteRequest;
use base::api::{TxnStatus, Write};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp};
use storage::mvcc::{self, Intent, TxnRecord};

/// The result of checking the request on one state of the data.
pub(super) enum Evaluated {
    /// Intents of other transactions block the request.
    Blocked(Vec<(Key, Intent)>),
    /// An earlier attempt has written everything, at this timestamp.
    Written(Timestamp),
    /// The intents may be written.
    Allowed(Box<Allowed>),
}

/// The details of a request whose conditions are all met.
pub(super) struct Allowed {
    /// New intents must lie above this timestamp.
    pub(super) floor: Timestamp,
    /// The highest timestamp of the transaction's STAGING record and of its intents that stay unchanged.
    pub(super) standing_ts: Timestamp,
    /// For each write: true if its intent exists already.
    pub(super) stands: Vec<bool>,
    /// For each write: the intent under its key, whoever has parts in it.
    pub(super) stored: Vec<Option<Intent>>,
    /// The intents that are left out of `stored`.
    pub(super) committed: CommittedIntents,
    /// The record, if there was one.
    pub(super) record: Option<TxnRecord>,
}

impl Allowed {
    /// True if all intents and the record exist.
    fn is_complete(&self, request: &PrewriteRequest) -> bool {
        let is_complete = self.stands.iter().all(|stands| *stands);
        let is_staged = request.staging.as_ref().is_none_or(|staging| match &self.record {
            Some(record) => matches!(record.status, TxnStatus::Staging(ts) if ts >= staging.ts),
            None => false,
        });
        is_complete && is_staged
    }
}

/// Checks the request on one state of the data. The caller holds the latches.
pub(super) fn evaluate(call: &Call, view: &View, request: &PrewriteRequest) -> KvResult<Evaluated> {
    let writes = &request.writes;
    view.check_keys(writes.iter().map(|write| &write.key))?;

    // Only the range of the anchor has the record.
    let record = match writes_record(request) {
        true => mvcc::record(&view.snapshot, &request.anchor)?,
        false => None,
    };

    // First the state of the transaction: it may have ended while this request was on its way.
    if let Some(ts) = committed(call, request, record.as_ref())? {
        return Ok(Evaluated::Written(ts));
    }
    if let Some(ts) = replaced_intent(call, view, request.anchor.txn, writes)? {
        return Ok(Evaluated::Written(ts.max(request.ts)));
    }

    let needs_claim = match ticket::check(call, view, request.receipt.0.as_ref())? {
        TicketCheck::Blocked(claim) => return Ok(Evaluated::Blocked(claim)),
        checked => checked == TicketCheck::Unused,
    };

    let mut stored = write::intents(view, writes)?;
    let committed = CommittedIntents::take(call, writes, &mut stored, true);
    let mut newest = write::newest(call, view, writes, request.ts)?;
    committed.overlay(&mut newest);
    let foreign = write::foreign(call, view, writes, &stored, &newest)?;
    if !foreign.is_empty() {
        return Ok(Evaluated::Blocked(foreign));
    }

    let mut intents = write::own(request.anchor.txn, &stored);
    for (write, own) in writes.iter().zip(&mut intents) {
        if own.is_none() && is_key_check(write) {
            *own = key_checks::own(call, &view.snapshot, &write.key, request.anchor.txn)?;
        }
    }

    let is_bare = intents.iter().all(Option::is_none);
    if is_bare && write::version_of(view, writes, &newest, request.ts)?.is_some() {
        // The intents of an earlier attempt were committed and resolved already.
        return Ok(Evaluated::Written(request.ts));
    }

    // Then the conditions. A key with an intent of this transaction is protected by the intent, so
    // its lock is not needed any more.
    let bare = writes.iter().zip(&intents).filter(|(_, intent)| intent.is_none());
    write::check_locks(call, bare.map(|(write, _)| write))?;

    for (write, newest) in writes.iter().zip(&newest) {
        write::check(call, write, newest.as_ref())?;
    }

    let mut allowed = allow(call, request, stored, committed, &intents, &newest, record);

    // If an earlier attempt has written all intents and the record, there is nothing left to do.
    if allowed.is_complete(request) && !needs_claim {
        return Ok(Evaluated::Written(request.ts.max(allowed.standing_ts)));
    }

    allowed.floor = allowed.floor.max(key_checks::floor(view, writes, &newest, request.ts)?);
    Ok(Evaluated::Allowed(Box::new(allowed)))
}

/// Looks whether the transaction has ended while this request was on its way. Returns its timestamp
/// if it is committed.
fn committed(
    call: &Call,
    request: &PrewriteRequest,
    record: Option<&TxnRecord>,
) -> KvResult<Option<Timestamp>> {
    let txn = request.anchor.txn;
    if writes_record(request) {
        end_txn::check_not_forgotten(call, txn, request.begun, record)?;
    }

    match record.map(|record| record.status) {
        Some(TxnStatus::Aborted) => return Err(KvError::TxnAborted { txn }),
        // Another request has counted the intents of an earlier attempt and committed the
        // transaction.
        Some(TxnStatus::Committed(ts)) => return Ok(Some(ts)),
        Some(TxnStatus::Pending | TxnStatus::Staging(_)) => {}
        None if call.replica.finished.contains(txn) => return Err(KvError::TxnAborted { txn }),
        None => {}
    }
    Ok(None)
}

/// Calculates the lowest timestamp for new intents, and finds the intents that exist already.
fn allow(
    call: &Call,
    request: &PrewriteRequest,
    stored: Vec<Option<Intent>>,
    committed: CommittedIntents,
    intents: &[Option<Intent>],
    newest: &[Option<Newest>],
    record: Option<TxnRecord>,
) -> Allowed {
    let writes = &request.writes;
    let same = |(write, intent): (&Write, &Option<Intent>)| {
        intent.as_ref().is_some_and(|intent| intent.op == write.op || is_key_check(write))
    };

    let stands: Vec<bool> = writes.iter().zip(intents).map(same).collect();
    let standing = intents.iter().zip(&stands).filter(|(_, stands)| **stands);
    let standing_ts = standing.filter_map(|(intent, _)| Some(intent.as_ref()?.ts)).max();
    let floor = floor(call, request, newest, &stands, record.as_ref()).max(committed.floor());

    // The range of a ticket may have no intent that would show how far an earlier copy has moved the record.
    let staged_ts = match record.as_ref().map(|record| record.status) {
        Some(TxnStatus::Staging(ts)) if !Bug::MovedRecordForgotten.is_planted() => Some(ts),
        _ => None,
    };
    Allowed {
        floor,
        standing_ts: standing_ts.max(staged_ts).unwrap_or_default(),
        stands,
        stored,
        committed,
        record,
    }
}

/// The timestamp above which the missing intents must lie.
fn floor(
    call: &Call,
    request: &PrewriteRequest,
    newest: &[Option<Newest>],
    stands: &[bool],
    record: Option<&TxnRecord>,
) -> Timestamp {
    // Versions at or below the safe point may have been collected. A very late copy of this request
    // would find the key empty, as if it had never been written.
    let written = request.writes.iter().zip(newest).zip(stands);
    let written = written.filter(|((write, _), stands)| !**stands && write::leaves_version(write));
    let newest = written.clone().filter_map(|((_, newest), _)| Some(newest.as_ref()?.ts)).max();
    let keys = written.map(|((write, _), _)| &write.key);
    let mut floor = call.replica.highest_safe_point().max(newest.unwrap_or_default());
    floor = floor.max(call.replica.sequencer.floor_below(request.ts, keys, call.txn));
    call.replica.adapt_closing(request.ts);

    // Recovery may have found an intent missing, and aborted the transaction.
    if stands.contains(&false) && !Bug::LateCheckIntent.is_planted() {
        let slot = intent_slot(request.anchor.txn);
        floor = floor.max(call.replica.sequencer.floor_below(request.ts, [&slot], None));
    }

    // Readers may have passed the transaction's intents, because it was made to commit above them.
    let is_staging = matches!(record, Some(r) if matches!(r.status, TxnStatus::Staging(_)));
    if request.staging.is_some() && !is_staging {
        floor = floor.max(call.replica.sequencer.floor([&record_slot(&request.anchor)], None));
    }
    floor
}
