//! The applier: the owner of all state machines of a partition. It applies committed entries.
//!
//! Entries of all groups that have arrived are collected in one batch, together with the applied
//! state of each group. Callers and observers are notified of a change after the batch is written,
//! so that they can see the change.

pub(crate) mod change;
pub(crate) mod command;
pub(crate) mod flush;
mod ingest;
pub(crate) mod machine;
pub(crate) mod shared;
mod short;
pub(crate) mod state;

use crate::raft::apply::flush::{AfterWrite, Notification};
use crate::raft::apply::machine::Machine;
use crate::raft::apply::shared::Exclusion;
use crate::raft::apply::state::{ApplyState, Service};
use crate::raft::config::RaftStoreConfig;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, ApplyTask, LoopInput, OpenReplica};
use crate::raft::group::committed::Committed;
use crate::raft::group::replica::RangeReplica;
use crate::raft::handle::HandleCore;
use crate::raft::inbox::Inbox;
use crate::raft::repair::hold::Holds;
use crate::raft::snapshot::exchange::Exchange;
use crate::raft::snapshot::pace::InstallPace;
use crate::raft::stats::StatsBoard;
use crate::raft::{Job, RaftNotify};
use crate::replication::ReplicaHost;
use base::{MonoTime, NodeId, RangeId, ReplicaDescriptor};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use storage::{Engine, WriteBatch};

/// Applies committed entries. One thread at a time polls it.
pub(crate) struct Applier {
    partition: usize,
    exclusion: Exclusion,
    /// Another partition holds keys of the snapshot or reservation in the present exclusive task.
    pub(crate) are_keys_elsewhere: bool,
    short_bytes: usize,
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
    pub(crate) background: Arc<dyn Fn(Job) + Send + Sync>,
    /// Large snapshots that are being installed.
    pub(crate) exchanges: BTreeMap<RangeId, Exchange>,
    /// When their next batch may be written.
    pub(crate) pace: InstallPace,
    pub(crate) holds: Holds,
    /// Meta's state machine, while this node has no replica of that group.
    pub(crate) idle_machine: Option<Machine>,
    host: Arc<dyn ReplicaHost>,
    pub(crate) core: Arc<HandleCore>,
    pub(crate) tasks: Inbox<ApplyTask>,
    scratch: Vec<ApplyTask>,
    pub(crate) events: Vec<ApplyEvent>,
    /// A batch that could not be written because the disk is full. It is tried again.
    stalled: Option<WriteBatch>,
    /// See [`shared::SharedApplier::delay_notifications`]: those of the last poll.
    delayed: Option<Vec<Notification>>,
}

/// A batch is written when it has this many bytes, even if there are more tasks.
const BATCH_BYTES_MAX: usize = 4 << 20;

