//! Recovery: decides a STAGING transaction whose coordinator has died. Touches the key that
//! represents the record.

use crate::call::Call;
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::replica::record_slot;
use crate::sequencer::latches::LatchSpans;
use base::api::TxnStatus;
use base::api::recover::{RecoverRequest, RecoverResponse};
use base::zoo::Bug;
use base::{KvResult, Timestamp};
use storage::mvcc::{self, TxnRecord};

pub(super) async fn run(call: &Call, request: RecoverRequest) -> KvResult<RecoverResponse> {
    let slot = [record_slot(&request.anchor)];
    let term = call.leading().await?;
    let latch = call.replica.sequencer.write(LatchSpans::keys(&slot), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    view.check_keys([&request.anchor.anchor])?;

    // The record was removed: another request has decided the transaction and resolved its intents.
    // The asking request reads again.
    let Some(known) = mvcc::record(&view.snapshot, &request.anchor)? else {
        return Ok(RecoverResponse { status: TxnStatus::Pending });
    };

    // The coordinator or another request was faster.
    if known.status != TxnStatus::Staging(request.staged_ts) {
        return Ok(RecoverResponse { status: known.status });
    }

    let status = match request.all_present {
        _ if Bug::RecoveryAlwaysAborts.is_planted() => TxnStatus::Aborted,
        _ if Bug::RecoveryAlwaysCommits.is_planted() => TxnStatus::Committed(request.staged_ts),
        true => TxnStatus::Committed(request.staged_ts),
        false => TxnStatus::Aborted,
    };

    let mut effects = Effects::default();
    effects.put_record(&request.anchor, &TxnRecord { status, ..known });
    replicate(&call.replica, &view, latch, Plan { effects, ..Plan::default() }).await?;
    Ok(RecoverResponse { status })
}
