//! Carries the catalog's messages to the other processes that serve SQL ([`CatalogBroadcast`]).

use crate::control::{ControlRequest, ControlResponse};
use crate::links::Links;
use base::meta_api::LEASE_DURATION;
use base::session_wait::SessionWait;
use base::{BoxFuture, Key, KvError, KvResult, NodeId, Timestamp};
use catalog::advisory::{Answer, Question};
use catalog::{
    CatalogBroadcast, DRAIN_TIMEOUT, Drain, Excerpt, FenceOwner, FenceRequest, UnloggedFence,
};
use futures::future::join_all;
use std::sync::Arc;
use std::time::Duration;
use txn::TxnClient;

/// How long a process may take to tell of its sessions, or to fetch new notifications.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Pause before a silent process is asked again.
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// By then a silent process has lost its lease, unless it is silent to this one alone.
const SILENCE_MAX: Duration = LEASE_DURATION.saturating_mul(2);

/// A process that counts as dead may have served after a snapshot that is older than this.
const RECENT: Duration = Duration::from_secs(1);

type Answers = Vec<(NodeId, Option<ControlResponse>)>;

/// Sends them as control requests.
#[derive(Clone)]
pub(crate) struct Broadcast {
    links: Arc<Links>,
    client: TxnClient,
}

/// The other live nodes that serve SQL.
pub(crate) async fn other_proxies(client: &TxnClient) -> KvResult<Vec<NodeId>> {
    let nodes = client.nodes().await?;
    let proxies = nodes.iter().filter(|n| n.descriptor.is_proxy && n.is_live);
    Ok(proxies.map(|n| n.descriptor.node).filter(|node| *node != client.node()).collect())
}

impl Broadcast {
    pub(crate) fn new(links: Arc<Links>, client: TxnClient) -> Broadcast {
        Broadcast { links, client }
    }

    /// Asks all other proxies at once; `None` for one that is silent.
    fn ask_all(&self, request: ControlRequest) -> BoxFuture<'static, KvResult<Answers>> {
        let own = self.clone();
        Box::pin(async move {
            let others = other_proxies(&own.client).await?;
            let calls: Vec<_> = others
                .iter()
                .map(|node| own.links.call_control(*node, &request, TIMEOUT))
                .collect();
            let answers = join_all(calls).await;
            Ok(others.into_iter().zip(answers.into_iter().map(Result::ok)).collect())
        })
    }

    /// Asks for transactions until each other proxy has answered or has lost its lease, so that it commits none any more.
    async fn gather_transactions(self, at: Timestamp) -> KvResult<Vec<(u64, Vec<u64>)>> {
        let (client, request) = (&self.client, ControlRequest::Transactions { at });
        let (begun, mut awaited) = (client.clock().now(), Vec::new());
        loop {
            let (mut live, mut dead) = (Vec::new(), Vec::new());
            for status in client.nodes().await? {
                let node = status.descriptor.node;
                if status.descriptor.is_proxy && node != client.node() {
                    if status.is_live { live.push(node) } else { dead.push(node) }
                }
            }

            let calls: Vec<_> =
                live.iter().map(|node| self.links.call_control(*node, &request, TIMEOUT)).collect();
            let answers = join_all(calls).await;
            let (mut all, mut silent) = (Vec::new(), Vec::new());
            for (node, answer) in live.into_iter().zip(answers) {
                match answer {
                    Ok(ControlResponse::Transactions(next, running)) => all.push((next, running)),
                    _ => silent.push(node),
                }
            }
            awaited.extend_from_slice(&silent);
            for node in dead.clone() {
                if !client.revoke_lease(node).await? {
                    silent.push(node);
                }
            }

            let Some(node) = silent.pop() else {
                if !dead.is_empty() && client.counts_transactions() {
                    let has_just_died = dead.iter().any(|node| awaited.contains(node));
                    let is_old = at.plus(RECENT) < client.now().await?;
                    let next = if has_just_died || is_old { 0 } else { u64::MAX };
                    all.push((next, client.recorded_commits_after(at).await?));
                }
                return Ok(all);
            };
            if client.clock().now().since(begun) >= SILENCE_MAX {
                let reason = format!("{node} does not tell of its transactions");
                return Err(KvError::Unavailable(reason));
            }
            client.clock().sleep(ASK_AGAIN).await;
        }
    }
}

