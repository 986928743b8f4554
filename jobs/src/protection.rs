//! Protected timestamps: a job or a replication slot keeps history from being collected, also while no node works for
//! it. Meta limits that by age and by free space.

use crate::{JobResult, rows};
use base::meta_api::{MetaRequest, MetaResponse, PROTECTED, PROTECTED_IN};
use base::{KvResult, Timestamp, Version};
use txn::TxnClient;

/// Keeps what a snapshot at this timestamp and all later ones need. `owner` is the id of a row that is committed.
/// A protection never moves back.
pub async fn protect(client: &TxnClient, owner: u64, at: Timestamp) -> KvResult<()> {
    set(client, format!("{PROTECTED}{owner}"), Some(at.0)).await
}

/// Lets the owner's protection hold back only one database. It is then judged by the safe point of that database, so this has to
/// come first if the others may have passed its timestamp.
pub async fn confine(client: &TxnClient, owner: u64, database: u32) -> KvResult<()> {
    if client.active_version() < Version::DATABASE_SAFE_POINTS {
        return Ok(());
    }
    set(client, format!("{PROTECTED_IN}{owner}"), Some(database.into())).await
}

/// Ends a protection.
pub async fn release(client: &TxnClient, owner: u64) -> KvResult<()> {
    set(client, format!("{PROTECTED}{owner}"), None).await
}

async fn set(client: &TxnClient, name: String, number: Option<u64>) -> KvResult<()> {
    let value = number.map(|number| number.to_string().into_bytes().into());
    client.meta(MetaRequest::SetSetting { name, value }).await.map(drop)
}

/// Confines the protections of an earlier release's slots, and ends those whose owner is gone: a node may die before it
/// releases one, and a late request may set one again. `slots` reads the ids and databases of all slots.
pub async fn tidy(
    client: &TxnClient,
    slots: impl Future<Output = JobResult<Vec<(u64, u32)>>>,
) -> JobResult<()> {
    // The rows are read afterwards, so none is missed that was made for one of these.
    let prefix = PROTECTED.trim_end_matches('.').into();
    let listed = client.meta(MetaRequest::GetSettings { prefix }).await?;
    let MetaResponse::Settings(listed) = listed else { return Ok(()) };
    if listed.is_empty() {
        return Ok(());
    }

    let slots = slots.await?;
    let mut owners: Vec<u64> = slots.iter().map(|(id, _)| *id).collect();
    owners.extend(rows::active(client).await?.iter().map(|job| job.id));
    for (name, _) in &listed {
        let owner = name.strip_prefix(PROTECTED).or_else(|| name.strip_prefix(PROTECTED_IN));
        if owner.and_then(|own| own.parse().ok()).is_some_and(|own| !owners.contains(&own)) {
            set(client, name.clone(), None).await?;
        }
    }

    for (id, database) in slots {
        let name = format!("{PROTECTED_IN}{id}");
        if listed.iter().all(|(own, _)| *own != name) {
            confine(client, id, database).await?;
        }
    }
    Ok(())
}
