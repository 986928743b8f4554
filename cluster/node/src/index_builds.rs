//! Carries the parts of index builds between nodes (`docs/design/jobs.md#index-builds`).

use crate::control::{ControlRequest, ControlResponse};
use crate::{Host, Node};
use base::codec::Blob;
use base::{BoxFuture, NodeId};
use sql::state::ddl_runner::SortPeers;
use std::sync::Arc;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends them as control requests.
pub(crate) struct SortingNodes(pub(crate) Arc<dyn Host>);

impl SortPeers for SortingNodes {
    fn call(&self, node: NodeId, request: Blob) -> BoxFuture<'static, Option<Blob>> {
        let call = self.0.call_control(node, &ControlRequest::SortEntries(request), TIMEOUT);
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::SortedEntries(answer)) => Some(answer),
                _ => None,
            }
        })
    }
}

impl Node {
    /// See [`ddl::SortService::serve`].
    pub async fn sort_entries(
        &self,
        request: Blob,
        account: Arc<dyn Send + Sync>,
    ) -> ControlResponse {
        match self.sorts.clone().serve(request.0, account).await {
            Ok(answer) => ControlResponse::SortedEntries(answer.into()),
            Err(error) => ControlResponse::Failed(error.message.clone()),
        }
    }
}
