//! Merge: the *left* range takes the keys of the *right* one, wherever those lie (`docs/design/placement.md#merges`).
//!
//! ```text
//!   left     Absorbing ──────────► all replicas of both have it on disk ──► merged
//!   right               Frozen ──►                                          gone
//! ```
//!
//! **Only the task that has begun a merge completes it, and only in its term.** So a later leader that finds its
//! range absorbing knows that the merge has failed, and thaws the right range. That one never thaws by itself.

use crate::call::Call;
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::dispatch::Dispatch;
use crate::replica::Replica;
use crate::replica::handover::{self, FrozenLocks};
use crate::sequencer::latches::LatchSpans;
use base::api::admin::{MergeRequest, MergeStep};
use base::api::forfeits::Forfeits;
use base::api::lock::GrantedLock;
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::Since;
use base::zoo::Bug;
use base::{
    KvError, KvResult, MergePhase, Merging, NodeId, RangeDescriptor, RangeId, Span, Timestamp,
};
use futures::channel::oneshot;
use futures::future::try_join_all;
use std::sync::Arc;
use std::time::Duration;

/// How long the replicas may take to apply a phase. Requests to the frozen range wait meanwhile.
pub(super) const REPLICAS_WAIT: Duration = Duration::from_secs(2);

/// Pause between two questions to a replica, and longest between two attempts to thaw.
pub(super) const ASK_AGAIN: Duration = Duration::from_millis(2);
pub(super) const THAW_AGAIN: Duration = Duration::from_millis(200);

/// The number of intents of a range that has too many to count them.
const COUNTLESS: usize = u32::MAX as usize;

pub(super) async fn run(call: Call, request: MergeRequest) -> KvResult<RangeResponse> {
    match request.step {
        MergeStep::Absorb => {
            // It goes on if the caller leaves: nobody else would thaw the right range.
            let (sender, answer) = oneshot::channel();
            let clock = Arc::clone(&call.replica.env.clock);
            clock.spawn(Box::pin(async move { drop(sender.send(absorb(&call, request).await)) }));
            answer.await.unwrap_or(Err(KvError::Shutdown)).map(RangeResponse::Descriptor)
        }
        MergeStep::Freeze { left } => {
            let call = Call { is_merging: true, ..call };
            let locks = freeze(&call, request, left).await?;
            Ok(RangeResponse::Frozen(locks, Since(call.replica.replication.forfeits())))
        }
        MergeStep::Thaw => {
            thaw(&Call { is_merging: true, ..call }, request).await.map(|()| RangeResponse::Done)
        }
    }
}

async fn absorb(call: &Call, request: MergeRequest) -> KvResult<RangeDescriptor> {
    let term = call.leading().await?;
    let (left, right) = (call.descriptor()?, right_range(call, request)?);
    let start = Since((*right.start() != left.spans.hull().end).then(|| right.start().clone()));

    // With a replica away, the right range would be frozen in vain.
    await_replicas(call, [(left.range, left.epoch), (right.range, right.epoch)]).await?;

    let phase = MergePhase::Absorbing { right: right.range, epoch: right.epoch, start };
    let absorbing = set_phase(call, term, phase).await?;
    let call = Call::new(Arc::clone(&call.replica), absorbing.epoch, None);
    let result = complete(&call, term, &right, request).await;

    // If the outcome is unknown, this replica leads no more, and the merge may still happen.
    if result.as_ref().is_err_and(|error| !error.is_ambiguous()) {
        give_up(call, term).await;
    }
    result
}

/// The descriptor of the right range, if the two can be merged.
fn right_range(call: &Call, request: MergeRequest) -> KvResult<Arc<RangeDescriptor>> {
    let (left, store) = (call.descriptor()?, call.replica.store.upgrade());
    let right = store.and_then(|store| store.replica(request.right));
    let fits = |right: &Arc<RangeDescriptor>| {
        right.epoch == request.epoch
            && right.spans.is_disjoint(&left.spans)
            && [&left, right].iter().all(|range| range.merge_phase() == MergePhase::Idle)
            && !left.has_learner()
            && right.replicas.len() == left.replicas.len()
            && right.replicas.iter().all(|own| left.kind_on(own.node) == Some(own.kind))
    };

    let refuse = |why: &str| {
        Err(KvError::Fatal(format!("cannot merge {} into {}: {why}", request.right, left.range)))
    };
    match right.map(|right| right.replication.descriptor()).filter(fits) {
        Some(right) if RangeDescriptor::can_hold(&left.spans.union(&right.spans)) => Ok(right),
        Some(_) => refuse("they have too many spans"),
        None => refuse("they are not idle on the same nodes"),
    }
}

