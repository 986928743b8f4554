//! The interface between a server and the process that it belongs to.

use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, ClusterId, KvResult, NodeId};

/// The process on the other end of a connection, as it introduced itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller {
    /// 0 for a process that has no id yet, or is no node (the command line).
    pub node: NodeId,
    /// `None` for a process that belongs to no cluster yet, or is no node.
    pub cluster: Option<ClusterId>,
}

/// Answers the requests that a server receives.
///
/// The server drops the returned future when the caller stops waiting: it cancelled the request,
/// the deadline passed, or the connection was lost. Work that must be completed needs a task of its
/// own.
pub trait Handler: Send + Sync + 'static {
    /// Answers a request to a range. The first poll of a short read or lock runs in the connection's task.
    fn range(&self, request: RangeRequest) -> BoxFuture<'static, KvResult<RangeResponse>>;
    /// Answers a request to the meta replica of this process.
    fn meta(&self, request: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>>;
    /// Takes Raft messages, in the order in which each connection delivers them. Must not block.
    fn peer(&self, from: NodeId, messages: Vec<PeerMessage>);
    /// Answers any other request. Callers that belong to no cluster yet may use only this.
    fn control(&self, caller: Caller, payload: Vec<u8>) -> BoxFuture<'static, Vec<u8>>;
    /// The threads that take over the connections of [`crate::Peer::call_statement`].
    fn sessions(&self) -> Option<&tokio::runtime::Handle> {
        None
    }
}
