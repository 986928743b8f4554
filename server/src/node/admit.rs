//! Answers processes that look for their cluster.

use super::local_state::LocalState;
use super::peers::Peers;
use base::NodeId;
use node::control::{ControlResponse, Identity};
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};

/// Answers the questions of `discovery`.
pub(crate) struct Admission {
    local: LocalState,
    identity: OnceLock<Identity>,
    peers: OnceLock<Arc<Peers>>,
    /// Serialises claims: checking and recording a claim must be one step.
    claiming: Mutex<()>,
}

impl Admission {
    pub(crate) fn new(local: LocalState) -> Admission {
        Admission {
            local,
            identity: OnceLock::new(),
            peers: OnceLock::new(),
            claiming: Mutex::new(()),
        }
    }

    /// Sets the identity, once this process belongs to a cluster.
    pub(crate) fn set_identity(&self, identity: Identity) {
        // Setting fails the second time; an identity never changes.
        let _ = self.identity.set(identity);
    }

    /// Sets the source of the other nodes' addresses.
    pub(crate) fn set_peers(&self, peers: Arc<Peers>) {
        // Called once, while the process is put together.
        let _ = self.peers.set(peers);
    }

    /// Tells a process which cluster this one belongs to.
    pub(crate) fn hello(&self) -> ControlResponse {
        let nodes = self.peers.get().map(|peers| peers.addresses()).unwrap_or_default();
        match self.identity.get() {
            Some(identity) => ControlResponse::Hello {
                cluster: Some(identity.cluster),
                members: identity.members.clone(),
                nodes,
            },
            None => ControlResponse::Hello { cluster: None, members: Vec::new(), nodes },
        }
    }

    /// Takes the address that another node has announced.
    pub(crate) fn learn(&self, node: NodeId, address: &str) -> ControlResponse {
        let Some(peers) = self.peers.get() else {
            return ControlResponse::Failed("the node is starting".into());
        };
        peers.learn(node, address);
        ControlResponse::Done
    }

    /// Gives an initial member its id. Only the founder, the first member, does so. Otherwise two
    /// nodes could give the same id to two data directories.
    pub(crate) fn claim(&self, address: &str, instance: u128) -> ControlResponse {
        let Some(identity) = self.identity.get() else {
            return ControlResponse::Failed("the node belongs to no cluster yet".into());
        };

        let place = identity.members.iter().find(|member| member.address == address);
        let is_founder = identity.members.first().is_some_and(|m| m.node == identity.node);

        // The answer `Taken` makes the caller join as an ordinary new node.
        let (Some(place), true) = (place, is_founder) else {
            return ControlResponse::Taken;
        };

        let _one = self.claiming.lock();
        match self.local.claim(address, instance) {
            Ok(true) => {
                tracing::info!(target: "audit", ?address, "node {} has joined", place.node.0);
                ControlResponse::Claimed(Identity { node: place.node, ..identity.clone() })
            }
            Ok(false) => ControlResponse::Taken,
            Err(error) => ControlResponse::Failed(error.to_string()),
        }
    }
}
