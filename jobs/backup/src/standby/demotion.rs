//! A primary that finds the mark of a promotion in one of its places turns read-only (`docs/design/jobs.md#demotion`).
//!
//! **The marker and the job of a demotion come and go in one commit.** The job keeps the history since the moment of the
//! promotion. To cancel it makes the cluster a primary again.

use super::promotion::Mark;
use super::{control, retried};
use crate::place::location_of;
use crate::restore::commit_and_publish;
use crate::{Archive, DEMOTION, Env, Location, RESTORE, Stores, public_url, shown};
use base::timeout;
use catalog::record::get_field;
use catalog::standby::{MARKER, demotion_marker};
use catalog::wire::Wire;
use catalog::{Catalog, CatalogChanges, store};
use futures::future::{Either, join_all, select};
use jobs::protection::protect;
use jobs::rows::{self, Note};
use jobs::{Claim, Job, JobResult};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// Time between two looks for a mark.
const POLL: Duration = Duration::from_secs(3);

/// How long a node that starts waits for its places, and then for the demotion.
const LOOK_MAX: Duration = Duration::from_secs(5);
const DEMOTE_MAX: Duration = Duration::from_secs(15);

/// Looks into all places of active jobs, so that a primary that returns takes no write and starts no scheduled work.
/// A place that does not answer holds up the start for seconds only.
pub async fn look_for_promotion(catalog: &Arc<Catalog>, stores: &dyn Stores) {
    let client = catalog.client();
    if catalog.is_standby() {
        return;
    }

    let clock = &**client.clock();
    let active = timeout(clock, LOOK_MAX, rows::active(client)).await;
    let mut active = active.and_then(Result::ok).unwrap_or_default();
    active.retain(|job| job.kind != RESTORE);

    let look = |location: Location| async move {
        if let Some(Ok(Some(mark))) = timeout(clock, LOOK_MAX, own_mark(stores, &location)).await {
            // After a failure the jobs of that place try again.
            timeout(clock, DEMOTE_MAX, demote(catalog, &location, &mark)).await;
        }
    };
    join_all(active.iter().filter_map(location_of).map(look)).await;
}

/// Runs a job that writes to a place, and looks for a mark there before and meanwhile.
pub(crate) async fn watching(
    env: &Env,
    job: &Job,
    work: impl Future<Output = JobResult<()>>,
) -> JobResult<()> {
    let Some(location) = location_of(job) else { return work.await };
    let look = || async {
        if !env.catalog.is_standby()
            && let Some(mark) = own_mark(&*env.stores, &location).await?
        {
            demote(&env.catalog, &location, &mark).await?;
        }
        JobResult::Ok(())
    };

    // The job goes on without, and has its own errors if the place fails.
    let _ = look().await;
    let watch = async {
        let mut is_failing = false;
        loop {
            env.catalog.client().clock().sleep(POLL).await;
            let outcome = look().await;
            if !is_failing && let Err(error) = &outcome {
                tracing::warn!(job = job.id, %error, "a primary cannot follow the promotion of a standby");
            }
            is_failing = outcome.is_err();
        }
    };
    let (Either::Left((outcome, _)) | Either::Right((outcome, _))) =
        select(pin!(work), pin!(watch)).await;
    outcome
}

async fn own_mark(stores: &dyn Stores, location: &Location) -> JobResult<Option<Mark>> {
    let mark = Archive::unchecked(stores, location)?.mark().await?;
    Ok(mark.filter(|mark| mark.cluster[..] == stores.cluster().0.to_be_bytes()))
}

async fn demote(catalog: &Arc<Catalog>, location: &Location, mark: &Mark) -> JobResult<()> {
    let client = catalog.client();
    let is_dismissed = || async {
        let note = rows::read_note::<Mark>(client, Note::Dismissed(mark.promoted)).await?;
        JobResult::Ok(note.is_some())
    };
    if is_dismissed().await? {
        return Ok(());
    }

    // Whoever dismisses a mark holds this lock.
    let (mut txn, mut changes) = (rows::begin(client), CatalogChanges::default());
    if store::lock(&mut txn, MARKER).await?.is_some() || is_dismissed().await? {
        return Ok(());
    }
    rows::take_turn(&mut txn).await?;
    store::create(&mut txn, &mut changes, demotion_marker()).await?;

    let (place, kind) = (public_url(&location.url), DEMOTION.to_owned());
    let (description, argument) = (place.to_owned(), mark.to_bytes());
    let job = Job { kind, description, argument, as_of: mark.time, ..Job::default() };
    let id = jobs::create(client, &mut txn, job).await?;
    protect(client, id, mark.position).await?;
    commit_and_publish(catalog, txn, changes).await?;

    let as_of = shown(mark.time);
    tracing::warn!(target: "audit", job = id, place, as_of, "a standby was promoted, so this cluster is read-only");
    Ok(())
}

pub(crate) async fn run_demotion(env: Env, claim: Claim) -> JobResult<()> {
    let work = async {
        // A protection that was set before its job's commit may have been taken for an orphan.
        let mark: Mark = get_field(&claim.job.argument)?;
        protect(&claim.client, claim.job.id, mark.position).await?;
        env.catalog.publish_all().await?;
        claim.save(|job| job.error = None).await?;
        std::future::pending::<JobResult<()>>().await
    };
    work.await.map_err(retried)
}

/// The mark stays in its place, and no longer counts for this cluster.
pub(crate) async fn revert_demotion(env: Env, claim: Claim) -> JobResult<()> {
    let (mark, mut txn) = (get_field::<Mark>(&claim.job.argument)?, rows::begin(&claim.client));
    let changes = control::remove_marker(&mut txn).await?;

    // An earlier run may have committed, and the marker may be that of another promotion by now.
    let note = Note::Dismissed(mark.promoted);
    if rows::read_note::<Mark>(&claim.client, note).await?.is_some() {
        drop(txn);
        return Ok(env.catalog.publish_all().await?);
    }

    txn.put_unconditional(note.key(), mark.to_bytes());
    claim.save_in(&mut txn, |_| {}).await?;
    commit_and_publish(&env.catalog, txn, changes).await?;
    tracing::warn!(target: "audit", job = claim.job.id, "a demotion was cancelled, so this cluster takes writes");
    Ok(())
}