impl CatalogBroadcast for Broadcast {
    fn adopt(
        &self,
        node: NodeId,
        at: Timestamp,
        drain: Option<Drain>,
        excerpt: Option<Excerpt>,
    ) -> BoxFuture<'static, bool> {
        // When this time is over, a silent process has lost its lease.
        let timeout = if drain.is_some() { DRAIN_TIMEOUT } else { LEASE_DURATION };
        let drain = drain.map(|drain| (drain.table, drain.lock.number()));
        let request = match excerpt.map(Box::new) {
            Some(excerpt) => ControlRequest::CatalogRows { at, drain, excerpt },
            None => ControlRequest::Catalog { at, drain },
        };
        let call = self.links.call_control(node, &request, timeout);

        Box::pin(async move {
            let answer = call.await;
            if let Err(reason) = &answer {
                tracing::info!(%node, %reason, "a catalog change was not adopted");
            }
            matches!(answer, Ok(ControlResponse::Done))
        })
    }

    fn is_claimed(&self, owner: FenceOwner, lock: Key) -> BoxFuture<'static, Option<bool>> {
        let FenceOwner { node, session, process_started } = owner;
        let request = ControlRequest::Claimed { session, process_started, lock };
        let call = self.links.call_control(node, &request, TIMEOUT);
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::IsClaimed(is_claimed)) => Some(is_claimed),
                _ => None,
            }
        })
    }

    fn unlogged_fences(
        &self,
        node: NodeId,
        request: FenceRequest,
    ) -> BoxFuture<'static, Option<Vec<UnloggedFence>>> {
        let request = ControlRequest::UnloggedFences(request);
        let call = self.links.call_control(node, &request, TIMEOUT);
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::UnloggedFences(fences)) => Some(fences),
                _ => None,
            }
        })
    }

    fn ask_for_advisory(
        &self,
        node: NodeId,
        question: Question,
    ) -> BoxFuture<'static, Option<Answer>> {
        let call = self.links.call_control(node, &ControlRequest::Advisory(question), TIMEOUT);
        Box::pin(async move {
            match call.await {
                Ok(ControlResponse::Advisory(answer)) => Some(answer),
                _ => None,
            }
        })
    }

    /// The others also look by themselves, so nothing is repeated.
    fn announce_notifications(&self) -> BoxFuture<'static, ()> {
        let answers = self.ask_all(ControlRequest::Notifications);
        Box::pin(async move { drop(answers.await) })
    }

    /// The caller looks again, so nothing is repeated.
    fn waits(&self) -> BoxFuture<'static, Vec<SessionWait>> {
        let answers = self.ask_all(ControlRequest::Waits);
        Box::pin(async move {
            let answers = answers.await.unwrap_or_default().into_iter();
            let waits = answers.flat_map(|(_, answer)| match answer {
                Some(ControlResponse::Waits(waits)) => waits,
                _ => Vec::new(),
            });
            waits.collect()
        })
    }

    fn sessions_in(&self, database: u32, end: bool) -> BoxFuture<'static, KvResult<usize>> {
        let answers = self.ask_all(ControlRequest::Sessions { database, end });
        Box::pin(async move {
            let counts = answers.await?.into_iter().map(|(node, answer)| match answer {
                Some(ControlResponse::Sessions(count)) => Ok(count as usize),
                // Such a process may have sessions, so the database must not go yet.
                _ => Err(KvError::Unavailable(format!("{node} does not tell of its sessions"))),
            });
            counts.sum()
        })
    }

    fn transactions(&self, at: Timestamp) -> BoxFuture<'static, KvResult<Vec<(u64, Vec<u64>)>>> {
        Box::pin(self.clone().gather_transactions(at))
    }
}
