//! Two-phase commit: for transactions that write to several ranges, or more than one command can
//! carry.
//!
//! Small transactions use a *parallel commit*. The STAGING record travels together with the
//! intents, and the transaction is committed as soon as all of them are written:
//!
//! ```text
//!   parallel:  intents + STAGING record ──► answer to the client, locks released ──► COMMITTED record, resolve
//!   explicit:  intents ──► COMMITTED record ──► answer to the client, locks released ──► resolve
//! ```
//!
//! The explicit form is used when a leader had to choose a higher timestamp, for transactions
//! with too many keys for a record, and for a SERIALIZABLE commit that readers keep overtaking.
//!
//! If a range refuses its writes, the whole transaction aborts. If an answer was lost, the
//! transaction may be complete all the same: then the record is asked before the caller gets an
//! answer.

use super::COMMIT_LOCK_WAIT;
use super::cleanup::{Record, Verdict, commit, end_txn, record_bytes};
use super::heartbeats::{heartbeats, spawned_heartbeats};
use super::job::{CommitJob, DEADLINE_ROOM, Step};
use crate::backoff::within;
use crate::meta_client::mismatch;
use crate::scatter::Scattered;
use crate::sender::{Attempt, SendOptions};
use crate::snapshots::PinnedSnapshot;
use base::api::end_txn::EndTxnAction;
use base::api::prewrite::{PrewriteRequest, PrewriteResponse, Staging};
use base::api::{RangeOp, RangeResponse, TxnAnchor, TxnStatus, Write, WriteCondition, WriteOp};
use base::codec::Since;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp};
use futures::future::{BoxFuture, Either, select};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Most attempts of an explicit commit, each at a later timestamp.
const COMMIT_ATTEMPTS_MAX: usize = 16;

/// How long to ask the record after a failure. The caller has already waited through the outage. If
/// it lasts longer, the outcome is reported as unknown.
const RECORD_WAIT: Duration = Duration::from_secs(3);

/// With more writes than these the prewrites may keep their thread busy for longer than a transaction may be
/// silent: then a task of its own sends the heartbeats.
const WRITES_BESIDE_HEARTBEATS: usize = 4_096;

/// The result of all prewrites.
enum Prewritten {
    /// All intents were written. This is their highest timestamp.
    All(Timestamp),
    /// A range could not write at the given timestamp, and was allowed no later one.
    TooLate,
    /// The same after an answer was lost. The intents that the range misses may have been there.
    TooLateOrResolved,
}

impl CommitJob {
    /// Writes intents in all ranges, and then decides. `may_stage`: a parallel commit is allowed.
    pub(super) async fn two_phase(&mut self, ts: Timestamp, may_stage: bool) -> KvResult<Step> {
        if !self.stage.write() {
            self.abandon();
            return Err(KvError::Cancelled);
        }

        // The pin holds back the safe point: below it, ranges take a transaction without a record for ended.
        self.begun.get_or_insert_with(|| self.core.snapshots.pin(ts, None));

        let record = self.record();
        let keys = self.keys();

        // Readers are waiting, so the writes are not sent again.
        if self.is_prewritten {
            return self.commit_explicitly(record, keys, ts).await;
        }

        let is_parallel = may_stage
            && self.spilled.is_none()
            && self.fits_one_command()
            && record_bytes(&keys) <= self.core.env.config.record_bytes_max;
        if is_parallel {
            self.begin_sending().inspect_err(|_| self.abandon())?;
        }
        let staging = is_parallel.then(|| Staging { ts, keys: keys.clone() });
        self.is_staged |= is_parallel;

        // All intents of an earlier attempt may exist, so even a refusal now leaves its outcome
        // open.
        let may_stand = std::mem::replace(&mut self.has_intents, true);

        let highest = match self.prewrite(&record, ts, staging).await {
            Ok(highest) => highest,
            Err((error, maybe_done)) => {
                let maybe_done = maybe_done || may_stand;
                return self.settle_failure(record, keys, error, maybe_done).await;
            }
        };

        self.is_prewritten = !is_parallel && matches!(highest, Prewritten::All(_));
        match highest {
            // Intents of an earlier attempt count for the new STAGING record, so others may have committed it
            // before a slow prewrite arrived.
            Prewritten::TooLate if is_parallel && may_stand => {
                self.ask_record(record, keys, ts).await
            }
            Prewritten::TooLate => Ok(Step::TooLate),
            Prewritten::TooLateOrResolved => self.ask_record(record, keys, ts).await,
            // The STAGING record and all intents exist at its timestamp: that is the commit.
            Prewritten::All(at) if is_parallel && at == ts => {
                self.finish_in_background(record, keys, Verdict::Commit(ts));
                Ok(Step::Committed(ts))
            }
            // The reads are checked only up to `ts`. The intents stay for the next attempt.
            Prewritten::All(at) if self.is_exact && at > ts => {
                self.reserve(&record).await;
                Ok(Step::TooLate)
            }
            Prewritten::All(at) => self.commit_explicitly(record, keys, at).await,
        }
    }