/// Freezes the right range and takes its keys.
async fn complete(
    call: &Call,
    term: u64,
    right: &RangeDescriptor,
    request: MergeRequest,
) -> KvResult<RangeDescriptor> {
    let (replica, left) = (&call.replica, call.descriptor()?);
    let (locks, forfeits, drawn) = prepare(call, right, request).await.map_err(|error| {
        // Whatever has happened to the right range, the merge has not.
        KvError::Unavailable(format!("{} is not merged: {error}", right.range))
    })?;
    replica.adopt_forfeits(term, forfeits, drawn).await?;

    // The right range changes no more, so no write has to wait while it is read.
    let intents_added =
        replica.count_intents(&right.spans).map_or(COUNTLESS, |count| count as usize);
    let checks_added = match Bug::MergeForgetsChecks.is_planted() {
        true => Vec::new(),
        false => replica.stored_checks(&right.spans)?,
    };
    let merged = merged(&left, right);

    let latch = replica.sequencer.write(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    if !Bug::MergeForgetsReads.is_planted() {
        replica.sequencer.reset(drawn);
    }
    replica.inherit_versions(drawn);
    replica.note_bar(drawn);
    if !Bug::MergeForgetsGarbage.is_planted() {
        replica.garbage.suspect_all(drawn);
    }
    replica.journal.raise_floor(drawn);
    if !replica.inherit_in_term(term, locks) {
        return Err(replica.not_leader());
    }

    let trigger = Trigger::Merge { merged: merged.clone(), right: right.range };
    replicate(replica, &view, latch, Plan { intents_added, checks_added, ..Plan::of(trigger) })
        .await?;

    // They show only this range's part of each commit, so a cut would seem to part none.
    replica.load.clear_samples();
    Ok(merged)
}

/// The descriptor after the merge. `right` is that from before the freeze.
fn merged(left: &RangeDescriptor, right: &RangeDescriptor) -> RangeDescriptor {
    let lower = if left.start() < right.start() { left } else { right };
    RangeDescriptor {
        spans: left.spans.union(&right.spans),
        epoch: left.epoch.max(right.epoch + 1) + 1,
        merging: Since(in_phase(lower, MergePhase::Idle)),
        ..left.clone()
    }
}

fn in_phase(descriptor: &RangeDescriptor, phase: MergePhase) -> Merging {
    Merging { is_allowed: descriptor.merging.0.is_allowed, phase }
}

/// Returns the locks and forfeits of the right range, and a timestamp above all that it has ever read or written.
async fn prepare(
    call: &Call,
    right: &RangeDescriptor,
    request: MergeRequest,
) -> KvResult<(Vec<GrantedLock>, Forfeits, Timestamp)> {
    let left = call.replica.range;
    let freeze = RangeOp::Merge(MergeRequest { step: MergeStep::Freeze { left }, ..request });
    let RangeResponse::Frozen(locks, forfeits) =
        Dispatch::of(call).send(right.start(), freeze).await?
    else {
        return Err(KvError::Fatal("unexpected answer to a freeze".into()));
    };

    // Afterwards the right range's group is gone: a replica that lagged could never catch up.
    if !Bug::MergeDoesNotWait.is_planted() {
        await_replicas(call, [(left, call.epoch), (right.range, right.epoch + 1)]).await?;
    }
    Ok((locks, forfeits.0, call.replica.env.oracle.now().await?))
}

/// Waits until the replicas of these ranges on all nodes have these epochs.
pub(super) async fn await_replicas<const N: usize>(
    call: &Call,
    ranges: [(RangeId, u64); N],
) -> KvResult<()> {
    let mut waits = Vec::new();
    for node in call.descriptor()?.replicas.iter().map(|replica| replica.node) {
        waits.extend(ranges.map(|(range, epoch)| await_replica(call, node, range, epoch)));
    }
    try_join_all(waits).await.map(drop)
}

async fn await_replica(call: &Call, node: NodeId, range: RangeId, epoch: u64) -> KvResult<()> {
    let (env, end) = (&call.replica.env, call.now() + REPLICAS_WAIT);
    loop {
        let (timeout_ms, body) =
            (REPLICAS_WAIT.as_millis() as u64, RangeOp::Stats(StatsRequest::default()));
        let asking =
            env.peers.send_range(node, RangeRequest { range, epoch, txn: None, timeout_ms, body });

        let reached = match call.within(end.since(call.now()), asking).await {
            Some(Ok(RangeResponse::Stats(stats))) => Some(stats.descriptor.epoch),
            // It has yet to apply the split that has made the range.
            Some(Err(KvError::RangeNotFound(_))) => Some(0),
            _ => None,
        };
        match reached {
            Some(reached) if reached == epoch => return Ok(()),
            Some(reached) if reached < epoch && call.now() < end => {
                env.clock.sleep(ASK_AGAIN).await
            }
            _ => return Err(KvError::Unavailable(format!("{range} is not ready on {node}"))),
        }
    }
}

/// Replicates another phase of the range. Returns the new descriptor.
pub(super) async fn set_phase(
    call: &Call,
    term: u64,
    phase: MergePhase,
) -> KvResult<RangeDescriptor> {
    let merging = in_phase(&*call.descriptor()?, phase);
    set_merging(call, term, merging).await
}

/// The same for all of its part in merges.
pub(super) async fn set_merging(
    call: &Call,
    term: u64,
    merging: Merging,
) -> KvResult<RangeDescriptor> {
    // The new epoch would refuse a commit that is proposed behind it, and whose locks have passed on.
    let spans = if Bug::MergeRefusesCommits.is_planted() { Vec::new() } else { vec![Span::all()] };
    let latch = call.replica.sequencer.write(LatchSpans::spans(&spans), Timestamp::MAX).await;
    replicate_merging(call, term, latch, merging).await
}

/// The same under latches on all keys.
async fn replicate_merging(
    call: &Call,
    term: u64,
    latches: impl Send + 'static,
    merging: Merging,
) -> KvResult<RangeDescriptor> {
    let view = call.pin(term).await?;
    let mut descriptor = RangeDescriptor { epoch: call.epoch + 1, ..(*view.descriptor).clone() };
    descriptor.merging.0 = merging;
    let plan = Plan::of(Trigger::MergePhase { descriptor: descriptor.clone() });
    replicate(&call.replica, &view, latches, plan).await?;
    Ok(descriptor)
}

async fn freeze(call: &Call, request: MergeRequest, left: RangeId) -> KvResult<Vec<GrantedLock>> {
    let before = call.replica.replication.descriptor();
    if !before.is_frozen() {
        super::sequence::hand_over(call, &before.spans).await;
    }

    let (frozen, view, locks) = FrozenLocks::of_all(call).await?;
    let (own, phase) = (&view.descriptor, MergePhase::Frozen { left });
    let is_repeated = own.epoch == request.epoch + 1 && own.merge_phase() == phase;
    if own.range != request.right || (own.epoch != request.epoch && !is_repeated) {
        return Err(KvError::Fatal(format!("{} has changed", request.right)));
    }
    if locks.iter().map(handover::bytes_of).sum::<usize>() > call.config().command_bytes_max {
        return Err(KvError::Fatal(format!("{} holds many row locks", own.range)));
    }

    if !is_repeated {
        replicate_merging(call, view.term, frozen, in_phase(own, phase)).await?;
    }
    Ok(locks)
}

async fn thaw(call: &Call, request: MergeRequest) -> KvResult<()> {
    let term = call.leading().await?;
    let own = call.pin(term).await?.descriptor;

    // A range that has not frozen gets the next epoch too: the request to freeze may still be on its way.
    if own.range == request.right && own.epoch == request.epoch + u64::from(own.is_frozen()) {
        set_phase(call, term, MergePhase::Idle).await?;
    }
    Ok(())
}

/// Called when a replica begins to lead: gives up the merge of an earlier leader.
pub(crate) fn give_up_later(replica: &Arc<Replica>, term: u64) {
    if let MergePhase::Absorbing { .. } = replica.replication.descriptor().merge_phase() {
        replica.env.clock.spawn(Box::pin(give_up(Call::own(replica), term)));
    }
}

/// Thaws the right range, and only then forgets the merge. It tries for as long as the term lasts.
async fn give_up(call: Call, term: u64) {
    let (replica, mut pause) = (&call.replica, ASK_AGAIN);
    while replica.leadership.is_leading(term) {
        let Ok(own) = call.descriptor() else { return };
        match undo(&call, term, &own).await {
            Ok(()) => return,
            Err(error) => tracing::debug!(range = %own.range, %error, "a merge is not undone yet"),
        }

        replica.env.clock.sleep(pause).await;
        pause = THAW_AGAIN.min(pause * 2);
    }
}

async fn undo(call: &Call, term: u64, own: &RangeDescriptor) -> KvResult<()> {
    let MergePhase::Absorbing { right, epoch, start } = own.merge_phase() else { return Ok(()) };
    call.replica
        .locks()
        .retain(&own.spans, &KvError::StaleEpoch { current: Box::new(own.clone()) });

    // Another range may have frozen it first, and be about to take its keys.
    let is_taken = |seen: &RangeDescriptor| {
        (seen.range, seen.epoch) == (right, epoch + 1)
            && matches!(seen.merge_phase(), MergePhase::Frozen { left } if left != own.range)
            && !Bug::RivalMergeThaws.is_planted()
    };
    let thaw = RangeOp::Merge(MergeRequest { step: MergeStep::Thaw, right, epoch });
    let start = start.0.unwrap_or_else(|| own.spans.hull().end);
    Dispatch::of(call).try_unless(&start, thaw, is_taken).await?;
    set_phase(call, term, MergePhase::Idle).await.map(drop)
}
