//! The interface through which requests reach other processes.

use crate::api::local::LocalCall;
use crate::api::{RangeRequest, RangeResponse};
use crate::meta_api::{MetaRequest, MetaResponse};
use crate::{KvResult, NodeId, Version};
use std::pin::Pin;

/// A boxed future that can move between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Delivers requests to nodes. A request to the own node is a plain function call whose future runs
/// in the caller's task. A request that may have reached its node but whose answer was lost ends
/// with [`crate::KvError::Unreachable`] `{ maybe_sent: true }`.
pub trait Transport: Send + Sync {
    /// The node this transport belongs to (`NodeId(0)` before it has an id).
    fn local_node(&self) -> NodeId;
    /// Sends a request to the replica of its range on `node`.
    fn send_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>>;
    /// Has a leader on the own node answer at once. Returns the timestamp of a read, or since when locks are held.
    /// `None` if it would wait or fail: it has taken no lock then, and the request must be sent.
    fn call_local(&self, _call: &mut LocalCall<'_>) -> Option<crate::Timestamp> {
        None
    }
    /// The read leases of the own node, unless they are turned off.
    fn read_leases(&self) -> Option<&dyn ReadLeases> {
        None
    }
    /// Sends a request to the meta replica on `node`.
    fn send_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>>;
    /// Draws a timestamp without waiting, if the oracle is in this process and can.
    fn draw_now(&self) -> Option<crate::Timestamp> {
        None
    }
    /// Nodes that may hold meta replicas, best guess first.
    fn meta_nodes(&self) -> Vec<NodeId>;
    /// The highest version whose forms may be sent and stored, as far as this node knows.
    fn active_version(&self) -> Version {
        Version::LATEST
    }
}

/// The read leases of a node's followers (`docs/design/replication.md#read-leases`).
pub trait ReadLeases {
    /// A hint: the read itself checks the lease.
    fn is_held(&self, range: crate::RangeId) -> bool;
    /// A read goes to the leader for lack of a lease.
    fn note_demand(&self, range: crate::RangeId);
    /// The highest timestamp that all held leases serve. They go on to close `observed`, a past draw.
    fn closed_timestamp(&self, observed: crate::Timestamp) -> Option<crate::Timestamp>;
    /// True if the local replica shows that the refresh succeeds.
    fn refresh(
        &self,
        range: &crate::RangeDescriptor,
        request: &crate::api::refresh::RefreshRequest,
    ) -> bool;
}
