//! Transfers leadership to another node, with the row locks. Touches the whole range: writes wait meanwhile.
//!
//! So it first waits, holding nothing, until the successor has applied the log. One that lags, is dead or is stopping
//! would stall the range for an election timeout, or lose the locks.

use crate::call::Call;
use crate::replica::handover::{FrozenLocks, bequeath, revoke};
use base::api::admin::TransferLeaderRequest;
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::{BoxFuture, KvError, KvResult, NodeId};
use futures::channel::oneshot;
use futures::future::select_ok;
use std::sync::Arc;
use std::time::Duration;

/// How long a successor may take to catch up, and the pause between two questions to it.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);
const ASK_AGAIN: Duration = Duration::from_millis(10);

/// Each possible successor is asked so much earlier than the next.
const HEAD_START: Duration = Duration::from_millis(50);

pub(super) async fn run(call: &Call, request: TransferLeaderRequest) -> KvResult<()> {
    hand_over(call, Some(request.target)).await
}

/// Without a target, a follower that is ready takes over, or else the one with the most entries.
pub(crate) async fn hand_over(call: &Call, target: Option<NodeId>) -> KvResult<()> {
    call.leading().await?;
    let mut others: Vec<NodeId> = call.descriptor()?.voters().collect();
    others.retain(|node| {
        *node != call.replica.env.node && target.is_none_or(|wanted| wanted == *node)
    });

    // The ranges of a node go to different ones.
    let mut ready = None;
    if let Some(first) = (call.replica.range.0 as usize).checked_rem(others.len()) {
        others.rotate_left(first);
        let waits: Vec<_> = others
            .into_iter()
            .zip(0_u32..)
            .map(|(node, turn)| caught_up(call, node, HEAD_START * turn))
            .collect();
        ready = match select_ok(waits).await {
            Err(error) if target.is_some() => return Err(error),
            found => found.ok().map(|(node, _)| node),
        };
    }

    let target = target.or(ready);
    super::sequence::hand_over(call, &call.descriptor()?.spans).await;

    // It goes on if the caller leaves: the table must not thaw while the replicas have a copy.
    let (sender, answer) = oneshot::channel();
    let own = Call::new(Arc::clone(&call.replica), call.epoch, None);
    let task = async move { drop(sender.send(transfer(&own, target).await)) };
    call.replica.env.clock.spawn(Box::pin(task));
    answer.await.unwrap_or(Err(KvError::Shutdown))
}

async fn transfer(call: &Call, target: Option<NodeId>) -> KvResult<()> {
    let (_frozen, view, locks) = FrozenLocks::of_all(call).await?;
    let term = view.term;
    if target != Some(call.replica.env.node) {
        bequeath(call, &view, locks, false).await?;
    }
    drop(view);

    let result = call.replica.replication.transfer_leader(target).await;
    if result.is_err() {
        revoke(&call.replica, term).await;
    }
    result
}

/// Waits until the replica on a node has applied all that this one has applied by now.
fn caught_up(call: &Call, node: NodeId, delay: Duration) -> BoxFuture<'_, KvResult<NodeId>> {
    let (env, range) = (&call.replica.env, call.replica.range);
    call.replica.replication.expedite();
    let (applied, end) = (call.replica.replication.progress().1, call.now() + CATCH_UP_WAIT);
    Box::pin(async move {
        if !delay.is_zero() {
            env.clock.sleep(delay).await;
        }

        loop {
            let (timeout_ms, body) =
                (CATCH_UP_WAIT.as_millis() as u64, RangeOp::Stats(StatsRequest::default()));
            let request = RangeRequest { range, epoch: call.epoch, txn: None, timeout_ms, body };
            match call.within(end.since(call.now()), env.peers.send_range(node, request)).await {
                Some(Ok(RangeResponse::Stats(stats))) if stats.applied >= applied => {
                    return Ok(node);
                }
                Some(Ok(_)) if call.now() < end => env.clock.sleep(ASK_AGAIN).await,
                _ => return Err(KvError::Unavailable(format!("{node} did not take over {range}"))),
            }
        }
    })
}
