//! Sends reports of long lock waits to the deadlock detector, which runs on the leader of the meta
//! group.

use crate::env::WaitReporter;
use base::meta_api::{MetaRequest, MetaResponse, WaitEdge, WaitEnd};
use base::{BoxFuture, KvError, KvResult, NodeId, Transport, TxnId};
use parking_lot::Mutex;
use std::sync::Arc;

/// Sends reports to the leader of the meta group.
pub(crate) struct MetaWaits {
    peers: Arc<dyn Transport>,
    /// The node that answered last.
    leader: Arc<Mutex<Option<NodeId>>>,
}

impl MetaWaits {
    /// Reports through this transport.
    pub(crate) fn new(peers: Arc<dyn Transport>) -> MetaWaits {
        MetaWaits { peers, leader: Arc::default() }
    }

    /// Sends a request to the leader. Tries the last known one first, and then the other meta
    /// nodes.
    fn send(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let peers = Arc::clone(&self.peers);
        let leader = Arc::clone(&self.leader);
        Box::pin(async move {
            let mut candidates: Vec<NodeId> = leader.lock().iter().copied().collect();
            candidates.extend(peers.meta_nodes());
            let mut next = 0;
            let mut last = KvError::Unavailable("no meta node is known".into());

            // Ask each node once. A node that knows the leader names it, and that one is asked
            // next.
            while let Some(&node) = candidates.get(next) {
                next += 1;
                if candidates[..next - 1].contains(&node) {
                    continue;
                }
                match peers.send_meta(node, request.clone()).await {
                    Ok(response) => {
                        // The next report goes to this node first.
                        *leader.lock() = Some(node);
                        return Ok(response);
                    }
                    Err(KvError::MetaNotLeader { leader: Some(hint) }) => {
                        candidates.insert(next, hint);
                    }
                    Err(error) => last = error,
                }
            }
            Err(last)
        })
    }
}

impl WaitReporter for MetaWaits {
    fn wait(&self, edge: WaitEdge) -> BoxFuture<'static, KvResult<Vec<TxnId>>> {
        let answer = self.send(MetaRequest::Wait(edge));
        Box::pin(async move {
            match answer.await? {
                MetaResponse::Deadlock { cycle } => Ok(cycle),
                other => Err(KvError::Fatal(format!("unexpected answer to a wait: {other:?}"))),
            }
        })
    }

    fn done(&self, end: WaitEnd) -> BoxFuture<'static, ()> {
        let answer = self.send(MetaRequest::WaitDone(end));
        Box::pin(async move {
            // If this fails, the detector removes the wait when it is not reported again.
            let _ = answer.await;
        })
    }
}
