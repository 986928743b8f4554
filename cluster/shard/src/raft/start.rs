//! Starts replicas from the data on disk: at the start of the process, when a replica is created,
//! and whenever the applier has given a replica a new state.

use crate::raft::apply::Applier;
use crate::raft::config::RaftStoreConfig;
use crate::raft::engine_log::EngineLog;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, OpenReplica};
use crate::raft::group::shared::ReplicaShared;
use crate::raft::group::{Slot, group_config};
use crate::raft::handle::{HandleCore, RaftHandle};
use crate::raft::inbox::Inbox;
use crate::raft::local::{self, AppliedState};
use crate::raft::outbox::{Outbox, RaftNotify};
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::exchange::finish_exchanges;
use crate::raft::stored::{Stored, load};
use crate::raft::{SharedApplier, Syncer};
use crate::replication::ReplicaHost;
use base::{MonoTime, RangeDescriptor, RangeId, ReplicaId, SpanSet};
use consensus::{Group, GroupState};
use std::sync::Arc;
use storage::spool::Spool;
use storage::{Durability, Engine, raft_log};

/// What the owner of a node has to poll.
pub struct RaftWorkers {
    pub partitions: Vec<(RaftLoop, SharedApplier)>,
    pub syncer: Syncer,
}

/// Starts replication on a node, and adds all replicas that its engine holds to the host. There is one partition for
/// each of `notify`.
pub fn open(
    engine: Engine,
    host: Arc<dyn ReplicaHost>,
    now: MonoTime,
    config: RaftStoreConfig,
    outbox: Arc<dyn Outbox>,
    notify: Vec<RaftNotify>,
) -> Result<(RaftHandle, RaftWorkers), RaftError> {
    config.validate()?;
    assert!(!notify.is_empty(), "a node has at least one partition");
    let core = Arc::new(HandleCore::new(engine.clone(), &config, &notify));
    let config = RaftStoreConfig {
        logs_bytes_max: config.logs_bytes_max / notify.len() as u64,
        log_caches_bytes: config.log_caches_bytes / notify.len(),
        ..config
    };

    finish_exchanges(&engine)?;

    let (mut loops, mut appliers) = (Vec::new(), Vec::new());
    for (partition, notify) in notify.into_iter().enumerate() {
        let tasks = Inbox::new(notify.apply.clone());
        appliers.push(Applier::new(
            partition,
            host.clone(),
            core.clone(),
            tasks.clone(),
            &config,
            &notify,
        ));
        loops.push(RaftLoop::new(
            partition,
            config.clone(),
            core.clone(),
            outbox.clone(),
            tasks,
            notify,
        ));
    }

    for range in local::ranges(&engine)? {
        // A group with a state machine starts once it is given one.
        if range != RangeId::META {
            loops[core.partition_of(range)].start_from_disk(range, now)?;
        }
    }

    for spool in Spool::list(&engine)? {
        loops[core.partition_of(spool.range)].resume_incoming(spool);
    }

    for (raft_loop, applier) in loops.iter_mut().zip(&mut appliers) {
        raft_loop.peers.is_stale = true;
        // The first merge or snapshot of any partition has to find all replicas.
        for task in std::mem::take(&mut raft_loop.tasks) {
            match task {
                ApplyTask::Open(open) => applier.open(open)?,
                other => raft_loop.tasks.push(other),
            }
        }
    }

    let partitions = loops.into_iter().zip(SharedApplier::share(appliers)).collect();
    Ok((RaftHandle { core: core.clone() }, RaftWorkers { partitions, syncer: Syncer::new(core) }))
}

