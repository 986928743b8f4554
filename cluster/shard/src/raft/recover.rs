//! What a node does to its replicas when majorities are lost for good (`docs/design/replication.md#loss-of-quorum`).
//!
//! **This breaks Raft's rules**, so the node must never talk to its old cluster again: entries that were not
//! committed count as committed, and committed ones that no survivor has are gone.

use crate::command::{Command, Trigger};
use crate::raft::bootstrap::{members_of, put_initial};
use crate::raft::engine_log::EngineLog;
use crate::raft::events::ApplyTask;
use crate::raft::group::committed::Committed;
use crate::raft::local::{self, AppliedState, KnownState, ReplicaState, Tombstone};
use crate::raft::snapshot::exchange::clear_spans;
use crate::raft::stored::{load, log_continues};
use crate::raft::{Outbox, RaftError, RaftLoop, RaftNotify, RaftStoreConfig, SharedApplier};
use crate::replication::{ReplicaHost, ReplicaObserver, Replication};
use base::codec::Blob;
use base::peer_api::PeerMessage;
use base::zoo::Bug;
use base::{
    Key, MergePhase, MonoTime, NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId,
    SpanSet, Timestamp,
};
use bincode::{Decode, Encode};
use consensus::{LogReader, Membership, StateMachine};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use storage::spool::Spool;
use storage::{Durability, Engine, StorageError, WriteBatch, mvcc, raft_log};

/// Bytes of entries that are read at once.
const REPLAY_BYTES: u64 = 4 << 20;

/// A replica with data.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Survivor {
    pub replica: ReplicaId,
    pub descriptor: RangeDescriptor,
    pub membership: Membership,
    /// Term and index of its last entry. Elections compare these.
    pub last: (u64, u64),
    pub applied: u64,
    /// The highest timestamp that was written to it.
    pub written: Timestamp,
}

/// What a node holds of all groups.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Holdings {
    /// Meta's too.
    pub replicas: Vec<Survivor>,
    /// The state of its replica of meta.
    pub meta: Vec<(Blob, Blob)>,
    /// The highest ids that it has seen.
    pub last_range: RangeId,
    pub last_replica: ReplicaId,
}

/// A log that is to be applied to its end.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Replay {
    pub range: RangeId,
    /// False if the merge that the range has begun is known to have failed.
    pub may_merge: bool,
}

/// All groups of the recovered cluster.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Rebuild {
    /// Each with the range whose rows it takes on its nodes. If that is itself, it keeps its log too.
    pub groups: Vec<(RangeDescriptor, Option<RangeId>)>,
    pub meta: Vec<(Blob, Blob)>,
    /// New versions, at a timestamp that the oracle never gives out.
    pub rows: Vec<(Key, Blob)>,
    pub at: Timestamp,
}

/// It changes nothing. While Raft runs, it may fail for a log that is being cut.
pub fn holdings(engine: &Engine) -> Result<Holdings, RaftError> {
    let (view, mut found) = (engine.snapshot(), Holdings::default());
    for (range, tombstone) in local::tombstones(engine)? {
        found.note(range, if tombstone.is_absorbed() { ReplicaId(0) } else { tombstone.replica });
    }

    for range in local::ranges(engine)? {
        let Some(ReplicaState { replica, known }) = local::replica(&view, range)? else { continue };
        found.note(range, replica);
        let Some(KnownState { descriptor, membership, .. }) = known else { continue };
        found.note(range, descriptor.next_replica);

        let (applied, log) =
            (local::applied(&view, range)?.unwrap_or_default(), raft_log::load(engine, range)?);
        let last = match log_continues(engine, range, &applied)? {
            true => (log.last_term, log.last_index),
            false => (applied.term, applied.index),
        };
        let written = applied.max_ts.max(applied.safe_point);
        found.replicas.push(Survivor {
            replica,
            descriptor,
            membership,
            last,
            applied: applied.index,
            written,
        });
    }

    let pairs = local::pairs(engine, RangeId::META)?.into_iter();
    Ok(Holdings { meta: pairs.map(|(name, value)| (Blob(name), Blob(value))).collect(), ..found })
}

impl Holdings {
    fn note(&mut self, range: RangeId, replica: ReplicaId) {
        (self.last_range, self.last_replica) =
            (self.last_range.max(range), self.last_replica.max(replica));
    }
}

/// Completes interrupted snapshots, and applies these logs. `machine` is that of meta.
pub fn replay(
    engine: &Engine,
    node: NodeId,
    machine: Box<dyn StateMachine>,
    logs: &[Replay],
) -> Result<(), RaftError> {
    let (now, config) = (MonoTime::default(), RaftStoreConfig::new(node, 0));
    let notify = RaftNotify {
        raft: Arc::new(|| {}),
        apply: Arc::new(|| {}),
        sync: Arc::new(|| {}),
        background: Arc::new(|job| job()),
    };
    let (_, mut workers) =
        super::open(engine.clone(), Arc::new(Nobody), now, config, Arc::new(Nobody), vec![notify])?;

    // The recovered cluster may reuse the terms by which these are known.
    Spool::list(engine)?.iter().for_each(Spool::remove);

    // The loop is never polled: it would hold elections, and destroy a replica whose log ends with its removal.
    let (mut raft_loop, applier) = workers.partitions.remove(0);
    raft_loop.add_machine(
        RangeDescriptor::bootstrap(RangeId::META, &[]),
        machine,
        Arc::default(),
        now,
    )?;
    run_tasks(&mut raft_loop, &applier)?;
    for log in logs {
        while replay_some(&mut raft_loop, &applier, *log)? {}
    }
    Ok(engine.sync()?)
}

