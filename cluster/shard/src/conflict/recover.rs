//! Decides a transaction whose coordinator has died while it committed.

use crate::conflict::dispatch::Dispatch;
use crate::conflict::unexpected;
use base::api::prewrite::Staging;
use base::api::query_intent::QueryIntentRequest;
use base::api::recover::RecoverRequest;
use base::api::{RangeOp, RangeResponse, TxnAnchor, TxnStatus};
use base::{KvResult, Timestamp};

/// Decides a STAGING transaction whose coordinator has died. It is committed if and only if every
/// intent declared in its record exists at or below the staged timestamp. The query for an intent
/// also makes sure that a missing one can never be written there later.
pub(crate) async fn recover(
    dispatch: &Dispatch,
    anchor: &TxnAnchor,
    staging: Staging,
) -> KvResult<TxnStatus> {
    let Staging { ts, keys } = staging;
    let mut sorted = keys.clone();
    sorted.sort_unstable();
    sorted.dedup();

    let txn = anchor.txn;
    let make = |keys| RangeOp::QueryIntent(QueryIntentRequest { txn, ts, keys });

    // One missing intent decides, so the search ends with it.
    let mut all_present = true;
    let count = |response| match response {
        RangeResponse::QueryIntent(answer) => {
            all_present &= answer.all_present;
            Ok(all_present)
        }
        other => Err(unexpected("query of intents", &other)),
    };

    dispatch.send_each(sorted, make, count).await?;

    let status = decide(dispatch, anchor, ts, all_present).await?;

    // Other requests then need not ask for the transaction.
    if matches!(status, TxnStatus::Committed(_) | TxnStatus::Aborted) {
        dispatch.resolve_later(txn, status, keys);
    }
    Ok(status)
}

/// Writes the decision into a record that is still STAGING at this timestamp. Returns the state afterwards.
pub(super) async fn decide(
    dispatch: &Dispatch,
    anchor: &TxnAnchor,
    staged_ts: Timestamp,
    all_present: bool,
) -> KvResult<TxnStatus> {
    let request = RecoverRequest { anchor: anchor.clone(), staged_ts, all_present };
    match dispatch.send(&anchor.anchor, RangeOp::Recover(request)).await? {
        RangeResponse::Recover(answer) => Ok(answer.status),
        other => Err(unexpected("recovery", &other)),
    }
}
