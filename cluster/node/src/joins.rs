//! Carries the tasks of parallel joins between nodes (`docs/design/queries.md#parallel-joins`).

use crate::control::{ControlRequest, ControlResponse};
use crate::{Host, Node};
use base::meta_api::NodeStatus;
use base::{BoxFuture, KvError, KvResult, NodeId};
use executor::parallel::{JoinRequest, JoinResponse, Peers};
use std::sync::Arc;
use std::time::Duration;

/// Sends them as control requests.
pub(crate) struct JoinPeers(pub(crate) Arc<dyn Host>);

impl Peers for JoinPeers {
    fn call(
        &self,
        node: NodeId,
        request: JoinRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, KvResult<JoinResponse>> {
        let call = self.0.call_control(node, &ControlRequest::ParallelJoin(request), timeout);
        Box::pin(async move {
            match call.await? {
                ControlResponse::ParallelJoin(response) => Ok(*response),
                _ => Err(KvError::Unreachable { node, maybe_sent: false }),
            }
        })
    }
}

impl Node {
    /// Meta has listed the nodes.
    pub(crate) fn see_join_workers(&self, nodes: &[NodeStatus]) {
        let shards = nodes
            .iter()
            .filter(|node| node.is_live && node.descriptor.is_shard && !node.is_draining.0);
        self.joins.set_nodes(shards.map(|node| node.descriptor.node).collect());
    }
}