    /// Aborts the transaction in the background, if it may have written intents.
    pub(super) fn abandon(&mut self) {
        if self.has_intents {
            self.finish_in_background(self.record(), self.keys(), Verdict::Abort);
        }
    }

    /// Identifies the transaction's record. Valid once intents were sent.
    fn record(&self) -> Record {
        if let Some(spilled) = &self.spilled {
            return spilled.record();
        }
        let anchor = TxnAnchor { txn: self.txn, anchor: self.anchor_key() };
        let begun = self.begun.as_ref().map(PinnedSnapshot::ts).unwrap_or_default();
        Record { anchor, begun, spans: Vec::new() }
    }

    /// Sends all prewrites, and heartbeats while they run. The error says whether a prewrite
    /// without an answer may have taken effect.
    async fn prewrite(
        &mut self,
        record: &Record,
        ts: Timestamp,
        staging: Option<Staging>,
    ) -> Result<Prewritten, (KvError, bool)> {
        // What was spilled or locked is lost if the commit returns to its caller to wait there.
        let outage = self.core.env.config.outage;
        let wait = if self.spilled.is_some() || self.locks.needs_any() {
            outage
        } else {
            COMMIT_LOCK_WAIT
        };
        let sending = SendOptions::new(Some(self.txn), self.wait.min(wait));
        let sending = SendOptions { gives_way: self.gives_way, ..sending };

        // Without a STAGING record, the intents decide nothing, and may take any timestamp.
        let deadline = if staging.is_some() { self.deadline } else { Timestamp::MAX };
        let is_repeated = AtomicBool::new(false);
        let ticket_key = self.ticket_key().cloned();
        let (is_exact, receipt) = (self.is_exact, &self.receipt);
        let make = |writes: &[&Write], attempt: Attempt| {
            is_repeated.fetch_or(attempt == Attempt::Retry, Ordering::Relaxed);

            // Only the range of the anchor writes the record.
            let has_anchor = writes.iter().any(|write| write.key == record.anchor.anchor);
            let rows = writes.iter().filter(|write| Some(&write.key) != ticket_key.as_ref());
            RangeOp::Prewrite(PrewriteRequest {
                anchor: record.anchor.clone(),
                begun: record.begun,
                writes: rows.map(|write| (*write).clone()).collect(),
                ts,
                exact: is_exact && staging.is_some(),
                deadline,
                staging: staging.clone().filter(|_| has_anchor),
                receipt: Since(receipt.as_deref().filter(|_| has_anchor).cloned()),
            })
        };

        // A placeholder leads a prewrite to the range of the ticket, even if nothing is written there.
        let placeholder = ticket_key.as_ref().map(|key| Write {
            key: key.clone(),
            op: WriteOp::Check,
            condition: WriteCondition::Absent,
        });
        let mut routed: Vec<&Write> = self.writes.iter().collect();
        if let Some(ticket) = &placeholder {
            routed.insert(routed.partition_point(|write| write.key < ticket.key), ticket);
        }

        // Many prewrites keep this task busy for so long that others could take the transaction for dead.
        let heartbeats: BoxFuture<'_, _> = match self.writes.len() > WRITES_BESIDE_HEARTBEATS {
            true => spawned_heartbeats(&self.core, record),
            false => Box::pin(heartbeats(&self.core, record)),
        };

        // Heartbeats end first only if the transaction has ended. Then the prewrites are in vain.
        let mut scattered =
            match select(pin!(self.core.scatter(routed, sending, make)), heartbeats).await {
                Either::Left((scattered, _)) => scattered,
                Either::Right((aborted, _)) => return Err(aborted),
            };

