//! Keeps this node's place in the roster, and follows the cluster's version.

use crate::{Node, Reporter};
use base::meta_api::{MetaRequest, MetaResponse};
use base::zoo::Bug;
use base::{BoxFuture, KvResult, Version};
use meta::{Roster, Standing, UpgradeHost, Upgrader};
use std::sync::Arc;
use std::time::Duration;

/// Time between two rounds while the version rises.
const SOON: Duration = Duration::from_millis(100);

/// For so many rounds a starting node waits for the others. Without them it serves at the older version.
const RISING_ROUNDS: u32 = 30;

/// Records the node's standing, and learns the cluster's version.
pub(crate) async fn enter(node: &Arc<Node>, life: u64) {
    let member = Member { node: node.clone(), life };
    let mut upgrader = Upgrader::new(node.id, node.intervals.upgrade_delay);

    // A node that served without knowing the version would leave out what others rely on, such as change logs.
    let mut roster = loop {
        match member.round(&mut upgrader).await {
            Ok(roster) => break roster,
            Err(error) => tracing::info!(%error, "waiting for the roster"),
        }
        node.clock.sleep(SOON).await;
    };

    // After a recovery meta is behind the directories, which should end before the first statement.
    for _ in 0..RISING_ROUNDS {
        if roster.target() == roster.active {
            break;
        }
        node.clock.sleep(SOON).await;
        roster = member.round(&mut upgrader).await.unwrap_or(roster);
    }
}

pub(crate) async fn follow(node: Arc<Node>, life: u64, reporter: Reporter) {
    let member = Member { node: node.clone(), life };
    let mut upgrader = Upgrader::new(node.id, node.intervals.upgrade_delay);
    loop {
        node.clock.sleep(if member.is_rising() { SOON } else { node.intervals.roster }).await;

        reporter.report(member.round(&mut upgrader).await.map(drop));
    }
}

/// The node, as the roster sees it.
struct Member {
    node: Arc<Node>,
    life: u64,
}

impl Member {
    /// True while the cluster's version is below this node's minimum.
    fn is_rising(&self) -> bool {
        self.node.client.active_version() < self.standing().versions.min
    }

    async fn round(&self, upgrader: &mut Upgrader) -> KvResult<Roster> {
        let roster = upgrader.round(self, self.node.clock.now()).await?;
        self.node.host.see_roster(&roster);

        // The registration of an earlier process may have arrived after this one's.
        let mut listed = roster.members.iter().map(|member| &member.status.descriptor);
        if listed.any(|listed| listed.node == self.node.id && listed.life < self.life) {
            let mut own = base::NodeDescriptor { life: self.life, ..self.node.descriptor.clone() };
            self.node.try_register(&mut own).await?;
        }

        if Bug::NewFormTooEarly.is_planted() {
            self.node.local.see_active(self.standing().versions.max);
        }
        if self.node.local.see_active(roster.active) {
            tracing::info!("the cluster is at version {}", roster.active);
        }
        Ok(roster)
    }
}

impl UpgradeHost for Member {
    fn meta(&self, request: MetaRequest) -> BoxFuture<'_, KvResult<MetaResponse>> {
        self.node.client.meta(request)
    }

    fn standing(&self) -> Standing {
        self.node.host.standing(self.life)
    }

    fn raise_min(&self, version: Version) -> KvResult<()> {
        self.node.host.raise_min(version)
    }
}
