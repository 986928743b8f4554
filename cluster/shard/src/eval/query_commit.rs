//! Looks for the version of a one-phase commit whose answer was lost. Touches its key: it waits for running writes.

use crate::call::Call;
use crate::sequencer::latches::LatchSpans;
use base::api::commit_1pc::QueryCommitRequest;
use base::{KvError, KvResult, Timestamp};
use storage::mvcc;

pub(super) async fn run(call: &Call, request: QueryCommitRequest) -> KvResult<Option<Timestamp>> {
    let QueryCommitRequest { key, commit_ts, .. } = request;
    let term = call.leading().await?;
    call.replica
        .sequencer
        .settle(LatchSpans::keys(std::slice::from_ref(&key)), Timestamp::MAX)
        .await;
    let view = call.pin(term).await?;
    view.check_keys([&key])?;

    // Garbage collection may have removed the version that would tell.
    if commit_ts <= call.replica.safe_point_of_key(&key) {
        return Err(KvError::Ambiguous("the commit is too long ago to be told".into()));
    }
    let versions = mvcc::versions(&view.snapshot, &key, commit_ts.prev())?;
    let own =
        versions.iter().find(|own| own.ts == commit_ts || own.requested_ts == Some(commit_ts));
    Ok(own.map(|version| version.ts))
}
