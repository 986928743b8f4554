//! Makes a cluster a standby, and promotes it.

use super::promotion::{Mark, Promoted, Promotion};
use super::{Progress, Source, not_ready};
use crate::restore::commit_and_publish;
use crate::{Archive, Layer, RESTORE, STANDBY, Stores, prepared, public_url};
use base::Timestamp;
use base::layout::FIRST_USER_OID;
use base::meta_api::{IdKind, MetaRequest};
use base::zoo::Bug;
use catalog::record::get_field;
use catalog::standby::{MARKER, marker};
use catalog::wire::Wire;
use catalog::{Catalog, CatalogChanges, OID_BLOCK, store};
use jobs::{Job, JobError, JobResult, JobState, Order, rows};
use std::sync::Arc;
use std::time::Duration;
use txn::{Txn, TxnClient};
use types::{SqlError, sqlstate};

/// Pause between two looks at a standby that catches up.
const POLL: Duration = Duration::from_millis(100);

/// Where a standby stands.
pub struct Status {
    pub job: Job,
    /// The primary's timestamp that it shows; zero during the first load.
    pub position: Timestamp,
}

fn no_standby() -> JobError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, "recovery is not in progress")
        .with_hint("Recovery control functions can only be executed during recovery.")
        .into()
}

/// Fails unless the cluster is a standby.
pub async fn status(client: &TxnClient) -> JobResult<Status> {
    find(client).await?.ok_or_else(no_standby)
}

/// True for the job of a standby that has not been promoted.
pub fn is_following(job: &Job) -> bool {
    job.kind == STANDBY
        && matches!(job.state, JobState::Running | JobState::Paused)
        && job.checkpoint().is_ok_and(|progress: Progress| !progress.is_promoted)
}

async fn find(client: &TxnClient) -> JobResult<Option<Status>> {
    let Some(job) = rows::active(client).await?.into_iter().find(|job| job.kind == STANDBY) else {
        return Ok(None);
    };
    let Progress { position, is_promoted, .. } = job.checkpoint()?;
    Ok((!is_promoted).then_some(Status { job, position }))
}

/// Makes a new cluster a standby, or gives a standby another URL for its primary's backup. Returns the job.
pub async fn follow(catalog: &Arc<Catalog>, archive: &Archive, url: &str) -> JobResult<u64> {
    let client = catalog.client();
    newest_full(archive).await?;
    let (location, cluster) = (archive.location(url), archive.source().await?);
    let argument = Source { location, cluster, ..Source::default() }.to_bytes();
    let description = public_url(url).to_owned();

    let mut txn = rows::begin(client);
    rows::take_turn(&mut txn).await?;
    if let Some(Status { job, .. }) = find(client).await? {
        get_field::<Source>(&job.argument)?.check(archive).await?;
        let redirect = |job: &mut Job| {
            let mut progress: Progress = job.checkpoint()?;
            progress.is_loading &= job.argument == argument;
            (job.argument, job.description, job.checkpoint) =
                (argument, description, progress.to_bytes());
            Ok(())
        };
        jobs::give(client, &mut txn, job.id, Order::Resume, redirect).await?;
        txn.commit().await?;
        return Ok(job.id);
    }

    check_unused(catalog).await?;
    let mut changes = CatalogChanges::default();
    store::create(&mut txn, &mut changes, marker(1)).await?;
    let job = Job { kind: STANDBY.to_owned(), description, argument, ..Job::default() };
    let id = jobs::create(client, &mut txn, job).await?;
    commit_and_publish(catalog, txn, changes).await.map(|()| id)
}

pub(super) async fn newest_full(archive: &Archive) -> JobResult<Layer> {
    let full = archive.layers().await?.into_iter().rfind(Layer::is_full);
    full.ok_or_else(|| not_ready("no backup was finished at this destination"))
}

/// A standby keeps the primary's OIDs, so none may have had a meaning here. Sessions take them in blocks, and this look takes one.
pub(super) async fn check_unused(catalog: &Catalog) -> JobResult<()> {
    let client = catalog.client();
    let has_objects = catalog.current().objects().any(|object| object.oid() >= FIRST_USER_OID);
    let has_loaded = |job: &Job| job.kind == RESTORE || job.kind == STANDBY && job.as_of > 0;
    if has_objects
        || rows::all(client).await?.iter().any(has_loaded)
        || client.next_ids(IdKind::Oid, 1).await? >= u64::from(FIRST_USER_OID) + OID_BLOCK
    {
        return Err(not_ready(
            "only a new cluster can become a standby: start its nodes on empty directories, and create nothing",
        ));
    }
    Ok(())
}

