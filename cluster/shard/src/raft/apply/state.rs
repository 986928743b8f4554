//! The state machine of one replica, and its user.

use crate::raft::apply::machine::Machine;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::group::waiter::Reply;
use crate::raft::local::{AppliedState, KnownState, ReplicaState};
use crate::replication::ReplicaObserver;
use base::KvError;
use std::sync::Arc;

/// One replica's state machine.
pub(crate) struct ApplyState {
    pub(crate) shared: Arc<ReplicaShared>,
    pub(crate) known: KnownState,
    pub(crate) applied: AppliedState,
    pub(crate) service: Service,
    /// Confirmed reads that wait until an entry is applied: its index, the confirmed term, and the
    /// channels for the answers.
    pub(super) reads: Vec<(u64, u64, Vec<Reply<u64>>)>,
}

/// The user of a replica.
pub(crate) enum Service {
    /// A range: the evaluation of requests is informed of every applied command.
    Range(Arc<dyn ReplicaObserver>),
    /// A group with a state machine in memory, for example meta.
    Machine(Machine),
}

impl ApplyState {
    /// Stops serving requests from this replica.
    pub(crate) fn retire(&self) {
        self.shared.set_destroyed();
        if let Service::Range(observer) = &self.service {
            observer.on_destroy();
        }
    }

    /// Shows the forfeits to the evaluation of requests.
    pub(crate) fn publish_forfeits(&self) {
        self.shared.forfeits.write().raise(&self.known.forfeits.0);
    }

    /// What the node stores about the replica besides its progress.
    pub(crate) fn record(&self) -> ReplicaState {
        ReplicaState { replica: self.shared.replica, known: Some(self.known.clone()) }
    }

    /// The error for a command that was evaluated with another descriptor.
    pub(crate) fn stale(&self) -> KvError {
        KvError::StaleEpoch { current: Box::new(self.known.descriptor.clone()) }
    }
}
