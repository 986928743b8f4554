//! Schedules for disks that fill or stall.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::workload::number;
use base::api::lock::{LockStrength, LockWait};
use base::meta_api::DiskState;
use base::{KvError, NodeId, Span};

async fn meta_leader(script: &Script) -> NodeId {
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    nodes.iter().find(|node| node.leads_meta).expect("a leader").descriptor.node
}

/// Lets the leader of meta lead the rows too.
async fn leader_of_all(script: &Script) -> NodeId {
    let node = meta_leader(script).await;
    script.lead(1, node.0).await;
    node
}

pub(super) async fn leader_fills_up(script: Script) -> Verdict {
    let (node, mut holder) = (leader_of_all(&script).await, script.begin(PROXY));
    lock(&mut holder, &[2], LockStrength::Exclusive).await.expect("a lock");
    script.cluster.set_disk_full(node, true);
    let written = script.writer(1, 7).commit().await;
    require(written.is_ok(), format!("beside two healthy nodes: {written:?}"))?;

    script.sleep(3_000).await;
    require(meta_leader(&script).await != node, "it still leads meta")?;
    require(script.transfer(1, node.0).await.is_err(), "it takes a leader back")?;
    let taken = script
        .begin(PROXY)
        .lock_rows(txn::RowLockRequest::new(&[key(2)], LockStrength::Exclusive, LockWait::Error))
        .await;
    require(taken.is_err(), "a row lock is lost")?;
    holder.rollback().await;

    script.cluster.set_disk_full(node, false);
    script.sleep(5_000).await;
    require(script.transfer(1, node.0).await.is_ok(), "it does not lead again")
}

pub(super) async fn majority_fills_up(script: Script) -> Verdict {
    for (full, named) in [(&[2, 3][..], 2), (&[1][..], 1)] {
        full.iter().for_each(|node| script.cluster.set_disk_full(NodeId(*node), true));
        script.sleep(5_000).await;
        let refused = script.writer(1, 7).commit().await;
        require(
            matches!(refused, Err(KvError::NodeDiskFull { node, .. }) if node.0 == named),
            format!("{refused:?}"),
        )?;
    }

    let client = script.client(PROXY);
    let now = client.now().await.expect("a timestamp");
    let compared = client.compare_replicas(&Span::point(key(1)), now, &Default::default()).await;
    require(compared.as_ref().is_ok_and(|own| own.failures.is_empty()), format!("{compared:?}"))?;

    let mut txn = script.begin(PROXY);
    txn.delete_unconditional(key(2));
    require(txn.commit().await.is_ok(), "nothing can be deleted")
}

pub(super) async fn follower_fills_up(script: Script) -> Verdict {
    let stored = |node: u64| {
        let life = script.cluster.life(NodeId(node)).expect("a running node");
        life.node.disk.approximate_bytes(storage::Keyspace::Data, &[], &[])
    };
    script.cluster.set_disk_full(NodeId(3), true);
    script.sleep(5_000).await;
    let before = stored(3);
    script.write_all(10..500, 7).await;
    script.sleep(3_000).await;
    require(stored(2) > before && stored(3) == before, "the full follower grows")?;

    // Without node 2 it is needed.
    script.cluster.crash(NodeId(2));
    script.sleep(3_000).await;
    let mut txn = script.begin(PROXY);
    txn.delete_unconditional(key(10));
    require(txn.commit().await.is_ok(), "nothing can be deleted")
}

/// The other follower has room and is heard, but gets no entries.
pub(super) async fn full_follower_is_awaited(script: Script) -> Verdict {
    let leader = meta_leader(&script).await.0;
    let (behind, full) = (leader % 3 + 1, (leader + 1) % 3 + 1);

    script.lead(1, leader).await;
    script.cluster.set_disk_full(NodeId(full), true);
    script.sleep(5_000).await;
    script.cluster.network.block(NodeId(leader), NodeId(behind));

    for (row, millis) in [(1, 1_500), (2, 100)] {
        let mut txn = script.begin(PROXY);
        txn.delete_unconditional(key(row));
        let limit = std::time::Duration::from_millis(millis);
        let outcome = crate::network::within(&script.cluster.executor, limit, txn.commit()).await;
        require(matches!(outcome, Some(Ok(_))), format!("row {row}: {outcome:?}"))?;
    }
    Ok(())
}

pub(super) async fn leader_stalls(script: Script) -> Verdict {
    let node = leader_of_all(&script).await;
    script.cluster.slow_syncs(node, 30_000);
    script.write(1, 7).await;
    script.sleep(6_000).await;
    require(meta_leader(&script).await != node, "it still leads meta")?;

    // Its own clients go on too.
    let mut txn = script.begin(node.0);
    txn.put_unconditional(key(1), number(8));
    let written = txn.commit().await;
    require(written.is_ok(), format!("through the stalled node: {written:?}"))?;
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    let is_known = nodes
        .iter()
        .any(|own| own.descriptor.node == node && own.condition.0.disk.0 == DiskState::Stalled);
    require(is_known, "meta does not know of the stall")?;

    script.cluster.slow_syncs(node, 0);
    let life = script.cluster.life(node).expect("a running node");
    while life.node.raft.is_syncing() {
        script.sleep(100).await;
    }
    script.sleep(3_000).await;
    require(script.transfer(1, node.0).await.is_err(), "it leads again just after a stall")?;
    script.sleep(20_000).await;
    require(script.transfer(1, node.0).await.is_ok(), "it does not lead again")
}

pub(super) async fn follower_lags_in_applying(script: Script) -> Verdict {
    script.write(3, 7).await;
    for row in [2, 3] {
        script.split(row).await;
    }
    let node = meta_leader(&script).await.0;
    for row in [1, 2, 3] {
        script.lead(row, node).await;
    }
    let (lagging, mut holder) = (node % 3 + 1, script.begin(PROXY));
    script.sleep(2_000).await;
    script.cluster.stop_appliers(NodeId(lagging), true);

    // Both partitions get a queue, and the range of row 3 stays idle.
    for row in [1, 2] {
        script.write(row, 7).await;
    }
    lock(&mut holder, &[3], LockStrength::Exclusive).await.expect("a lock");
    script.sleep(3_000).await;
    require(script.transfer(3, lagging).await.is_err(), "it takes a leader")?;
    let taken = script
        .begin(PROXY)
        .lock_rows(txn::RowLockRequest::new(&[key(3)], LockStrength::Exclusive, LockWait::Error))
        .await;
    require(taken.is_err(), "a row lock is lost")?;
    holder.rollback().await;

    script.cluster.crash(NodeId(node));
    for row in [1, 2, 3] {
        let read = get(&mut script.begin(PROXY), row).await;
        require(read == Ok(Some(7)), format!("after the crash: {read:?}"))?;
    }
    Ok(())
}
