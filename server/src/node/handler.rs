//! Passes the requests of other processes to the node.

use super::access::Access;
use super::admit::Admission;
use super::recovery::survivor::RecoveryService;
use crate::observe::Observed;
use crate::time_slices::{
    LongScans, PageStart, beside_tasks, in_long_time_slices, in_statement_slices, in_time_slices,
};
use base::api::stats::StatsRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvError, KvResult, NodeId};
use node::Node;
use node::control::{ControlRequest, ControlResponse};
use rpc::{Caller, Handler};
use std::sync::{Arc, OnceLock};
use tokio::runtime::Handle;

/// The handler of the internal protocol. Until the process belongs to a cluster, it answers only
/// the questions of `discovery`.
pub(crate) struct NodeHandler {
    pub(crate) admission: Arc<Admission>,
    access: Arc<Access>,
    pub(super) observed: Arc<Observed>,
    node: OnceLock<Arc<Node>>,
    long_scans: Arc<LongScans>,
    /// The threads of SQL sessions.
    pub(super) sessions: OnceLock<Handle>,
    pub(super) recovery: OnceLock<RecoveryService>,
}

impl NodeHandler {
    pub(crate) fn new(
        admission: Arc<Admission>,
        access: Arc<Access>,
        observed: Arc<Observed>,
    ) -> NodeHandler {
        NodeHandler {
            admission,
            access,
            observed,
            node: OnceLock::new(),
            long_scans: Arc::default(),
            sessions: OnceLock::new(),
            recovery: OnceLock::new(),
        }
    }

    pub(super) fn node(&self) -> Option<Arc<Node>> {
        self.node.get().cloned()
    }

    /// Sets the node: from now on all requests are answered.
    pub(crate) fn open(&self, node: Arc<Node>) {
        // Called once, while the process is put together.
        let _ = self.node.set(node);
    }
}

impl Handler for NodeHandler {
    fn range(&self, request: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>> {
        self.observed.metrics.remote_requests.inc();

        // With this error the caller looks for another replica.
        let Some(node) = self.node.get() else {
            return Box::pin(std::future::ready(Err(KvError::RangeNotFound(request.range))));
        };

        match &request.body {
            RangeOp::Scan(scan) => {
                let (scans, start) = (self.long_scans.clone(), PageStart::of(scan));
                let page = node.serve_range(request);
                Box::pin(async move { scans.run(start, page).await })
            }
            RangeOp::WriteScan(_)
            | RangeOp::ResolvePage(_)
            | RangeOp::Stats(StatsRequest { count: true, .. }) => {
                Box::pin(in_long_time_slices(node.serve_range(request)))
            }
            _ => Box::pin(in_time_slices(node.serve_range(request))),
        }
    }

    fn meta(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.observed.metrics.remote_requests.inc();
        match self.node.get() {
            Some(node) => node.serve_meta(request),
            None => Box::pin(std::future::ready(Err(KvError::MetaNotLeader { leader: None }))),
        }
    }

    fn peer(&self, from: NodeId, messages: Vec<PeerMessage>) {
        if let Some(node) = self.node.get() {
            node.raft.receive(from, messages);
        }
    }

    fn sessions(&self) -> Option<&Handle> {
        self.sessions.get()
    }

    fn control(&self, caller: Caller, payload: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        self.observed.metrics.remote_requests.inc();
        let (admission, node) = (self.admission.clone(), self.node.get().cloned());
        let (observed, access) = (self.observed.clone(), self.access.clone());
        let recovery = self.recovery.get().expect("set at the start").clone();

        Box::pin(async move {
            let response = match from_message::<ControlRequest>(&payload) {
                Ok(request) if caller.cluster.is_none() && !request.is_allowed_before_joining() => {
                    ControlResponse::Failed("the caller must name the cluster first".into())
                }
                Ok(ControlRequest::Announce(address)) => admission.learn(caller.node, &address),
                Ok(ControlRequest::Inspect { with_diagnostics }) => {
                    ControlResponse::Report(beside_tasks(|| observed.inspect(with_diagnostics)))
                }
                Ok(ControlRequest::Secret(needs)) => {
                    match beside_tasks(|| access.agreed_secret()) {
                        Ok(secret) => ControlResponse::Secret(needs, secret.expose().to_owned()),
                        Err(failure) => ControlResponse::Failed(failure.to_string()),
                    }
                }
                Ok(ControlRequest::Recovery(request)) => recovery.serve(request).await,
                Ok(request) => answer(request, &admission, node).await,
                Err(_) => ControlResponse::Failed("the request is of another version".into()),
            };
            to_message(&response)
        })
    }
}

/// Answers a control request. Before the process has joined, only those of `discovery`.
async fn answer(
    request: ControlRequest,
    admission: &Admission,
    node: Option<Arc<Node>>,
) -> ControlResponse {
    match (request, node) {
        (ControlRequest::Hello, _) => admission.hello(),
        (ControlRequest::Claim { address, instance }, _) => admission.claim(&address, instance),
        (ControlRequest::Delegate(request), Some(node)) => {
            // Like the transactions of this node's clients, it runs on their threads and within the memory budget.
            let work = Box::pin(async move { node.serve_delegated(*request).await });
            crate::memory::statement(in_statement_slices(work)).await
        }
        (ControlRequest::ParallelJoin(request), Some(node)) => {
            let account = node.joins.account(&request, crate::memory::SharedAccount::open);
            let work = node.serve_control(ControlRequest::ParallelJoin(request));
            match account {
                Some(account) => account.run(in_long_time_slices(work)).await,
                None => work.await,
            }
        }
        (ControlRequest::SortEntries(request), Some(node)) => {
            let account = Arc::new(crate::memory::SharedAccount::open());
            account.run(node.sort_entries(request, account.clone())).await
        }
        (request @ ControlRequest::Monitor(_), Some(node)) => {
            in_time_slices(node.serve_control(request)).await
        }
        (request, Some(node)) => node.serve_control(request).await,
        (_, None) => ControlResponse::Failed("the node has not joined its cluster yet".into()),
    }
}
