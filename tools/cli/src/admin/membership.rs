//! `sharddb cluster upgrade`, `drain` and `remove`.

use super::{Cluster, show};
use crate::exit::{Failure, print_line, print_result};
use base::NodeId;
use base::meta_api::{MetaRequest, MetaResponse};
use meta::Roster;
use serde_json::json;
use std::time::Duration;
use tokio::time::Instant;

/// How long the nodes get to carry out what was asked.
const PATIENCE: Duration = Duration::from_secs(30);

/// Pause between two looks at whether they have.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The same for a drain, where each look goes through all ranges.
const DRAIN_LOOK_EVERY: Duration = Duration::from_millis(500);
/// A drain tells of its progress at most this often.
const REPORT_EVERY: Duration = Duration::from_secs(5);

/// Raises the cluster's version, and waits until the new one is active.
pub(super) async fn upgrade(cluster: &Cluster) -> Result<(), Failure> {
    let roster = cluster.roster().await?;
    let Some(request) = roster.upgrade() else { return no_upgrade(&roster) };
    let version = roster.known_to_all();
    cluster.meta(request).await?;

    let roster = wait_until(cluster, |roster| roster.active >= version).await?;
    if roster.active < version {
        let late = show::node_list(&roster.nodes_with(|versions| versions.min < version));
        let reason = format!("version {version} waits for {late}, and follows without a command");
        return Err(Failure::new(reason));
    }
    print_result(
        &format!("the cluster is at version {}", roster.active),
        &json!({ "version": roster.active.0 }),
    );
    Ok(())
}

/// No version above the active one is known to all nodes. That is an error if some know one.
fn no_upgrade(roster: &Roster) -> Result<(), Failure> {
    let active = roster.active;
    if roster.nodes_with(|versions| versions.max > active).is_empty() {
        print_result(
            &format!("the cluster is at version {active} already"),
            &json!({ "version": active.0 }),
        );
        return Ok(());
    }
    let old = show::node_list(&roster.nodes_with(|versions| versions.max <= active));
    Err(Failure::new(format!("the cluster stays at version {active} because of {old}")))
}

pub(super) async fn drain(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    await_drained(cluster, node).await?;
    print_result(
        &format!("node {} is drained", node.0),
        &json!({ "node": node.0, "is_draining": true }),
    );
    Ok(())
}

/// Waits until a node holds no replicas. The drain goes on if the command is interrupted.
async fn await_drained(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    let (mut told, mut next_report) = (0, Instant::now());
    loop {
        let held = set_draining(cluster, node, true).await?;
        if held == 0 {
            return Ok(());
        }
        if held != told && Instant::now() >= next_report {
            print_line(&format!("node {}: replicas left: {held}", node.0));
            (told, next_report) = (held, Instant::now() + REPORT_EVERY);
        }
        tokio::time::sleep(DRAIN_LOOK_EVERY).await;
    }
}

/// Lets a node take replicas again.
pub(super) async fn cancel_drain(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    set_draining(cluster, node, false).await?;
    print_result(
        &format!("node {} takes replicas again", node.0),
        &json!({ "node": node.0, "is_draining": false }),
    );
    Ok(())
}

/// Returns the number of the node's replicas.
async fn set_draining(cluster: &Cluster, node: NodeId, is_draining: bool) -> Result<u64, Failure> {
    match cluster.meta(MetaRequest::DrainNode { node, is_draining }).await? {
        MetaResponse::Held(replicas) => Ok(replicas),
        _ => Err(super::unexpected()),
    }
}

/// Drains a node, removes it, and waits until it has left the list.
pub(super) async fn remove(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    await_drained(cluster, node).await?;
    print_line(&format!("node {} is drained", node.0));
    cluster.meta(MetaRequest::RemoveNode { node }).await?;
    let is_gone = |roster: &Roster| roster.members.iter().all(|m| m.status.descriptor.node != node);
    wait_until(cluster, is_gone).await?;
    print_result(
        &format!("node {} is removed", node.0),
        &json!({ "node": node.0, "is_removed": true }),
    );
    Ok(())
}

/// The first roster that meets a condition, or the last one within the time.
async fn wait_until(
    cluster: &Cluster,
    is_met: impl Fn(&Roster) -> bool,
) -> Result<Roster, Failure> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let roster = cluster.roster().await?;
        if is_met(&roster) || Instant::now() >= deadline {
            return Ok(roster);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
