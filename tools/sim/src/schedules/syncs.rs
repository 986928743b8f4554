//! Schedules for the workers of replication: syncs beside the Raft loops, and partitions that run apart.

use super::script::{Script, Verdict, get, key, require};
use crate::node::Life;
use base::NodeId;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::sync::atomic::Ordering::Relaxed;

fn life(script: &Script, node: u64) -> Life {
    script.cluster.life(NodeId(node)).expect("a running node")
}

pub(super) async fn follower_loses_power(script: Script) -> Verdict {
    lose_power(&script, 2, 1).await
}

pub(super) async fn leader_loses_power(script: Script) -> Verdict {
    lose_power(&script, 1, 2).await
}

/// Two nodes make the majority. Just after the first commits one loses its power, and the other is gone for good.
async fn lose_power(script: &Script, slow: u64, lost: u64) -> Verdict {
    script.cluster.crash(NodeId(3));
    script.sleep(3_000).await;
    script.write(1, 1).await;
    life(script, slow).brakes.sync_millis.store(150, Relaxed);

    let write = |row: u32| async move {
        script.sleep(u64::from(row - 10) * 60).await;
        script.writer(row, 7).commit().await.expect("a commit");
        row
    };
    let mut writes: FuturesUnordered<_> = (10..22).map(write).collect();
    let first = writes.next().await;
    let mut acknowledged: Vec<u32> = writes.take_until(script.sleep(50)).collect().await;
    acknowledged.extend(first);

    script.cluster.lose_power(NodeId(slow));
    script.cluster.lose(NodeId(lost));
    script.cluster.heal();
    script.sleep(10_000).await;
    for row in acknowledged {
        let found = get(&mut script.begin(3), row).await.expect("a read");
        require(found == Some(7), format!("row {row} was acknowledged and is lost"))?;
    }
    Ok(())
}

pub(super) async fn leader_with_a_hanging_disk(script: Script) -> Verdict {
    life(&script, 1).brakes.sync_millis.store(1_000_000, Relaxed);
    script.write(1, 7).await;
    script.sleep(5_000).await;

    let leads = |node| !life(&script, node).led_by(NodeId(node)).is_empty();
    require(leads(2) || leads(3), "no other node has taken over")
}

/// The new range's leader sends a snapshot, while the old range still has the keys.
pub(super) async fn snapshot_before_the_split_of_another_partition(script: Script) -> Verdict {
    let (late, left) = (life(&script, 3), script.range_of(1).await.range);
    late.brakes.stopped_appliers.store(1 << (left.0 % 2), Relaxed);
    script.split(2).await;
    script.write(2, 7).await;
    assert_ne!(script.range_of(2).await.range.0 % 2, left.0 % 2, "the halves share a partition");
    script.sleep(8_000).await;

    let owners =
        late.node.store.ranges().into_iter().filter(|own| own.descriptor.contains(&key(2)));
    require(owners.count() == 1, "two replicas of one node have the same key")?;
    late.brakes.stopped_appliers.store(0, Relaxed);
    script.sleep(5_000).await;
    script.lead(2, 3).await;
    require(script.read(2).await == Some(7), "the late replica lacks a write")
}

/// A follower answers the entries, and gets no message about their commit.
pub(super) async fn messages_of_a_commit(script: Script) -> Verdict {
    let stats = || life(&script, 3).node.raft.stats();
    script.sleep(1_000).await;
    let before = stats();
    for value in 0..100 {
        script.write(1, value).await;
    }

    script.sleep(500).await;
    let (sent, applied) =
        (stats().messages_sent - before.messages_sent, stats().applied - before.applied);
    require(sent < 160 && applied >= 100, format!("{sent} messages, {applied} entries applied"))
}
