//! Conflicts with the intents of other transactions.
//!
//! A request that finds such an intent asks the range of the transaction's record for its state:
//!
//! * **committed or aborted**: the intent is resolved, and the request is evaluated again;
//! * **pending, and the request is a read**: the transaction is made to commit above the read's
//!   timestamp, and the read ignores the intent;
//! * **otherwise alive**: the request waits until the intent is resolved here, or asks again after
//!   a pause;
//! * **STAGING, and its coordinator has died**: the request counts the transaction's intents and
//!   decides it ([`recover()`]).
//!
//! A commit that its coordinator has [`announced`] needs no question. Only a write that cannot replace the intent by
//! itself gets here then, and it stores the decision first.
//!
//! **A request never holds latches while it asks.** And it uses the answer only on a state that it
//! pins afterwards.

pub(crate) mod announced;
pub(crate) mod commits;
pub(crate) mod dispatch;
pub(crate) mod group;
pub(crate) mod recover;
mod verdict;

use crate::call::Call;
use crate::conflict::dispatch::Dispatch;
use crate::conflict::group::{Alive, Group, by_txn};
use crate::conflict::recover::{decide, recover};
use crate::conflict::verdict::Verdict;
use crate::locks::probe;
use crate::locks::watch::WaitWatch;
use crate::replica::waits::IntentWait;
use base::api::push::{PushRequest, PushResponse};
use base::api::{RangeOp, RangeResponse, TxnStatus};
use base::{Key, KvError, KvResult, Timestamp, TxnId};
use futures::future::{Either, select};
use std::time::Duration;
use storage::mvcc::Intent;

/// The result of an evaluation.
pub(crate) enum Outcome<T> {
    /// The request was evaluated, with this result.
    Done(T),
    /// These intents of other transactions block the request.
    Blocked(Vec<(Key, Intent)>),
}

/// The kind of request that has found the intents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A reader at this timestamp.
    Read(Timestamp),
    /// A write, or a read of the newest version.
    Write,
}

/// The meaning of an intent for a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IntentVisibility {
    /// The read does not see it.
    Ignore,
    /// The read sees it like a version.
    Visible,
    /// The state of its transaction must be found out first.
    Unknown,
}

/// The states of other transactions that one request has learned.
#[derive(Default)]
pub(crate) struct Conflicts {
    verdicts: Vec<(TxnId, Verdict)>,
    watch: Option<WaitWatch>,
    _shown: Option<IntentWait>,
    pauses: u32,
}

impl Conflicts {
    /// For a read: begins with what other requests of this node have learned. Call this before the
    /// data is pinned.
    pub(crate) fn of_read(call: &Call) -> Conflicts {
        let known = call.replica.env.commits.known(|| call.now()).into_iter();
        let verdicts = known.map(|(txn, ts)| (txn, Verdict::Committed(ts))).collect();
        Conflicts { verdicts, ..Conflicts::default() }
    }

    /// Asks for the states of the intents' transactions, resolves the intents of finished ones, and
    /// waits for the first running one.
    pub(crate) async fn settle(
        &mut self,
        call: &Call,
        blocked: Vec<(Key, Intent)>,
        purpose: Purpose,
    ) -> KvResult<()> {
        let alive = self.ask(call, blocked, purpose).await?;
        let Some(alive) = alive.into_iter().next() else { return Ok(()) };
        let key = alive.key.clone();
        let waited = self.wait(call, alive).await;

        // For a transaction that writes, the intent is a lock: it may wait for that longer than one request does.
        let is_write = purpose == Purpose::Write && call.txn.is_some();
        waited.map_err(|error| match error {
            KvError::Unavailable(_) if is_write => KvError::LockNotAvailable { key },
            other => other,
        })
    }

    /// Asks for the states of the intents' transactions and resolves the intents of finished ones.
    /// Returns the running ones.
    pub(crate) async fn ask(
        &mut self,
        call: &Call,
        blocked: Vec<(Key, Intent)>,
        purpose: Purpose,
    ) -> KvResult<Vec<Alive>> {
        let mut unknown = Vec::new();
        for group in by_txn(blocked) {
            match (call.replica.env.announced.get(group.anchor.txn), purpose) {
                (Some(ts), Purpose::Read(_)) => self.learn_announced(call, group.anchor.txn, ts),
                (announced, _) => unknown.push((group, announced)),
            }
        }
        if unknown.is_empty() {
            return Ok(Vec::new());
        }

        let dispatch = Dispatch::of(call);

        // The range of the record compares this with the last heartbeat.
        let now = call.replica.env.oracle.now().await?;
        let mut alive = Vec::new();

        for (group, announced) in unknown {
            // Afterwards the record has the decision, or was forgotten with it.
            if let Some(ts) = announced {
                decide(&dispatch, &group.anchor, ts, true).await?;
                self.finish(&dispatch, group, TxnStatus::Committed(ts), purpose).await?;
                continue;
            }

            // The announcement may have gone to an earlier leader.
            let answer = push(&dispatch, &group, purpose, now).await?;
            if answer == PushResponse::Alive
                && let Some(ts) = probe::commit_of(call, group.anchor.txn).await
            {
                self.learn(group.anchor.txn, Verdict::Committed(ts));
                continue;
            }
            alive.extend(self.take_answer(&dispatch, group, purpose, answer).await?);
        }
        Ok(alive)
    }

