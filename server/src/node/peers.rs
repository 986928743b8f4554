//! The other processes of the cluster: their addresses, and how they are called.

use super::local_state::LocalState;
use crate::time_slices::beside_tasks;
use base::api::{RangeRequest, RangeResponse};
use base::codec::to_message;
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvError, KvResult, NodeDescriptor, NodeId, RemovedNode};
use node::control::ControlRequest;
use parking_lot::{Mutex, RwLock, RwLockWriteGuard};
use rpc::{Pool, RpcError};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

/// Time limit for an answer of meta. Then the caller tries another node.
const META_TIMEOUT: Duration = Duration::from_secs(3);

/// All known processes of the cluster.
pub(crate) struct Peers {
    node: NodeId,
    pool: Arc<Pool>,
    local: LocalState,
    book: RwLock<Book>,
    /// Keeps an older copy of the book from being saved after a newer one.
    saving: Mutex<()>,
}

#[derive(Clone)]
struct Book {
    addresses: BTreeMap<NodeId, String>,
    meta: Vec<NodeId>,
    /// The addresses in meta's last answer.
    listed: Vec<String>,
}

impl Peers {
    /// Starts with the saved addresses. `meta` are the nodes that vote in the meta group.
    pub(crate) fn new(
        node: NodeId,
        pool: Arc<Pool>,
        local: LocalState,
        addresses: BTreeMap<NodeId, String>,
        meta: Vec<NodeId>,
    ) -> Peers {
        for (peer, address) in &addresses {
            if *peer != node {
                pool.set_address(*peer, address);
            }
        }
        let book = RwLock::new(Book { addresses, meta, listed: Vec::new() });
        Peers { node, pool, local, book, saving: Mutex::new(()) }
    }

    /// Adds the new nodes of meta's list. Its addresses of known ones may be older than ours, so they are only hints.
    pub(crate) fn update<'a>(&self, nodes: impl Iterator<Item = &'a NodeDescriptor>) {
        let mut book = self.book.write();
        let (mut is_new, mut meta) = (false, Vec::new());
        book.listed.clear();
        for node in nodes {
            if let Entry::Vacant(unknown) = book.addresses.entry(node.node) {
                self.pool.set_address(node.node, unknown.insert(node.rpc_addr.clone()));
                is_new = true;
            }
            book.listed.push(node.rpc_addr.clone());
            meta.extend(node.is_meta.then_some(node.node));
        }

        if !meta.is_empty() && meta != book.meta {
            (book.meta, is_new) = (meta, true);
        }
        if is_new {
            self.save(book);
        }
    }

    /// A node has named its own address.
    pub(super) fn learn(&self, node: NodeId, address: &str) {
        let mut book = self.book.write();
        if node == self.node
            || node == NodeId(0)
            || book.addresses.get(&node).is_some_and(|known| known == address)
        {
            return;
        }

        if book.addresses.insert(node, address.to_owned()).is_some() {
            tracing::info!(target: "audit", address, "node {} has a new address", node.0);
        }
        self.pool.set_address(node, address);
        self.save(book);
    }

    /// The addresses that meta has last named.
    pub(super) fn listed(&self) -> Vec<String> {
        self.book.read().listed.clone()
    }

    /// The last known members of the meta group.
    pub(crate) fn meta_voters(&self) -> Vec<NodeId> {
        self.book.read().meta.clone()
    }

    pub(super) fn pool(&self) -> &Pool {
        &self.pool
    }

    /// Unlocks the book first: calls to meta and greetings read it, and must not wait for the disk.
    fn save(&self, changed: RwLockWriteGuard<'_, Book>) {
        drop(changed);
        let saved = beside_tasks(|| {
            let _one = self.saving.lock();
            let book = self.book.read().clone();
            self.local.set_addresses(&book.addresses)?;
            self.local.set_meta_nodes(&book.meta)
        });
        if let Err(error) = saved {
            // The addresses are missing at the next start only, and meta will tell them again.
            tracing::warn!(%error, "cannot remember addresses");
        }
    }

    /// The addresses of all nodes.
    pub(crate) fn addresses(&self) -> Vec<(NodeId, String)> {
        self.book.read().addresses.iter().map(|(node, address)| (*node, address.clone())).collect()
    }

    /// Nodes that may hold meta replicas: the last known members, the own node first. All others follow,
    /// as the members may have changed while this node was away.
    pub(crate) fn meta_nodes(&self) -> Vec<NodeId> {
        let book = self.book.read();
        let mut nodes = book.meta.clone();
        nodes.sort_by_key(|node| *node != self.node);
        nodes.extend(book.addresses.keys().filter(|node| !book.meta.contains(node)));
        nodes
    }

    /// Sends a request to a range on another node.
    pub(crate) fn call_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        match self.pool.peer(node) {
            Some(peer) => Box::pin(async move { peer.call_range(&request).await }),
            None => Box::pin(std::future::ready(Err(unknown(node)))),
        }
    }

    /// Sends a request to the meta replica on another node.
    pub(crate) fn call_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        match self.pool.peer(node) {
            Some(peer) => Box::pin(async move { peer.call_meta(&request, META_TIMEOUT).await }),
            None => Box::pin(std::future::ready(Err(unknown(node)))),
        }
    }

    /// Sends a control request to another node; with `sessions`, one that runs SQL. The error keeps the reason, for the log.
    pub(crate) async fn call_control(
        &self,
        node: NodeId,
        sessions: Option<tokio::runtime::Handle>,
        payload: &[u8],
        timeout: Duration,
    ) -> KvResult<bytes::Bytes> {
        let answer = match sessions.zip(self.pool.peer(node)) {
            Some((sessions, peer)) => peer.call_statement(&sessions, payload, timeout).await,
            None => self.pool.call_control(node, payload, timeout).await.map(Into::into),
        };

        answer.map_err(|error| {
            let reason = error.to_string();
            if error.into_kv(node).is_ambiguous() {
                KvError::Ambiguous(reason)
            } else {
                KvError::Unavailable(reason)
            }
        })
    }

    /// Returns a refusal if all other meta nodes refuse this one for good, or another cluster answers
    /// at their addresses.
    pub(crate) async fn refused_by_all(&self) -> Option<RpcError> {
        let hello = to_message(&ControlRequest::Hello);
        let mut refusal = None;
        for node in self.meta_voters().into_iter().filter(|node| *node != self.node) {
            match self.pool.call_control(node, &hello, META_TIMEOUT).await {
                Err(error @ (RpcError::OtherCluster { .. } | RpcError::Denied { .. })) => {
                    refusal = Some(error);
                }
                _ => return None,
            }
        }
        refusal
    }

    /// Gives up the connections to removed nodes, and their addresses.
    pub(crate) fn forget(&self, removed: &[RemovedNode]) {
        let mut book = self.book.write();
        let known = book.addresses.len();
        book.addresses.retain(|node, _| removed.iter().all(|removed| removed.node != *node));
        if book.addresses.len() < known {
            self.pool.retain(|node| book.addresses.contains_key(&node));
            self.save(book);
        }
    }

    /// Sets the callback for a node whose process has exited.
    pub(crate) fn on_refused(&self, on_refused: rpc::OnRefused) {
        self.pool.on_refused(on_refused);
    }

    /// Sends Raft messages. Returns false if they were dropped because the node cannot be reached.
    pub(crate) fn send_peer(&self, node: NodeId, messages: &[PeerMessage]) -> bool {
        crate::node::lone_commits::note_peer();
        self.pool.send_peer(node, messages)
    }
}

fn unknown(node: NodeId) -> KvError {
    KvError::Unreachable { node, maybe_sent: false }
}
