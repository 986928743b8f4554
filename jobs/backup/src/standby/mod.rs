//! A standby cluster: the job that replays the continuous backup of another one (`docs/design/jobs.md#standby`).
//!
//! **Rows, descriptors and the position change in one transaction.** So every snapshot shows one moment of the primary,
//! and a promotion has nothing to undo.

mod control;
mod demotion;
mod difference;
mod leftovers;
mod promotion;
mod replay;
mod settings;
mod step;

pub use control::{PromoteOptions, Status, catch_up, follow, is_following, promote, status};
pub use demotion::look_for_promotion;
pub(crate) use demotion::{revert_demotion, run_demotion, watching};
pub use promotion::Promoted;
pub(crate) use promotion::{PROMOTED, run_promotion};
pub use settings::set;

use crate::lineage::Lineage;
use crate::restore::{commit_and_publish, verbatim_parts};
use crate::{Archive, Env, LOAD, Layer, Location};
use base::Timestamp;
use base::layout::table_of;
use bytes::Bytes;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use catalog::{Oid, UnknownFields};
use jobs::{Claim, Job, JobError, JobResult, rows};
use types::sqlstate;

/// The argument of the job.
#[derive(Clone, Debug, Default, PartialEq)]
struct Source {
    location: Location,
    /// The primary's id.
    cluster: Bytes,
    unknown: UnknownFields,
}
record!(Source { 1: location, 2: cluster });

impl Source {
    /// Fails if the place has been given to another cluster.
    async fn check(&self, archive: &Archive) -> JobResult<()> {
        if archive.source().await? == self.cluster {
            return Ok(());
        }
        Err(not_ready(
            "this backup destination holds the backup of another cluster than the standby's primary",
        ))
    }
}

/// The checkpoint.
#[derive(Clone, Debug, Default, PartialEq)]
struct Progress {
    /// The full layer that is loaded first, and whether parts are at it.
    base: Option<Layer>,
    is_loading: bool,
    /// The primary's timestamp that the cluster shows; zero before the first step.
    position: Timestamp,
    /// No descriptor or key has a higher OID.
    highest: Oid,
    is_promoted: bool,
    /// That of `position`. Stored since cluster version 9.
    lineage: Option<Lineage>,
    unknown: UnknownFields,
}
record!(Progress { 1: base, 2: is_loading, 3: position, 4: highest, 5: is_promoted, 6: lineage });

fn not_ready(message: impl Into<String>) -> JobError {
    JobError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// A standby outlasts all faults of its place.
fn retried(error: JobError) -> JobError {
    match error.is_transient() {
        true => error,
        false => JobError::new(sqlstate::CONNECTION_FAILURE, error.to_string()),
    }
}

pub(crate) async fn run(env: Env, claim: Claim) -> JobResult<()> {
    let (source, mut progress): (Source, Progress) =
        (get_field(&claim.job.argument)?, claim.job.checkpoint()?);

    // The last run may have ended between a commit and its announcement.
    env.catalog.publish_all().await.map_err(|error| retried(error.into()))?;
    if progress.is_promoted {
        return leftovers::release_all(&env.catalog, progress.highest).await.map_err(retried);
    }

    // Up to here the job may fail, which leaves an ordinary cluster.
    if progress.base.is_none() {
        let archive = Archive::at(&*env.stores, &source.location).await?;
        progress.base = Some(control::newest_full(&archive).await?);
        control::check_unused(&env.catalog).await?;
        claim.save(|job| job.checkpoint = progress.to_bytes()).await?;
    }

    let work = async {
        let archive = Archive::at(&*env.stores, &source.location).await?;
        source.check(&archive).await?;
        if progress.position == Timestamp::ZERO {
            load_base(&claim, &source, &archive, &mut progress).await?;
        }
        replay::run(&env.catalog, &claim, &source, archive, progress).await
    };
    work.await.map_err(retried)
}

/// All nodes load rows, as in a restore. No descriptor names them before the first step.
async fn load_base(
    claim: &Claim,
    source: &Source,
    archive: &Archive,
    progress: &mut Progress,
) -> JobResult<()> {
    if !progress.is_loading {
        let base = progress.base.clone().unwrap_or_default();
        let files = archive.manifest(&base).await?.files;
        let parts =
            verbatim_parts(&claim.nodes().await?, &source.location, &base, files.len() as u64);

        let total: u64 = files.iter().map(|file| file.bytes).sum();
        let tables = files.iter().filter_map(|file| table_of(&file.span.end));
        (progress.highest, progress.is_loading) = (tables.max().unwrap_or(0), true);
        let begin = |job: &mut Job| (job.checkpoint, job.total) = (progress.to_bytes(), total);
        claim.share(LOAD, parts, begin).await?;
    }

    // A part that has failed stays so.
    let loaded = claim.gather(0).await;
    if loaded.as_ref().is_err_and(|error| !error.is_transient()) {
        progress.is_loading = false;
        claim.share(LOAD, Vec::new(), |job| job.checkpoint = progress.to_bytes()).await?;
    }
    loaded.map(drop)
}

/// The job has failed before it wrote a row.
pub(crate) async fn revert(env: Env, claim: Claim) -> JobResult<()> {
    let mut txn = rows::begin(&claim.client);
    claim.save_in(&mut txn, |_| {}).await?;
    let changes = control::remove_marker(&mut txn).await?;
    commit_and_publish(&env.catalog, txn, changes).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let mut source = Source { cluster: "c".into(), ..Source::default() };
        source.location.url = "u".into();
        assert_kept_bytes(&source, &[1, 5, 1, 2, 1, b'u', 0, 2, 2, 1, b'c', 0]);

        let mut loading = Progress { is_loading: true, ..Progress::default() };
        loading.base.insert(Layer::default()).upto = Timestamp(7);
        assert_kept_bytes(&loading, &[1, 5, 1, 1, 1, 7, 0, 2, 1, 1, 0]);

        let promoted = Progress {
            position: Timestamp(8),
            highest: 9,
            is_promoted: true,
            ..Progress::default()
        };
        assert_kept_bytes(&promoted, &[3, 1, 8, 4, 1, 9, 5, 1, 1, 0]);

        let lineage = Some(Lineage { upto: Timestamp(8), ..Lineage::default() });
        let following = Progress { lineage, ..Progress::default() };
        assert_kept_bytes(&following, &[6, 5, 1, 1, 1, 8, 0, 0]);
    }
}
