//! What replication does for the repair and the comparison of replicas (`docs/design/replication.md#repair`).
//!
//! **Replicas that have applied the same entry have the same state.** So a part of one is replaced by, or compared
//! with, that of another only at equal applied indexes. Neither the log nor the vote is touched.

pub(crate) mod hold;
mod log;
mod owner;

pub use owner::{Owner, owner_of, stored_descriptors};

use crate::raft::RaftHandle;
use crate::raft::events::LoopInput;
use crate::raft::group::waiter::reply;
use base::{BoxFuture, KvResult, RangeDescriptor, RangeId, Span, Timestamp};
use hold::{Action, HoldStep};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use storage::{Keyspace, Patch, Snapshot};

/// The state of a replica after one entry.
pub struct PinnedReplica {
    pub view: Snapshot,
    pub descriptor: RangeDescriptor,
    pub leads: bool,
    pub index: u64,
    pub safe_point: Timestamp,
}

impl PinnedReplica {
    /// True if these stored keys are the replica's.
    pub fn owns(&self, keyspace: Keyspace, span: &Span) -> bool {
        owner::owns(&self.descriptor, keyspace, span)
    }
}

impl RaftHandle {
    /// Those of this node's replicas with data, meta's too.
    pub fn descriptors(&self) -> Vec<Arc<RangeDescriptor>> {
        let mut all = self.core.directory.descriptors();
        all.retain(|descriptor| !descriptor.replicas.is_empty());
        all
    }

    /// Lets a replica apply no further entries, for a time at most. Returns its applied index.
    pub fn hold(&self, range: RangeId, limit: Duration) -> BoxFuture<'static, KvResult<u64>> {
        let (reply, future) = reply();
        self.send_step(range, HoldStep::Begin(limit, reply));
        future
    }

    /// Ends a hold early.
    pub fn release(&self, range: RangeId) {
        self.send_step(range, HoldStep::Release);
    }

    /// Pins a replica once it has applied at least this entry.
    pub fn pin_from(
        &self,
        range: RangeId,
        index: u64,
    ) -> BoxFuture<'static, KvResult<PinnedReplica>> {
        let (reply, future) = reply();
        self.send_step(range, HoldStep::PinFrom(index, reply));
        future
    }

    /// Pins it at exactly this entry, and ends its hold. Fails if it has gone further.
    pub fn pin_at(
        &self,
        range: RangeId,
        index: u64,
    ) -> BoxFuture<'static, KvResult<PinnedReplica>> {
        let (reply, future) = reply();
        self.send_step(range, HoldStep::At(index, Action::Pin(reply)));
        future
    }

    /// Likewise applies a patch that another replica has made at this entry.
    pub fn patch_at(
        &self,
        range: RangeId,
        index: u64,
        patch: Patch,
    ) -> BoxFuture<'static, KvResult<()>> {
        let (reply, future) = reply();
        self.send_step(range, HoldStep::At(index, Action::Patch(patch, reply)));
        future
    }

    /// Drops the applied entries of a log, and writes its records anew from memory. Returns the stored keys of
    /// the entries that stay.
    pub fn rewrite_log(&self, range: RangeId) -> BoxFuture<'static, KvResult<Span>> {
        let (reply, future) = reply();
        self.core.inbox(range).push(LoopInput::RewriteLog(range, reply));
        future
    }

    /// A comparison that this node has led has found replicas that differ.
    pub fn note_mismatch(&self) {
        self.core.mismatches.fetch_add(1, Relaxed);
    }

    pub fn mismatches(&self) -> u64 {
        self.core.mismatches.load(Relaxed)
    }

    fn send_step(&self, range: RangeId, step: HoldStep) {
        self.core.inbox(range).push(LoopInput::Hold(range, step));
    }
}
