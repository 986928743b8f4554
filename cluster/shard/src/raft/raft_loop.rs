//! The Raft loop: the owner of all Raft groups of a partition.
//!
//! Each call of [`RaftLoop::poll`] does this:
//!
//! ```text
//!   syncs  ─┐ answers
//!   inputs ─┼► groups ─► collect_round ─► one write for all groups ─► complete_round
//!   ticks  ─┘              │ messages that need no sync                 │ committed entries
//! ```

use crate::raft::apply_lag::ApplyLag;
use crate::raft::config::RaftStoreConfig;
use crate::raft::deferral::Deferred;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, LoopInput};
use crate::raft::group::hibernate::Peers;
use crate::raft::group::retention::RetainedLogs;
use crate::raft::groups::{Absent, Groups};
use crate::raft::handle::{HandleCore, Partition};
use crate::raft::inbox::Inbox;
use crate::raft::mail::Mail;
use crate::raft::members::transfer::Drain;
use crate::raft::outbox::{Outbox, RaftNotify};
use crate::raft::ready::Round;
use crate::raft::snapshot::incoming::IncomingSnapshots;
use crate::raft::snapshot::places::TakenPlaces;
use crate::raft::snapshot::send::OutgoingSnapshots;
use crate::raft::stats::GroupViews;
use crate::raft::sync::SyncWait;
use base::peer_api::PeerMessage;
use base::{MonoTime, RangeId};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use storage::{Durability, Engine, WriteBatch};

/// The result of a poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Poll {
    /// True if something was done. Then there may be more work at once.
    pub did_work: bool,
    /// The time of the next poll if there is no new input before.
    pub next_wake: Option<MonoTime>,
}

/// All Raft groups of one partition. One thread owns it.
pub struct RaftLoop {
    pub(crate) engine: Engine,
    pub(crate) config: RaftStoreConfig,
    pub(crate) core: Arc<HandleCore>,
    pub(crate) partition: usize,
    pub(crate) groups: Groups,
    pub(crate) absent: Absent,
    /// Groups that this node leads and that still wait for an older lease to end.
    pub(crate) settling: BTreeSet<RangeId>,
    pub(crate) outgoing: OutgoingSnapshots,
    pub(crate) incoming: IncomingSnapshots,
    pub(crate) peers: Peers,
    pub(crate) retained: RetainedLogs,
    pub(crate) drain: Option<Drain>,
    /// At the last tick, groups were told to avoid leading.
    pub(crate) is_shedding: bool,
    pub(crate) apply_lag: ApplyLag,
    /// Further writes for the next batch.
    pub(crate) batch: WriteBatch,
    /// Tasks for the applier. They are passed on once in each round.
    pub(crate) tasks: Vec<ApplyTask>,
    pub(super) applier: Inbox<ApplyTask>,
    pub(crate) mail: Mail,
    pub(crate) notify: RaftNotify,
    /// Number of ticks since the start.
    pub(crate) ticks: u64,
    pub(super) next_tick: Option<MonoTime>,
    /// The last context that a read was given ([`crate::raft::group::reads`]).
    pub(crate) last_context: u64,
    pub(crate) views: GroupViews,
    scratch: Vec<LoopInput>,
    pub(crate) round: Round,
    /// The round could not be written because the disk is full. It is tried again.
    is_disk_full: bool,
    pub(crate) sync_waits: VecDeque<SyncWait>,
    pub(crate) deferred: Deferred,
    pub(crate) taken_places: TakenPlaces,
}

/// Most rounds of writing in one poll. Then new input is read.
const ROUNDS_MAX: usize = 4;

/// Inputs that may wait while the disk is full.
const INPUTS_MAX: usize = 4096;

impl RaftLoop {
    pub(crate) fn new(
        partition: usize,
        config: RaftStoreConfig,
        core: Arc<HandleCore>,
        outbox: Arc<dyn Outbox>,
        applier: Inbox<ApplyTask>,
        notify: RaftNotify,
    ) -> RaftLoop {
        RaftLoop {
            engine: core.engine.clone(),
            partition,
            config,
            core,

            groups: Groups::default(),
            absent: Absent::default(),
            settling: BTreeSet::new(),
            outgoing: OutgoingSnapshots::default(),
            incoming: IncomingSnapshots::default(),
            peers: Peers::default(),
            retained: RetainedLogs::default(),
            drain: None,
            is_shedding: false,
            apply_lag: ApplyLag::default(),

            batch: WriteBatch::new(),
            round: Round::default(),
            is_disk_full: false,
            sync_waits: VecDeque::new(),
            deferred: Deferred::default(),
            taken_places: TakenPlaces::default(),
            tasks: Vec::new(),
            applier,
            mail: Mail::new(outbox),
            notify,

            ticks: 0,
            next_tick: None,
            last_context: 0,
            views: GroupViews::default(),
            scratch: Vec::new(),
        }
    }

