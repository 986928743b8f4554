//! One-phase commit: one range holds all keys, so one command commits the transaction.

use super::COMMIT_LOCK_WAIT;
use super::job::{CommitJob, Step};
use crate::client::fate;
use crate::meta_client::mismatch;
use crate::router::Route;
use crate::sender::{Attempt, Failed, SendOptions, Sent};
use base::api::commit_1pc::{Commit1PcRequest, Commit1PcResponse};
use base::api::{RangeOp, RangeResponse};
use base::{KvError, KvResult, Timestamp};
use std::sync::Arc;

impl CommitJob {
    /// Sends all writes to the range that holds them. `None` if the range no longer holds all keys
    /// and nothing was done.
    ///
    /// If the answer is lost, the request is repeated and marked as a retry. The range then
    /// recognises the versions of the first attempt and does not write them again.
    pub(super) async fn one_phase(
        &mut self,
        mut route: Arc<Route>,
        ts: Timestamp,
    ) -> KvResult<Option<Step>> {
        tracing::trace!(target: "statement", "CommitJob::one_phase");
        self.begin_sending()?;
        let begun = self.core.env.clock.now();
        let mut is_retry = false;
        loop {
            let sending = SendOptions::new(Some(self.txn), self.wait.min(COMMIT_LOCK_WAIT));
            let make = |attempt| {
                RangeOp::Commit1Pc(Commit1PcRequest {
                    writes: self.writes.clone(),
                    commit_ts: ts,
                    exact: self.is_exact,
                    deadline: self.deadline,
                    is_retry: is_retry || attempt == Attempt::Retry,
                })
            };

            let (error, maybe_done) = match self.core.send(route, sending, make).await {
                Ok(sent) => return self.one_phase_answer(&sent, ts).map(Some),
                // Certainly nothing was written, so the commit may take another way.
                Err(Failed::Recut { maybe_done }) if !is_retry && !maybe_done => return Ok(None),
                Err(Failed::Recut { .. }) => {
                    let why = "the range was split while the answer to COMMIT was lost";
                    return Err(KvError::Ambiguous(why.into()));
                }
                Err(Failed::Error { error, maybe_done }) => (error, maybe_done || is_retry),
            };

            let waited = self.core.env.clock.now().since(begun);
            let is_waiting = matches!(error, KvError::LockNotAvailable { .. }) && maybe_done;
            if !is_waiting || waited > self.core.env.config.outage {
                return Err(fate(error, maybe_done));
            }

            // The first attempt may have committed and released its locks, so that another
            // transaction has the lock now. Only the same request can find out.
            is_retry = true;
            route = self.core.router.lookup(&self.writes[0].key).await?;
        }
    }

    /// Interprets the range's answer.
    fn one_phase_answer(&mut self, sent: &Sent, drawn: Timestamp) -> KvResult<Step> {
        match &sent.response {
            RangeResponse::Commit1Pc(Commit1PcResponse::Committed(ts)) => {
                // A commit below the drawn timestamp could lie below a snapshot that missed it.
                assert!(*ts >= drawn, "committed at {ts}, below the drawn timestamp {drawn}");

                // The range has released the locks on its own keys.
                let elsewhere = |key: &base::Key| !sent.span.contains(key);
                let keys = self.locks.keys().into_iter().filter(elsewhere).collect();
                self.release_in_background(keys);
                Ok(Step::Committed(*ts))
            }
            RangeResponse::Commit1Pc(Commit1PcResponse::TooLate(_)) => Ok(Step::TooLate),
            _ => Err(mismatch("a commit")),
        }
    }
}
