//! Delivers requests to ranges and to meta: by a function call if they are in this process, through the host otherwise.

use crate::Host;
use crate::batcher::Batcher;
use crate::links::Links;
use base::api::batch::PartResponse;
use base::api::local::LocalCall;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvError, KvResult, NodeId, Transport, Version};
use futures::future::join_all;
use meta::MetaService;
use shard::Store;
use std::future::ready;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};

/// Generic, so that the host costs a local request no further dynamic call.
pub(crate) struct NodeTransport<H> {
    pub(crate) node: NodeId,
    pub(crate) host: Arc<H>,
    pub(crate) local: Arc<Local>,
    pub(crate) batcher: Arc<Batcher>,
    pub(crate) links: Arc<Links>,
}

/// What the transport learns after it was created: the local services need it themselves.
pub(crate) struct Local {
    pub(crate) store: OnceLock<Arc<Store>>,
    pub(crate) meta: OnceLock<Arc<MetaService>>,
    active: AtomicU8,
}

impl Local {
    pub(crate) fn new() -> Local {
        Local {
            store: OnceLock::new(),
            meta: OnceLock::new(),
            active: AtomicU8::new(Version::FLOOR.0),
        }
    }

    /// Notes that a version is active. True if that is news.
    pub(crate) fn see_active(&self, version: Version) -> bool {
        self.active.fetch_max(version.0, Ordering::Relaxed) < version.0
    }
}

impl<H: Host> Transport for NodeTransport<H> {
    fn local_node(&self) -> NodeId {
        self.node
    }

    fn send_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        if node != self.node {
            if let Some(relay) = self.links.relay_for(node) {
                return self.links.relay_range(relay, node, request);
            }
            return self.batcher.send(&self.host, node, request);
        }

        if let RangeRequest { body: RangeOp::Batch(parts), txn, timeout_ms, .. } = request {
            let requests = parts.into_iter().map(|part| part.into_request(txn, timeout_ms));
            let results = join_all(requests.map(|request| self.send_range(node, request)));
            return Box::pin(async move {
                let responses = results.await.into_iter().map(PartResponse::of).collect();
                Ok(RangeResponse::Batch(responses))
            });
        }
        match self.local.store.get() {
            Some(store) => self.host.execute_range(store, request),
            None => Box::pin(ready(Err(KvError::RangeNotFound(request.range)))),
        }
    }

    fn call_local(&self, call: &mut LocalCall<'_>) -> Option<base::Timestamp> {
        self.host.call_local(self.local.store.get()?, call)
    }

    fn send_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        if node != self.node {
            return match self.links.relay_for(node) {
                Some(relay) => self.links.relay_meta(relay, node, request),
                None => self.host.call_meta(node, request),
            };
        }
        match self.local.meta.get() {
            Some(meta) => self.host.execute_meta(meta.clone(), request),
            None => Box::pin(ready(Err(KvError::MetaNotLeader { leader: None }))),
        }
    }

    fn read_leases(&self) -> Option<&dyn base::ReadLeases> {
        self.local.store.get()?.read_leases()
    }

    fn draw_now(&self) -> Option<base::Timestamp> {
        self.host.draw_now(self.local.meta.get()?)
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.host.meta_nodes()
    }

    fn active_version(&self) -> Version {
        Version(self.local.active.load(Ordering::Relaxed))
    }
}
