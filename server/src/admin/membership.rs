//! `sharddb cluster upgrade` and `sharddb cluster remove`.

use super::ask::Cluster;
use super::show;
use crate::exit::{Failure, print_line};
use base::codec::Needs;
use base::meta_api::MetaRequest;
use base::{NodeId, Version};
use meta::Roster;
use std::time::Duration;
use tokio::time::Instant;

/// How long the nodes get to carry out what was asked.
const PATIENCE: Duration = Duration::from_secs(30);

/// Pause between two looks at whether they have.
const LOOK_EVERY: Duration = Duration::from_millis(100);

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
    print_line(&format!("the cluster is at version {}", roster.active));
    Ok(())
}

/// No version above the active one is known to all nodes. That is an error if some know one.
fn no_upgrade(roster: &Roster) -> Result<(), Failure> {
    let active = roster.active;
    if roster.nodes_with(|versions| versions.max > active).is_empty() {
        print_line(&format!("the cluster is at version {active} already"));
        return Ok(());
    }
    let old = show::node_list(&roster.nodes_with(|versions| versions.max <= active));
    Err(Failure::new(format!("the cluster stays at version {active} because of {old}")))
}

/// Removes a node, and waits until it has left the list.
pub(super) async fn remove(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    // An older node could not even read the request.
    let (active, needed) = (cluster.roster().await?.active, Version::REMOVAL);
    if active < needed {
        return Err(Failure::new(format!(
            "this needs cluster version {needed}, and the cluster is at {active}: \
             see `sharddb cluster upgrade`"
        )));
    }

    cluster.meta(MetaRequest::RemoveNode { node, needs: Needs }).await?;
    let is_gone = |roster: &Roster| roster.members.iter().all(|m| m.status.descriptor.node != node);
    wait_until(cluster, is_gone).await?;
    print_line(&format!("node {} is removed", node.0));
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
