//! The border between the evaluation of requests and their replication. The traits list everything
//! that each side may ask of the other.

use crate::command::Command;
use base::api::forfeits::Forfeits;
use base::{BoxFuture, KvResult, MonoTime, NodeId, RangeDescriptor, RangeId};
use base::{ReplicaDescriptor, Timestamp};
use consensus::{ClosedTimestamp, Entry, ReadLease};
use std::sync::Arc;

/// The replication of one range, for the evaluation of requests. Implemented by [`crate::raft`].
pub trait Replication: Send + Sync {
    /// The last applied descriptor. If a decision depends on the descriptor and on data, pin the
    /// engine snapshot first and then call this.
    fn descriptor(&self) -> Arc<RangeDescriptor>;
    /// `Ok(term)` if this replica leads, has applied an entry of its own term, and has a valid
    /// lease at `now`. Otherwise the error for the client: `NotLeader`, or `Unavailable` if it
    /// leads without a lease. That happens after an idle time, while the previous leader may still
    /// have a lease, and during a split. Then `read_index` helps. It reads only atomics, so it is
    /// cheap.
    fn lead(&self, now: MonoTime) -> KvResult<u64>;
    /// A statement uses the range, so its leader keeps the lease for a while. Cheap.
    fn note_use(&self) {}
    /// Someone waits for a follower's progress: for a while this replica passes on and applies commits without delay.
    fn expedite(&self) {}
    /// True if a new entry would wait for seconds to be applied, maybe behind those of other ranges.
    fn has_apply_lag(&self) -> bool {
        false
    }
    /// The number of its applier on this node.
    fn applier(&self) -> usize {
        0
    }
    /// Asks for a read lease or its renewal without waiting for a tick.
    fn request_read_lease(&self) {}
    /// When this process has last had a heartbeat of a node. Only nodes that share a group send them.
    fn last_heard(&self, _node: NodeId) -> Option<MonoTime> {
        None
    }
    /// The replica believed to lead.
    fn leader(&self) -> Option<ReplicaDescriptor>;
    /// Confirms leadership with a quorum, and waits until everything that was committed before the
    /// call is applied. `Ok(term)` as in `lead`.
    fn read_index(&self) -> BoxFuture<'static, KvResult<u64>>;
    /// Proposes a command. Completes when this replica has applied it and new engine snapshots show
    /// its effects.
    ///
    /// After `NotLeader`, `StaleEpoch` or `Unavailable` the command will never be applied. After
    /// `Ambiguous` it may be: this replica has lost leadership in the meantime. While it leads, the
    /// future must not complete before the outcome is known, because the caller releases its
    /// latches then.
    fn propose(&self, command: Command) -> BoxFuture<'static, KvResult<()>>;
    /// Adds and removes replicas, step by step. Completes when the change is done.
    fn change_replicas(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>>;
    /// The same for non-voters, without waiting for their snapshots.
    fn change_non_voters(
        &self,
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    ) -> BoxFuture<'static, KvResult<RangeDescriptor>>;
    /// Transfers leadership to the voter on `target`, or to the one with the most entries. Completes when that has
    /// succeeded or failed.
    fn transfer_leader(&self, target: Option<NodeId>) -> BoxFuture<'static, KvResult<()>>;
    /// True once it is durable that this replica has reserved keys at this epoch, and that no other one on its node can own them.
    fn confirm_vacancy(&self, _epoch: u64) -> BoxFuture<'static, KvResult<bool>> {
        Box::pin(std::future::ready(Ok(false)))
    }
    /// True once it is removed, or a large snapshot replaces it. It applies nothing more then. **This holds before any of
    /// its rows is cleared.**
    fn is_destroyed(&self) -> bool {
        false
    }
    /// The Raft term and the last applied index.
    fn progress(&self) -> (u64, u64);
    /// The highest applied [`crate::command::Trigger::SafePoint`]; `Timestamp::ZERO` at first. It
    /// is part of the replicated state, so restarts and snapshots keep it. Cheap: it reads an atomic.
    fn safe_point(&self) -> Timestamp;
    /// The applied [`crate::command::Trigger::Forfeit`]s. They are replicated state too, and a split copies them.
    fn forfeits(&self) -> Forfeits;
    /// The same with [`crate::command::Trigger::TableSafePoint`] for the tables of some keys. No version of these that a
    /// snapshot above it needs is ever removed.
    fn safe_point_of(&self, _keys: crate::sequencer::latches::LatchSpans<'_>) -> Timestamp {
        self.safe_point()
    }
    /// The same for any keys.
    fn highest_safe_point(&self) -> Timestamp {
        self.safe_point()
    }
    /// The tables that are ahead of [`Replication::safe_point`].
    fn table_safe_points(&self) -> base::safe_points::TableSafePoints {
        Default::default()
    }
}

/// The events that replication reports to the evaluation of requests. They come from the thread
/// that applies commands, in log order.
pub trait ReplicaObserver: Send + Sync {
    /// This replica has become the leader and has applied all entries of earlier terms. No earlier
    /// leader can have a lease any more. Requests may arrive after this call.
    fn on_lead(&self, term: u64);
    /// This replica no longer leads, maybe before `on_lead` was called. Waiting requests must be sent to the new leader.
    fn on_follow(&self, leader: Option<ReplicaDescriptor>);
    /// A command has been applied (on leaders and followers).
    fn on_apply(&self, command: &Command);
    /// The files of the load at this timestamp, if this replica has written them before it proposed it.
    fn take_files(&self, _ts: Timestamp) -> Option<storage::SortedFiles> {
        None
    }
    /// So many keys have entered the store as files.
    fn on_ingest(&self, _keys: u64) {}
    /// The descriptor has changed (split, merge, membership), or has come with a snapshot.
    fn on_descriptor(&self, descriptor: &Arc<RangeDescriptor>);
    /// The replica is being destroyed.
    fn on_destroy(&self);
    /// Its part in read leases, if it has one.
    fn leases(self: Arc<Self>) -> Option<Arc<dyn LeaseObserver>> {
        None
    }
}

/// What the Raft loop asks and reports about read leases.
pub trait LeaseObserver: Send + Sync {
    /// If this follower wants a lease: the timestamp that it would like closed.
    fn demand(&self, now: MonoTime) -> Option<Timestamp>;
    /// Its lease has changed.
    fn on_lease(&self, lease: Option<ReadLease>);
    /// It is about to acknowledge these entries.
    fn on_append(&self, entries: &[Entry]);
    /// Has this leader close a timestamp. The commit index stays at `index` meanwhile.
    fn close(&self, wanted: Timestamp, index: u64) -> Option<ClosedTimestamp>;
}

/// Holds the replicas of a node that serve requests. Implemented by [`crate::Store`].
pub trait ReplicaHost: Send + Sync {
    /// Adds a replica. It exists since the start of the process, a bootstrap, a split or a
    /// snapshot. [`ReplicaObserver::on_destroy`] removes it.
    fn add_replica(
        &self,
        range: RangeId,
        replication: Arc<dyn Replication>,
    ) -> Arc<dyn ReplicaObserver>;
}
