//! Schedules for nodes that come back: retained logs, readiness, and whether the next node may stop.

use super::script::{PROXY, Script, Verdict, require};
use base::NodeId;
use futures::future::{Either, select};
use node::{Node, Readiness};
use shard::raft::LogRetention;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

fn node(script: &Script, id: u64) -> Arc<Node> {
    script.cluster.life(NodeId(id)).expect("a running node").node
}

/// Whether node 3 gets ready within ten seconds.
async fn gets_ready(script: &Script) -> bool {
    let mut readiness = Readiness::new(node(script, 3));
    for _ in 0..100 {
        if readiness.check().await.is_ok() {
            return true;
        }
        script.sleep(100).await;
    }
    false
}

/// Node 3 misses more than the usual log, two minutes and a change of leader. Returns how many snapshots it needs.
async fn long_absence(script: &Script) -> Result<u64, String> {
    script.cluster.crash(NodeId(3));
    for value in 0..2_500 {
        script.write(1, value).await;
    }
    script.sleep(120_000).await;
    script.lead(1, 2).await;

    let range = script.range_of(1).await.range;
    let applied = |id| {
        node(script, id)
            .store
            .ranges()
            .iter()
            .find(|own| own.descriptor.range == range)
            .map(|own| own.applied)
    };
    let missed = applied(2);
    script.cluster.restart(NodeId(3));
    require(gets_ready(script).await, "the node does not get ready")?;
    require(applied(3) >= missed, "the node is ready before it has caught up")?;

    script.sleep(1_000).await;
    Ok(node(script, 3).raft.stats().snapshots_installed)
}

pub(super) async fn log_outlives_its_leader(script: Script) -> Verdict {
    for id in [1, 2] {
        node(&script, id).update_log_retention().await.expect("the settings");
    }
    require(long_absence(&script).await? == 0, "the range was copied")
}

/// Node 3 misses more than the usual log. The others restart, and it comes back so much later.
async fn restart_of_all(script: &Script, millis: u64) -> Verdict {
    script.cluster.crash(NodeId(3));
    for value in 0..2_500 {
        script.write(1, value).await;
    }
    [1, 2].into_iter().for_each(|id| script.cluster.crash(NodeId(id)));
    [1, 2].into_iter().for_each(|id| script.cluster.restart(NodeId(id)));
    script.sleep(millis).await;

    script.cluster.restart(NodeId(3));
    script.sleep(5_000).await;
    require(gets_ready(script).await, "the node does not get ready")?;
    require(node(script, 3).raft.stats().snapshots_installed == 0, "the range was copied")
}

pub(super) async fn log_outlives_a_restart(script: Script) -> Verdict {
    restart_of_all(&script, 20_000).await
}

/// Nobody is absent, and no follower knows who lags.
pub(super) async fn log_outlives_a_start_of_all(script: Script) -> Verdict {
    restart_of_all(&script, 0).await
}

async fn log_is_given_up(script: &Script, seconds: u64, bytes: u64) -> Verdict {
    for id in [1, 2] {
        node(script, id)
            .raft
            .retain_logs(LogRetention { absence: Duration::from_secs(seconds), bytes });
    }
    require(long_absence(script).await? > 0, "the log was kept beyond its limits")
}

pub(super) async fn log_is_given_up_after_the_repair_delay(script: Script) -> Verdict {
    log_is_given_up(&script, 90, 1 << 30).await
}

pub(super) async fn log_is_given_up_beyond_its_budget(script: Script) -> Verdict {
    log_is_given_up(&script, 300, 10_000).await
}

/// Restarts node 3 at an address that these nodes do not know yet.
async fn restart_unreachable(script: &Script, from: &[u64]) {
    script.cluster.crash(NodeId(3));
    from.iter().for_each(|id| script.cluster.network.misaddress(NodeId(*id), NodeId(3)));
    script.sleep(1_000).await;
    script.cluster.restart(NodeId(3));
}

async fn stops(script: &Script, id: u64) -> bool {
    let node = node(script, id);
    matches!(select(node.await_safe_stop(), pin!(script.sleep(5_000))).await, Either::Left(_))
}

pub(super) async fn node_that_nobody_reaches(script: Script) -> Verdict {
    restart_unreachable(&script, &[1, 2]).await;
    script.write(1, 7).await;
    require(!gets_ready(&script).await, "the node is ready")?;
    let quorums = script.client(PROXY).quorums().await.expect("the quorums");
    let may_stop: Vec<u64> =
        quorums.iter().filter(|own| own.may_stop()).map(|own| own.node.0).collect();
    require(may_stop == [3, PROXY], format!("{quorums:?}"))?;
    require(!stops(&script, 2).await, "a node stops that a majority depends on")?;

    script.cluster.heal();
    require(stops(&script, 2).await, "a node waits although all have caught up")?;
    require(gets_ready(&script).await, "the node does not get ready")?;
    script.cluster.crash(NodeId(2));
    require(stops(&script, 1).await, "a node waits for one that has stopped")
}

pub(super) async fn node_that_a_follower_cannot_reach(script: Script) -> Verdict {
    script.cluster.crash(NodeId(3));
    script.sleep(4_000).await;
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    let leader = nodes.iter().find(|own| own.leads_meta).expect("a leader").descriptor.node.0;
    script.lead(1, leader).await;

    restart_unreachable(&script, &[3 - leader]).await;
    require(!gets_ready(&script).await, "the node is ready, and the next leader cannot reach it")
}
