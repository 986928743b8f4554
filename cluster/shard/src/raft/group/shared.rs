//! The published state of a replica. Other threads read it without asking the threads that own the
//! replica.

use crate::raft::local::AppliedState;
use crate::raft::safe_points::ReplicaSafePoints;
use crate::replication::LeaseObserver;
use base::api::forfeits::Forfeits;
use base::{KvError, KvResult, MonoTime, NodeId, RangeDescriptor, RangeId, ReplicaDescriptor};
use base::{ReplicaId, ReplicaKind};
use consensus::LeaseView;
use parking_lot::RwLock;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

/// The published state of one replica.
pub(crate) struct ReplicaShared {
    pub(crate) node: NodeId,
    pub(crate) range: RangeId,
    pub(crate) replica: ReplicaId,
    /// The term in which this replica leads; 0 for none. The Raft loop writes it.
    lead_term: AtomicU64,
    /// The term in which this replica may serve, because all entries of earlier terms are applied.
    /// The applier writes it.
    ready_term: AtomicU64,
    lease_from: AtomicU64,
    lease_until: AtomicU64,
    /// Number of running splits. Meanwhile no reads are served by lease.
    suspensions: AtomicU64,
    /// The replica id of the leader; 0 if unknown.
    leader: AtomicU64,
    raft_term: AtomicU64,
    applied: AtomicU64,
    pub(crate) safe_points: ReplicaSafePoints,
    descriptor: RwLock<Arc<RangeDescriptor>>,
    pub(crate) forfeits: RwLock<Forfeits>,
    /// Number of open proposals.
    pub(crate) waiting: AtomicUsize,
    pub(crate) waiting_bytes: AtomicUsize,
    /// A statement has used it since the Raft loop last looked.
    is_used: AtomicBool,
    /// For so many ticks no commit is deferred.
    pub(crate) expedited_ticks: AtomicU64,
    destroyed: AtomicBool,
    pub(crate) lease_observer: OnceLock<Arc<dyn LeaseObserver>>,
}

impl ReplicaShared {
    pub(crate) fn new(
        node: NodeId,
        replica: ReplicaId,
        descriptor: RangeDescriptor,
        applied: &AppliedState,
    ) -> Arc<ReplicaShared> {
        let safe_points = ReplicaSafePoints::default();
        safe_points.raise(applied.safe_point);

        Arc::new(ReplicaShared {
            node,
            range: descriptor.range,
            replica,

            lead_term: AtomicU64::new(0),
            ready_term: AtomicU64::new(0),
            lease_from: AtomicU64::new(0),
            lease_until: AtomicU64::new(0),
            suspensions: AtomicU64::new(0),
            leader: AtomicU64::new(0),
            raft_term: AtomicU64::new(0),

            applied: AtomicU64::new(applied.index),
            safe_points,
            descriptor: RwLock::new(Arc::new(descriptor)),
            forfeits: RwLock::default(),

            waiting: AtomicUsize::new(0),
            waiting_bytes: AtomicUsize::new(0),
            is_used: AtomicBool::new(false),
            expedited_ticks: AtomicU64::new(0),
            destroyed: AtomicBool::new(false),
            lease_observer: OnceLock::new(),
        })
    }

    /// See [`crate::replication::Replication::lead`].
    pub(crate) fn lead(&self, now: MonoTime) -> KvResult<u64> {
        let term = self.serving_term().ok_or_else(|| self.not_serving())?;

        // After a split another node may serve the right half before this node learns of it.
        if self.suspensions.load(Ordering::SeqCst) > 0 {
            return Err(KvError::Unavailable(format!("{} is being split", self.range)));
        }

        let from = self.lease_from.load(Ordering::Acquire);
        let until = self.lease_until.load(Ordering::Acquire);

        // Before `from` an older leader may still have a lease.
        if from <= now.0 && now.0 < until {
            Ok(term)
        } else {
            Err(KvError::Unavailable(format!("{} has no lease", self.range)))
        }
    }

    /// See [`crate::replication::Replication::note_use`].
    pub(crate) fn note_use(&self) {
        // Readers on many cores share the cache line.
        if !self.is_used.load(Ordering::Relaxed) {
            self.is_used.store(true, Ordering::Relaxed);
        }
    }

