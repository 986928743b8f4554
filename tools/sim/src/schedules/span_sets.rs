//! Schedules with ranges whose spans interleave.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::RangeOp;
use base::api::admin::{ChangeReplicasRequest, MergeStep};
use base::api::lock::LockStrength;
use base::api::stats::StatsResponse;
use base::{KvResult, NodeId, RangeDescriptor, Span};
use futures::future::{join, join3};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Gives some rows of one range to a new one.
async fn carve(script: &Script, rows: &[u32]) -> KvResult<()> {
    let client = script.client(PROXY);
    let RangeDescriptor { range, epoch, .. } = script.range_of(rows[0]).await;
    let spans = rows.iter().map(|row| Span::new(key(*row), key(row + 1))).collect();
    client.split_off(range, epoch, spans).await?;
    script.sleep(500).await;
    Ok(())
}

/// Merges the range of one row into that of another.
async fn merge(script: &Script, row: u32, into: u32) -> KvResult<()> {
    script.merge_step(row, MergeStep::Absorb, into).await
}

fn replicas(script: &Script, node: u64) -> Vec<StatsResponse> {
    script.cluster.life(NodeId(node)).expect("a running node").node.store.ranges()
}

/// Writes a row until the log is cut, and then starts node 3 again.
async fn return_by_snapshot(script: &Script, row: u32) {
    for value in 0..2_500 {
        script.write(row, value).await;
    }
    script.sleep(2_000).await;
    script.cluster.restart(NodeId(3));
    script.sleep(15_000).await;
}

async fn move_replica(script: &Script, row: u32, from: u64) {
    let request = ChangeReplicasRequest::voters(vec![NodeId(PROXY)], vec![NodeId(from)]);
    script.admin(row, RangeOp::ChangeReplicas(request)).await.expect("a move");
    script.sleep(2_000).await;
}

pub(super) async fn removal_around_a_gap(script: Script) -> Verdict {
    carve(&script, &[1, 3]).await.expect("a split");
    move_replica(&script, 1, 3).await;
    script.lead(2, 3).await;
    require(script.read(2).await == Some(0), "a row has gone with another range's replica")
}

pub(super) async fn snapshot_around_a_gap(script: Script) -> Verdict {
    carve(&script, &[1, 3]).await.expect("a split");
    script.write(2, 7).await;
    script.write(3, 0).await;
    script.sleep(500).await;

    // Otherwise the row of the gap may be applied again after the snapshot.
    script.cluster.life(NodeId(3)).expect("a running node").node.disk.sync().expect("a sync");
    script.cluster.crash(NodeId(3));
    return_by_snapshot(&script, 3).await;

    script.lead(2, 3).await;
    script.lead(3, 3).await;
    let rows = [script.read(1).await, script.read(2).await, script.read(3).await];
    require(rows == [Some(0), Some(7), Some(2_499)], format!("a snapshot has left {rows:?}"))
}

/// Node 3 dies as the merge is proposed, and also misses a split of the merged keys.
pub(super) async fn snapshot_after_a_missed_merge(script: Script) -> Verdict {
    carve(&script, &[2, 4]).await.expect("a split");
    let before = replicas(&script, 1)[0].writes;
    let crash = async {
        while replicas(&script, 1)[0].writes < before + 2 {
            script.cluster.executor.sleep(Duration::from_micros(100)).await;
        }
        script.cluster.crash(NodeId(3));
    };
    join(merge(&script, 2, 1), crash).await.0.expect("a merge");
    carve(&script, &[4, 6]).await.expect("a split");
    return_by_snapshot(&script, 1).await;

    let descriptors = |node| replicas(&script, node).into_iter().map(|own| own.descriptor);
    require(descriptors(3).eq(descriptors(1)), "a node has not caught up with a merge")
}

/// The answer to a split is lost. Before the request is repeated, a merge has given the range its old keys again.
pub(super) async fn split_is_repeated_after_a_merge(script: Script) -> Verdict {
    let trap = script.trap(Step::Split, Moment::UnderWay);
    let undo = async {
        let first = trap.await.expect("the split");
        let repetition = script.trap(Step::Split, Moment::Sending);
        drop(first);
        let _held = repetition.await.expect("the repetition");

        script.sleep(500).await;
        script.write(2, 7).await;
        let ended = script.range_of(2).await.range;
        merge(&script, 2, 1).await.expect("a merge");
        ended
    };
    let (_, ended) = join(carve(&script, &[2]), undo).await;

    require(script.range_of(2).await.range != ended, "the id of a merged range is used again")?;
    require(script.read(2).await == Some(7), "a row is lost")
}

