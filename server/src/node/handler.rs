//! Passes the requests of other processes to the node.

use super::admit::Admission;
use crate::time_slices::{PageCost, in_time_slices};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::{Needs, from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvError, KvResult, NodeId};
use node::Node;
use node::control::{ControlRequest, ControlResponse};
use rpc::{Caller, Handler};
use sql::delegation::{Request, Response};
use std::sync::{Arc, OnceLock};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// The handler of the internal protocol. Until the process belongs to a cluster, it answers only
/// the questions of `discovery`.
pub(crate) struct NodeHandler {
    pub(crate) admission: Arc<Admission>,
    node: OnceLock<Arc<Node>>,
    pages: Arc<PageCost>,
    /// The threads of SQL sessions.
    pub(super) sessions: OnceLock<Handle>,
}

impl NodeHandler {
    pub(crate) fn new(admission: Arc<Admission>) -> NodeHandler {
        NodeHandler {
            admission,
            node: OnceLock::new(),
            pages: Arc::default(),
            sessions: OnceLock::new(),
        }
    }

    /// Sets the node: from now on all requests are answered.
    pub(crate) fn open(&self, node: Arc<Node>) {
        // Called once, while the process is put together.
        let _ = self.node.set(node);
    }
}

impl Handler for NodeHandler {
    fn range(&self, request: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>> {
        // With this error the caller looks for another replica.
        let Some(node) = self.node.get() else {
            return Box::pin(std::future::ready(Err(KvError::RangeNotFound(request.range))));
        };

        // A scan comes as many short requests, so only their common cost shows that it is long
        // work.
        let is_scan = matches!(request.body, RangeOp::Scan(_));
        let work = node.serve_range(request);
        if !is_scan {
            return Box::pin(in_time_slices(work));
        }
        let pages = self.pages.clone();
        Box::pin(async move { pages.run(work).await })
    }

    fn meta(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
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

    fn control(&self, caller: Caller, payload: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        let (admission, node) = (self.admission.clone(), self.node.get().cloned());
        let sessions = self.sessions.get().cloned();
        Box::pin(async move {
            let response = match from_message::<ControlRequest>(&payload) {
                Ok(request) if caller.cluster.is_none() && !request.is_allowed_before_joining() => {
                    ControlResponse::Failed("the caller must name the cluster first".into())
                }
                Ok(request) => answer(request, &admission, node.zip(sessions)).await,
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
    node: Option<(Arc<Node>, Handle)>,
) -> ControlResponse {
    match (request, node) {
        (ControlRequest::Hello, _) => admission.hello(),
        (ControlRequest::Claim { address, instance }, _) => admission.claim(&address, instance),
        (ControlRequest::Delegate(_, request), Some((node, sessions))) => {
            run_delegated(node, &sessions, request).await
        }
        (request @ ControlRequest::Monitor(_), Some((node, _))) => {
            in_time_slices(node.serve_control(request)).await
        }
        (request, Some((node, _))) => node.serve_control(request).await,
        (_, None) => ControlResponse::Failed("the node has not joined its cluster yet".into()),
    }
}

/// Runs a transaction like those of this node's clients: on their threads, and within the memory budget.
async fn run_delegated(
    node: Arc<Node>,
    sessions: &Handle,
    request: Box<Request>,
) -> ControlResponse {
    // The set ends the task when the caller gives up.
    let mut task = JoinSet::new();
    let work = Box::pin(async move { node.serve_delegated(*request).await });
    task.spawn_on(crate::memory::statement(in_time_slices(work)), sessions);
    task.join_next()
        .await
        .and_then(Result::ok)
        .unwrap_or(ControlResponse::Delegated(Needs, Response::Unknown))
}