impl RaftLoop {
    /// Starts a replica from disk, if there is one.
    pub(super) fn start_from_disk(
        &mut self,
        range: RangeId,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        // The process has ended between a merge and the removal of the right range's log.
        if local::tombstone(&self.engine, range)?.is_absorbed() {
            self.on_absorbed(range);
            return Ok(());
        }

        let Some(stored) = load(&self.engine, range)? else { return Ok(()) };
        let descriptor =
            stored.known.as_ref().map_or_else(|| unknown(range), |k| k.descriptor.clone());
        let shared =
            ReplicaShared::new(self.config.node, stored.replica, descriptor, &stored.applied);
        for (table, at) in local::table_safe_points(&self.engine, range)?.iter() {
            shared.safe_points.raise_table(table, at);
        }

        // Without data the replica cannot serve requests. It waits for a snapshot.
        if let Some(known) = stored.known.clone() {
            let (shared, applied) = (shared.clone(), stored.applied);
            self.tasks.push(ApplyTask::Open(OpenReplica { shared, known, applied }));
        }
        self.insert_slot(stored, shared, now)
    }

    /// Creates the group again from the data on disk, because the applier has replaced its state.
    /// `shared` is the published state of a new replica; without it the present one continues.
    pub(crate) fn reload(
        &mut self,
        range: RangeId,
        shared: Option<Arc<ReplicaShared>>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        // Write the collected changes first. They belong to the old state, for example a shortened
        // log.
        let batch = std::mem::take(&mut self.batch);
        if !batch.is_empty() {
            self.engine.write(batch, Durability::Buffered)?;
        }

        // The new group takes all that it reads for durable.
        self.sync_now(range)?;
        let Some(stored) = load(&self.engine, range)? else { return Ok(()) };
        let old = self.groups.remove(range);
        let Some(shared) = shared.or_else(|| old.as_ref().map(|slot| slot.shared.clone())) else {
            return Ok(());
        };

        if let Some(mut old) = old {
            old.proposals.give_up("the replica was brought up to date by a snapshot");
            old.refuse_waiting(|| shared.not_leader());
        }
        self.insert_slot(stored, shared, now)
    }

    /// Creates the group of a stored replica.
    fn insert_slot(
        &mut self,
        stored: Stored,
        shared: Arc<ReplicaShared>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let range = shared.range;
        let is_lone = stored.state.membership.is_lone(stored.replica.0);
        let group =
            new_group(&self.engine, &self.config, range, stored.replica, stored.state, now)?;

        let mut slot = Slot::new(shared, group, stored.known.is_some());
        let status = slot.group.status();
        slot.log_bytes =
            raft_log::approximate_bytes(&self.engine, range, status.first..status.last + 1);
        slot.log_inherited = (status.first <= status.last).then_some(now);

        // The only voter need not wait for an election timeout.
        if is_lone {
            slot.group.campaign(now);
        }
        slot.publish();

        self.groups.insert(range, slot);
        self.list_replica(range);
        self.peers.is_stale = true;
        self.views.is_stale = true;
        Ok(())
    }

    /// The state of a replica that waits for its first snapshot.
    pub(crate) fn empty_slot(
        &self,
        range: RangeId,
        replica: ReplicaId,
        now: MonoTime,
    ) -> Result<Slot, RaftError> {
        let applied = AppliedState::default();
        let shared = ReplicaShared::new(self.config.node, replica, unknown(range), &applied);
        let state = GroupState::default();
        let group = new_group(&self.engine, &self.config, range, replica, state, now)?;
        Ok(Slot::new(shared, group, false))
    }
}

/// The descriptor of a replica that waits for its first snapshot.
fn unknown(range: RangeId) -> RangeDescriptor {
    RangeDescriptor {
        range,
        spans: SpanSet::default(),
        replicas: Vec::new(),
        epoch: 0,
        next_replica: ReplicaId(0),
        merging: Default::default(),
    }
}

fn new_group(
    engine: &Engine,
    config: &RaftStoreConfig,
    range: RangeId,
    replica: ReplicaId,
    state: GroupState,
    now: MonoTime,
) -> Result<Group, RaftError> {
    let log = EngineLog { engine: engine.clone(), range };
    Ok(Group::new(group_config(config, range, replica), state, Box::new(log), now)?)
}
