//! Checks that every key carries an intent of the transaction, or a version that came from it.
//! Touches the keys, as a read at the staged timestamp. So if an intent is missing, it can never be
//! written at that timestamp later.

use crate::call::Call;
use crate::replica::intent_slot;
use crate::sequencer::latches::LatchSpans;
use base::api::query_intent::{QueryIntentRequest, QueryIntentResponse};
use base::zoo::Bug;
use base::{Key, KvResult};
use storage::{Snapshot, mvcc};

pub(super) async fn run(call: &Call, request: QueryIntentRequest) -> KvResult<QueryIntentResponse> {
    let term = call.leading().await?;

    // From now on, a missing intent cannot be written at or below this timestamp. A prewrite that has
    // not seen the slot holds its latches already, and the read waits for it.
    let slot = [intent_slot(request.txn)];
    call.replica.sequencer.record(&slot, request.ts);
    call.replica.sequencer.settle(LatchSpans::keys(&slot), request.ts).await;
    call.replica.sequencer.read(LatchSpans::keys(&request.keys), request.ts, None).await;
    let view = call.pin(term).await?;
    view.check_keys(&request.keys)?;

    for key in &request.keys {
        if !is_present(&view.snapshot, key, &request)? {
            return Ok(QueryIntentResponse { all_present: false });
        }
    }
    Ok(QueryIntentResponse { all_present: true })
}

/// True if the transaction has written this key at or below the timestamp.
fn is_present(snapshot: &Snapshot, key: &Key, request: &QueryIntentRequest) -> KvResult<bool> {
    if let Some(intent) = mvcc::intent(snapshot, key)?
        && let Some(part) = intent.part_of(request.txn)
        && part.ts <= request.ts
    {
        return Ok(true);
    }

    // That of a foreign key check, or what a later writer has left of the intent.
    if let Some(check) = mvcc::check_intent(snapshot, key, request.txn)? {
        return Ok(check.ts <= request.ts && !Bug::RecoveryMissesChecks.is_planted());
    }

    // Timestamps are unique: a version there can only be this transaction's.
    Ok(mvcc::get(snapshot, key, request.ts)?.is_some_and(|version| version.ts == request.ts))
}
