//! A new leader asks the SQL nodes for the row locks that their transactions hold in its range
//! (`docs/design/transactions.md#failover`).
//!
//! ```text
//!   the old lease ends ─► draw ─► ask all SQL nodes ─► install their locks ─► serve
//! ```
//!
//! **It grants no lock and evaluates no commit until each SQL node has reported, or has been passed over.** The locks of
//! a node that is passed over are lost, which its commits find out.

use super::Replica;
use crate::locks::probe::to_node;
use base::api::lock::{LocksInRequest, ReportedLock};
use base::api::{RangeOp, RangeResponse};
use base::codec::Needs;
use base::meta_api::NodeStatus;
use base::zoo::Bug;
use base::{NodeId, Timestamp, Version};
use futures::future::join_all;
use parking_lot::Mutex;
use std::time::Duration;

/// How long a node may take to report, unless it is known to be silent. Only a second fault costs this time.
const PATIENCE: Duration = Duration::from_secs(1);

/// The same for a silent node, which mostly is the old leader. Its SQL sessions may run although its disk has stalled.
const SHORT_PATIENCE: Duration = Duration::from_millis(50);

/// A node is silent if its last heartbeat is so old. The shortest election timeout is longer. Older heartbeats say nothing:
/// the node may just share no group with this one any more, and meta has long noticed a silent one.
const SILENCE: std::ops::Range<Duration> = Duration::from_millis(750)..Duration::from_secs(10);

/// The nodes that serve SQL, and whether each is live, as meta has last named them.
#[derive(Default)]
pub(crate) struct SqlNodes(Mutex<Vec<(NodeId, bool)>>);

impl SqlNodes {
    pub(crate) fn see(&self, nodes: &[NodeStatus]) {
        let proxies = nodes.iter().filter(|node| node.descriptor.is_proxy);
        *self.0.lock() = proxies.map(|node| (node.descriptor.node, node.is_live)).collect();
    }
}

impl Replica {
    /// Collects the reports, by key and with the latest grant first. `begun` is the draw with which the term begins.
    pub(super) async fn ask_for_locks(&self, begun: Timestamp) -> Vec<ReportedLock> {
        let env = &self.env;
        if env.peers.active_version() < Version::RECLAIMED_LOCKS
            || Bug::LocksNotReclaimed.is_planted()
        {
            return Vec::new();
        }

        let request = LocksInRequest { spans: self.replication.descriptor().spans.clone(), begun };
        let mut others = env.sql_nodes.0.lock().clone();
        others.retain(|(node, _)| *node != env.node);
        let asks = others.into_iter().map(|(node, is_live)| self.ask(node, is_live, &request));
        let mut locks: Vec<ReportedLock> = join_all(asks).await.into_iter().flatten().collect();
        locks.extend(env.coordinator.locks_in(&request));

        locks.sort_by(|a, b| a.lock.key.cmp(&b.lock.key).then(b.lock.since.cmp(&a.lock.since)));
        locks
    }

    /// The report of another node. Empty if it is passed over.
    async fn ask(
        &self,
        node: NodeId,
        is_live: bool,
        request: &LocksInRequest,
    ) -> Vec<ReportedLock> {
        let env = &self.env;
        let is_silent = match self.replication.last_heard(node).map(|at| env.clock.now().since(at))
        {
            Some(silence) if silence < SILENCE.end => SILENCE.contains(&silence),
            _ => !is_live,
        };
        let patience = if is_silent { SHORT_PATIENCE } else { PATIENCE };

        let question = to_node(RangeOp::LocksIn(request.clone(), Needs), patience);
        match base::timeout(&*env.clock, patience, env.peers.send_range(node, question)).await {
            Some(Ok(RangeResponse::LocksIn(locks, _))) => locks,
            answer => {
                tracing::debug!(range = %self.range, %node, ?answer, "its row locks are not reclaimed");
                Vec::new()
            }
        }
    }
}