/// False at the end of the log.
fn replay_some(
    raft_loop: &mut RaftLoop,
    applier: &SharedApplier,
    Replay { range, may_merge }: Replay,
) -> Result<bool, RaftError> {
    let engine = raft_loop.engine.clone();
    let stored = load(&engine, range)?
        .filter(|own| own.known.is_some() && own.applied.index < own.state.last.0);
    let Some(stored) = stored else { return Ok(false) };

    let log = EngineLog { engine: engine.clone(), range };
    let entries = log.entries(stored.applied.index + 1, stored.state.last.0 + 1, REPLAY_BYTES)?;
    for entry in entries {
        let mut committed = Committed { entry, waiter: None, command: None };
        let is_void = match committed.trigger(range) {
            Some(Trigger::Merge { right, .. }) => {
                !may_merge || !is_frozen_for(&engine, *right, range)?
            }
            _ => Bug::RecoverySkipsLog.is_planted(),
        };
        if is_void {
            let mut batch = WriteBatch::new();
            raft_log::remove_from(&mut batch, range, committed.entry.index);
            engine.write(batch, Durability::Buffered)?;
            return Ok(false);
        }

        raft_loop.tasks.push(ApplyTask::Entries { range, entries: vec![committed] });
        run_tasks(raft_loop, applier)?;
    }

    match local::applied(&engine.snapshot(), range)? == Some(stored.applied) {
        true => Err(RaftError::Corrupt(format!("{range}: its log could not be applied"))),
        false => Ok(true),
    }
}

fn run_tasks(raft_loop: &mut RaftLoop, applier: &SharedApplier) -> Result<(), RaftError> {
    raft_loop.applier.append(&mut raft_loop.tasks);
    while applier.poll(MonoTime::default())?.did_work {}
    match raft_loop.shared().applier_stalled.load(Ordering::Relaxed) {
        true => Err(StorageError::DiskFull.into()),
        false => Ok(()),
    }
}

fn is_frozen_for(engine: &Engine, right: RangeId, left: RangeId) -> Result<bool, RaftError> {
    let known = local::replica(&engine.snapshot(), right)?.and_then(|state| state.known);
    Ok(known.is_some_and(|own| own.descriptor.merge_phase() == MergePhase::Frozen { left }))
}

impl Rebuild {
    /// Adds a node's share to a batch, after [`replay`].
    pub fn write(
        &self,
        engine: &Engine,
        node: NodeId,
        batch: &mut WriteBatch,
    ) -> Result<(), RaftError> {
        self.remove_unused(engine, node, batch)?;
        for (descriptor, source) in &self.groups {
            let range = descriptor.range;

            // A start must not bootstrap the group again, and a range that was absorbed here may live on elsewhere.
            let own = descriptor.replica_on(node).map(|own| own.replica);
            if range == RangeId::META || local::tombstone(engine, range)?.is_absorbed() {
                bury(batch, range, ReplicaId(own.unwrap_or(descriptor.next_replica).0 - 1));
            }
            if let Some(replica) = own {
                self.write_replica(engine, (descriptor, replica), *source, batch)?;
            }
        }
        Ok(())
    }

    /// Removes the replicas and the rows that the node does not keep.
    fn remove_unused(
        &self,
        engine: &Engine,
        node: NodeId,
        batch: &mut WriteBatch,
    ) -> Result<(), RaftError> {
        let (mut kept, mut spans) = (BTreeSet::new(), Vec::new());
        for (descriptor, source) in &self.groups {
            if source.is_some() && descriptor.replica_on(node).is_some() {
                kept.insert(descriptor.range);
                spans.extend(descriptor.spans.iter().cloned());
            }
        }
        clear_spans(batch, &SpanSet::all().subtract(&spans.into_iter().collect()));
        local::clear_pairs(batch, RangeId::META);

        for range in local::ranges(engine)?.into_iter().filter(|range| !kept.contains(range)) {
            let Some(state) = local::replica(&engine.snapshot(), range)? else { continue };
            local::remove_replica(batch, range);
            raft_log::destroy(batch, range);
            bury(batch, range, state.replica);
        }
        Ok(())
    }

    fn write_replica(
        &self,
        engine: &Engine,
        (descriptor, replica): (&RangeDescriptor, ReplicaId),
        source: Option<RangeId>,
        batch: &mut WriteBatch,
    ) -> Result<(), RaftError> {
        let (range, mut applied) = (descriptor.range, AppliedState::default());
        if let Some(source) = source {
            let missing = || RaftError::Corrupt(format!("{source} is no longer on this node"));
            applied = local::applied(&engine.snapshot(), source)?.ok_or_else(missing)?;
            for (table, at) in local::table_safe_points(engine, source)?.iter() {
                local::put_table_safe_point(batch, range, table, Some(at));
            }
        }

        if range == RangeId::META {
            self.meta
                .iter()
                .for_each(|(name, value)| local::put_pair(batch, range, name, Some(&value[..])));
        } else {
            for (key, value) in self.rows.iter().filter(|(key, _)| descriptor.contains(key)) {
                mvcc::put_version(batch, key, self.at, Some(&value[..]), None);
                applied.max_ts = self.at;
            }
        }

        // The lost replicas may have had later forfeits, so the first leader begins anew.
        let known = KnownState::new(descriptor.clone(), members_of(descriptor));
        if source == Some(range) {
            local::put_applied(batch, range, &applied);
            local::put_replica(batch, range, &ReplicaState { replica, known: Some(known) });
        } else {
            put_initial(batch, replica, known, applied);
        }
        Ok(())
    }
}

fn bury(batch: &mut WriteBatch, range: RangeId, replica: ReplicaId) {
    local::put_tombstone(batch, range, &Tombstone { replica, members: Vec::new() });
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
