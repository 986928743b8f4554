//! Schedules for a large snapshot whose receiver fails.

use super::script::{PROXY, Script, Verdict, key, require};
use base::{NodeId, Span, SpanSet};
use node::Node;
use shard::raft::RaftStats;
use std::sync::Arc;
use storage::chunks;
use storage::spool::Spool;

const RECEIVER: NodeId = NodeId(3);

/// More than a log holds.
const ROWS: u32 = 2_500;

fn node(script: &Script, id: NodeId) -> Arc<Node> {
    script.cluster.life(id).expect("a running node").node
}

fn contents(script: &Script, id: NodeId) -> Vec<u8> {
    let spans = SpanSet::from(Span::new(key(0), key(ROWS)));
    let export = chunks::export(&node(script, id).disk.snapshot(), &spans, usize::MAX);
    export.flat_map(|chunk| chunk.expect("a chunk")).collect()
}

/// Lets the receiver come back too late for the log. Returns the bytes of the range's rows.
async fn begin_snapshot(script: &Script) -> u64 {
    script.cluster.crash(RECEIVER);
    for row in 0..ROWS {
        let mut txn = script.begin(PROXY);
        txn.put_unconditional(key(row), vec![row as u8; 400].into());
        txn.commit().await.expect("a row");
    }
    script.sleep(3_000).await;
    script.cluster.restart(RECEIVER);
    contents(script, NodeId(1)).len() as u64
}

async fn until(script: &Script, holds: impl Fn(RaftStats) -> bool) {
    while !holds(node(script, RECEIVER).raft.stats()) {
        script.sleep(1).await;
    }
}

/// Longer than a leader waits for a receiver that has nothing yet.
async fn lose_power(script: &Script) {
    script.cluster.lose_power(RECEIVER);
    script.write(1, 1).await;
    script.sleep(8_000).await;
    script.cluster.restart(RECEIVER);
}

/// The receiver has to follow the log in the end, with no more than so many bytes since its start.
async fn ends_within(script: &Script, bytes_max: u64) -> Verdict {
    script.write(2, 2).await;
    script.sleep(10_000).await;
    require(contents(script, RECEIVER) == contents(script, NodeId(1)), "the replicas differ")?;

    let receiver = node(script, RECEIVER);
    let bytes = receiver.raft.stats().snapshot_received_bytes;
    require(bytes <= bytes_max, format!("{bytes} bytes have arrived, not {bytes_max}"))?;
    require(Spool::list(&receiver.disk).is_ok_and(|left| left.is_empty()), "files are left")
}

pub(super) async fn connection_breaks(script: Script) -> Verdict {
    let bytes = begin_snapshot(&script).await;
    until(&script, |stats| stats.snapshot_received_bytes > bytes / 2).await;
    script.cut(RECEIVER.0, &[1, 2]);
    script.sleep(8_000).await;
    script.cluster.heal();
    ends_within(&script, bytes + bytes / 10).await
}

pub(super) async fn power_fails_during_the_transfer(script: Script) -> Verdict {
    // The second time, the last acknowledged part is no checkpoint.
    let bytes = begin_snapshot(&script).await;
    for share in [bytes / 2, 50_000] {
        until(&script, |stats| stats.snapshot_received_bytes > share).await;
        lose_power(&script).await;
    }
    ends_within(&script, bytes / 2 + bytes / 10).await
}

pub(super) async fn power_fails_during_the_installation(script: Script) -> Verdict {
    begin_snapshot(&script).await;
    until(&script, |stats| stats.snapshot_files_ingested > 3).await;
    lose_power(&script).await;
    ends_within(&script, 0).await
}

pub(super) async fn disk_fills_during_the_installation(script: Script) -> Verdict {
    let bytes = begin_snapshot(&script).await;
    until(&script, |stats| stats.snapshot_files_ingested > 3).await;
    script.cluster.set_disk_full(RECEIVER, true);
    script.sleep(2_000).await;
    script.cluster.set_disk_full(RECEIVER, false);
    ends_within(&script, bytes + bytes / 10).await
}

/// The next leader's state is another one, so nothing of the first snapshot may stay.
pub(super) async fn sender_fails(script: Script) -> Verdict {
    let bytes = begin_snapshot(&script).await;
    until(&script, |stats| stats.snapshot_received_bytes > bytes / 2).await;
    script.write(1, 1).await;
    script.cluster.crash(NodeId(1));
    script.cluster.restart(NodeId(1));
    ends_within(&script, 2 * bytes).await
}
