//! Reads on replicas that do not lead.
//!
//! A replica may answer a read at the timestamp T once it has applied everything that will ever
//! exist at or below T:
//!
//! 1. It asks the leader to record the read. From then on the leader writes nothing at or below T,
//!    and running writes are applied there.
//! 2. It asks the leader how much of the log is applied.
//! 3. It waits until it has applied as much itself, and reads its own data.
//!
//! So the rows come from this node, and the leader handles only two short messages.

use super::read::{ReadView, check_safe_point};
use crate::call::{Call, near_part};
use crate::conflict::{Conflicts, Outcome, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::refresh::RefreshRequest;
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::zoo::Bug;
use base::{KvError, KvResult, NodeId, Span, Timestamp};
use std::time::Duration;

/// Longest pause between two checks of this replica's progress.
const PROGRESS_PAUSE: Duration = Duration::from_millis(50);

/// Reads at the timestamp `at` from this replica's own data.
pub(super) async fn read<T>(
    call: &Call,
    at: Timestamp,
    latch_spans: LatchSpans<'_>,
    evaluate: impl Fn(&ReadView<'_>) -> KvResult<Outcome<T>>,
) -> KvResult<(T, Timestamp)> {
    let spans = spans(call, latch_spans)?;
    let mut conflicts = Conflicts::of_read(call);
    loop {
        let leader = match call.replica.replication.leader() {
            Some(leader) if leader.node != call.replica.env.node => leader.node,
            _ => return Err(call.replica.not_leader()),
        };

        let applied = announce(call, leader, spans.clone(), at).await?;
        catch_up(call, applied).await?;

        let view = call.pin_applied()?;
        check_exists(call)?;
        check_safe_point(call, latch_spans, at)?;
        let read_view = ReadView::new(call, &view, at, &conflicts);

        let outcome = evaluate(&read_view)?;
        match outcome {
            Outcome::Done(value) => return Ok((value, at)),
            Outcome::Blocked(intents) => {
                drop(view);
                conflicts.settle(call, intents, Purpose::Read(at)).await?;
            }
        }
    }
}

/// Records a read on the leader. Returns the log index with which this replica has all that the
/// read sees.
async fn announce(call: &Call, leader: NodeId, spans: Vec<Span>, at: Timestamp) -> KvResult<u64> {
    // A refresh from `at` to `at` changes nothing, but records the read.
    let refresh = RefreshRequest { spans, from: at, to: at };
    ask(call, leader, RangeOp::Refresh(refresh)).await?;

    // Every write at or below `at` is applied on the leader now, so it lies below this log index.
    match ask(call, leader, RangeOp::Stats(StatsRequest::default())).await? {
        RangeResponse::Stats(stats) => Ok(stats.applied),
        other => Err(KvError::Fatal(format!("unexpected answer: {other:?}"))),
    }
}

/// The touched keys as spans within the range.
fn spans(call: &Call, latch_spans: LatchSpans<'_>) -> KvResult<Vec<Span>> {
    let descriptor = call.descriptor()?;
    let keys = latch_spans.keys.iter().map(|key| Span::point(key.clone()));
    keys.chain(latch_spans.spans.iter().cloned())
        .map(|span| near_part(&descriptor, &span, false))
        .collect()
}

/// Sends a request to the leader's replica of this range.
async fn ask(call: &Call, leader: NodeId, body: RangeOp) -> KvResult<RangeResponse> {
    // A leader that has failed must not use up all the time of the request.
    let left = call.deadline.since(call.now()).min(call.config().patience);
    let request = RangeRequest {
        range: call.replica.range,
        epoch: call.epoch,
        txn: None,
        timeout_ms: (left.as_millis() as u64).max(1),
        body,
    };

    call.replica.env.peers.send_range(leader, request).await
}

/// Waits until this replica has applied the log up to `index`.
async fn catch_up(call: &Call, index: u64) -> KvResult<()> {
    loop {
        let more = call.replica.on_applied();
        if call.replica.replication.progress().1 >= index || Bug::FollowerReadsEarly.is_planted() {
            return Ok(());
        }
        check_exists(call)?;
        call.replica.replication.expedite();
        call.check_deadline()?;
        // The event may come just before the counter is updated, so look again after a short time
        // in any case.
        call.within(PROGRESS_PAUSE, more).await;
    }
}

/// A destroyed replica never catches up, and its rows may be gone. The sender's next request finds its successor.
fn check_exists(call: &Call) -> KvResult<()> {
    if call.replica.replication.is_destroyed() {
        return Err(KvError::RangeNotFound(call.replica.range));
    }
    Ok(())
}
