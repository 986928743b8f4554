//! Finds out when a node that has started counts for all its majorities.
//!
//! **Once it is caught up, any other node may stop**: its peers reach it, its replicas have applied what their leaders had
//! a moment ago, and it has taken over those of the node that it replaces. Groups without a live majority are left out, so
//! a cluster that starts in part comes up.

use crate::Node;
use base::api::stats::{StatsRequest, StatsResponse};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::NodeStatus;
use base::range_listing::SpanDetail;
use base::zoo::Bug;
use base::{BoxFuture, KvError, NodeId, RangeDescriptor, RangeId, timeout};
use futures::future::join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const PROBES_AT_ONCE: usize = 64;
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The progress of a node since its start.
pub struct Readiness {
    node: Arc<Node>,
    caught_up: BTreeSet<RangeId>,
    /// The leaders' applied indexes at the last check. Under writes a follower never has the present one.
    targets: BTreeMap<RangeId, u64>,
    /// The groups in which meta has called it lagging at every check.
    reported: Option<BTreeSet<RangeId>>,
}

impl Readiness {
    pub fn new(node: Arc<Node>) -> Readiness {
        Readiness { node, caught_up: BTreeSet::new(), targets: BTreeMap::new(), reported: None }
    }

    /// The error says what the node still waits for.
    #[inline(never)]
    pub fn check(&mut self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let nodes = self.node.client.nodes().await.map_err(meta_failure)?;
            let ranges = self.available_ranges(&nodes).await?;
            self.check_takeover(&nodes, &ranges)?;

            let id = self.node.id;
            let own: Vec<&RangeDescriptor> =
                ranges.iter().filter(|range| range.voters().any(|node| node == id)).collect();
            self.check_peers(&nodes, &own)?;
            self.check_ranges(&own).await?;
            self.check_meta(&nodes)?;
            self.check_reports(&own).await
        })
    }

    /// The ranges that have a majority on live nodes.
    async fn available_ranges(&self, nodes: &[NodeStatus]) -> Result<Vec<RangeDescriptor>, String> {
        if !self.node.descriptor.is_shard {
            return Ok(Vec::new());
        }
        let ranges =
            self.node.client.router().list(SpanDetail::First).await.map_err(meta_failure)?;

        let live = nodes.iter().filter(|node| node.is_live).map(|node| node.descriptor.node);
        let live: BTreeSet<NodeId> = live.chain([self.node.id]).collect();
        let is_available = |range: &RangeDescriptor| {
            2 * range.voters().filter(|node| live.contains(node)).count() > range.voters().count()
        };
        Ok(ranges.into_iter().map(|range| range.descriptor).filter(is_available).collect())
    }

    fn check_takeover(
        &self,
        nodes: &[NodeStatus],
        ranges: &[RangeDescriptor],
    ) -> Result<(), String> {
        let own = &self.node.descriptor;
        for old in nodes.iter().map(|node| &node.descriptor).filter(|old| own.replaces(old)) {
            // Both vote while one replaces the other, which makes the number even. Otherwise this node has had its
            // replica all along, and has merely got the address of a dead one.
            let is_left = |voters: &Vec<NodeId>| {
                voters.contains(&old.node)
                    && (!voters.contains(&own.node) || voters.len().is_multiple_of(2))
            };
            let groups = ranges.iter().map(|range| range.voters().collect::<Vec<_>>());
            let left =
                groups.chain(own.is_meta.then(|| meta_members(nodes))).filter(is_left).count();
            if left > 0 {
                return Err(format!(
                    "replicas of node {} that are not replaced yet: {left}",
                    old.node.0
                ));
            }
        }
        Ok(())
    }

    /// Any peer may lead next. One with a sick disk does not, and may send no heartbeats.
    fn check_peers(&self, nodes: &[NodeStatus], own: &[&RangeDescriptor]) -> Result<(), String> {
        let peers: BTreeSet<NodeId> = own.iter().flat_map(|range| range.voters()).collect();
        let fit = nodes.iter().filter(|node| {
            node.is_live && node.condition.0.disk.0.can_lead() && !node.condition.0.is_damaged
        });
        let unheard = fit.map(|node| node.descriptor.node).find(|node| {
            *node != self.node.id
                && peers.contains(node)
                && self.node.raft.last_heard(*node).is_none()
        });

        match unheard.filter(|_| !Bug::ReadyWhileUnreachable.is_planted()) {
            Some(node) => Err(format!("node {} has not reached it yet", node.0)),
            None => Ok(()),
        }
    }

    async fn check_ranges(&mut self, own: &[&RangeDescriptor]) -> Result<(), String> {
        let open: Vec<RangeId> = own
            .iter()
            .map(|own| own.range)
            .filter(|range| !self.caught_up.contains(range))
            .collect();
        let targets = std::mem::take(&mut self.targets);
        for some in open.chunks(PROBES_AT_ONCE) {
            let found =
                join_all(some.iter().map(|range| applied_indexes(&self.node, *range))).await;
            for (range, found) in some.iter().zip(found) {
                let Some((here, at_leader)) = found else { continue };
                if here >= *targets.get(range).unwrap_or(&at_leader) {
                    self.caught_up.insert(*range);
                }
                self.targets.insert(*range, at_leader);
            }
        }

        match open.iter().filter(|range| !self.caught_up.contains(range)).count() {
            0 => Ok(()),
            lagging => Err(format!("{lagging} of {} replicas lag", own.len())),
        }
    }

    /// Whoever has seen the node ready should not hear from meta that it lags.
    async fn check_reports(&mut self, own: &[&RangeDescriptor]) -> Result<(), String> {
        let quorums = self.node.client.quorums().await.map_err(meta_failure)?;
        let quorum = quorums.into_iter().find(|quorum| quorum.node == self.node.id);
        let lagging = BTreeSet::from_iter(quorum.unwrap_or_default().lagging);

        let all = || own.iter().map(|own| own.range).chain([RangeId::META]).collect();
        let reported = self.reported.get_or_insert_with(all);
        reported.retain(|range| lagging.contains(range));
        if reported.is_empty() {
            Ok(())
        } else {
            Err("meta has not heard of its progress yet".into())
        }
    }

    fn check_meta(&self, nodes: &[NodeStatus]) -> Result<(), String> {
        let own = nodes.iter().map(|node| &node.descriptor).find(|own| own.node == self.node.id);
        match (own, &self.node.meta) {
            (Some(own), Some(meta)) if own.is_meta && !meta.has_applied_start(own) => {
                Err("its replica of meta lags".into())
            }
            _ => Ok(()),
        }
    }
}

fn meta_failure(error: KvError) -> String {
    format!("meta does not answer: {error}")
}

fn meta_members(nodes: &[NodeStatus]) -> Vec<NodeId> {
    nodes.iter().filter(|node| node.descriptor.is_meta).map(|node| node.descriptor.node).collect()
}

/// Those of the node's replica and of its leader. `None` while it has no data or hears no leader.
async fn applied_indexes(node: &Node, range: RangeId) -> Option<(u64, u64)> {
    let here = stats(node, node.id, range).await?;
    match here.leader?.node {
        leader if leader == node.id => Some((here.applied, here.applied)),
        leader => Some((here.applied, stats(node, leader, range).await?.applied)),
    }
}

async fn stats(node: &Node, at: NodeId, range: RangeId) -> Option<StatsResponse> {
    let (body, timeout_ms) =
        (RangeOp::Stats(StatsRequest::default()), PROBE_TIMEOUT.as_millis() as u64);
    let call = node
        .transport
        .send_range(at, RangeRequest { range, epoch: 0, txn: None, timeout_ms, body });
    match timeout(&*node.clock, PROBE_TIMEOUT, call).await? {
        Ok(RangeResponse::Stats(stats)) => Some(stats),
        _ => None,
    }
}