impl Applier {
    pub(crate) fn new(
        partition: usize,
        host: Arc<dyn ReplicaHost>,
        core: Arc<HandleCore>,
        tasks: Inbox<ApplyTask>,
        config: &RaftStoreConfig,
        notify: &RaftNotify,
    ) -> Applier {
        Applier {
            partition,
            exclusion: Exclusion::default(),
            are_keys_elsewhere: false,
            short_bytes: config.short_apply_bytes,
            engine: core.engine.clone(),
            node: config.node,
            exchanges: BTreeMap::new(),
            pace: InstallPace::new(config.install_pace),

            states: BTreeMap::new(),
            holds: Holds::default(),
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

    /// Carries out the waiting tasks, up to the first exclusive one. Returns true if there were any.
    fn poll(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let core = self.core.clone();
        core.partitions[self.partition].apply_polls.count(|| self.drain(now))
    }

    fn drain(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        if !self.retry_stalled()? {
            return Ok(false);
        }
        self.tell_delayed()?;

        let mut tasks = std::mem::take(&mut self.scratch);
        if self.exclusion.task.is_none() {
            self.tasks.drain_into(&mut tasks);
        }
        let mut did_work = !tasks.is_empty();

        self.carry_out_all(&mut tasks)?;
        self.scratch = tasks;
        self.flush_last()?;

        if self.stalled.is_none() && self.exclusion.task.is_none() {
            did_work |= self.settle_holds(now)?;
        }
        if self.stalled.is_none() {
            did_work |= self.go_on_exchanging(now)?;
        }
        self.send_events();
        Ok(did_work)
    }

    /// Writes the batch that has found the disk full. True if none is left.
    fn retry_stalled(&mut self) -> Result<bool, RaftError> {
        if let Some(batch) = self.stalled.take() {
            self.write(batch)?;
            self.set_out_of_space(self.stalled.is_some());
        }
        Ok(self.stalled.is_none())
    }

    fn tell_delayed(&mut self) -> Result<(), RaftError> {
        let Some(delayed) = &mut self.delayed else { return Ok(()) };
        self.notifications.append(delayed);
        self.flush()?;
        self.send_events();
        Ok(())
    }

    /// Writes the last batch of a poll.
    fn flush_last(&mut self) -> Result<(), RaftError> {
        if let Some(delayed) = &mut self.delayed {
            delayed.append(&mut self.notifications);
        }
        self.flush()
    }

    fn send_events(&mut self) {
        // As on real threads, a new range gets its locks before it may lead.
        if self.delayed.as_ref().is_some_and(|delayed| !delayed.is_empty())
            && self.events.iter().any(|event| matches!(event, ApplyEvent::Split { .. }))
        {
            return;
        }
        for event in self.events.drain(..) {
            self.core.inbox(event.range()).push(LoopInput::Done(event));
        }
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
            let Some(task) = self.holds.admit(task) else { continue };

            if task.follows_writes() {
                self.flush()?;
            }
            if self.stalled.is_some() {
                // The disk is full, so the data that this task depends on is not written.
                self.tasks.put_back(std::iter::once(task).chain(rest.by_ref()).collect());
                break;
            }

            let [before, behind] = self.set_exclusive_aside(task);
            before.map_or(Ok(()), |task| self.carry_out(task))?;
            if self.exclusion.task.is_some() {
                self.tasks.put_back(behind.into_iter().chain(rest.by_ref()).collect());
                break;
            }
        }
        Ok(())
    }

    /// The time at which the caller should poll again, even without a new task.
    fn next_wake(&self) -> Option<MonoTime> {
        // Without space on the disk, the ticks of the Raft loop wake the applier.
        let step = (!self.exchanges.is_empty()).then(|| self.pace.due());
        step.into_iter().chain(self.holds.next_end()).min().filter(|_| self.stalled.is_none())
    }

    /// Carries out one task.
    fn carry_out(&mut self, task: ApplyTask) -> Result<(), RaftError> {
        match task {
            ApplyTask::Machine(machine) => self.idle_machine = Some(machine),
            ApplyTask::Open(open) => self.open(open)?,
            ApplyTask::Bootstrapped(_) => {
                self.core.bootstraps.fetch_sub(1, Ordering::SeqCst);
            }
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
            ApplyTask::Install(install, content) => self.install(install, content)?,
            ApplyTask::ConfirmVacancy { range, epoch, reply } => {
                self.confirm_vacancy(range, epoch, reply)
            }
            ApplyTask::Create { range, replica } => self.create(range, replica)?,
            ApplyTask::Hold { range, step } => self.take_hold_step(range, step),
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
    pub(crate) fn on_lead(&mut self, range: RangeId, term: u64) {
        let Some(state) = self.states.get_mut(&range) else { return };
        match &mut state.service {
            Service::Range(observer) => observer.on_lead(term),
            Service::Machine(Machine { blank: Some(blank), .. }) => {
                blank.lead = Some(term);
                return;
            }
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
                let observer = self.host.add_replica(range, Arc::new(replica));
                if let Some(leases) = observer.clone().leases() {
                    shared.lease_observer.get_or_init(|| leases);
                }
                Service::Range(observer)
            }
        };

        let state = ApplyState { shared, known, applied, service, reads: Vec::new() };
        state.publish_forfeits();
        self.states.insert(range, state);
        Ok(())
    }
}
