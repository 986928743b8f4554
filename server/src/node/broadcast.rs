//! Carries the catalog's messages to the other processes that serve SQL ([`CatalogBroadcast`]).

use super::control::{ControlRequest, ControlResponse};
use super::peers::Peers;
use base::codec::{from_message, to_message};
use base::meta_api::LEASE_DURATION;
use base::session_wait::SessionWait;
use base::{BoxFuture, Key, KvError, KvResult, NodeId, Timestamp};
use catalog::advisory::{Answer, Question};
use catalog::{CatalogBroadcast, DRAIN_TIMEOUT, Drain, FenceOwner};
use futures::future::join_all;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// How long a process may take to fetch new notifications.
const NEWS_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a process may take to tell of its sessions.
const SESSIONS_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends them over the internal protocol.
pub(crate) struct Broadcast {
    inner: Arc<Inner>,
}

struct Inner {
    peers: Arc<Peers>,
    client: TxnClient,
}

impl Broadcast {
    pub(crate) fn new(peers: Arc<Peers>, client: TxnClient) -> Broadcast {
        Broadcast { inner: Arc::new(Inner { peers, client }) }
    }
}

impl CatalogBroadcast for Broadcast {
    fn adopt(&self, node: NodeId, at: Timestamp, drain: Option<Drain>) -> BoxFuture<'static, bool> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.tell(node, at, drain).await })
    }

    fn is_claimed(&self, owner: FenceOwner, lock: Key) -> BoxFuture<'static, Option<bool>> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.is_claimed(owner, lock).await })
    }

    fn ask_for_advisory(
        &self,
        node: NodeId,
        question: Question,
    ) -> BoxFuture<'static, Option<Answer>> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.ask_for_advisory(node, question).await })
    }

    fn announce_notifications(&self) -> BoxFuture<'static, ()> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.announce_notifications().await })
    }

    fn waits(&self) -> BoxFuture<'static, Vec<SessionWait>> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.waits().await })
    }

    fn sessions_in(&self, database: u32, end: bool) -> BoxFuture<'static, KvResult<usize>> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.sessions_in(database, end).await })
    }

    fn transactions(&self, at: Timestamp) -> BoxFuture<'static, KvResult<Vec<(u64, Vec<u64>)>>> {
        let inner = self.inner.clone();
        Box::pin(async move { inner.transactions(at).await })
    }
}

impl Inner {
    /// Asks the node of a session whether that claims a lock.
    async fn is_claimed(&self, owner: FenceOwner, lock: Key) -> Option<bool> {
        let FenceOwner { node, session, process_started } = owner;
        let request = to_message(&ControlRequest::Claimed { session, process_started, lock });
        let answer = self.peers.call_control(node, &request, SESSIONS_TIMEOUT).await.ok()?;
        match from_message(&answer) {
            Ok(ControlResponse::IsClaimed(is_claimed)) => Some(is_claimed),
            _ => None,
        }
    }

    async fn ask_for_advisory(&self, node: NodeId, question: Question) -> Option<Answer> {
        let request = to_message(&ControlRequest::Advisory(question));
        let answer = self.peers.call_control(node, &request, SESSIONS_TIMEOUT).await.ok()?;
        match from_message(&answer) {
            Ok(ControlResponse::Advisory(answer)) => Some(answer),
            _ => None,
        }
    }

    /// Tells the other processes that there are new notifications. They also look by themselves, so
    /// nothing is repeated.
    async fn announce_notifications(&self) {
        let Ok(others) = self.other_proxies().await else { return };
        let request = to_message(&ControlRequest::Notifications);
        let told = others.iter().map(|node| self.peers.call_control(*node, &request, NEWS_TIMEOUT));
        join_all(told).await;
    }

    /// The sessions of the other processes that wait. The caller looks again, so nothing is repeated.
    async fn waits(&self) -> Vec<SessionWait> {
        let Ok(others) = self.other_proxies().await else { return Vec::new() };
        let request = to_message(&ControlRequest::Waits);
        let told =
            others.iter().map(|node| self.peers.call_control(*node, &request, SESSIONS_TIMEOUT));
        let waits = join_all(told).await.into_iter().flatten().map(|answer| from_message(&answer));
        let waits = waits.filter_map(|answer| match answer {
            Ok(ControlResponse::Waits(waits)) => Some(waits),
            _ => None,
        });
        waits.flatten().collect()
    }

    /// Adds up the sessions that the other processes have in a database.
    async fn sessions_in(&self, database: u32, end: bool) -> KvResult<usize> {
        let others = self.other_proxies().await?;
        let request = to_message(&ControlRequest::Sessions { database, end });
        let ask = |node| self.peers.call_control(node, &request, SESSIONS_TIMEOUT);
        let told = others.iter().map(|node| (*node, ask(*node))).map(|(node, answer)| async move {
            let answer = answer.await;
            match answer.map(|answer| from_message(&answer)) {
                Ok(Ok(ControlResponse::Sessions(count))) => Ok(count as usize),
                // Such a process may have sessions, so the database must not go yet.
                _ => Err(KvError::Unavailable(format!("{node} does not tell of its sessions"))),
            }
        });
        join_all(told).await.into_iter().sum()
    }

    /// Asks the other processes for transactions that had not committed. One that is gone has lost its lease, and can
    /// commit none any more.
    async fn transactions(&self, at: Timestamp) -> KvResult<Vec<(u64, Vec<u64>)>> {
        let request = to_message(&ControlRequest::Transactions { at });
        let mut out = Vec::new();
        for node in self.other_proxies().await? {
            let answer = self.peers.call_control(node, &request, SESSIONS_TIMEOUT).await;
            match answer.map(|answer| from_message(&answer)) {
                Ok(Ok(ControlResponse::Transactions(next, running))) => out.push((next, running)),
                _ => {
                    let reason = format!("{node} does not tell of its transactions");
                    return Err(KvError::Unavailable(reason));
                }
            }
        }
        Ok(out)
    }

    /// The other living processes that serve SQL.
    async fn other_proxies(&self) -> KvResult<Vec<NodeId>> {
        let nodes = self.client.nodes().await?;
        let proxies = nodes.iter().filter(|n| n.descriptor.is_proxy && n.is_live);
        let ids = proxies.map(|n| n.descriptor.node);
        Ok(ids.filter(|node| *node != self.client.node()).collect())
    }

    /// Tells one process. Returns true when it has adopted the change.
    async fn tell(&self, node: NodeId, at: Timestamp, drain: Option<Drain>) -> bool {
        let drained = drain.map(|drain| (drain.table, drain.lock.number()));
        let request = to_message(&ControlRequest::Catalog { at, drain: drained });

        // When this time is over, a silent process has lost its lease.
        let timeout = if drain.is_some() { DRAIN_TIMEOUT } else { LEASE_DURATION };
        match self.peers.call_control(node, &request, timeout).await {
            Ok(answer) => matches!(from_message(&answer), Ok(ControlResponse::Done)),
            Err(reason) => {
                tracing::info!(%node, %reason, "a catalog change was not adopted");
                false
            }
        }
    }
}
