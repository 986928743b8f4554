//! The interfaces that replication needs: one sends messages, the other wakes the threads.

use base::NodeId;
use base::peer_api::PeerMessage;
use std::sync::Arc;

/// Sends messages to other nodes.
pub trait Outbox: Send + Sync {
    /// Sends messages in order, without blocking. Returns them if some of them certainly could not
    /// be sent. Others may get lost later; Raft sends again.
    fn send(&self, to: NodeId, messages: Vec<PeerMessage>) -> Result<(), Vec<PeerMessage>>;
}

/// Work that may wait for the disk.
pub type Job = Box<dyn FnOnce() + Send>;

/// Functions that are called when a partition has new work. They are called often
/// and from any thread. So they must be cheap, and must not call back.
#[derive(Clone)]
pub struct RaftNotify {
    /// [`crate::raft::RaftLoop`] has input.
    pub raft: Arc<dyn Fn() + Send + Sync>,
    /// [`crate::raft::SharedApplier`] has input.
    pub apply: Arc<dyn Fn() + Send + Sync>,
    /// [`crate::raft::Syncer`] has a write of the loop to sync.
    pub sync: Arc<dyn Fn() + Send + Sync>,
    /// Runs a job on a thread where it delays neither of them. A simulation may run it at once.
    pub background: Arc<dyn Fn(Job) + Send + Sync>,
}
