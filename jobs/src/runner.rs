//! Runs the jobs of one node, and takes over those of dead ones.

use crate::{Claim, Job, JobError, JobResult, JobState, protection, rows};
use base::{BoxFuture, NodeId, Timestamp};
use futures::channel::oneshot;
use futures::future::select;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use txn::TxnClient;

/// Pause after an error that may pass.
pub(crate) const RETRY: Duration = Duration::from_secs(1);

/// The code of a kind of job. Its futures may be dropped at any time.
pub trait Worker: Send + Sync {
    /// Goes on from the checkpoint to the end.
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>>;

    /// Takes back what a job has done that has failed or was cancelled.
    fn revert(&self, _claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// One per process that serves SQL.
pub struct Runner {
    pub(crate) client: TxnClient,
    /// The epochs of the jobs that statements of this process run themselves.
    pub(crate) foreground: Mutex<BTreeSet<Timestamp>>,
    pub(crate) is_stopping: AtomicBool,
    workers: Mutex<BTreeMap<&'static str, Arc<dyn Worker>>>,
    /// By job and part. Locked for a whole round, so that the rows which a round reads are newer than all runs.
    runs: futures::lock::Mutex<BTreeMap<(u64, u32), Run>>,
}

struct Run {
    epoch: Timestamp,
    /// Dropping it ends the run; it is cancelled when the run has ended.
    stop: oneshot::Sender<()>,
}

impl Runner {
    /// Knows no kind of job yet.
    pub fn new(client: TxnClient) -> Arc<Runner> {
        Arc::new(Runner {
            client,
            foreground: Mutex::default(),
            is_stopping: AtomicBool::new(false),
            workers: Mutex::default(),
            runs: Default::default(),
        })
    }

    /// The process is about to end its sessions. Their jobs are not cancelled with them, and it starts no others.
    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// True after [`Runner::stop`].
    pub fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Relaxed)
    }

    /// Adds a kind of job.
    pub fn register(&self, kind: &'static str, worker: Arc<dyn Worker>) {
        self.workers.lock().insert(kind, worker);
    }

    /// Starts and stops what is due without waiting for the node's background loop, which also makes up for a failure.
    pub async fn round(&self) {
        if let Err(error) = self.try_round().await {
            tracing::debug!(%error, "jobs are not known");
        }
    }

    /// Starts and stops what is due. True if some job runs, on any node.
    #[inline(never)]
    pub fn try_round(&self) -> BoxFuture<'_, JobResult<bool>> {
        Box::pin(self.reconcile())
    }

    async fn reconcile(&self) -> JobResult<bool> {
        if self.is_stopping.load(Ordering::Relaxed) {
            return Ok(false);
        }

        let mut runs = self.runs.lock().await;
        let all = rows::active(&self.client).await?;
        let is_running =
            |id| all.iter().any(|job| (job.id, job.part, job.state) == (id, 0, JobState::Running));
        let is_due = |job: &&Job| match job.state {
            JobState::Running => is_running(job.id),
            state => state == JobState::Reverting,
        };
        let due: Vec<&Job> = all.iter().filter(is_due).collect();
        runs.retain(|key, run| {
            !run.stop.is_canceled()
                && due.iter().any(|job| ((job.id, job.part), job.epoch) == (*key, run.epoch))
        });

        // Who is alive only decides who tries. The epoch decides who commits.
        let own = self.client.node();
        let has_others = due.iter().any(|job| job.node != own);
        let nodes = if has_others { self.client.nodes().await? } else { Vec::new() };
        let works = |id: NodeId| {
            nodes
                .iter()
                .any(|node| node.descriptor.node == id && node.is_live && node.descriptor.is_proxy)
        };

        for job in due.iter().filter(|job| job.node == own || !works(job.node)) {
            if self.foreground.lock().contains(&job.epoch) {
                continue;
            }
            let worker = self.workers.lock().get(job.kind.as_str()).cloned();
            if let Some(worker) = worker.filter(|_| !runs.contains_key(&(job.id, job.part)))
                && let Some(claim) = Claim::take(&self.client, job).await?
            {
                runs.insert((job.id, job.part), self.start(worker, claim));
            }
        }
        Ok(!due.is_empty())
    }

    fn start(&self, worker: Arc<dyn Worker>, claim: Claim) -> Run {
        let ((stop, stopped), epoch) = (oneshot::channel(), claim.job.epoch);
        self.client.clock().spawn_long(Box::pin(async move {
            let work = async {
                if let Err(error) = carry_out(&*worker, &claim).await {
                    note_retry(&claim, &error).await;
                }
            };
            select(pin!(work), stopped).await;
        }));
        Run { epoch, stop }
    }
}

/// One run. After an error the next round takes the job anew.
async fn carry_out(worker: &dyn Worker, claim: &Claim) -> JobResult<()> {
    let is_part = claim.job.part > 0;
    let state = match claim.job.state {
        JobState::Reverting => {
            worker.revert(claim.clone()).await?;
            if claim.job.error.is_some() { JobState::Failed } else { JobState::Cancelled }
        }
        _ => match worker.run(claim.clone()).await {
            Ok(()) => JobState::Succeeded,
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => {
                tracing::warn!(job = claim.job.id, kind = claim.job.kind, %error, "a job has failed");
                let state = if is_part { JobState::Failed } else { JobState::Reverting };
                let fail = |job: &mut Job| {
                    job.note(&error);
                    job.state = state;
                };
                return claim.save(fail).await;
            }
        },
    };

    claim.save(|job| job.state = state).await?;
    if !is_part {
        protection::release(&claim.client, claim.job.id).await?;
        rows::trim(&claim.client).await?;
    }
    Ok(())
}

async fn note_retry(claim: &Claim, error: &JobError) {
    if matches!(error, JobError::Lost) {
        return;
    }

    // An outage gets one warning, however long it lasts.
    let Job { id, kind, error: last, .. } = &*claim.job;
    if last.as_ref().is_some_and(|(code, _)| code == error.code().0) {
        tracing::debug!(job = id, kind, %error, "a job is still interrupted");
    } else {
        tracing::warn!(job = id, kind, %error, "a job is interrupted and will try again");
    }

    // A job that is reverting keeps the error that has made it so. The note is for people, and may get lost.
    if claim.job.state == JobState::Running {
        let _ = claim.save(|job| job.note(error)).await;
    }
    claim.client.clock().sleep(RETRY).await;
}
