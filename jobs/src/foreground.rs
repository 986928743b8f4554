//! A job whose first run is the statement that makes it.

use crate::{Claim, Job, JobResult, Order, Runner, give, rows};
use base::meta_api::IdKind;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use txn::Txn;

/// While it lives, the runner leaves the job to the statement. Dropping it cancels the job, unless the process is stopping.
pub struct Foreground {
    runner: Arc<Runner>,
    pub claim: Claim,
    is_cancelled_on_drop: bool,
}

impl Foreground {
    /// The job exists once [`Foreground::insert`] is committed.
    pub async fn begin(runner: &Arc<Runner>, job: Job) -> JobResult<Foreground> {
        let client = runner.client.clone();
        let (id, epoch) = (client.next_ids(IdKind::Txn, 1).await?, client.now().await?);
        let job =
            Job { id, epoch, node: client.node(), created: client.clock().wall_micros(), ..job };

        runner.foreground.lock().insert(epoch);
        Ok(Foreground {
            runner: runner.clone(),
            claim: Claim { client, job: Arc::new(job) },
            is_cancelled_on_drop: false,
        })
    }

    /// Writes the job's row.
    pub async fn insert(&mut self, txn: &mut Txn, change: impl FnOnce(&mut Job)) -> JobResult<()> {
        let mut job = Job::clone(&self.claim.job);
        change(&mut job);
        rows::lock(txn, job.id, 0).await?;
        rows::put(txn, &job);
        self.is_cancelled_on_drop = true;
        Ok(())
    }

    /// Leaves the work to the runners, and waits for its end.
    pub async fn wait(&self) -> JobResult<()> {
        self.runner.foreground.lock().remove(&self.claim.job.epoch);
        self.runner.round().await;
        crate::wait(&self.claim.client, self.claim.job.id, |_| false).await.map(drop)
    }

    /// The job has ended, or goes on without its statement.
    pub fn detach(&mut self) {
        self.is_cancelled_on_drop = false;
    }
}

impl Drop for Foreground {
    fn drop(&mut self) {
        let (runner, claim) = (self.runner.clone(), self.claim.clone());
        let cancels = self.is_cancelled_on_drop && !runner.is_stopping.load(Ordering::Relaxed);

        self.claim.client.clock().spawn(Box::pin(async move {
            while cancels && cancel(&claim).await.is_err_and(|error| error.is_transient()) {
                claim.client.clock().sleep(crate::runner::RETRY).await;
            }
            runner.foreground.lock().remove(&claim.job.epoch);
            // The next job that ends makes up for a failure.
            _ = rows::trim(&claim.client).await;
        }));
    }
}

async fn cancel(Claim { client, job }: &Claim) -> JobResult<()> {
    let mut txn = rows::begin(client);
    give(client, &mut txn, job.id, Order::Cancel, |_| Ok(())).await?;
    txn.commit().await?;
    Ok(())
}