    pub(crate) fn shared(&self) -> &Partition {
        &self.core.partitions[self.partition]
    }

    /// Handles all input and writes one or more rounds. After an error the process must end.
    pub fn poll(&mut self, clock: impl Fn() -> MonoTime) -> Result<Poll, RaftError> {
        let now = clock();
        let is_stalled = !self.retry_stalled(now)? || self.is_sync_overdue(now);
        self.shared().loop_stalled.store(is_stalled, Ordering::Relaxed);
        if is_stalled {
            // The sync may have found the disk full, too.
            (self.notify.sync)();
            // Other nodes go on sending meanwhile. Raft repeats what is lost.
            self.shared().inbox.shed(INPUTS_MAX, |input| matches!(input, LoopInput::Peer { .. }));
            return Ok(Poll { did_work: false, next_wake: Some(now + self.config.tick) });
        }

        let mut inputs = std::mem::take(&mut self.scratch);
        self.shared().inbox.drain_into(&mut inputs);

        // Read the clock after taking the messages. With an older time a leader's message would
        // count as older than it is, and this node could vote, and serve, too early.
        let now = clock();
        self.announce_leads(now);
        self.take_synced();

        let mut did_work = self.take_inputs(inputs, now)?;
        did_work |= self.tick_if_due(now)?;
        did_work |= self.pump_snapshots(now)?;

        for _ in 0..ROUNDS_MAX {
            if self.is_disk_full || !self.run_round(now)? {
                break;
            }
            did_work = true;
        }

        self.release_places();
        self.views.publish(self.partition, &self.groups, &self.peers, &self.core.stats, now);
        Ok(Poll { did_work, next_wake: self.next_wake() })
    }

    /// Handles all new inputs.
    fn take_inputs(
        &mut self,
        mut inputs: Vec<LoopInput>,
        now: MonoTime,
    ) -> Result<bool, RaftError> {
        let did_work = !inputs.is_empty();
        for input in inputs.drain(..) {
            self.dispatch(input, now)?;
        }
        self.scratch = inputs;

        // Append the proposals of each group together, so that they share one write.
        while let Some(range) = self.groups.pop_asked() {
            self.append_proposals(range, now);
            self.start_reads(range, now);
        }
        Ok(did_work)
    }

    /// Writes the entries of all ready groups together. Returns false if there was nothing to
    /// write.
    fn run_round(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        self.collect_round(now);
        if self.round.is_empty() && self.batch.is_empty() {
            self.hand_over();
            return Ok(false);
        }

        // Send the entries before writing them here, so that followers write at the same time.
        self.flush_mail();
        self.finish_round(now)?;
        if self.is_disk_full {
            tracing::error!("disk full: replication waits for space");
        }
        Ok(true)
    }

    /// Writes one round, and then carries out everything that depends on it.
    fn finish_round(&mut self, now: MonoTime) -> Result<(), RaftError> {
        if !self.batch.is_empty() {
            tracing::trace!(target: "statement", "RaftLoop::finish_round");
            let write = || self.engine.write_if_room(&self.batch, Durability::Buffered);
            self.is_disk_full = !self.shared().log_writes.count(write)?;
            if self.is_disk_full {
                return Ok(());
            }
            self.batch.clear();
        }

        if self.round.must_sync() {
            self.request_sync();
        }
        self.complete_round(now);
        self.hand_over();
        Ok(())
    }

    /// Tries again to write a round that has found the disk full. Returns true if none is left.
    fn retry_stalled(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        if !self.is_disk_full {
            return Ok(true);
        }
        self.finish_round(now)?;
        let goes_on = !self.is_disk_full;
        if goes_on {
            tracing::info!("there is space again: replication goes on");
        }
        Ok(goes_on)
    }

    /// Sends all queued messages. Informs the groups about those that could not be sent, so that
    /// leaders do not wait for answers.
    fn flush_mail(&mut self) {
        for message in self.mail.flush() {
            if let PeerMessage::Raft(envelope) = message
                && let Some(slot) = self.groups.get_mut(envelope.range)
            {
                slot.group.report_unreachable(envelope.to.0);
            }
        }
    }

    /// Sends all queued messages, and passes the queued tasks to the applier.
    fn hand_over(&mut self) {
        self.flush_mail();
        self.pass_tasks();
    }
}
