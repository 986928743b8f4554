//! Requests to other nodes, by way of a third one where no connection can be made
//! (`docs/design/replication.md#lasting-faults`). [`crate::reach`] chooses these detours.

use crate::control::{ControlRequest, ControlResponse};
use crate::{Host, Node};
use base::api::{RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, NodeId, limits};
use catalog::DRAIN_TIMEOUT;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// What a relayed request may take beyond its own limit.
const GRACE: Duration = limits::CONNECT_TIMEOUT;

pub(crate) struct Links {
    host: Arc<dyn Host>,
    /// The relay for each node.
    detours: Mutex<BTreeMap<NodeId, NodeId>>,
    /// Spares requests the lock.
    has_detours: AtomicBool,
}

impl Links {
    pub(crate) fn new(host: Arc<dyn Host>) -> Links {
        Links { host, detours: Mutex::default(), has_detours: AtomicBool::new(false) }
    }

    #[inline]
    pub(crate) fn relay_for(&self, node: NodeId) -> Option<NodeId> {
        self.has_detours.load(Ordering::Relaxed).then(|| self.detours.lock().get(&node).copied())?
    }

    pub(crate) fn detoured(&self) -> Vec<NodeId> {
        self.detours.lock().keys().copied().collect()
    }

    /// Answers the former relay.
    pub(crate) fn set_relay(&self, node: NodeId, relay: Option<NodeId>) -> Option<NodeId> {
        let mut detours = self.detours.lock();
        let former = match relay {
            Some(relay) => detours.insert(node, relay),
            None => detours.remove(&node),
        };
        self.has_detours.store(!detours.is_empty(), Ordering::Relaxed);
        former
    }

    /// Sends one of the catalog's requests, or one about sessions.
    pub(crate) fn call_control(
        &self,
        node: NodeId,
        request: &ControlRequest,
        limit: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>> {
        match self.relay_for(node) {
            Some(relay) => self.relay_control(relay, node, request, limit),
            None => self.host.call_control(node, request, limit),
        }
    }

    pub(crate) fn relay_control(
        &self,
        relay: NodeId,
        to: NodeId,
        request: &ControlRequest,
        limit: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>> {
        let (request, timeout_ms) = (to_message(request).into(), limit.as_millis() as u64);
        self.host.call_control(relay, &ControlRequest::Relay { to, request, timeout_ms }, limit)
    }

    pub(crate) fn relay_range(
        &self,
        relay: NodeId,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let limit = Duration::from_millis(request.timeout_ms) + GRACE;
        let call = self.host.call_control(
            relay,
            &ControlRequest::RelayRange(node, Box::new(request)),
            limit,
        );
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::RelayedRange(answer)) => *answer,
                other => Err(failure(node, &other)),
            }
        })
    }

    pub(crate) fn relay_meta(
        &self,
        relay: NodeId,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let call =
            self.host.call_control(relay, &ControlRequest::RelayMeta(node, request), DRAIN_TIMEOUT);
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::RelayedMeta(answer)) => *answer,
                other => Err(failure(node, &other)),
            }
        })
    }
}

/// The relay has brought no answer.
fn failure(node: NodeId, outcome: &KvResult<ControlResponse>) -> KvError {
    KvError::Unreachable {
        node,
        maybe_sent: outcome.as_ref().err().is_none_or(KvError::is_ambiguous),
    }
}

/// A relay takes no detour itself, so no request goes round in a circle.
impl Node {
    pub(crate) async fn relay_control(
        &self,
        to: NodeId,
        request: &[u8],
        limit: Duration,
    ) -> KvResult<ControlResponse> {
        // Others are answered by the host, which looks at their caller.
        match from_message(request) {
            Ok(
                request @ (ControlRequest::Catalog { .. }
                | ControlRequest::CatalogRows { .. }
                | ControlRequest::Claimed { .. }
                | ControlRequest::UnloggedFences(..)
                | ControlRequest::Advisory(_)
                | ControlRequest::Monitor(_)
                | ControlRequest::Notifications
                | ControlRequest::Waits
                | ControlRequest::Sessions { .. }
                | ControlRequest::Transactions { .. }),
            ) => self.host.call_control(to, &request, limit.min(DRAIN_TIMEOUT)).await,
            _ => Err(KvError::Fatal("this request is not relayed".into())),
        }
    }

    pub(crate) async fn relay_range(&self, to: NodeId, request: RangeRequest) -> ControlResponse {
        ControlResponse::RelayedRange(Box::new(self.host.call_range(to, request).await))
    }

    pub(crate) async fn relay_meta(&self, to: NodeId, request: MetaRequest) -> ControlResponse {
        ControlResponse::RelayedMeta(Box::new(self.host.call_meta(to, request).await))
    }
}
