//! A job shares a stage of its work among nodes.

use crate::{Claim, Job, JobError, JobResult, JobState, rows};
use base::NodeId;
use bytes::Bytes;
use std::time::Duration;

/// Pause between two looks at the parts.
const LOOK: Duration = Duration::from_millis(50);

/// Every so many looks, the job's row gets their progress.
const LOOKS_A_SAVE: u64 = 10;

impl Claim {
    /// The nodes that can take parts.
    pub async fn nodes(&self) -> JobResult<Vec<NodeId>> {
        let nodes = self.client.nodes().await?.into_iter();
        let others = nodes
            .filter(|node| node.is_live && node.descriptor.is_proxy)
            .map(|node| node.descriptor.node);
        let own = self.client.node();
        Ok(std::iter::once(own).chain(others.filter(|node| *node != own)).collect())
    }

    /// Replaces the parts by new ones, each with its node and argument, and changes the job's row with that.
    pub async fn share(
        &self,
        kind: &str,
        parts: Vec<(NodeId, Bytes)>,
        change: impl FnOnce(&mut Job),
    ) -> JobResult<()> {
        let (id, epoch) = (self.job.id, self.client.now().await?);
        let mut txn = rows::begin(&self.client);
        self.save_in(&mut txn, change).await?;
        for old in rows::lock_parts(&mut txn, id).await?.iter().skip(parts.len()) {
            rows::remove(&mut txn, old);
        }

        for (part, (node, argument)) in (1..).zip(parts) {
            rows::lock(&mut txn, id, part).await?;
            rows::put(
                &mut txn,
                &Job { id, part, kind: kind.to_owned(), node, epoch, argument, ..Job::default() },
            );
        }
        txn.commit().await?;
        Ok(())
    }

    /// Waits until all parts have succeeded, and returns them. The job's progress is `before` plus theirs.
    pub async fn gather(&self, before: u64) -> JobResult<Vec<Job>> {
        let mut looks = 0;
        loop {
            let mut parts = rows::with_parts(&self.client, self.job.id).await?;
            if parts.first().is_none_or(|job| job.epoch != self.job.epoch) {
                return Err(JobError::Lost);
            }
            parts.remove(0);
            if let Some(failed) = parts.iter().find(|part| part.state == JobState::Failed) {
                return Err(failed.failure());
            }

            looks += 1;
            let is_done = parts.iter().all(|part| part.state == JobState::Succeeded);
            if is_done || looks % LOOKS_A_SAVE == 0 {
                let done = before + parts.iter().map(|part| part.done).sum::<u64>();
                let error = parts.iter().find_map(|part| part.error.clone());
                self.save(|job| {
                    (job.done, job.total, job.error) = (done, job.total.max(done), error)
                })
                .await?;
            }
            if is_done {
                return Ok(parts);
            }
            self.client.clock().sleep(LOOK).await;
        }
    }
}