pub(super) async fn two_ranges_want_a_third(script: Script) -> Verdict {
    for row in [10, 20, 30, 40] {
        for row in [row, row + 2, row + 4] {
            carve(&script, &[row]).await.expect("a split");
        }
        let ends = join(merge(&script, row + 2, row), merge(&script, row + 2, row + 4)).await;
        script.sleep(1_000).await;
        require(ends.0.is_ok() != ends.1.is_ok(), format!("the merges have ended as {ends:?}"))?;
        require(script.cluster.alive() == script.cluster.ids(), "a node could not apply a merge")?;
    }
    Ok(())
}

/// No transaction fails, not even one that depends on a lock from before.
pub(super) async fn transactions_beside_regrouping(script: Script) -> Verdict {
    script.write(4, 0).await;
    carve(&script, &[1, 9]).await.expect("a split");
    script.lead(1, 2).await;
    let mut delete = script.begin(PROXY);
    delete.hold(vec![key(4)]).await.expect("a lock");
    delete.delete(key(4));

    let is_over = AtomicBool::new(false);
    let regroup = async {
        for into in [1, 0, 1, 0, 1, 0, 1] {
            carve(&script, &[2, 4]).await.expect("a split");
            merge(&script, 2, into).await.expect("a merge");
        }
        is_over.store(true, Ordering::Relaxed);
    };
    let (one, other, ()) =
        join3(count(&script, 1, &is_over), count(&script, 3, &is_over), regroup).await;

    let sum = one.and_then(|one| Ok(one + other?)).map_err(|error| format!("a writer: {error}"))?;
    require(script.read(2).await == Some(sum), "an increment is lost")?;
    require(delete.commit().await.is_ok(), "a lock is lost")
}

/// Keeps adding one to rows 1 and 2. Returns how often.
async fn count(script: &Script, node: u64, is_over: &AtomicBool) -> KvResult<i64> {
    let mut commits = 0;
    while !is_over.load(Ordering::Relaxed) {
        let mut txn = script.begin(node);
        for row in [1, 2] {
            lock(&mut txn, &[row], LockStrength::Exclusive).await?;
        }
        let value = get(&mut script.begin(node), 2).await?.unwrap_or_default();
        txn.put(key(1), number(value + 1));
        txn.put(key(2), number(value + 1));
        txn.commit().await?;
        commits += 1;
    }
    Ok(commits)
}

/// The cluster has made the bound first. Later its key goes through a split and a merge.
pub(super) async fn an_operators_bound_stays(script: Script) -> Verdict {
    carve(&script, &[2, 4, 6]).await.expect("a split");
    let below = script.range_of(1).await;
    require(below.may_merge(&script.range_of(2).await), "the cluster's own bound is fixed")?;

    script.split(2).await;
    carve(&script, &[2, 6]).await.expect("a split");
    require(below.may_merge(&script.range_of(4).await), "another bound is fixed")?;
    merge(&script, 2, 4).await.expect("a merge");
    require(!below.may_merge(&script.range_of(2).await), "the operator's bound may go")
}

pub(super) async fn thousands_of_spans(script: Script) -> Verdict {
    let rows: Vec<u32> = (1..=RangeDescriptor::SPANS_MAX as u32).map(|row| 2 * row).collect();
    require(carve(&script, &rows).await.is_err(), "a range has more spans than it may")?;

    script.write(4_000, 7).await;
    carve(&script, &rows[..2_000]).await.expect("a split");
    move_replica(&script, 2, 3).await;
    move_replica(&script, 1, 3).await;
    merge(&script, 1, 2).await.expect("a merge");
    script.lead(1, PROXY).await;

    require(script.range_of(1).await.spans[..] == [Span::all()], "the spans are not joined")?;
    require([script.read(1).await, script.read(4_000).await] == [Some(0), Some(7)], "a row is lost")
}
