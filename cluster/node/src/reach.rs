//! Nodes that run and cannot be reached (`docs/design/replication.md#lasting-faults`).
//!
//! Each node looks for a voter of meta that reaches those which it does not, and makes that one its relay. The leader of meta
//! probes all nodes, and refuses the lease of one that no voter reaches. So whoever has a lease can be reached by some way.

use crate::control::{ControlRequest, ControlResponse};
use crate::{Host, Node, Reporter};
use base::{NodeId, Timestamp, limits};
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two probes of a node.
const PROBE_EVERY: Duration = Duration::from_millis(500);

/// The voters of meta are the first that the host names.
const RELAYS_MAX: usize = 5;

/// Every release answers it, without any work.
const PROBE: ControlRequest = ControlRequest::Catalog { at: Timestamp::ZERO, drain: None };

/// True if a node answers in time.
pub(crate) async fn probe(host: &dyn Host, node: NodeId, limit: Duration) -> bool {
    host.call_control(node, &PROBE, limit).await.is_ok()
}

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let mut unreachable = Vec::new();
    loop {
        // Only the leader of meta has heard any.
        let heard = &node.meta.as_ref().map(|meta| meta.heard_nodes()).unwrap_or_default();
        let doubtful = node.host.unreached().into_iter().chain(node.links.detoured());
        let mut others: BTreeSet<NodeId> = doubtful.chain(heard.iter().copied()).collect();
        others.remove(&node.id);

        let (own, sent) = (&*node, node.clock.now());
        let probes = others.into_iter().map(|other| async move {
            let is_reached = find_way(own, other).await;
            own.meta
                .as_ref()
                .filter(|_| heard.contains(&other))?
                .note_probe(other, sent, is_reached)
                .then_some(other)
        });
        let found: Vec<NodeId> =
            join_all(probes.collect::<Vec<_>>()).await.into_iter().flatten().collect();
        for other in found.iter().filter(|other| !unreachable.contains(*other)) {
            tracing::warn!("node {} is heard but cannot be reached: it serves no SQL", other.0);
        }
        unreachable = found;

        reporter.succeed();
        node.clock.sleep(PROBE_EVERY).await;
    }
}

/// Begins or ends a detour. False if neither way leads to the other node.
async fn find_way(node: &Node, other: NodeId) -> bool {
    if probe(&*node.host, other, limits::CONNECT_TIMEOUT).await {
        node.links.set_relay(other, None);
        return true;
    }

    let relay = find_relay(node, other).await;
    if let (None, Some(relay)) = (node.links.set_relay(other, relay), relay) {
        tracing::warn!(
            "node {} cannot be reached from here: requests go through node {}",
            other.0,
            relay.0
        );
    }
    relay.is_some()
}

/// The first to bring an answer.
async fn find_relay(node: &Node, other: NodeId) -> Option<NodeId> {
    let mut probes = FuturesUnordered::new();
    for relay in node.host.meta_nodes().into_iter().take(RELAYS_MAX) {
        if relay != node.id && relay != other {
            let answer = node.links.relay_control(relay, other, &PROBE, limits::CONNECT_TIMEOUT);
            probes.push(async move {
                matches!(answer.await, Ok(ControlResponse::Done)).then_some(relay)
            });
        }
    }
    while let Some(answered) = probes.next().await {
        if answered.is_some() {
            return answered;
        }
    }
    None
}