    /// Acts on the answer about a transaction. Returns the transaction if it is running.
    async fn take_answer(
        &mut self,
        dispatch: &Dispatch,
        group: Group,
        purpose: Purpose,
        answer: PushResponse,
    ) -> KvResult<Option<Alive>> {
        let status = match answer {
            PushResponse::Finished(status) => status,
            PushResponse::Pushed => match purpose {
                // It can only commit above the reader now.
                Purpose::Read(at) => {
                    self.learn(group.anchor.txn, Verdict::Above(at));
                    return Ok(None);
                }
                Purpose::Write => return Ok(Some(Alive { is_prepared: true, ..group.alive() })),
            },
            PushResponse::Alive => return Ok(Some(group.alive())),
            // The coordinator is silent, but the transaction may be committed.
            PushResponse::Recover(staging) => {
                match recover(dispatch, &group.anchor, staging).await? {
                    status @ (TxnStatus::Committed(_) | TxnStatus::Aborted) => status,
                    _ => return Ok(Some(group.alive())),
                }
            }
        };

        self.finish(dispatch, group, status, purpose).await?;
        Ok(None)
    }

    /// Waits until the transaction's intents are resolved on this replica, but at most for a short
    /// pause.
    pub(crate) async fn wait(&mut self, call: &Call, alive: Alive) -> KvResult<()> {
        let Alive { txn, key, .. } = alive;
        if call.now() >= call.deadline {
            return Err(KvError::Unavailable(format!("{txn} on {key} is not decided yet")));
        }

        self._shown = call.txn.map(|waiter| IntentWait::new(&call.replica, waiter, txn));

        // A long wait may be part of a deadlock.
        let watch = self.watch.get_or_insert_with(|| WaitWatch::new(call));
        if watch.is_due(call.now(), &key, &[txn]) {
            watch.report(call, &key, &[txn]).await?;
        }

        // The pause grows with every wait, as the transaction may be a long one.
        let config = call.config();
        let pause = (config.ask_again_min * (1 << self.pauses.min(10))).min(config.ask_again_max);
        self.pauses += 1;

        let resolved = call.replica.on_resolved(txn);
        if call.replica.env.announced.get(txn).is_some() {
            // The announcement has come since the question.
            call.replica.resolved(txn);
        }
        let pause = pause.min(call.deadline.since(call.now())).max(Duration::from_micros(1));

        if let Either::Right((_, resolved)) =
            select(resolved, call.replica.env.clock.sleep(pause)).await
        {
            drop(resolved);
            call.replica.sweep_resolved(txn);
        }
        Ok(())
    }

    /// Records the end of a transaction and resolves its intents.
    async fn finish(
        &mut self,
        dispatch: &Dispatch,
        group: Group,
        status: TxnStatus,
        purpose: Purpose,
    ) -> KvResult<()> {
        let txn = group.anchor.txn;
        let verdict = match status {
            TxnStatus::Committed(ts) => Verdict::Committed(ts),
            TxnStatus::Aborted => Verdict::Aborted,
            other => return Err(KvError::Fatal(format!("{txn} is finished as {other:?}"))),
        };
        self.learn(txn, verdict);
        if let TxnStatus::Committed(ts) = status {
            dispatch.remember(txn, ts);
        }

        match purpose {
            Purpose::Write => dispatch.resolve(txn, status, group.keys).await,
            // The read can go on at once. Resolving in the background saves other requests from
            // asking.
            Purpose::Read(_) => {
                dispatch.resolve_later(txn, status, group.keys);
                Ok(())
            }
        }
    }
}

/// Asks the range of the transaction's record for its state.
async fn push(
    dispatch: &Dispatch,
    group: &Group,
    purpose: Purpose,
    now: Timestamp,
) -> KvResult<PushResponse> {
    let push_above = match purpose {
        Purpose::Read(at) => at,
        // A write cannot pass an intent: it has to wait for the end of the transaction.
        Purpose::Write => Timestamp::ZERO,
    };
    let request =
        PushRequest { anchor: group.anchor.clone(), push_above, now, intent_ts: group.lowest_ts };
    match dispatch.send(&group.anchor.anchor, RangeOp::Push(request)).await? {
        RangeResponse::Push(response) => Ok(response),
        other => Err(unexpected("push", &other)),
    }
}

fn unexpected(request: &str, response: &RangeResponse) -> KvError {
    KvError::Fatal(format!("unexpected answer to a {request}: {response:?}"))
}
