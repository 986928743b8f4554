//! One request to one range: follows the leader, keeps trying through elections and dead nodes,
//! and says when the range has changed its bounds so that the request must be cut anew.

mod failure;

use crate::backoff::{Backoff, within};
use crate::client::Core;
use crate::costs::RoundTrip;
use crate::footprint::Footprint;
use crate::grants::Answer;
use crate::router::Route;
use crate::spawned::spawn;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::{KvError, MonoTime, NodeId, RangeId, SpanSet, TxnId};
use failure::Next;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// How much longer than its own timeout a request may take before it counts as lost.
const ANSWER_GRACE: Duration = Duration::from_secs(5);
/// An attempt that was answered after this long was waiting for a lock, not for a leader.
const LONG_ATTEMPT: Duration = Duration::from_secs(2);

/// A connection that breaks after so long has worked meanwhile: a silent node is found out sooner.
const LONG_CONNECTION: Duration = Duration::from_secs(5);

/// How long a replica on this node may take to catch up with a follower read before the leader is
/// asked instead.
const FOLLOWER_WAIT: Duration = Duration::from_secs(2);

/// After such a wait the leaders are asked for this long, or each page of a scan would wait again.
const FOLLOWER_PAUSE: Duration = Duration::from_secs(10);

/// On whose behalf, and how.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SendOptions {
    pub(crate) txn: Option<TxnId>,
    /// How long it may wait for locks.
    pub(crate) wait: Duration,
    /// A read that a replica on this node may answer.
    pub(crate) any_replica: bool,
    /// The same only under a read lease.
    pub(crate) may_use_lease: bool,
    /// Long work of this node: not in the caller's task, so that several such requests run at once.
    pub(crate) is_spawned: bool,
    /// What is done in one range has a use even if another one fails.
    pub(crate) in_each_range: bool,
    /// No key is sent before all earlier ones have their answers.
    pub(crate) in_key_order: bool,
    /// The leader expects short commits, which wait less behind commands of half the size.
    pub(crate) gives_way: bool,
    /// It is never repeated under a later epoch, not even if the range has the same keys again.
    pub(crate) is_for_one_epoch: bool,
}

impl SendOptions {
    /// To leaders only.
    pub(crate) fn new(txn: Option<TxnId>, wait: Duration) -> SendOptions {
        SendOptions {
            txn,
            wait,
            any_replica: false,
            may_use_lease: false,
            is_spawned: false,
            in_each_range: false,
            in_key_order: false,
            gives_way: false,
            is_for_one_epoch: false,
        }
    }

    /// The same, for releases and cleanup: a range that fails does not stop the work in the others.
    pub(crate) fn to_each_range(txn: TxnId, wait: Duration) -> SendOptions {
        SendOptions { in_each_range: true, ..SendOptions::new(Some(txn), wait) }
    }
}

/// Which attempt an operation is built for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// At the leader, for the first time or after attempts that did nothing.
    Leader,
    /// At the leader, and an earlier attempt may have taken effect.
    Retry,
    /// At a replica that need not lead.
    Follower,
}

/// An answer and where it came from.
#[derive(Debug)]
pub(crate) struct Sent {
    pub(crate) response: RangeResponse,
    pub(crate) range: RangeId,
    pub(crate) node: NodeId,
    /// The range's keys when it answered.
    pub(crate) spans: SpanSet,
}

/// No answer.
#[derive(Debug)]
pub(crate) enum Failed {
    /// The range's bounds have changed and the router knows better by now. `maybe_done`: an
    /// attempt may have taken effect.
    Recut { maybe_done: bool },
    /// Final. `maybe_done`: an earlier attempt may have taken effect all the same.
    Error { error: KvError, maybe_done: bool },
}

/// The attempts of one request.
#[derive(Default)]
struct RetryState {
    backoff: Backoff,
    /// An attempt without an answer may have taken effect.
    maybe_done: bool,
    misses: usize,
    /// The request may wait for a lock for longer than an outage may last.
    may_queue: bool,
}

impl RetryState {
    /// Notes an attempt that has failed.
    fn note(&mut self, error: &KvError, started: MonoTime, now: MonoTime) {
        let lasted = now.since(started);
        self.maybe_done |= error.is_ambiguous();

        // The request was waiting for a lock, so there was no outage.
        let has_broken = self.may_queue && matches!(error, KvError::Unreachable { .. });
        if lasted > LONG_ATTEMPT && is_word_of_change(error)
            || lasted > LONG_CONNECTION && has_broken
        {
            self.backoff.restart();
        }

        // The range has sat through an outage on our behalf, maybe after a wait for a lock.
        if let KvError::RecordUnavailable { waited_ms, .. } = error {
            let before = lasted.saturating_sub(Duration::from_millis(*waited_ms));
            self.backoff.backdate(if before > LONG_ATTEMPT { started + before } else { started });
        }

        self.misses += 1;
    }
}

