//! The applier: the owner of all state machines of a node. It applies committed entries.
//!
//! Entries of all groups that have arrived are collected in one batch, together with the applied
//! state of each group. Callers and observers are notified of a change after the batch is written,
//! so that they can see the change.

pub(crate) mod change;
pub(crate) mod command;
pub(crate) mod flush;
mod ingest;
pub(crate) mod machine;
mod short;
pub(crate) mod state;

use crate::raft::apply::flush::{AfterWrite, Notification};
use crate::raft::apply::ingest::Ingestion;
use crate::raft::apply::machine::Machine;
use crate::raft::apply::state::{ApplyState, Service};
use crate::raft::config::RaftStoreConfig;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, LoopInput, OpenReplica};
use crate::raft::group::committed::Committed;
use crate::raft::group::replica::RangeReplica;
use crate::raft::handle::HandleCore;
use crate::raft::inbox::Inbox;
use crate::raft::snapshot::exchange::Exchange;
use crate::raft::snapshot::pace::InstallPace;
use crate::raft::stats::StatsBoard;
use crate::raft::{Job, RaftNotify};
use crate::replication::ReplicaHost;
use base::{MonoTime, NodeId, RangeId, ReplicaDescriptor};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::{Engine, WriteBatch};

/// Applies committed entries. One thread at a time polls it.
pub struct Applier {
    pub(crate) engine: Engine,
    pub(crate) node: NodeId,
    pub(crate) states: BTreeMap<RangeId, ApplyState>,
    pub(crate) batch: WriteBatch,
    /// Actions for the time after the batch is written, in order.
    pub(crate) after_write: Vec<AfterWrite>,
    /// Notifications to send when all these actions are done.
    pub(crate) notifications: Vec<Notification>,
    /// Groups whose applied state the batch must carry.
    pub(crate) dirty: BTreeSet<RangeId>,
    /// The batch has to be durable before anything is told of it.
    pub(crate) must_sync: bool,
    background: Arc<dyn Fn(Job) + Send + Sync>,
    /// A snapshot larger than this is installed in several batches.
    pub(crate) install_batch_bytes: u64,
    /// Large snapshots that are being installed.
    pub(crate) exchanges: BTreeMap<RangeId, Exchange>,
    /// When their next batch may be written.
    pub(crate) pace: InstallPace,
    ingestion: Ingestion,
    /// Meta's state machine, while this node has no replica of that group.
    pub(crate) idle_machine: Option<Machine>,
    host: Arc<dyn ReplicaHost>,
    core: Arc<HandleCore>,
    pub(crate) tasks: Inbox<ApplyTask>,
    scratch: Vec<ApplyTask>,
    pub(crate) events: Vec<LoopInput>,
    /// A batch that could not be written because the disk is full. It is tried again.
    stalled: Option<WriteBatch>,
    /// See [`Applier::delay_notifications`]: those of the last poll.
    delayed: Option<Vec<Notification>>,
}

/// A batch is written when it has this many bytes, even if there are more tasks.
const BATCH_BYTES_MAX: usize = 4 << 20;

impl Applier {
    pub(crate) fn new(
        engine: Engine,
        host: Arc<dyn ReplicaHost>,
        core: Arc<HandleCore>,
        tasks: Inbox<ApplyTask>,
        config: &RaftStoreConfig,
        notify: &RaftNotify,
    ) -> Applier {
        Applier {
            engine,
            node: config.node,
            install_batch_bytes: config.install_batch_bytes,
            exchanges: BTreeMap::new(),
            pace: InstallPace::new(config.install_pace),
            ingestion: Ingestion::default(),

            states: BTreeMap::new(),
            idle_machine: None,
            batch: WriteBatch::new(),
            after_write: Vec::new(),
            notifications: Vec::new(),
            dirty: BTreeSet::new(),
            must_sync: false,
            background: Arc::clone(&notify.background),

            host,
            core,
            tasks,
            scratch: Vec::new(),
            events: Vec::new(),
            stalled: None,
            delayed: None,
        }
    }

    /// From now on each poll leaves the notifications about its last batch to the next one. On real
    /// threads requests run between the write and the notifications; a simulation has one thread, and
    /// needs this for the same.
    pub fn delay_notifications(&mut self) {
        self.delayed = Some(Vec::new());
    }

    /// Carries out all waiting tasks. Returns true if there were any. After an error the process
    /// must end.
    pub fn poll(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        // First the batch that has found the disk full.
        if let Some(batch) = self.stalled.take() {
            self.write(batch)?;
            if self.stalled.is_some() {
                return Ok(false);
            }
            self.set_out_of_space(false);
        }

        if let Some(delayed) = &mut self.delayed {
            self.notifications.append(delayed);
            self.flush()?;
        }

        let mut tasks = std::mem::take(&mut self.scratch);
        self.tasks.drain_into(&mut tasks);
        let mut did_work = !tasks.is_empty();

        self.carry_out_all(&mut tasks)?;
        self.scratch = tasks;
        if let Some(delayed) = &mut self.delayed {
            delayed.append(&mut self.notifications);
        }
        self.flush()?;

        if self.stalled.is_none() {
            did_work |= self.go_on_exchanging(now)?;
        }
        self.core.inbox.append(&mut self.events);
        Ok(did_work)
    }

