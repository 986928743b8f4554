//! Finds the leader of the meta group and sends requests to it.

use crate::backoff::{Backoff, within};
use crate::client::TxnEnv;
use crate::costs::RoundTrip;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{KvError, KvResult, NodeId};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The client for meta. It may send any request twice without harm: if an answer with timestamps or
/// ids gets lost, they stay unused, and the other requests are idempotent.
pub(crate) struct MetaClient {
    env: Arc<TxnEnv>,
    /// The last known leader; 0 if unknown.
    leader: AtomicU64,
}

impl MetaClient {
    pub(crate) fn new(env: Arc<TxnEnv>) -> MetaClient {
        MetaClient { env, leader: AtomicU64::new(0) }
    }

    /// Sends a request to the leader. Searches for it if necessary.
    pub(crate) async fn call(&self, request: MetaRequest) -> KvResult<MetaResponse> {
        self.call_with(Backoff::default(), request).await
    }

    /// The same for a caller that may have waited for some time already.
    pub(crate) async fn call_with(
        &self,
        mut backoff: Backoff,
        request: MetaRequest,
    ) -> KvResult<MetaResponse> {
        let mut turn = 0;
        loop {
            // A process that has just started may not know the meta nodes yet.
            let Some(node) = self.target(&mut turn) else {
                let why = KvError::Unavailable("no meta node is known".into());
                backoff.wait(&self.env, false, &why).await?;
                continue;
            };

            let attempt = self.env.transport.send_meta(node, request.clone());
            let limit = self.env.config.meta_attempt;
            let trip = RoundTrip::begin();
            let answer = within(&*self.env.clock, limit, attempt).await;
            trip.end(node != self.env.transport.local_node());

            let error = match answer {
                Some(Ok(response)) => {
                    self.leader.store(node.0, Ordering::Relaxed);
                    return Ok(response);
                }
                Some(Err(error)) => error,
                // The request may have arrived all the same.
                None => KvError::Unreachable { node, maybe_sent: true },
            };

            let quick = self.learn(node, &error)?;
            backoff.wait(&self.env, quick, &error).await?;
        }
    }

    /// True unless this node is known to lead.
    pub(crate) fn is_remote(&self) -> bool {
        self.leader.load(Ordering::Relaxed) != self.env.transport.local_node().0
    }

    /// The known leader. If there is none, each call returns the next meta node.
    fn target(&self, turn: &mut usize) -> Option<NodeId> {
        let leader = self.leader.load(Ordering::Relaxed);
        if leader != 0 {
            return Some(NodeId(leader));
        }
        let nodes = self.env.transport.meta_nodes();
        let node = nodes.get(*turn % nodes.len().max(1)).copied();
        *turn += 1;
        node
    }

    /// Learns from a failed attempt who leads. `Ok(true)` if the answer named another node. An
    /// error means that retrying does not help.
    fn learn(&self, asked: NodeId, error: &KvError) -> KvResult<bool> {
        let hint = match error {
            KvError::MetaNotLeader { leader } => leader.filter(|leader| *leader != asked),
            error if error.is_reroute() || error.is_ambiguous() => None,
            error => return Err(error.clone()),
        };
        self.leader.store(hint.map_or(0, |node| node.0), Ordering::Relaxed);
        Ok(hint.is_some())
    }
}

/// The error for an answer that does not belong to the request.
pub(crate) fn mismatch(what: &str) -> KvError {
    KvError::Fatal(format!("unexpected answer to {what}"))
}
