//! A new leader asks the SQL nodes for the row locks that their transactions hold in its range
//! (`docs/design/transactions.md#failover`).
//!
//! ```text
//!   the old lease ends ─► draw ─► ask all SQL nodes ─► log the forfeit of the others ─► install the locks ─► serve
//! ```
//!
//! **It grants no lock and evaluates no commit until each SQL node has reported, or has been passed over.** A node
//! that is passed over forfeits its locks ([`super::forfeits`]).

use super::Replica;
use crate::locks::probe::to_node;
use base::api::forfeits::Forfeits;
use base::api::lock::{GrantedLock, LocksInRequest, ReportedLock};
use base::api::{RangeOp, RangeResponse};
use base::codec::Needs;
use base::meta_api::NodeStatus;
use base::zoo::Bug;
use base::{Clock, NodeId, Timestamp};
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

/// Pause before a forfeit is proposed again.
const FORFEIT_PAUSE: Duration = Duration::from_millis(20);

/// How long a node that has just started waits for meta's first list of nodes, and the pause between two looks.
const LIST_WAIT: Duration = Duration::from_secs(2);
const LIST_PAUSE: Duration = Duration::from_millis(5);

/// The nodes that serve SQL, and whether each is live, as meta has last named them.
#[derive(Default)]
pub(crate) struct SqlNodes(Mutex<Option<Vec<(NodeId, bool)>>>);

impl SqlNodes {
    pub(crate) fn see(&self, nodes: &[NodeStatus]) {
        let proxies = nodes.iter().filter(|node| node.descriptor.is_proxy);
        *self.0.lock() = Some(proxies.map(|node| (node.descriptor.node, node.is_live)).collect());
    }

    /// A restarted node can win an election before its first heartbeat is answered. Without the list it would pass all
    /// nodes over.
    async fn list(&self, clock: &dyn Clock) -> Vec<(NodeId, bool)> {
        let end = clock.now() + LIST_WAIT;
        loop {
            let seen = self.0.lock().clone();
            if seen.is_some() || clock.now() >= end || Bug::NodesUnknownAtReclaim.is_planted() {
                return seen.unwrap_or_default();
            }
            clock.sleep(LIST_PAUSE).await;
        }
    }
}

impl Replica {
    /// The locks with which a term begins: those of a handover, or else the reported ones, by key and with the latest grant
    /// first. `begun` is the term's draw. `None` if the term is over.
    pub(super) async fn find_locks(
        &self,
        term: u64,
        begun: Timestamp,
        copy: Vec<GrantedLock>,
        is_complete: bool,
    ) -> Option<(Vec<GrantedLock>, Vec<ReportedLock>)> {
        let earlier = self.replication.forfeits();
        if is_complete && earlier.are_kept() {
            return Some((copy, Vec::new()));
        }

        // Without forfeits nobody knows which reports are true. A copy is dropped when anything commits.
        let (found, answered) = match earlier.are_kept() && !Bug::LocksNotReclaimed.is_planted() {
            true => {
                let (reported, answered) = self.ask_for_locks(begun, &earlier).await;
                ((Vec::new(), reported), answered)
            }
            false => ((copy, Vec::new()), Vec::new()),
        };
        if Bug::PassedOverWithoutForfeit.is_planted() && earlier.are_kept() {
            return Some(found);
        }

        // A change of members may come first, and refuse the command.
        while self.log_forfeits(term, Forfeits::all_but(&answered, begun), begun).await.is_err() {
            self.leadership.is_leading(term).then_some(())?;
            self.env.clock.sleep(FORFEIT_PAUSE).await;
        }
        Some(found)
    }

    /// Collects the locks that have had no gap. Also returns the nodes that keep theirs.
    async fn ask_for_locks(
        &self,
        begun: Timestamp,
        forfeits: &Forfeits,
    ) -> (Vec<ReportedLock>, Vec<NodeId>) {
        let env = &self.env;
        let request = LocksInRequest { spans: self.replication.descriptor().spans.clone(), begun };
        let mut others = env.sql_nodes.list(&*env.clock).await;
        others.retain(|(node, _)| *node != env.node);
        let asks = others.iter().map(|(node, is_live)| self.ask(*node, *is_live, &request));
        let reports = join_all(asks).await;

        let (mut locks, mut answered) = (env.coordinator.locks_in(&request), vec![env.node]);
        for ((node, _), report) in others.iter().zip(reports) {
            answered.extend(report.as_ref().map(|_| *node));
            locks.extend(report.into_iter().flatten());
        }
        locks.retain(|own| {
            forfeits.spare(own.lock.txn.coordinator(), own.lock.since)
                || Bug::ForfeitedLockReclaimed.is_planted()
        });
        locks.sort_by(|a, b| a.lock.key.cmp(&b.lock.key).then(b.renewed.cmp(&a.renewed)));

        // Others have aborted one of two such holders, and either may go without its lock now.
        for [a, b] in locks.array_windows() {
            if (&a.lock.key, a.renewed) == (&b.lock.key, b.renewed)
                && a.lock.strength.conflicts_with(b.lock.strength)
            {
                answered
                    .retain(|node| [a, b].iter().all(|own| own.lock.txn.coordinator() != *node));
            }
        }
        (locks, answered)
    }

    /// The report of another node. `None` if it is passed over.
    async fn ask(
        &self,
        node: NodeId,
        is_live: bool,
        request: &LocksInRequest,
    ) -> Option<Vec<ReportedLock>> {
        let env = &self.env;
        let is_silent = match self.replication.last_heard(node).map(|at| env.clock.now().since(at))
        {
            Some(silence) if silence < SILENCE.end => SILENCE.contains(&silence),
            _ => !is_live,
        };
        let patience = if is_silent { SHORT_PATIENCE } else { PATIENCE };

        let question = to_node(RangeOp::LocksIn(request.clone(), Needs), patience);
        match base::timeout(&*env.clock, patience, env.peers.send_range(node, question)).await {
            Some(Ok(RangeResponse::LocksIn(locks, _))) => Some(locks),
            answer => {
                tracing::debug!(range = %self.range, %node, ?answer, "its row locks are not reclaimed");
                None
            }
        }
    }
}
