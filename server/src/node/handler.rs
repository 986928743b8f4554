//! Answers the requests of other processes.

use super::admit::Admission;
use super::control::{ControlRequest, ControlResponse};
use super::monitor::Monitor;
use super::peers::Peers;
use super::transport::NodeTransport;
use crate::time_slices::{PageCost, in_time_slices};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::codec::{from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, Key, KvError, KvResult, NodeDescriptor, NodeId, RangeId};
use catalog::advisory::{self, Question};
use catalog::{DRAIN_TIMEOUT, Drain, FenceOwner, TableLock};
use rpc::{Caller, Handler};
use shard::raft::RaftHandle;
use sql::Engine;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use txn::{MoveError, TxnClient};

/// Time limit for a request that is passed on to another node.
const PROXY_TIMEOUT: Duration = Duration::from_secs(60);

/// The handler of the internal protocol. Until the process belongs to a cluster, it answers only
/// the questions of `discovery`.
pub(crate) struct NodeHandler {
    pub(crate) admission: Arc<Admission>,
    services: Arc<OnceLock<Services>>,
    pages: Arc<PageCost>,
}

/// The services of a process that belongs to a cluster.
pub(crate) struct Services {
    pub(crate) transport: Arc<NodeTransport>,
    pub(crate) raft: RaftHandle,
    pub(crate) client: TxnClient,
    pub(crate) engine: Option<Arc<Engine>>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) monitor: Arc<Monitor>,
}

impl NodeHandler {
    pub(crate) fn new(admission: Arc<Admission>) -> NodeHandler {
        NodeHandler { admission, services: Arc::default(), pages: Arc::default() }
    }

    /// Sets the services: from now on all requests are answered.
    pub(crate) fn open(&self, services: Services) {
        // Called once, while the process is put together.
        let _ = self.services.set(services);
    }
}

