//! Where crates that do not know each other meet, as in the server.

use crate::network::{Network, within};
use crate::trap::{Moment, Step};
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::{LEASE_DURATION, MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, Key, KvError, KvResult, NodeId, Timestamp, Transport, TxnId};
use catalog::advisory::{self, Answer, Question};
use catalog::{CatalogBroadcast, DRAIN_TIMEOUT, Drain, FenceOwner, TableLock};
use executor::spill::{TempFile, TempSpace};
use meta::MetaService;
use shard::raft::Outbox;
use shard::{Coordinator, Lookup, Oracle, Route, Store};
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use txn::TxnClient;
use types::{SqlError, SqlResult};

/// How long it takes until a sender notices that its connection has broken.
const NOTICE_LOSS: Duration = Duration::from_millis(20);

/// How long a sender waits for a request that a trap delays: longer than any fault lasts.
const DELAY_MAX: Duration = Duration::from_secs(17);

/// How long a node may take to tell of its claims.
const CLAIMS_TIMEOUT: Duration = Duration::from_secs(1);

/// One life's way to the ranges and to meta.
pub(crate) struct SimTransport {
    pub(crate) node: NodeId,
    pub(crate) members: Vec<NodeId>,
    /// The version that it has seen active.
    pub(crate) active: Arc<AtomicU8>,
    pub(crate) network: Network,
    /// The store has this transport: the way back does not keep it alive.
    pub(crate) store: OnceLock<Weak<Store>>,
    pub(crate) meta: OnceLock<Arc<MetaService>>,
}

impl Transport for SimTransport {
    fn active_version(&self) -> base::Version {
        base::Version(self.active.load(Ordering::Relaxed))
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

        // As in the server, a request to the node itself is a plain call.
        let local = self.store.get().and_then(Weak::upgrade).filter(|_| node == own);
        Box::pin(async move {
            network.traps.hold(own, step, Moment::Sending).await;
            let answer = if let Some(store) = local {
                store.execute(request).await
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
                network.call_range(own, node, request).await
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

        // The node's own replica of meta is called directly, too.
        let local = self.meta.get().filter(|_| node == own).cloned();
        Box::pin(async move {
            network.traps.hold(own, step, Moment::Sending).await;
            let answer = match local {
                Some(meta) => meta.execute(request).await,
                None => network.call_meta(own, node, request).await,
            };

            network.executor().detail(|| format!("{own} <- {node} meta {answer:?}"));
            network.traps.hold(own, step, Moment::Answered).await;
            answer
        })
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.members.clone()
    }
}

/// The catalog's way to other nodes.
pub(crate) struct SimBroadcast {
    pub(crate) node: NodeId,
    pub(crate) network: Network,
}

impl CatalogBroadcast for SimBroadcast {
    fn adopt(&self, node: NodeId, at: Timestamp, drain: Option<Drain>) -> BoxFuture<'static, bool> {
        let timeout = if drain.is_some() { DRAIN_TIMEOUT } else { LEASE_DURATION };
        let request = (at, drain.map(|drain| (drain.table, drain.lock.number())));
        let answer =
            self.network.call((self.node, node), request, timeout, |endpoint, (at, drain)| {
                let drain = drain.and_then(|(table, lock)| {
                    Some(Drain { table, lock: TableLock::of_number(lock)? })
                });
                let catalog = endpoint.catalog.clone();
                Box::pin(async move {
                    Ok(catalog.ok_or(KvError::Shutdown)?.adopt(at, drain).await.is_ok())
                })
            });
        Box::pin(async move { answer.await.unwrap_or(false) })
    }

    fn is_claimed(&self, owner: FenceOwner, lock: Key) -> BoxFuture<'static, Option<bool>> {
        let request = (owner.node, owner.session, owner.process_started, lock);
        let answer = self.network.call(
            (self.node, owner.node),
            request,
            CLAIMS_TIMEOUT,
            |endpoint, request| {
                let (node, session, process_started, lock) = request;
                let (owner, catalog) =
                    (FenceOwner { node, session, process_started }, endpoint.catalog.clone());
                Box::pin(async move {
                    Ok(catalog.ok_or(KvError::Shutdown)?.is_claimed(owner, lock).await)
                })
            },
        );
        Box::pin(async move { answer.await.ok() })
    }

    fn ask_for_advisory(
        &self,
        node: NodeId,
        question: Question,
    ) -> BoxFuture<'static, Option<Answer>> {
        let answer =
            self.network.call((self.node, node), question, CLAIMS_TIMEOUT, |endpoint, question| {
                let catalog = endpoint.catalog.clone();
                Box::pin(async move {
                    let catalog = catalog.ok_or(KvError::Shutdown)?;
                    Ok(advisory::answer(&catalog, question).await.ok())
                })
            });
        Box::pin(async move { answer.await.ok().flatten() })
    }
}

/// Raft's way to other nodes.
pub(crate) struct SimOutbox {
    pub(crate) node: NodeId,
    pub(crate) network: Network,
}

impl Outbox for SimOutbox {
    fn send(&self, to: NodeId, messages: Vec<PeerMessage>) -> Result<(), Vec<PeerMessage>> {
        if self.network.send_peer(self.node, to, messages.clone()) { Ok(()) } else { Err(messages) }
    }
}

/// The coordinator's client, as the shard sees it.
pub(crate) struct FromTxn(pub(crate) TxnClient);

impl Oracle for FromTxn {
    fn now(&self) -> BoxFuture<'static, KvResult<Timestamp>> {
        let client = self.0.clone();
        Box::pin(async move { client.now().await })
    }
}

impl Coordinator for FromTxn {
    fn is_running(&self, txn: TxnId) -> bool {
        self.0.is_running(txn)
    }
}

impl Lookup for FromTxn {
    fn lookup(&self, key: Key) -> BoxFuture<'static, KvResult<Route>> {
        let client = self.0.clone();
        Box::pin(async move {
            let route = client.router().lookup(&key).await?;
            Ok(Route {
                range: route.descriptor.range,
                epoch: route.descriptor.epoch,
                span: route.descriptor.span.clone(),
                leader: route.first_target(client.node()).unwrap_or(NodeId(0)),
            })
        })
    }

    fn refused(&self, route: &Route, error: &KvError) {
        let client = self.0.clone();
        let (start, error) = (route.span.start.clone(), error.clone());
        let clock = client.clock().clone();
        clock.spawn(Box::pin(async move {
            match error {
                KvError::StaleEpoch { current } => client.router().insert(*current, None),
                // Asked again it will be refused again.
                _ => drop(client.router().refresh(&start).await),
            }
        }));
    }
}

/// No statement of the simulation has more rows than its memory holds.
pub(crate) struct NoTempSpace;

impl TempSpace for NoTempSpace {
    fn create(&self) -> BoxFuture<'static, SqlResult<Arc<dyn TempFile>>> {
        Box::pin(async { Err(SqlError::internal("the simulation has no temporary files")) })
    }
}
