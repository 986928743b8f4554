//! This process as its node sees it: connections, the data directory, the memory budget and metrics.

use super::access::Access;
use super::failpoint::{FailingTransport, Failpoint, NO_REPAIR};
use super::own_session;
use super::peers::Peers;
use crate::metrics::{Metrics, local_operation, meta_operation, range_operation};
use crate::processors;
use base::api::local::LocalCall;
use base::api::{RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvError, KvResult, NodeDescriptor, NodeId, RemovedNode, Transport, Version};
use meta::{MetaService, Roster, Standing};
use node::control::{ControlRequest, ControlResponse};
use node::{Host, ProcessorUse};
use shard::Store;
use shard::raft::Outbox;
use sql::monitor::{ProcessReport, Sample};
use std::sync::Arc;
use std::time::{Duration, Instant};
use storage::DiskUsage;

pub(super) struct ProcessHost {
    pub(super) peers: Arc<Peers>,
    pub(super) sessions: tokio::runtime::Handle,
    pub(super) access: Arc<Access>,
    pub(super) disk: storage::Engine,
    pub(super) metrics: Arc<Metrics>,
    pub(super) failpoint: String,
}

impl Outbox for ProcessHost {
    fn send(&self, to: NodeId, messages: Vec<PeerMessage>) -> Result<(), Vec<PeerMessage>> {
        if self.peers.send_peer(to, &messages) { Ok(()) } else { Err(messages) }
    }
}

impl Host for ProcessHost {
    fn call_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        self.peers.call_range(node, request)
    }

    fn call_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.peers.call_meta(node, request)
    }

    fn call_control(
        &self,
        node: NodeId,
        request: &ControlRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>> {
        if matches!(request, ControlRequest::Repair(..)) && self.failpoint == NO_REPAIR {
            return Box::pin(std::future::ready(Err(KvError::Unavailable(NO_REPAIR.into()))));
        }

        let peers = self.peers.clone();
        let sessions =
            matches!(request, ControlRequest::Delegate(..)).then(|| self.sessions.clone());
        let payload = to_message(request);
        Box::pin(async move {
            let answer = peers.call_control(node, sessions, &payload, timeout).await?;
            from_message(&answer)
                .map_err(|_| KvError::Ambiguous(format!("{node} speaks another version")))
        })
    }

    fn unreached(&self) -> Vec<NodeId> {
        let failed = self.metrics.peers.get().into_iter().filter(|peer| peer.error.is_some());
        failed.map(|peer| NodeId(peer.node)).collect()
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.peers.meta_nodes()
    }

    fn see_members(&self, members: &[NodeDescriptor], removed: &[RemovedNode]) {
        self.peers.update(members.iter());
        self.peers.forget(removed);
        self.access.refuse(removed);
    }

    fn see_roster(&self, roster: &Roster) {
        if roster.is_encrypted()
            && let Err(error) = self.access.require_certificates()
        {
            tracing::warn!(%error, "cannot end the changeover to TLS");
        }
    }

    fn standing(&self, life: u64) -> Standing {
        self.access.standing(life)
    }

    fn raise_min(&self, version: Version) -> KvResult<()> {
        self.access.raise_min(version).map_err(|error| {
            tracing::warn!(%error, "cannot raise the format of the data directory");
            KvError::Unavailable(error.to_string())
        })
    }

    fn disk_usage(&self) -> DiskUsage {
        self.disk.disk()
    }

    fn process(&self) -> ProcessReport {
        ProcessReport {
            version: crate::version().to_owned(),
            started: self.metrics.history.started,
            free_bytes: self.disk.disk().free_bytes,
        }
    }

    fn samples(&self) -> Vec<Sample> {
        self.metrics.history.samples()
    }

    fn processor_use(&self) -> ProcessorUse {
        ProcessorUse { time: processors::time(), millicores: processors::millicores() }
    }

    fn run_sql(
        &self,
        engine: Arc<sql::Engine>,
        sql: String,
    ) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move { own_session::run(&engine, &sql).await })
    }

    fn intercept(&self, inner: Arc<dyn Transport>) -> Arc<dyn Transport> {
        match Failpoint::named(&self.failpoint) {
            Some(at) => Arc::new(FailingTransport { inner, at }),
            None => inner,
        }
    }

    fn execute_range(
        &self,
        store: &Arc<Store>,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let (store, metrics) = (store.clone(), self.metrics.clone());
        let charged = crate::memory::serve(&request.body);
        charged(Box::pin(async move {
            let (operation, start) = (range_operation(&request.body), Instant::now());
            let answer = store.execute(request).await;
            metrics.range(operation, start.elapsed(), answer.is_ok());
            answer
        }))
    }

    #[inline]
    fn call_local(&self, store: &Store, call: &mut LocalCall<'_>) -> Option<base::Timestamp> {
        let start = Instant::now();
        let ts = store.call_local(call)?;
        self.metrics.range(local_operation(&call.op), start.elapsed(), true);
        Some(ts)
    }

    fn draw_now(&self, meta: &MetaService) -> Option<base::Timestamp> {
        let ts = meta.try_timestamps(1)?;
        // Measuring it would take as long as the draw.
        self.metrics.meta("timestamps", Duration::ZERO, true);
        Some(ts)
    }

    fn execute_meta(
        &self,
        meta: Arc<MetaService>,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let metrics = self.metrics.clone();
        Box::pin(async move {
            let (operation, start) = (meta_operation(&request), Instant::now());
            let answer = meta.execute(request).await;
            metrics.meta(operation, start.elapsed(), answer.is_ok());
            answer
        })
    }
}