impl Core {
    /// Sends until there is an answer, the bounds have changed, or the backoff gives up. `make` builds
    /// the operation of an attempt.
    pub(crate) async fn send(
        &self,
        mut route: Arc<Route>,
        sending: SendOptions,
        mut make: impl FnMut(Attempt) -> RangeOp,
    ) -> Result<Sent, Failed> {
        let own = self.env.transport.local_node();
        if sending.may_use_lease
            && self.leases_for(&route).is_some()
            && let Some(sent) =
                Box::pin(self.send_leased(&route, sending, make(Attempt::Leader))).await
        {
            return Ok(sent);
        }
        if sending.any_replica
            && route.descriptor.replica_on(own).is_some()
            && let begun = self.env.clock.now()
            && begun.0 >= self.lags_until.load(Ordering::Relaxed)
        {
            let sending = SendOptions { wait: FOLLOWER_WAIT, ..sending };
            let body = make(Attempt::Follower);

            // If the replica on this node cannot answer, the leader can.
            if let Ok(sent) = self.attempt(&route, Some(own), sending, body).await {
                return Ok(sent);
            }
            let now = self.env.clock.now();
            if now.since(begun) >= FOLLOWER_WAIT {
                self.lags_until.store((now + FOLLOWER_PAUSE).0, Ordering::Relaxed);
            }
        }

        // Everything else goes to the leader, wherever it moves.
        let mut target = route.first_target(own);
        let (may_queue, epoch) = (sending.wait > self.env.config.outage, route.descriptor.epoch);
        let mut tries = RetryState { may_queue, ..RetryState::default() };
        loop {
            let started = self.env.clock.now();
            let body = make(if tries.maybe_done { Attempt::Retry } else { Attempt::Leader });
            let error = match self.attempt(&route, target, sending, body).await {
                Ok(sent) => {
                    self.note_leader(&route, target);
                    return Ok(sent);
                }
                Err(error) => error,
            };

            tries.note(&error, started, self.env.clock.now());
            match self.next(&mut route, target, &error, tries.misses).await {
                Next::Again { .. }
                    if sending.is_for_one_epoch && route.descriptor.epoch != epoch =>
                {
                    return Err(Failed::Recut { maybe_done: tries.maybe_done });
                }
                Next::Again { target: next, at_once } => {
                    target = next.or_else(|| route.first_target(own));
                    self.router.set_leader(&route, target);
                    if let Err(error) = tries.backoff.wait(&self.env, at_once, &error).await {
                        return Err(Failed::Error { error, maybe_done: tries.maybe_done });
                    }
                }
                Next::Recut => return Err(Failed::Recut { maybe_done: tries.maybe_done }),
                Next::Fail => return Err(Failed::Error { error, maybe_done: tries.maybe_done }),
            }
        }
    }

    fn note_leader(&self, route: &Arc<Route>, target: Option<NodeId>) {
        if route.leader != target {
            self.router.set_leader(route, target);
        }
    }

    /// One attempt at one node.
    pub(crate) async fn attempt(
        &self,
        route: &Route,
        target: Option<NodeId>,
        sending: SendOptions,
        mut body: RangeOp,
    ) -> Result<Sent, KvError> {
        let range = route.descriptor.range;
        let node = target.ok_or(KvError::RangeNotFound(range))?;

        let wanted = match (&mut body, sending.txn) {
            (RangeOp::Lock(lock), Some(txn)) => {
                lock.last_release.0 = self.keeper.last_release(txn);
                Some((txn, lock.keys.clone(), lock.strength, self.keeper.reports.mark()))
            }
            _ => None,
        };
        let request = RangeRequest {
            range,
            epoch: route.descriptor.epoch,
            txn: sending.txn,
            timeout_ms: sending.wait.as_millis() as u64,
            body,
        };

        let is_remote = node != self.env.transport.local_node();
        self.cache.usage.note_request(&request.body, is_remote);
        Footprint::note(&request.body, is_remote);

        let mut answer = self.env.transport.send_range(node, request);
        if sending.is_spawned && node == self.env.transport.local_node() {
            answer = spawn(&*self.env.clock, answer);
        }

        // The range ends the request in time by itself. The grace is for its answer.
        let trip = RoundTrip::begin();
        let answer = within(&*self.env.clock, sending.wait + ANSWER_GRACE, answer).await;
        trip.end(node != self.env.transport.local_node());
        let response = answer.unwrap_or(Err(KvError::Unreachable { node, maybe_sent: true }))?;

        // A grant that the next leader has not heard of counts as a lost answer.
        if let (Some((txn, keys, strength, mark)), RangeResponse::Lock(lock)) = (wanted, &response)
        {
            let (values, since, is_proposed) = (&lock.values, lock.since, lock.is_proposed.0);
            let answer = Answer { keys: &keys, values, strength, since, is_proposed };
            if !self.keeper.accept(txn, mark, &answer) {
                return Err(KvError::Unreachable { node, maybe_sent: true });
            }
        }
        Ok(Sent { response, range, node, spans: route.descriptor.spans.clone() })
    }
}

/// The range was there and has moved on, which ends what waited in it. A silent node says no such
/// thing, however long it took to find that out.
fn is_word_of_change(error: &KvError) -> bool {
    matches!(
        error,
        KvError::NotLeader { .. } | KvError::StaleEpoch { .. } | KvError::RangeNotFound(_)
    )
}