impl Handler for NodeHandler {
    fn range(&self, request: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>> {
        // With this error the caller looks for another replica.
        let Some(services) = self.services.get() else {
            return Box::pin(std::future::ready(Err(KvError::RangeNotFound(request.range))));
        };

        // A scan comes as many short requests, so only their common cost shows that it is long
        // work.
        let is_scan = matches!(request.body, RangeOp::Scan(_));
        let work = services.transport.local_range(request);
        if !is_scan {
            return Box::pin(in_time_slices(work));
        }
        let pages = self.pages.clone();
        Box::pin(async move { pages.run(work).await })
    }

    fn meta(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        match self.services.get() {
            Some(services) => services.transport.local_meta(request),
            None => Box::pin(std::future::ready(Err(KvError::MetaNotLeader { leader: None }))),
        }
    }

    fn peer(&self, from: NodeId, messages: Vec<PeerMessage>) {
        if let Some(services) = self.services.get() {
            services.raft.receive(from, messages);
        }
    }

    fn control(&self, caller: Caller, payload: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        let (admission, services) = (self.admission.clone(), self.services.clone());
        Box::pin(async move {
            let response = match from_message::<ControlRequest>(&payload) {
                Ok(request) if caller.cluster.is_none() && !request.is_allowed_before_joining() => {
                    ControlResponse::Failed("the caller must name the cluster first".into())
                }
                Ok(request) => answer(request, &admission, services.get()).await,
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
    services: Option<&Services>,
) -> ControlResponse {
    match (request, services) {
        (ControlRequest::Hello, _) => admission.hello(),
        (ControlRequest::Claim { address, instance }, _) => admission.claim(&address, instance),
        (request, Some(services)) => services.answer(request).await,
        (_, None) => ControlResponse::Failed("the node has not joined its cluster yet".into()),
    }
}

impl Services {
    async fn answer(&self, request: ControlRequest) -> ControlResponse {
        let outcome = match request {
            ControlRequest::Join { node } => self.join(node).await,
            ControlRequest::Catalog { at, drain } => self.adopt(at, drain).await,
            ControlRequest::Notifications => {
                if let Some(engine) = &self.engine {
                    engine.deliver_notifications().await;
                }
                Ok(ControlResponse::Done)
            }
            ControlRequest::Waits => Ok(ControlResponse::Waits(match &self.engine {
                Some(engine) => engine.waits().await,
                None => Vec::new(),
            })),
            ControlRequest::Sessions { database, end } => {
                let used = self.engine.as_ref().map_or(0, |e| e.sessions_in(database, end));
                Ok(ControlResponse::Sessions(used as u64))
            }
            ControlRequest::Transactions { at } => Ok(self.transactions(at).await),
            ControlRequest::Claimed { session, process_started, lock } => {
                let owner = FenceOwner { node: self.client.node(), session, process_started };
                self.is_claimed(owner, lock).await
            }
            ControlRequest::Advisory(question) => self.advisory(question).await,
            ControlRequest::Monitor(question) => {
                Ok(ControlResponse::Monitor(in_time_slices(self.monitor.answer(question)).await))
            }
            ControlRequest::Meta(request) => {
                self.client.meta(request).await.map(ControlResponse::Meta)
            }
            ControlRequest::Admin { range, op } => {
                let done = self.client.admin(range, op).await;
                done.map(|response| ControlResponse::Admin(Box::new(response)))
            }
            ControlRequest::Move { range, to, from } => {
                move_range(self.client.clone(), range, to, from).await
            }
            ControlRequest::SplitKey { key } => self.split_key(&key).await,
            ControlRequest::SplitTable { table, at } => self.split_table(table, at).await,
            // The function `answer` above has handled these.
            ControlRequest::Hello | ControlRequest::Claim { .. } => Ok(ControlResponse::Done),
        };

        outcome.unwrap_or_else(|error| ControlResponse::Failed(error.to_string()))
    }

    async fn transactions(&self, at: base::Timestamp) -> ControlResponse {
        match &self.engine {
            Some(engine) => {
                let (next, running) = engine.running_transactions(at).await;
                ControlResponse::Transactions(next, running)
            }
            None => ControlResponse::Transactions(u64::MAX, Vec::new()),
        }
    }

    async fn is_claimed(&self, owner: FenceOwner, lock: Key) -> KvResult<ControlResponse> {
        match &self.engine {
            Some(engine) => {
                Ok(ControlResponse::IsClaimed(engine.catalog().is_claimed(owner, lock).await))
            }
            // The node has given up the role proxy. It renews no lease, so the caller can revoke that.
            None => Err(KvError::Unavailable("this node serves no SQL".into())),
        }
    }

    async fn advisory(&self, question: Question) -> KvResult<ControlResponse> {
        let Some(engine) = &self.engine else {
            return Err(KvError::Unavailable("this node serves no SQL".into()));
        };
        let answer = advisory::answer(engine.catalog(), question).await;
        answer
            .map(ControlResponse::Advisory)
            .map_err(|error| KvError::Unavailable(error.to_string()))
    }

    /// Lets a new node join, through meta.
    async fn join(&self, node: NodeDescriptor) -> KvResult<ControlResponse> {
        let address = node.rpc_addr.clone();
        match self.client.meta(MetaRequest::Join { node, cluster: None }).await? {
            MetaResponse::Joined { node, cluster, nodes } => {
                tracing::info!(target: "audit", ?address, "node {} has joined", node.0);
                Ok(ControlResponse::Joined { node, cluster, nodes })
            }
            other => Err(KvError::Fatal(format!("unexpected answer {other:?}"))),
        }
    }

    /// Adopts a catalog change. With `drain` it waits for old transactions on that table.
    async fn adopt(
        &self,
        at: base::Timestamp,
        drain: Option<(u32, u8)>,
    ) -> KvResult<ControlResponse> {
        let drain = match drain {
            None => None,
            Some((table, lock)) => {
                let lock = TableLock::of_number(lock);
                let lock = lock.ok_or_else(|| KvError::Fatal("unknown table lock".into()))?;
                Some(Drain { table, lock })
            }
        };

        if let Some(engine) = &self.engine {
            // The caller waits as long as this and then asks again.
            let adopting = engine.catalog().adopt(at, drain);
            let adopted = tokio::time::timeout(DRAIN_TIMEOUT, adopting).await;
            let adopted = adopted
                .map_err(|_| KvError::Unavailable("transactions hold up the change".into()))?;
            adopted.map_err(|e| KvError::Unavailable(e.to_string()))?;
        }
        Ok(ControlResponse::Done)
    }

    /// Splits the range that holds a key.
    async fn split_key(&self, key: &Key) -> KvResult<ControlResponse> {
        let split = self.client.split(key).await?;
        Ok(ControlResponse::Split(split.map(|split| (split.left.range, split.right.range))))
    }

    /// Splits a table by calling the SQL function, so that the name and the values are read as in
    /// SQL. A node without the role proxy passes the request on.
    async fn split_table(&self, table: String, at: Vec<String>) -> KvResult<ControlResponse> {
        let Some(engine) = &self.engine else {
            return self.ask_proxy(&ControlRequest::SplitTable { table, at }).await;
        };

        // A quote inside a name or a value must not end the SQL literal.
        let quote = |text: &String| format!("'{}'", text.replace('\'', "''"));
        let values: Vec<String> = at.iter().map(quote).collect();
        let sql = format!("SELECT sharddb.split_table({}, {})", quote(&table), values.join(", "));
        Ok(match super::own_session::run(engine, &sql).await {
            Ok(()) => ControlResponse::Done,
            Err(reason) => ControlResponse::Failed(reason),
        })
    }

    /// Passes a request on to a living node with the role proxy. Tries them until one answers.
    async fn ask_proxy(&self, request: &ControlRequest) -> KvResult<ControlResponse> {
        let nodes = self.client.nodes().await?;
        let proxies = nodes.iter().filter(|node| node.is_live && node.descriptor.is_proxy);
        let payload = to_message(request);

        for node in proxies.map(|node| node.descriptor.node).filter(|n| *n != self.client.node()) {
            match self.peers.call_control(node, &payload, PROXY_TIMEOUT).await {
                Ok(answer) => {
                    let wrong = |_| KvError::Fatal(format!("{node} speaks another version"));
                    return from_message(&answer).map_err(wrong);
                }
                Err(reason) => tracing::info!(%node, %reason, "a request was not passed on"),
            }
        }
        Err(KvError::Unavailable("no node with the role proxy answers".into()))
    }
}

/// Moves a replica in a task of its own. The server drops this future when the caller disconnects,
/// but a move that has begun must be completed.
async fn move_range(
    client: TxnClient,
    range: RangeId,
    to: NodeId,
    from: Option<NodeId>,
) -> KvResult<ControlResponse> {
    let moving = tokio::spawn(async move { client.move_range(range, to, from).await });
    match moving.await {
        Ok(Ok(from)) => Ok(ControlResponse::Moved { from }),
        Ok(Err(MoveError::Refused(reason))) => Ok(ControlResponse::Failed(reason)),
        Ok(Err(MoveError::Kv(error))) => Err(error),
        Err(_) => Err(KvError::Ambiguous("the move failed badly".into())),
    }
}
