//! The mark that a promoted standby leaves in its primary's place, and the job that writes it.
//!
//! The job commits with the promotion and never gives up: the place may have been lost with the primary, and return with it.

use super::{Source, retried};
use crate::archive::damaged;
use crate::{Archive, Env, PROMOTION, Stores, prepared, public_url, shown};
use base::{Clock, Timestamp, timeout};
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{Claim, Job, JobResult, JobState};
use std::time::Duration;
use txn::TxnClient;
use types::{Severity, SqlError, sqlstate};

/// The name of the mark.
pub(crate) const PROMOTED: &str = "PROMOTED";

/// How long the caller of a promotion waits for the mark, and for another layer of the primary.
const PATIENCE: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(250);

/// No layer is waited for if the last one is so many microseconds old.
const SILENCE: u64 = 30_000_000;

/// Since cluster version 9.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Mark {
    /// The id of the old primary.
    pub cluster: Bytes,
    /// The timestamp and the time up to which the new primary has its commits.
    pub position: Timestamp,
    pub time: u64,
    /// When it was promoted, by its own clock. Tells one promotion from another.
    pub promoted: u64,
    pub unknown: UnknownFields,
}
record!(Mark { 1: cluster, 2: position, 3: time, 4: promoted });

/// The argument of the job.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Promotion {
    pub source: Source,
    pub mark: Mark,
    pub unknown: UnknownFields,
}
record!(Promotion { 1: source, 2: mark });

impl Promotion {
    pub(super) fn job(&self) -> Job {
        let description = public_url(&self.source.location.url).to_owned();
        let (kind, argument) = (PROMOTION.to_owned(), self.to_bytes());
        Job { kind, description, argument, as_of: self.mark.time, ..Job::default() }
    }
}

impl Archive {
    pub(super) async fn mark(&self) -> JobResult<Option<Mark>> {
        match self.read(PROMOTED).await {
            Err(error) if error.code() == sqlstate::UNDEFINED_FILE => Ok(None),
            plain => get_field(&plain?).map(Some).map_err(|_| damaged(PROMOTED)),
        }
    }

    /// The primary's time at which a standby has taken over from it, if one has.
    pub async fn promoted_at(&self) -> JobResult<Option<u64>> {
        Ok(self.mark().await?.map(|mark| mark.time))
    }
}

pub(crate) async fn run_promotion(env: Env, claim: Claim) -> JobResult<()> {
    let Promotion { source, mark, .. } = get_field(&claim.job.argument)?;
    let work = async {
        let archive = Archive::at(&*env.stores, &source.location).await?;

        // Otherwise the place has been given to another cluster, and the old primary no longer looks there.
        if archive.source().await? == source.cluster {
            archive.write(PROMOTED, &mark.to_bytes()).await?;
        }
        Ok(())
    };
    work.await.map_err(retried)
}

/// A promotion that has committed.
pub struct Promoted {
    pub(super) promotion: Promotion,
    /// The one that writes the mark. A trial has none.
    pub(super) job: Option<u64>,
    /// The identifiers of the primary's prepared transactions.
    pub(super) rolled_back: Vec<String>,
}

impl Promoted {
    /// The primary's time up to which the cluster has all commits.
    pub fn time(&self) -> u64 {
        self.promotion.mark.time
    }

    /// Names the prepared transactions that are lost, if there are any.
    pub fn rollback_warning(&self) -> Option<SqlError> {
        let names = (!self.rolled_back.is_empty()).then(|| prepared::listed(&self.rolled_back))?;
        let message = format!("prepared transactions of the primary are rolled back here: {names}");
        Some(SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning))
    }

    /// What may leave two primaries. It takes a few seconds, while the cluster takes writes already.
    pub async fn warnings(&self, client: &TxnClient, stores: &dyn Stores) -> Vec<SqlError> {
        let clock = &**client.clock();
        let (unmarked, still_writes) = futures::join!(
            timeout(clock, PATIENCE, self.why_unmarked(client)),
            timeout(clock, PATIENCE, self.sees_later_layer(clock, stores)),
        );
        let unmarked =
            unmarked.unwrap_or_else(|| Some("the backup destination does not answer".to_owned()));
        let warning =
            |message| SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning);

        let mut warnings = Vec::new();
        if matches!(still_writes, Some(Ok(true))) {
            warnings.push(warning(format!(
                "the old primary is still running: what it commits after {} is missing here",
                shown(self.time())
            )));
        }
        if let Some(reason) = unmarked {
            let retry = self.job.map(|id| format!(" Job {id} keeps trying until it is cancelled."));
            let hint = format!("Keep clients away from it.{}", retry.unwrap_or_default());
            let message = format!("the old primary has not been told to turn read-only: {reason}");
            warnings.push(warning(message).with_hint(hint));
        }
        warnings
    }

    async fn why_unmarked(&self, client: &TxnClient) -> Option<String> {
        match jobs::wait(client, self.job?, |job| job.error.is_some()).await {
            Ok(job) if job.state == JobState::Succeeded => None,
            Ok(job) => Some(job.failure().to_string()),
            Err(error) => Some(error.to_string()),
        }
    }

    /// Does not return while the primary may be between two layers.
    async fn sees_later_layer(&self, clock: &dyn Clock, stores: &dyn Stores) -> JobResult<bool> {
        let Promotion { source, mark, .. } = &self.promotion;
        let archive = Archive::at(stores, &source.location).await?;
        source.check(&archive).await?;
        loop {
            let latest = archive.latest().await?;
            if clock.wall_micros().saturating_sub(latest.time) > SILENCE {
                return Ok(false);
            }
            if latest.upto > mark.position {
                return Ok(true);
            }
            clock.sleep(POLL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::record::assert_kept_bytes;

    #[test]
    fn kept_bytes_are_read() {
        let mut promotion = Promotion::default();
        promotion.mark = Mark {
            cluster: "c".into(),
            position: Timestamp(7),
            time: 8,
            promoted: 9,
            ..promotion.mark
        };
        let mark = [1, 2, 1, b'c', 2, 1, 7, 3, 1, 8, 4, 1, 9, 0];
        assert_kept_bytes(&promotion.mark, &mark);
        assert_kept_bytes(&promotion, &[&[1, 4, 1, 1, 0, 0, 2, 14], &mark[..], &[0]].concat());
    }
}
