//! The identity of this process: its cluster and its node id. Both are unknown at the first start
//! and set once the process has joined a cluster.

use crate::policy::Policy;
use base::{ClusterId, NodeId, Version};
use parking_lot::RwLock;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

/// The identity, shared by all servers and clients of a process.
#[derive(Debug, Default)]
pub struct LocalIdentity {
    ids: RwLock<(Option<ClusterId>, NodeId)>,
    policy: Arc<Policy>,
    peer_minimum: AtomicU8,
}

impl LocalIdentity {
    /// No identity yet: other processes accept only control requests.
    pub fn unknown(policy: Arc<Policy>) -> LocalIdentity {
        LocalIdentity { ids: RwLock::default(), policy, peer_minimum: AtomicU8::new(0) }
    }

    /// A member of a cluster that has no certificates.
    pub fn member(cluster: ClusterId, node: NodeId) -> LocalIdentity {
        LocalIdentity { ids: RwLock::new((Some(cluster), node)), ..LocalIdentity::default() }
    }

    /// With whom this process talks.
    pub fn policy(&self) -> &Arc<Policy> {
        &self.policy
    }

    /// The highest minimum version among the processes that were called under this identity.
    pub fn peer_minimum(&self) -> Version {
        Version(self.peer_minimum.load(Ordering::Relaxed))
    }

    pub(crate) fn see_minimum(&self, version: Version) {
        self.peer_minimum.fetch_max(version.0, Ordering::Relaxed);
    }

    /// Sets the identity. Open connections are replaced when they are next used.
    pub fn set(&self, cluster: ClusterId, node: NodeId) {
        *self.ids.write() = (Some(cluster), node);
    }

    /// The cluster, once known.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.ids.read().0
    }

    /// The node, 0 while unknown.
    pub fn node(&self) -> NodeId {
        self.ids.read().1
    }
}