/// Waits until the standby has all that its place holds now, and the moment `time`. Fails if the place does.
pub async fn catch_up(client: &TxnClient, stores: &dyn Stores, time: u64) -> JobResult<()> {
    let Status { job, .. } = status(client).await?;
    let source: Source = get_field(&job.argument)?;
    let archive = Archive::at(stores, &source.location).await?;
    source.check(&archive).await?;
    let end = archive.layers_to_end().await?.last().map_or(Timestamp::ZERO, |last| last.upto);

    // An error counts only if a later run has met it: the place may just have been repaired.
    let mut epochs = vec![job.epoch];
    loop {
        let Status { job, position } = status(client).await?;
        if position >= end && job.as_of >= time {
            return Ok(());
        }
        if job.state == JobState::Paused {
            return Err(not_ready(format!("the standby's job {} is paused", job.id)));
        }

        epochs.push(job.epoch);
        epochs.dedup();
        if epochs.len() > 2 && job.failure().code() == sqlstate::CONNECTION_FAILURE {
            return Err(not_ready(job.failure().to_string()));
        }
        client.clock().sleep(POLL).await;
    }
}

/// How a standby is promoted.
#[derive(Clone, Copy, Default)]
pub struct PromoteOptions {
    /// The old primary is not told to turn read-only, and so keeps its prepared transactions.
    pub is_trial: bool,
    /// Otherwise a prepared transaction of the primary makes the promotion fail.
    pub rolls_back_prepared: bool,
}

/// Lets the cluster take writes.
pub async fn promote(
    catalog: &Arc<Catalog>,
    PromoteOptions { is_trial, rolls_back_prepared }: PromoteOptions,
) -> JobResult<Promoted> {
    let client = catalog.client();
    let Status { job: Job { id, .. }, position } = status(client).await?;

    // A long skip would expire the transaction, in which only that of a last step is left.
    skip_oracle(client, position).await?;

    // The new epoch keeps a step under way from committing.
    let (mut txn, mut promotion, mut highest) = (rows::begin(client), Promotion::default(), 0);
    let end_replay = |job: &mut Job| {
        let progress: Progress = job.checkpoint()?;
        if progress.is_promoted {
            return Err(no_standby());
        }
        if progress.position == Timestamp::ZERO {
            return Err(not_ready("the standby has not finished its first load"));
        }

        (promotion.source, highest) = (get_field(&job.argument)?, progress.highest);
        promotion.mark = Mark {
            cluster: promotion.source.cluster.clone(),
            position: progress.position,
            time: job.as_of,
            promoted: client.clock().wall_micros(),
            ..Mark::default()
        };
        job.description += ", promoted";
        job.checkpoint = Progress { is_promoted: true, ..progress }.to_bytes();
        Ok(())
    };
    jobs::give(client, &mut txn, id, Order::Resume, end_replay).await?;

    // No step can change the list any more.
    let rolled_back = prepared::remove_all(&mut txn).await?;
    if !rolled_back.is_empty() && !is_trial && !rolls_back_prepared {
        txn.rollback().await;
        return Err(prepared::refusal(&rolled_back).into());
    }

    let mut job = None;
    if !is_trial {
        job = Some(jobs::create(client, &mut txn, promotion.job()).await?);
    }

    skip_oracle(client, promotion.mark.position).await?;
    let next = client.next_ids(IdKind::Oid, 1).await?;
    client.next_ids(IdKind::Oid, u64::from(highest).saturating_sub(next)).await?;
    let mut changes = remove_marker(&mut txn).await?;
    super::settings::adopt(catalog, &mut txn, &mut changes).await?;
    commit_and_publish(catalog, txn, changes).await?;
    let as_of = crate::shown(promotion.mark.time);
    tracing::info!(target: "audit", as_of, is_trial, "the standby was promoted");
    for identifier in &rolled_back {
        tracing::warn!(target: "audit", identifier, "the promotion has rolled back a prepared transaction");
    }
    Ok(Promoted { promotion, job, rolled_back })
}

/// Users keep transaction ids and LSNs. The counter of those is not the primary's, and after an outage the oracle is behind.
async fn skip_oracle(client: &TxnClient, past: Timestamp) -> JobResult<()> {
    if !Bug::PromotionKeepsOracle.is_planted() {
        client.meta(MetaRequest::SkipOracle { past }).await?;
    }
    Ok(())
}

pub(super) async fn remove_marker(txn: &mut Txn) -> JobResult<CatalogChanges> {
    let mut changes = CatalogChanges::default();
    if let Some(marker) = store::lock(txn, MARKER).await? {
        store::remove(txn, &mut changes, &marker);
    }
    Ok(changes)
}
