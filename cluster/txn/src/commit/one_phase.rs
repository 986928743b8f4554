//! One-phase commit: one range holds all keys, so one command commits the transaction.

use super::COMMIT_LOCK_WAIT;
use super::job::{CommitJob, Step};
use crate::backoff::Backoff;
use crate::client::fate;
use crate::meta_client::mismatch;
use crate::router::Route;
use crate::sender::{Attempt, Failed, SendOptions, Sent};
use base::api::Write;
use base::api::WriteOp;
use base::api::commit_1pc::QueryCommitRequest;
use base::api::commit_1pc::{Commit1PcRequest, Commit1PcResponse};
use base::api::{RangeOp, RangeResponse};
use base::codec::Since;
use base::{KvError, KvResult, Timestamp};
use std::sync::Arc;

/// Where the timestamp of a commit comes from.
#[derive(Clone, Copy)]
pub(super) enum CommitTime {
    /// Drawn after COMMIT began.
    Drawn(Timestamp),
    /// A retry finds the commit by this prefetched draw.
    LeaderDraws { id: Timestamp },
}

/// What is found out about a commit whose answer was lost.
enum Outcome {
    /// `None`: it has not happened, and never will.
    Known(Option<Step>),
    /// This range holds all its keys, and can be asked again.
    Retry(Arc<Route>),
}

impl CommitJob {
    /// Sends all writes to the range that holds them. `None` if the range no longer holds all keys
    /// and nothing was done.
    ///
    /// If the answer is lost, the request is repeated and marked as a retry. The range then
    /// recognises the versions of the first attempt and does not write them again. `is_retry`: an earlier call
    /// has left the outcome unknown.
    pub(super) async fn one_phase(
        &mut self,
        mut route: Arc<Route>,
        time: CommitTime,
        mut is_retry: bool,
    ) -> KvResult<Option<Step>> {
        tracing::trace!(target: "statement", "CommitJob::one_phase");
        self.begin_sending()?;
        let (CommitTime::Drawn(ts) | CommitTime::LeaderDraws { id: ts }) = time;
        let begun = self.core.env.clock.now();
        let mut backoff = Backoff::default();
        loop {
            let sending = SendOptions::new(Some(self.txn), self.wait.min(COMMIT_LOCK_WAIT));
            let make = |attempt| {
                RangeOp::Commit1Pc(Commit1PcRequest {
                    writes: self.writes.clone(),
                    commit_ts: ts,
                    exact: self.is_exact,
                    deadline: self.deadline,
                    is_retry: is_retry || attempt == Attempt::Retry,
                    receipt: Since(self.receipt.as_deref().cloned()),
                    leader_draws: Since(matches!(time, CommitTime::LeaderDraws { .. })),
                })
            };

            let (error, maybe_done) = match self.core.send(route, sending, make).await {
                Ok(sent) => return self.one_phase_answer(&sent, ts).map(Some),
                // Certainly nothing was written, so the commit may take another way.
                Err(Failed::Recut { maybe_done }) if !is_retry && !maybe_done => return Ok(None),
                Err(Failed::Recut { .. }) => match self.ask_outcome(ts, &mut backoff).await {
                    Ok(Outcome::Known(step)) => return Ok(step),
                    Ok(Outcome::Retry(whole)) => {
                        (route, is_retry) = (whole, true);
                        continue;
                    }
                    Err(error) => {
                        return Err(KvError::Ambiguous(format!(
                            "the answer to COMMIT was lost: {error}"
                        )));
                    }
                },
                Err(Failed::Error { error, maybe_done }) => (error, maybe_done || is_retry),
            };

            let waited = self.core.env.clock.now().since(begun);
            let is_waiting = matches!(error, KvError::LockNotAvailable { .. }) && maybe_done;
            if !is_waiting || waited > self.core.env.config.outage {
                return Err(fate(error, maybe_done));
            }

            // The first attempt may have committed and released its locks, so that another
            // transaction has the lock now. Only the same request can find out. From `Version::RECLAIMED_LOCKS` on,
            // the leader settles that itself.
            is_retry = true;
            route = self
                .core
                .router
                .lookup(&self.writes[0].key)
                .await
                .map_err(|error| fate(error, true))?;
        }
    }

    /// Finds out what has become of a commit whose answer was lost, when its range seems to have other bounds.
    async fn ask_outcome(&mut self, ts: Timestamp, backoff: &mut Backoff) -> KvResult<Outcome> {
        let written = self.writes.iter().find(|write| write.op != WriteOp::Check);
        let Some(Write { key, .. }) = written else {
            return Box::pin(self.repeat_checks(ts)).await.map(|step| Outcome::Known(Some(step)));
        };

        loop {
            backoff.recut(&self.core.env).await?;
            let route = self.core.router.lookup(key).await?;
            if self.lies_in(&route.descriptor) {
                return Ok(Outcome::Retry(route));
            }

            // A range that answers under these bounds applies no copy that was sent under the old ones.
            let make =
                |_| RangeOp::QueryCommit(QueryCommitRequest { key: key.clone(), commit_ts: ts });
            let sending = SendOptions::new(Some(self.txn), self.core.env.config.outage);
            match self.core.send(route, sending, make).await.map(|sent| sent.response) {
                Ok(RangeResponse::QueryCommit(committed)) => {
                    // The other half has got its locks, and has not heard of the commit.
                    if committed.is_some() {
                        self.release_in_background(self.locks.keys());
                    }
                    return Ok(Outcome::Known(committed.map(Step::Committed)));
                }
                Ok(_) => return Err(mismatch("a query of a commit")),
                Err(Failed::Recut { .. }) => {}
                Err(Failed::Error { error, .. }) => return Err(error),
            }
        }
    }

    /// The same for a commit that has only locked rows. It writes nothing, so each range can answer for its own keys.
    async fn repeat_checks(&self, ts: Timestamp) -> KvResult<Step> {
        let unknown = || KvError::Unavailable("the range has changed".into());
        if self.receipt.is_some() {
            return Err(unknown());
        }

        let make = |checks: &[&Write], _: Attempt| {
            RangeOp::Commit1Pc(Commit1PcRequest {
                writes: checks.iter().map(|check| Write::clone(check)).collect(),
                commit_ts: ts,
                exact: false,
                deadline: self.deadline,
                is_retry: true,
                receipt: Since(None),
                leader_draws: Since(false),
            })
        };
        let sending = SendOptions::new(Some(self.txn), self.wait.min(COMMIT_LOCK_WAIT));
        let checks: Vec<&Write> = self.writes.iter().collect();
        for (_, sent) in self.core.scatter(checks, sending, make).await.complete()? {
            if !matches!(sent.response, RangeResponse::Commit1Pc(Commit1PcResponse::Committed(_))) {
                return Err(unknown());
            }
        }

        self.release_in_background(self.locks.keys());
        Ok(Step::Committed(ts))
    }

    /// Interprets the range's answer.
    fn one_phase_answer(&mut self, sent: &Sent, drawn: Timestamp) -> KvResult<Step> {
        match &sent.response {
            RangeResponse::Commit1Pc(Commit1PcResponse::Committed(ts)) => {
                // A commit below the drawn timestamp could lie below a snapshot that missed it.
                assert!(*ts >= drawn, "committed at {ts}, below the drawn timestamp {drawn}");

                // The range has released the locks on its own keys.
                self.release_in_background(self.locks.keys_outside(&sent.spans));
                Ok(Step::Committed(*ts))
            }
            RangeResponse::Commit1Pc(Commit1PcResponse::TooLate(_)) => Ok(Step::TooLate),
            _ => Err(mismatch("a commit")),
        }
    }
}
