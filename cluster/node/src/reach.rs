//! Nodes that run and cannot be reached (`docs/design/replication.md#lasting-faults`).
//!
//! The leader of meta probes all nodes, and refuses the lease of one that does not answer. So whoever has a lease is reached
//! at least from there, and other nodes make a detour.

use crate::control::{ControlRequest, ControlResponse};
use crate::timeout::timeout;
use crate::{Host, Node, Reporter};
use base::codec::{Needs, from_message, to_message};
use base::{BoxFuture, KvError, KvResult, NodeId, Timestamp, Version, limits};
use catalog::DRAIN_TIMEOUT;
use futures::future::join_all;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// Pause between two probes of a node.
const PROBE_EVERY: Duration = Duration::from_millis(500);

/// True if a node answers in time. Every release does so, without any work.
pub(crate) async fn probe(host: &dyn Host, node: NodeId, limit: Duration) -> bool {
    let request = ControlRequest::Catalog { at: Timestamp::ZERO, drain: None };
    host.call_control(node, &request, limit).await.is_ok()
}

/// Probes the other nodes whenever this one leads meta.
pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let Some(meta) = &node.meta else { return };
    let mut unreachable = Vec::new();
    loop {
        let (own, sent, mut probes) = (&*node, node.clock.now(), Vec::new());
        for other in meta.heard_nodes().into_iter().filter(|other| *other != own.id) {
            probes.push(async move {
                let is_answered = probe(&*own.host, other, limits::CONNECT_TIMEOUT).await;
                meta.note_probe(other, sent, is_answered).then_some(other)
            });
        }

        let found: Vec<NodeId> = join_all(probes).await.into_iter().flatten().collect();
        for other in found.iter().filter(|other| !unreachable.contains(*other)) {
            tracing::warn!("node {} is heard but cannot be reached: it serves no SQL", other.0);
        }
        unreachable = found;

        reporter.succeed();
        node.clock.sleep(PROBE_EVERY).await;
    }
}

/// Sends the catalog's requests, by way of meta's leader where this node has no connection.
#[derive(Clone)]
pub(crate) struct Courier {
    host: Arc<dyn Host>,
    client: TxnClient,
    detours: Arc<Mutex<BTreeSet<NodeId>>>,
}

impl Courier {
    pub(crate) fn new(host: Arc<dyn Host>, client: TxnClient) -> Courier {
        Courier { host, client, detours: Arc::default() }
    }

    /// The first request that finds no connection fails. Callers repeat theirs.
    pub(crate) fn call(
        &self,
        node: NodeId,
        request: ControlRequest,
        limit: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>> {
        let own = self.clone();
        Box::pin(async move {
            if own.detours.lock().contains(&node) {
                let relayed =
                    timeout(&**own.client.clock(), limit, own.relay(node, request, limit));
                return relayed
                    .await
                    .unwrap_or(Err(KvError::Unreachable { node, maybe_sent: true }));
            }

            let answer = own.host.call_control(node, &request, limit).await;
            if matches!(answer, Err(KvError::Unreachable { .. }))
                && own.client.active_version() >= Version::LASTING_FAULTS
                && own.detours.lock().insert(node)
            {
                own.client.clock().spawn(Box::pin(own.clone().keep_detour(node)));
            }
            answer
        })
    }

    async fn relay(
        &self,
        to: NodeId,
        request: ControlRequest,
        limit: Duration,
    ) -> KvResult<ControlResponse> {
        let nodes = self.client.nodes().await?;
        let leader = nodes.iter().find(|own| own.leads_meta).map(|own| own.descriptor.node);
        let Some(leader) = leader.filter(|leader| ![to, self.client.node()].contains(leader))
        else {
            return self.host.call_control(to, &request, limit).await;
        };

        let (request, timeout_ms) = (to_message(&request).into(), limit.as_millis() as u64);
        let relayed = ControlRequest::Relay { to, request, timeout_ms, needs: Needs };
        self.host.call_control(leader, &relayed, limit).await
    }

    /// Ends the detour when the node answers or is dead.
    async fn keep_detour(self, node: NodeId) {
        while !probe(&*self.host, node, limits::CONNECT_TIMEOUT).await {
            let nodes = self.client.nodes().await.unwrap_or_default();
            if !nodes.iter().any(|own| own.descriptor.node == node && own.is_live) {
                break;
            }
            self.client.clock().sleep(PROBE_EVERY).await;
        }
        self.detours.lock().remove(&node);
    }
}

impl Node {
    /// Answers [`ControlRequest::Relay`].
    pub(crate) async fn relay(
        &self,
        to: NodeId,
        request: &[u8],
        limit: Duration,
    ) -> KvResult<ControlResponse> {
        // Others are answered by the host, which looks at their caller.
        match from_message(request) {
            Ok(
                request @ (ControlRequest::Catalog { .. }
                | ControlRequest::Claimed { .. }
                | ControlRequest::UnloggedFences(..)
                | ControlRequest::Advisory(_)
                | ControlRequest::Notifications
                | ControlRequest::Waits
                | ControlRequest::Sessions { .. }
                | ControlRequest::Transactions { .. }),
            ) => self.host.call_control(to, &request, limit.min(DRAIN_TIMEOUT)).await,
            _ => Err(KvError::Fatal("only the catalog's requests are relayed".into())),
        }
    }
}