        match scattered.error.take() {
            Some(error) => Err((error, scattered.maybe_done)),
            None => {
                let has_lost_answer = scattered.maybe_done || is_repeated.load(Ordering::Relaxed);
                match highest(&scattered, ts).map_err(|error| (error, true))? {
                    Prewritten::TooLate if has_lost_answer && staging.is_some() => {
                        Ok(Prewritten::TooLateOrResolved)
                    }
                    prewritten => Ok(prewritten),
                }
            }
        }
    }

    /// Finds out whether others have committed an attempt that seems to be too late. An intent that only
    /// checks leaves no version, but it is resolved only after the record has the decision.
    async fn ask_record(
        &mut self,
        record: Record,
        keys: Vec<Key>,
        now: Timestamp,
    ) -> KvResult<Step> {
        match end_txn(&self.core, &record, EndTxnAction::Heartbeat { now }).await {
            Ok(TxnStatus::Pending | TxnStatus::Staging(_)) => Ok(Step::TooLate),
            // It has ended one way or the other, or cannot be asked.
            _ => {
                self.settle_failure(record, keys, KvError::TxnAborted { txn: self.txn }, true).await
            }
        }
    }

    /// Commits by writing the record, after all intents were written.
    async fn commit_explicitly(
        &mut self,
        record: Record,
        keys: Vec<Key>,
        mut ts: Timestamp,
    ) -> KvResult<Step> {
        self.begin_sending().inspect_err(|_| self.abandon())?;
        for attempt in 0..COMMIT_ATTEMPTS_MAX {
            // Prewrites with a STAGING record have kept to the deadline. So this fails only without one.
            let is_drawn = attempt > 0;
            let needed = if is_drawn { ts.plus(DEADLINE_ROOM) } else { ts };
            self.extend_deadline(needed).await.inspect_err(|_| self.abandon())?;

            let action = match commit(&self.core, &record, ts, &keys) {
                EndTxnAction::Commit { ts, keys, spans } if is_drawn => {
                    EndTxnAction::CommitBy { deadline: self.deadline, ts, keys, spans }
                }
                action => action,
            };
            let status = match end_txn(&self.core, &record, action).await {
                Ok(status) => status,
                Err(KvError::TxnForgotten { .. }) => return Err(self.forgotten(record, keys)),
                // The record may or may not have been written. Cleanup finds out, but the caller
                // cannot wait for it.
                Err(error) => {
                    self.finish_in_background(record, keys, Verdict::Abort);
                    return Err(KvError::Ambiguous(error.to_string()));
                }
            };

            match status {
                TxnStatus::Committed(at) => {
                    self.finish_in_background(record, keys, Verdict::Committed(at));
                    return Ok(Step::Committed(at));
                }
                TxnStatus::Aborted => {
                    self.finish_in_background(record, keys, Verdict::Abort);
                    return Err(KvError::TxnAborted { txn: self.txn });
                }
                // A reader has demanded that the transaction commits above its snapshot.
                // SERIALIZABLE must check its reads again for a later timestamp; the other levels
                // simply take one.
                TxnStatus::Pending | TxnStatus::Staging(_) if self.is_exact => {
                    self.reserve(&record).await;
                    return Ok(Step::TooLate);
                }
                TxnStatus::Pending | TxnStatus::Staging(_) => {
                    ts = self.core.oracle.now().await.inspect_err(|_| {
                        self.abandon();
                    })?;
                }
            }
        }

        // Each time a reader had demanded a later timestamp in the meantime.
        self.abandon();
        Err(KvError::TxnAborted { txn: self.txn })
    }

    /// Makes readers wait for the next attempt. If that fails, they may only pass it again.
    async fn reserve(&self, record: &Record) {
        if let Ok(now) = self.core.oracle.now().await {
            let _ = end_txn(&self.core, record, EndTxnAction::Reserve { now }).await;
        }
    }

    /// The error of a transaction whose record is forgotten, and which has not committed explicitly.
    fn forgotten(&self, record: Record, keys: Vec<Key>) -> KvError {
        self.finish_in_background(record, keys, Verdict::Abort);

        // Others may have found all of its intents, committed it, and cleaned up.
        match self.is_staged && !Bug::ForgottenMeansAborted.is_planted() {
            true => KvError::Ambiguous(KvError::TxnForgotten { txn: self.txn }.to_string()),
            false => KvError::TxnAborted { txn: self.txn },
        }
    }

    /// Handles a failed prewrite. Usually the transaction cannot have been committed. But if an
    /// answer was lost, or an earlier attempt has left intents, all intents may exist. Then this
    /// asks the record to abort, and takes its answer.
    async fn settle_failure(
        &mut self,
        record: Record,
        keys: Vec<Key>,
        error: KvError,
        maybe_done: bool,
    ) -> KvResult<Step> {
        let error = match error {
            KvError::TxnForgotten { txn } => KvError::TxnAborted { txn },
            other => other,
        };

        // A range has refused its writes and no answer is missing: the transaction cannot be committed.
        if !maybe_done {
            self.finish_in_background(record, keys, Verdict::Abort);
            return Err(error);
        }

        let asking = Box::pin(end_txn(&self.core, &record, EndTxnAction::Abort));
        match within(&*self.core.env.clock, RECORD_WAIT, asking).await {
            Some(Ok(TxnStatus::Committed(ts))) => {
                self.finish_in_background(record, keys, Verdict::Committed(ts));
                Ok(Step::Committed(ts))
            }
            Some(Ok(_)) => {
                self.finish_in_background(record, keys, Verdict::Abort);
                Err(error)
            }
            Some(Err(KvError::TxnForgotten { .. })) => Err(self.forgotten(record, keys)),

            // The record does not answer in time. The cleanup decides later, but the caller needs
            // an answer now.
            Some(Err(_)) | None => {
                self.finish_in_background(record, keys, Verdict::Abort);
                Err(KvError::Ambiguous(error.to_string()))
            }
        }
    }
}

/// The highest timestamp of all intents.
fn highest<T>(scattered: &Scattered<T>, drawn: Timestamp) -> KvResult<Prewritten> {
    let mut highest = drawn;
    for (_, sent) in &scattered.parts {
        match &sent.response {
            RangeResponse::Prewrite(PrewriteResponse::Written(ts)) => {
                // An intent below the drawn timestamp could lie below a snapshot that missed it.
                assert!(*ts >= drawn, "an intent at {ts}, below the drawn timestamp {drawn}");
                highest = highest.max(*ts);
            }
            RangeResponse::Prewrite(PrewriteResponse::TooLate(_)) => {
                return Ok(Prewritten::TooLate);
            }
            _ => return Err(mismatch("a prewrite")),
        }
    }
    Ok(Prewritten::All(highest))
}