    /// Carries out tasks in order, until one has to wait for space on the disk.
    fn carry_out_all(&mut self, tasks: &mut Vec<ApplyTask>) -> Result<(), RaftError> {
        let mut rest = tasks.drain(..);
        while let Some(task) = rest.next() {
            // While a large snapshot replaces the data of a range, the tasks for this range wait.
            if let Some(exchange) = self.exchanges.get_mut(&task.range()) {
                exchange.waiting.push(task);
                continue;
            }

            if task.follows_writes() {
                self.flush()?;
            }
            if self.stalled.is_some() {
                // The disk is full, so the data that this task depends on is not written.
                self.tasks.put_back(std::iter::once(task).chain(rest.by_ref()).collect());
                break;
            }
            self.carry_out(task)?;
        }
        Ok(())
    }

    /// The time at which the caller should poll again, even without a new task.
    pub fn next_wake(&self) -> Option<MonoTime> {
        // Without space on the disk, the ticks of the Raft loop wake the applier.
        (!self.exchanges.is_empty() && self.stalled.is_none()).then(|| self.pace.due())
    }

    /// Carries out one task.
    fn carry_out(&mut self, task: ApplyTask) -> Result<(), RaftError> {
        match task {
            ApplyTask::Machine(machine) => self.idle_machine = Some(machine),
            ApplyTask::Open(open) => self.open(open)?,
            ApplyTask::Entries { range, entries } => self.apply_entries(range, entries)?,
            ApplyTask::Lead { range, term } => self.on_lead(range, term),
            ApplyTask::Follow { range, leader } => self.on_follow(range, leader),
            ApplyTask::Read { range, index, term, replies } => {
                if let Some(state) = self.states.get_mut(&range) {
                    // `on_written` answers it when the entries up to `index` are visible.
                    state.reads.push((index, term, replies));
                    self.after_write.push(AfterWrite::Applied { range, applied: state.applied });
                }
            }
            ApplyTask::Pin { range, to } => self.pin(range, to)?,
            ApplyTask::Install(install) => self.install(install)?,
            ApplyTask::Create { range, replica } => self.create(range, replica)?,
            ApplyTask::Destroy { range, tombstone } => self.destroy(range, tombstone)?,
        }
        if self.batch.bytes() >= BATCH_BYTES_MAX { self.flush() } else { Ok(()) }
    }

    /// Applies committed entries of one group.
    fn apply_entries(&mut self, range: RangeId, entries: Vec<Committed>) -> Result<(), RaftError> {
        let count = entries.len() as u64;
        for committed in entries {
            self.apply_entry(range, committed)?;
        }
        if let Some(state) = self.states.get(&range) {
            self.dirty.insert(range);

            // Reads may use the new index only when the batch with these entries is written.
            self.after_write.push(AfterWrite::Applied { range, applied: state.applied });
        }
        StatsBoard::add(&self.core.stats.applied, count);
        Ok(())
    }

    /// The replica leads: evaluation of requests may begin.
    fn on_lead(&mut self, range: RangeId, term: u64) {
        let Some(state) = self.states.get_mut(&range) else { return };
        match &mut state.service {
            Service::Range(observer) => observer.on_lead(term),
            Service::Machine(machine) => machine.on_lead(term),
        }
        state.shared.set_ready_term(term);
    }

    /// The replica no longer leads.
    fn on_follow(&mut self, range: RangeId, leader: Option<ReplicaDescriptor>) {
        let Some(state) = self.states.get_mut(&range) else { return };
        state.shared.set_ready_term(0);
        match &mut state.service {
            Service::Range(observer) => observer.on_follow(leader),
            Service::Machine(machine) => machine.on_follow(),
        }
    }

    /// Starts a replica and connects it with its user.
    pub(crate) fn open(&mut self, open: OpenReplica) -> Result<(), RaftError> {
        let OpenReplica { shared, known, applied } = open;
        let range = shared.range;
        let service = match self.idle_machine.take_if(|_| range == RangeId::META) {
            // Only the meta group has a state machine. All other groups hold rows.
            Some(mut machine) => {
                machine.start(&self.engine, &shared)?;
                Service::Machine(machine)
            }
            None => {
                let replica = RangeReplica { core: self.core.clone(), shared: shared.clone() };
                Service::Range(self.host.add_replica(range, Arc::new(replica)))
            }
        };

        let state = ApplyState { shared, known, applied, service, reads: Vec::new() };
        self.states.insert(range, state);
        Ok(())
    }
}
