//! Makes a stopped node the only member of all its groups, when their majorities are lost for good.
//!
//! **This breaks Raft's rules**, so the node must never talk to its old cluster again: entries that were not
//! committed count as committed, and committed ones that this node lacks are gone.

use crate::command::Command;
use crate::raft::local::{self, KnownState, ReplicaState};
use crate::raft::stored::load;
use crate::raft::{Outbox, RaftError, RaftNotify, RaftStoreConfig};
use crate::replication::{ReplicaHost, ReplicaObserver, Replication};
use base::peer_api::PeerMessage;
use base::{MonoTime, NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaKind, Timestamp};
use bytes::Bytes;
use consensus::{HardState, Membership, StateMachine};
use std::sync::Arc;
use storage::{Durability, Engine, WriteBatch, raft_log};

/// A replica with data.
#[derive(Clone, Debug)]
pub struct Survivor {
    pub descriptor: RangeDescriptor,
    /// The highest timestamp that was written to it.
    pub written: Timestamp,
}

/// The replicas with data, meta included. It changes nothing.
pub fn survivors(engine: &Engine) -> Result<Vec<Survivor>, RaftError> {
    let (view, mut found) = (engine.snapshot(), Vec::new());
    for range in local::ranges(engine)? {
        if let Some(known) = local::replica(&view, range)?.and_then(|state| state.known) {
            let written = local::applied(&view, range)?.unwrap_or_default().max_ts;
            found.push(Survivor { descriptor: known.descriptor, written });
        }
    }
    Ok(found)
}

/// Applies all entries of all logs: any of them may have been acknowledged. `machine` is that of meta.
pub fn apply_logs(
    engine: &Engine,
    node: NodeId,
    machine: Box<dyn StateMachine>,
) -> Result<(), RaftError> {
    let mut batch = WriteBatch::new();
    for range in local::ranges(engine)? {
        if let Some(stored) = load(engine, range)?.filter(|stored| stored.known.is_some()) {
            let hard_state = HardState { commit: stored.state.last.0, ..stored.state.hard_state };
            raft_log::set_hard_state(&mut batch, range, &hard_state.encode());
        }
    }
    engine.write(batch, Durability::Synced)?;

    // Time stands still, so nothing happens but the work that the logs bring.
    let (now, config) = (MonoTime::default(), RaftStoreConfig::new(node, 0));
    let config = RaftStoreConfig { deferred_bytes_max: 0, ..config };
    let notify = RaftNotify {
        raft: Arc::new(|| {}),
        apply: Arc::new(|| {}),
        sync: Arc::new(|| {}),
        background: Arc::new(|job| job()),
    };
    let (handle, mut workers) =
        super::open(engine.clone(), Arc::new(Nobody), now, config, Arc::new(Nobody), vec![notify])?;
    handle.add_state_machine(
        RangeId::META,
        RangeDescriptor::bootstrap(RangeId::META, &[]),
        machine,
    );
    let (raft_loop, applier) = &mut workers.partitions[0];
    while raft_loop.poll(|| now)?.did_work | workers.syncer.poll()? | applier.poll(now)?.did_work {}
    Ok(())
}

/// Adds to a batch what makes this node the only voter of each group, after [`apply_logs`]. Meta gets a new
/// state.
pub fn stand_alone(
    engine: &Engine,
    node: NodeId,
    meta: Vec<(Bytes, Bytes)>,
    batch: &mut WriteBatch,
) -> Result<(), RaftError> {
    for range in local::ranges(engine)? {
        let Some(stored) = load(engine, range)? else { continue };
        let replica = stored.replica;
        let Some(KnownState { mut descriptor, .. }) = stored.known else {
            local::remove_replica(batch, range);
            raft_log::destroy(batch, range);
            continue;
        };
        if stored.applied.index < stored.state.hard_state.commit {
            return Err(RaftError::Corrupt(format!("{range}: its log could not be applied")));
        }

        descriptor.replicas = vec![ReplicaDescriptor { node, replica, kind: ReplicaKind::Voter }];
        descriptor.epoch += 1;
        descriptor.merging.0.phase = Default::default();
        let known = KnownState { descriptor, membership: Membership::of_voters([replica.0]) };
        local::put_replica(batch, range, &ReplicaState { replica, known: Some(known) });
    }

    local::clear_pairs(batch, RangeId::META);
    for (name, value) in meta {
        local::put_pair(batch, RangeId::META, &name, Some(&value));
    }
    Ok(())
}

/// Stands in for the other nodes and for the evaluation of requests.
struct Nobody;

impl Outbox for Nobody {
    fn send(&self, _: NodeId, _: Vec<PeerMessage>) -> Result<(), Vec<PeerMessage>> {
        Ok(())
    }
}

impl ReplicaHost for Nobody {
    fn add_replica(&self, _: RangeId, _: Arc<dyn Replication>) -> Arc<dyn ReplicaObserver> {
        Arc::new(Nobody)
    }
}

impl ReplicaObserver for Nobody {
    fn on_lead(&self, _: u64) {}
    fn on_follow(&self, _: Option<ReplicaDescriptor>) {}
    fn on_apply(&self, _: &Command) {}
    fn on_descriptor(&self, _: &Arc<RangeDescriptor>) {}
    fn on_destroy(&self) {}
}
