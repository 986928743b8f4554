//! Leads a node's requests past the traps, and traces them.

use crate::network::{Network, within};
use crate::trap::{Moment, Step};
use base::api::local::{LocalCall, LocalOp};
use base::api::refresh::RefreshRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, NodeId, Timestamp, Transport, Version};
use base::{RangeDescriptor, RangeId, ReadLeases};
use std::sync::Weak;
use std::time::Duration;

/// How long it takes until a sender notices that its connection has broken.
const NOTICE_LOSS: Duration = Duration::from_millis(20);

/// How long a sender waits for a request that a trap delays: longer than any fault lasts.
const DELAY_MAX: Duration = Duration::from_secs(17);

pub(super) struct TrappedTransport {
    pub(super) node: NodeId,
    pub(super) network: Network,
    /// The node's own. Weak, as it has the store, which has this one: a life that has ended must be freed.
    pub(super) inner: Weak<dyn Transport>,
}

impl TrappedTransport {
    fn with_leases<T>(&self, ask: impl FnOnce(&dyn ReadLeases) -> T) -> Option<T> {
        self.inner.upgrade()?.read_leases().map(ask)
    }
}

impl ReadLeases for TrappedTransport {
    fn is_held(&self, range: RangeId) -> bool {
        self.with_leases(|own| own.is_held(range)) == Some(true)
    }

    fn note_demand(&self, range: RangeId) {
        self.with_leases(|own| own.note_demand(range));
    }

    fn closed_timestamp(&self, observed: Timestamp) -> Option<Timestamp> {
        self.with_leases(|own| own.closed_timestamp(observed))?
    }

    fn refresh(&self, range: &RangeDescriptor, request: &RefreshRequest) -> bool {
        self.with_leases(|own| own.refresh(range, request)) == Some(true)
    }
}

impl Transport for TrappedTransport {
    fn read_leases(&self) -> Option<&dyn ReadLeases> {
        self.with_leases(|_| self as &dyn ReadLeases)
    }

    fn active_version(&self) -> Version {
        self.inner.upgrade().map_or(Version::FLOOR, |inner| inner.active_version())
    }

    fn call_local(&self, call: &mut LocalCall<'_>) -> Option<Timestamp> {
        // A trap catches only what is sent.
        let is_trapped = match call.op {
            LocalOp::Get { .. } => false,
            LocalOp::Scan { .. } => self.network.traps.is_set(Step::Read),
            LocalOp::Lock { .. } => self.network.traps.is_set(Step::Lock),
        };
        let ts = self.inner.upgrade().filter(|_| !is_trapped)?.call_local(call)?;
        self.network.executor().detail(|| format!("{} at once {call:?} {ts}", self.node));
        Some(ts)
    }

    fn local_node(&self) -> NodeId {
        self.node
    }

    fn send_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let (own, network) = (self.node, self.network.clone());
        let (range, txn, step) = (request.range, request.txn, Step::of_range(&request.body));
        network.executor().detail(|| format!("{own} -> {node} {request:?}"));
        let asked = match &request.body {
            RangeOp::Prewrite(prewrite) => prewrite.ts,
            _ => Timestamp::MAX,
        };

        let inner = self.inner.clone();
        Box::pin(async move {
            network.traps.hold(own, step, Moment::Sending).await;
            let inner = inner.upgrade().ok_or(KvError::Unreachable { node, maybe_sent: false })?;
            let answer = if node == own {
                inner.send_range(node, request).await
            } else if let Some(released) = network.traps.pass(own, step, Moment::UnderWay) {
                drop(network.straggle(node, request, released));
                network.executor().sleep(NOTICE_LOSS).await;
                Err(KvError::Unreachable { node, maybe_sent: true })
            } else if let Some(released) = network.traps.pass(own, step, Moment::Delayed) {
                let answer = network.straggle(node, request, released);
                let answer = within(network.executor(), DELAY_MAX, answer).await;
                answer
                    .and_then(Result::ok)
                    .unwrap_or(Err(KvError::Unreachable { node, maybe_sent: true }))
            } else {
                inner.send_range(node, request).await
            };

            let step = step.map(|step| step.answered(asked, &answer));
            network.executor().detail(|| format!("{own} <- {node} {txn:?} {range} {answer:?}"));
            match &answer {
                Ok(_) => network.traps.hold(own, step, Moment::Answered).await,
                Err(error) => {
                    network.executor().note(|| format!("{own} -> {node} {range} {step:?}: {error}"))
                }
            }
            answer
        })
    }

    fn send_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let (own, network, step) = (self.node, self.network.clone(), Step::of_meta(&request));
        network.executor().detail(|| format!("{own} -> {node} meta {request:?}"));

        let inner = self.inner.clone();
        Box::pin(async move {
            network.traps.hold(own, step, Moment::Sending).await;
            let inner = inner.upgrade().ok_or(KvError::Unreachable { node, maybe_sent: false })?;
            let answer = inner.send_meta(node, request).await;

            network.executor().detail(|| format!("{own} <- {node} meta {answer:?}"));
            network.traps.hold(own, step, Moment::Answered).await;
            answer
        })
    }

    fn draw_now(&self) -> Option<Timestamp> {
        if self.network.traps.is_set(Step::Draw) {
            return None;
        }
        self.inner.upgrade()?.draw_now()
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.inner.upgrade().map_or_else(|| vec![self.node], |inner| inner.meta_nodes())
    }
}
