//! Answers the requests of other processes.

use crate::Node;
use crate::broadcast::other_proxies;
use crate::control::{ControlRequest, ControlResponse};
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, Key, KvError, KvResult, NodeDescriptor, NodeId, RangeId, timeout};
use catalog::advisory::{self, Question};
use catalog::{DRAIN_TIMEOUT, Drain, FenceOwner, FenceRequest, TableLock};
use futures::channel::oneshot;
use std::sync::Arc;
use std::time::Duration;
use txn::{LeaseRequest, MoveError, TxnClient};

/// Time limit for a request that is passed on to another node.
const PROXY_TIMEOUT: Duration = Duration::from_secs(60);

impl Node {
    /// Answers a request to a range of this node.
    #[inline]
    pub fn serve_range(
        &self,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        self.transport.send_range(self.id, request)
    }

    /// Answers a request to the meta replica of this node.
    #[inline]
    pub fn serve_meta(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.transport.send_meta(self.id, request)
    }

    /// Answers a control request of a caller that the host has let in.
    #[inline(never)]
    pub fn serve_control(
        self: Arc<Self>,
        request: ControlRequest,
    ) -> BoxFuture<'static, ControlResponse> {
        Box::pin(self.dispatch(request))
    }

    async fn dispatch(self: Arc<Self>, request: ControlRequest) -> ControlResponse {
        let outcome = match request {
            ControlRequest::Join { node } => self.join(node).await,
            ControlRequest::Catalog { at, drain } => self.adopt(at, drain, None).await,
            ControlRequest::CatalogRows { at, drain, excerpt, .. } => {
                self.adopt(at, drain, Some(&excerpt)).await
            }
            ControlRequest::Notifications => {
                if let Some(engine) = &self.engine {
                    // After an error the background loop finds them.
                    let _ = engine.deliver_notifications().await;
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
            ControlRequest::UnloggedFences(request) => self.unlogged_fences(request).await,
            ControlRequest::Repair(request) => {
                self.serve_repair(request).await.map(ControlResponse::Repair)
            }
            ControlRequest::Advisory(question) => self.advisory(question).await,
            ControlRequest::AgreeToReadLease { table, quiet_ms, is_binding, .. } => {
                let quiet = Duration::from_millis(quiet_ms);
                self.serve_lease_request(LeaseRequest::Agree { table, quiet, is_binding }).await
            }
            ControlRequest::RevokeReadLease { table, id, .. } => {
                self.serve_lease_request(LeaseRequest::Revoke { table, id }).await
            }
            ControlRequest::Monitor(question) => {
                self.answer(question).await.map(ControlResponse::Monitor)
            }
            ControlRequest::Delegate(request) => Ok(self.serve_delegated(*request).await),
            ControlRequest::CancelDelegated(id) => {
                self.shadows.cancel(id);
                Ok(ControlResponse::Done)
            }
            ControlRequest::SortEntries(request) => {
                Ok(self.sort_entries(request, Arc::new(())).await)
            }
            ControlRequest::ParallelJoin(request) => {
                Ok(ControlResponse::ParallelJoin(Box::new(self.joins.clone().serve(request).await)))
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
            ControlRequest::DescribeKeys(keys) => {
                Ok(ControlResponse::DescribedKeys(self.describe_keys(&keys)))
            }
            ControlRequest::Relay { to, request, timeout_ms, .. } => {
                self.relay_control(to, &request.0, Duration::from_millis(timeout_ms)).await
            }
            ControlRequest::RelayRange(to, request) => Ok(self.relay_range(to, *request).await),
            ControlRequest::RelayMeta(to, request) => Ok(self.relay_meta(to, request).await),
            ControlRequest::Hello
            | ControlRequest::Claim { .. }
            | ControlRequest::Recovery(..)
            | ControlRequest::Announce(..)
            | ControlRequest::Secret(_)
            | ControlRequest::Inspect { .. } => {
                Ok(ControlResponse::Failed("only the host answers this request".into()))
            }
        };

        outcome.unwrap_or_else(|error| ControlResponse::Failed(error.to_string()))
    }

    fn describe_keys(&self, keys: &[Key]) -> Vec<Option<String>> {
        let catalog = self.engine.as_ref().map(|engine| engine.catalog().current());
        keys.iter().map(|key| system_views::describe_key(catalog.as_ref()?, key)).collect()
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

    async fn unlogged_fences(&self, request: FenceRequest) -> KvResult<ControlResponse> {
        let Some(engine) = &self.engine else {
            return Err(KvError::Unavailable("this node serves no SQL".into()));
        };
        let answer = engine.catalog().answer_for_fences(request).await;
        let fences = answer.map_err(|error| KvError::Unavailable(error.to_string()))?;
        Ok(ControlResponse::UnloggedFences(fences))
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
        excerpt: Option<&catalog::Excerpt>,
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
            let adopting = async {
                // If the message has been long on its way, its snapshot may be gone. Then the next load draws one.
                engine.catalog().load_announced(at, excerpt).await.ok();
                engine.catalog().adopt(at, drain).await
            };
            let adopted = timeout(&*self.clock, DRAIN_TIMEOUT, adopting).await;
            let adopted = adopted
                .ok_or_else(|| KvError::Unavailable("transactions hold up the change".into()))?;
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
        Ok(match self.host.run_sql(engine.clone(), sql).await {
            Ok(()) => ControlResponse::Done,
            Err(reason) => ControlResponse::Failed(reason),
        })
    }

    /// Passes a request on to a living node with the role proxy. Tries them until one answers.
    async fn ask_proxy(&self, request: &ControlRequest) -> KvResult<ControlResponse> {
        for node in other_proxies(&self.client).await? {
            match self.host.call_control(node, request, PROXY_TIMEOUT).await {
                Ok(answer) => return Ok(answer),
                Err(reason) => tracing::info!(%node, %reason, "a request was not passed on"),
            }
        }
        Err(KvError::Unavailable("no node with the role proxy answers".into()))
    }
}

/// Moves a replica in a task of its own. The host drops this future when the caller disconnects,
/// but a move that has begun must be completed.
async fn move_range(
    client: TxnClient,
    range: RangeId,
    to: NodeId,
    from: Option<NodeId>,
) -> KvResult<ControlResponse> {
    let ((done, moving), clock) = (oneshot::channel(), client.clock().clone());
    clock.spawn(Box::pin(async move { drop(done.send(client.move_range(range, to, from).await)) }));

    match moving.await {
        Ok(Ok(from)) => Ok(ControlResponse::Moved { from }),
        Ok(Err(MoveError::Refused(reason))) => Ok(ControlResponse::Failed(reason)),
        Ok(Err(MoveError::Kv(error))) => Err(error),
        Err(_) => Err(KvError::Ambiguous("the move failed badly".into())),
    }
}
