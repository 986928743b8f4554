//! Protected timestamps: a job or a replication slot keeps history from being collected, also while no node works for
//! it. Meta limits that by age and by free space.

use crate::{JobResult, rows};
use base::meta_api::{MetaRequest, MetaResponse, PROTECTED};
use base::{KvResult, Timestamp};
use txn::TxnClient;

/// Keeps what a snapshot at this timestamp and all later ones need. `owner` is the id of a row that is committed.
/// A protection never moves back.
pub async fn protect(client: &TxnClient, owner: u64, at: Timestamp) -> KvResult<()> {
    let value = Some(at.0.to_string().into_bytes().into());
    client
        .meta(MetaRequest::SetSetting { name: format!("{PROTECTED}{owner}"), value })
        .await
        .map(drop)
}

/// Ends a protection.
pub async fn release(client: &TxnClient, owner: u64) -> KvResult<()> {
    client
        .meta(MetaRequest::SetSetting { name: format!("{PROTECTED}{owner}"), value: None })
        .await
        .map(drop)
}

/// Ends those whose owner is gone: a node may die before it releases one, and a late request may set one again.
/// `others` reads the owners that are no jobs.
pub async fn release_orphans(
    client: &TxnClient,
    others: impl Future<Output = JobResult<Vec<u64>>>,
) -> JobResult<()> {
    // The rows are read afterwards, so none is missed that was made for one of these.
    let listed = client.meta(MetaRequest::GetSettings { prefix: PROTECTED.into() }).await?;
    let MetaResponse::Settings(listed) = listed else { return Ok(()) };
    if listed.is_empty() {
        return Ok(());
    }

    let mut owners = others.await?;
    owners.extend(rows::active(client).await?.iter().map(|job| job.id));
    for owner in listed.iter().filter_map(|(name, _)| name.strip_prefix(PROTECTED)?.parse().ok()) {
        if !owners.contains(&owner) {
            release(client, owner).await?;
        }
    }
    Ok(())
}
