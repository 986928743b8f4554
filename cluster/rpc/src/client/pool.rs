//! The clients of all other nodes.

use super::peer::Peer;
use super::watch::{OnRefused, Watch};
use crate::config::RpcConfig;
use crate::error::RpcError;
use crate::identity::LocalIdentity;
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{KvError, KvResult, NodeId};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Clients by node id. Meta tells the addresses, which may change.
#[derive(Debug)]
pub struct Pool {
    local: Arc<LocalIdentity>,
    config: Arc<RpcConfig>,
    peers: RwLock<BTreeMap<NodeId, Arc<Peer>>>,
    watch: Arc<Watch>,
}

impl Pool {
    /// Creates a pool without connections. Each is opened when it is first needed.
    pub fn new(local: Arc<LocalIdentity>, config: RpcConfig) -> Pool {
        Pool { local, config: Arc::new(config), peers: RwLock::default(), watch: Arc::default() }
    }

    /// The identity with which this process introduces itself.
    pub fn local(&self) -> &Arc<LocalIdentity> {
        &self.local
    }

    /// Sets the callback for a refused connection: the node's process has exited or has not
    /// restarted yet. It is called after every refused attempt, and only for nodes that receive
    /// Raft traffic.
    pub fn on_refused(&self, on_refused: OnRefused) {
        self.watch.set(on_refused);
    }

    /// Sets a node's address. A new address replaces the connection.
    pub fn set_address(&self, node: NodeId, address: &str) {
        if self.peer(node).is_some_and(|peer| peer.address() == address) {
            return;
        }
        let (local, config) = (self.local.clone(), self.config.clone());
        let peer = Peer::watched(node, address, local, config, Some(self.watch.clone()));
        self.peers.write().insert(node, Arc::new(peer));
    }

    /// Removes the nodes for which the closure returns false.
    pub fn retain(&self, mut keep: impl FnMut(NodeId) -> bool) {
        self.peers.write().retain(|node, _| keep(*node));
    }

    /// The client of a node, if its address is known.
    pub fn peer(&self, node: NodeId) -> Option<Arc<Peer>> {
        self.peers.read().get(&node).cloned()
    }

    /// All nodes with a known address.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.peers.read().keys().copied().collect()
    }

    /// A client by address, whichever node answers there. Dropping it closes its connection.
    pub fn at(&self, address: &str) -> Peer {
        Peer::any_node(address, self.local.clone(), self.config.clone())
    }

    /// Sends a request to a range's replica on a node.
    pub async fn call_range(&self, node: NodeId, request: RangeRequest) -> KvResult<RangeResponse> {
        self.known(node)?.call_range(&request).await
    }

    /// Sends a request to the meta replica on a node.
    pub async fn call_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
        timeout: Duration,
    ) -> KvResult<MetaResponse> {
        self.known(node)?.call_meta(&request, timeout).await
    }

    /// Sends bytes to a node's control handler.
    pub async fn call_control(
        &self,
        node: NodeId,
        payload: &[u8],
        timeout: Duration,
    ) -> Result<Vec<u8>, RpcError> {
        match self.peer(node) {
            Some(peer) => peer.call_control(payload, timeout).await,
            None => Err(RpcError::Unreachable {
                address: node.to_string(),
                reason: "its address is not known".into(),
            }),
        }
    }

    /// Sends Raft messages to a node; false when some were dropped.
    pub fn send_peer(&self, node: NodeId, messages: &[PeerMessage]) -> bool {
        self.peer(node).is_some_and(|peer| peer.send_peer(messages))
    }

    /// The client of a node. Without an address the request was certainly not sent.
    fn known(&self, node: NodeId) -> KvResult<Arc<Peer>> {
        self.peer(node).ok_or(KvError::Unreachable { node, maybe_sent: false })
    }
}
