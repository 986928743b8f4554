//! The interface through which the meta service uses its replicated state machine.

use base::{BoxFuture, KvResult, MonoTime, NodeId, RangeDescriptor};
use bytes::Bytes;
use std::sync::Arc;

/// One replica of a group that runs a [`crate::StateMachine`].
pub trait MetaGroup: Send + Sync {
    /// Proposes a command. Completes when this replica has applied it, with the state machine's
    /// answer. After `MetaNotLeader` or `Unavailable` it will never be applied; after `Ambiguous`
    /// it may be.
    fn propose(&self, command: Bytes) -> BoxFuture<'static, KvResult<Bytes>>;
    /// `Ok(term)` when this replica leads, has applied an entry of its own term, and its lease
    /// holds at `now`. Cheap enough for every timestamp: it reads only atomics.
    fn lead(&self, now: MonoTime) -> KvResult<u64>;
    /// Confirms leadership with a quorum when there is no valid lease, for example after an idle
    /// time. Waits until everything that was committed before the call is applied. `Ok(term)` as in
    /// `lead`.
    fn read_index(&self) -> BoxFuture<'static, KvResult<u64>>;
    /// The node believed to lead.
    fn leader(&self) -> Option<NodeId>;
    /// The members as applied here; `None` on a node without a replica.
    fn descriptor(&self) -> Option<Arc<RangeDescriptor>>;
    /// Makes the voter on a node the leader. Completes when that has succeeded or failed.
    fn transfer_leader(&self, target: NodeId) -> BoxFuture<'static, KvResult<()>>;
    /// Changes the members, as for a range. Completes when the change is.
    fn change_replicas(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>>;
}
