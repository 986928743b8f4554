//! The right to work on a job.

use crate::{Job, JobError, JobResult, JobState, rows};
use base::Timestamp;
use base::zoo::Bug;
use std::sync::Arc;
use txn::{Txn, TxnClient};

/// One run of a job. It ends when the row gets another epoch.
#[derive(Clone)]
pub struct Claim {
    pub client: TxnClient,
    /// The row as it was taken.
    pub job: Arc<Job>,
}

impl Claim {
    /// Takes a job for this node; `None` if its row is no longer as it was seen. A commit of an earlier run whose
    /// outcome is open cannot succeed after this.
    pub(crate) async fn take(client: &TxnClient, seen: &Job) -> JobResult<Option<Claim>> {
        let mut txn = rows::begin(client);
        let found = rows::lock(&mut txn, seen.id, seen.part).await?;
        let Some(mut job) = found.filter(|job| job.epoch == seen.epoch && job.state == seen.state)
        else {
            return Ok(None);
        };

        (job.node, job.epoch) = (client.node(), client.now().await?);
        rows::put(&mut txn, &job);
        txn.commit().await?;
        Ok(Some(Claim { client: client.clone(), job: Arc::new(job) }))
    }

    /// Changes the row in a transaction of its own.
    pub async fn save(&self, change: impl FnOnce(&mut Job)) -> JobResult<()> {
        let mut txn = rows::begin(&self.client);
        self.save_in(&mut txn, change).await?;
        txn.commit().await?;
        Ok(())
    }

    /// Changes the row together with what else the transaction writes.
    pub async fn save_in(&self, txn: &mut Txn, change: impl FnOnce(&mut Job)) -> JobResult<()> {
        let found = rows::lock(txn, self.job.id, self.job.part).await?;
        let mut job = found.filter(|job| self.holds(job)).ok_or(JobError::Lost)?;

        // It has got over its last error.
        if job.state == JobState::Running {
            job.error = None;
        }
        change(&mut job);

        if job.state.is_final() && job.part == 0 {
            job.finished = self.client.clock().wall_micros();
            rows::lock_parts(txn, job.id).await?.iter().for_each(|part| rows::remove(txn, part));
        }
        rows::put(txn, &job);
        Ok(())
    }

    /// Lets a transaction of any isolation level commit only under this claim.
    pub async fn confirm_in(&self, txn: &mut Txn) -> JobResult<()> {
        let found = rows::lock_past_snapshot(txn, &self.job).await?;
        rows::put(txn, &found.filter(|job| self.holds(job)).ok_or(JobError::Lost)?);
        Ok(())
    }

    /// A timestamp below all that a later run writes. A write on the condition that its key has no newer version
    /// cannot undo what such a run has done.
    pub async fn fence(&self) -> JobResult<Timestamp> {
        let drawn = self.client.now().await?;
        let rows = rows::with_parts(&self.client, self.job.id).await?;
        match rows.iter().any(|job| job.part == self.job.part && self.holds(job)) {
            true => Ok(drawn),
            false => Err(JobError::Lost),
        }
    }

    fn holds(&self, job: &Job) -> bool {
        job.epoch == self.job.epoch || Bug::JobEpochIgnored.is_planted()
    }
}