    /// True if it was used since the last call.
    pub(crate) fn take_use(&self) -> bool {
        self.is_used.swap(false, Ordering::Relaxed)
    }

    /// The term in which this replica leads and may serve.
    pub(crate) fn serving_term(&self) -> Option<u64> {
        let ready = self.ready_term.load(Ordering::Acquire);
        let lead = self.lead_term.load(Ordering::Acquire);
        (ready != 0 && ready == lead).then_some(ready)
    }

    /// The error of a replica that does not serve: it does not lead, or its term has only just
    /// begun.
    fn not_serving(&self) -> KvError {
        match self.lead_term() {
            0 => self.not_leader(),
            _ => KvError::Unavailable(format!("{} begins a term", self.range)),
        }
    }

    /// The error that sends a client to the leader.
    pub(crate) fn not_leader(&self) -> KvError {
        if self.destroyed.load(Ordering::Acquire) {
            return KvError::RangeNotFound(self.range);
        }

        let leader = self.leader();

        // Clients of the meta group know nodes, not replicas.
        if self.range == RangeId::META {
            return KvError::MetaNotLeader { leader: leader.map(|r| r.node) };
        }
        KvError::NotLeader { range: self.range, leader }
    }

    pub(crate) fn leader(&self) -> Option<ReplicaDescriptor> {
        let replica = ReplicaId(self.leader.load(Ordering::Acquire));
        if replica == self.replica {
            let kind = ReplicaKind::Voter;
            return Some(ReplicaDescriptor { node: self.node, replica, kind });
        }
        self.descriptor.read().replicas.iter().find(|r| r.replica == replica).copied()
    }

    pub(crate) fn descriptor(&self) -> Arc<RangeDescriptor> {
        self.descriptor.read().clone()
    }

    pub(crate) fn set_descriptor(&self, descriptor: Arc<RangeDescriptor>) {
        *self.descriptor.write() = descriptor;
    }

    pub(crate) fn applied(&self) -> u64 {
        self.applied.load(Ordering::Acquire)
    }

    /// Publishes the applied index. It never decreases.
    pub(crate) fn set_applied(&self, state: &AppliedState) {
        self.safe_points.raise(state.safe_point);

        let before = self.applied.swap(state.index, Ordering::AcqRel);
        assert!(before <= state.index, "{}: applied {} after {before}", self.range, state.index);
    }

    pub(crate) fn raft_term(&self) -> u64 {
        self.raft_term.load(Ordering::Acquire)
    }

    pub(crate) fn set_ready_term(&self, term: u64) {
        self.ready_term.store(term, Ordering::Release);
    }

    /// The term in which this replica leads; 0 for none.
    pub(crate) fn lead_term(&self) -> u64 {
        self.lead_term.load(Ordering::Acquire)
    }

    /// Publishes the role and the lease of the group.
    pub(crate) fn publish(&self, term: u64, is_leader: bool, leader: u64, lease: LeaseView) {
        self.leader.store(leader, Ordering::Release);
        self.raft_term.store(term, Ordering::Release);
        if is_leader {
            // Write the start of the lease first. Another thread may then see the new start with
            // the old end, which is harmless, but never the new end with the old start.
            self.lease_from.store(lease.from.0, Ordering::Release);
            self.lease_until.store(lease.until.0, Ordering::Release);
            self.lead_term.store(term, Ordering::Release);
        } else {
            self.lead_term.store(0, Ordering::Release);
            self.lease_until.store(0, Ordering::Release);
        }
    }

    /// Stops reads by lease until [`ReplicaShared::resume`] is called as often as this.
    pub(crate) fn suspend(&self) {
        self.suspensions.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn resume(&self) {
        let before = self.suspensions.fetch_sub(1, Ordering::SeqCst);
        assert!(before > 0, "{}: reads were resumed too often", self.range);
    }

    /// Marks the replica as removed. Other threads may still hold this state for a while.
    pub(crate) fn set_destroyed(&self) {
        self.destroyed.store(true, Ordering::Release);
        self.lead_term.store(0, Ordering::Release);
        self.leader.store(0, Ordering::Release);
    }

    pub(crate) fn is_destroyed(&self) -> bool {
        self.destroyed.load(Ordering::Acquire)
    }
}
