//! The Raft loop: the owner of all Raft groups of a node.
//!
//! Each call of [`RaftLoop::poll`] does this:
//!
//! ```text
//!   inputs ─► groups ─► collect_round ─► one write, one sync for all groups ─► complete_round
//!   ticks  ─┘             │ messages that need no sync                           │ answers, committed entries
//! ```

use crate::raft::config::RaftStoreConfig;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, LoopInput};
use crate::raft::group::hibernate::Peers;
use crate::raft::groups::{Absent, Groups};
use crate::raft::handle::HandleCore;
use crate::raft::inbox::Inbox;
use crate::raft::mail::Mail;
use crate::raft::members::transfer::Drain;
use crate::raft::outbox::{Outbox, RaftNotify};
use crate::raft::ready::Round;
use crate::raft::snapshot::incoming::IncomingSnapshots;
use crate::raft::snapshot::send::OutgoingSnapshots;
use crate::raft::stats::GroupViews;
use base::peer_api::PeerMessage;
use base::{MonoTime, RangeId};
use std::collections::BTreeSet;
use std::sync::Arc;
use storage::{Durability, Engine, WriteBatch};

/// The result of a poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Poll {
    /// True if something was done. Then there may be more work at once.
    pub did_work: bool,
    /// The time of the next poll if there is no new input before.
    pub next_wake: Option<MonoTime>,
}

/// All Raft groups of one node. One thread owns it.
pub struct RaftLoop {
    pub(crate) engine: Engine,
    pub(crate) config: RaftStoreConfig,
    pub(crate) core: Arc<HandleCore>,
    pub(crate) groups: Groups,
    pub(crate) absent: Absent,
    /// Groups that this node leads and that still wait for an older lease to end.
    pub(crate) settling: BTreeSet<RangeId>,
    pub(crate) outgoing: OutgoingSnapshots,
    pub(crate) incoming: IncomingSnapshots,
    pub(crate) peers: Peers,
    pub(crate) drain: Option<Drain>,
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
    /// A round that could not be written because the disk is full. It is tried again.
    stalled: Option<(WriteBatch, Round)>,
}

/// Most rounds of writing in one poll. Then new input is read.
const ROUNDS_MAX: usize = 4;

/// Inputs that may wait while the disk is full.
const INPUTS_MAX: usize = 4096;

impl RaftLoop {
    pub(crate) fn new(
        engine: Engine,
        config: RaftStoreConfig,
        core: Arc<HandleCore>,
        outbox: Arc<dyn Outbox>,
        applier: Inbox<ApplyTask>,
        notify: RaftNotify,
    ) -> RaftLoop {
        RaftLoop {
            engine,
            config,
            core,

            groups: Groups::default(),
            absent: Absent::default(),
            settling: BTreeSet::new(),
            outgoing: OutgoingSnapshots::default(),
            incoming: IncomingSnapshots::default(),
            peers: Peers::default(),
            drain: None,

            batch: WriteBatch::new(),
            stalled: None,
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

    /// Handles all input and writes one or more rounds. After an error the process must end.
    pub fn poll(&mut self, clock: impl Fn() -> MonoTime) -> Result<Poll, RaftError> {
        let now = clock();
        if !self.retry_stalled(now)? {
            // Other nodes go on sending while the disk is full. Raft repeats what is lost.
            self.core.inbox.shed(INPUTS_MAX, |input| matches!(input, LoopInput::Peer { .. }));
            return Ok(Poll { did_work: false, next_wake: Some(now + self.config.tick) });
        }

        let mut inputs = std::mem::take(&mut self.scratch);
        self.core.inbox.drain_into(&mut inputs);

        // Read the clock after taking the messages. With an older time a leader's message would
        // count as older than it is, and this node could vote, and serve, too early.
        let now = clock();
        self.announce_leads(now);

        let mut did_work = self.take_inputs(inputs, now)?;
        did_work |= self.tick_if_due(now)?;
        did_work |= self.pump_snapshots(now)?;

        for _ in 0..ROUNDS_MAX {
            if self.stalled.is_some() || !self.run_round(now)? {
                break;
            }
            did_work = true;
        }

        self.views.publish(&self.groups, &self.core.stats, now);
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
        for range in self.groups.take_asked() {
            self.append_proposals(range, now);
            self.start_reads(range, now);
        }
        Ok(did_work)
    }

    /// Writes the entries of all ready groups with one sync. Returns false if there was nothing to
    /// write.
    fn run_round(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let round = self.collect_round(now);
        let batch = std::mem::take(&mut self.batch);
        if round.is_empty() && batch.is_empty() {
            self.hand_over();
            return Ok(false);
        }

        // Send the entries before writing them here, so that followers write at the same time.
        self.flush_mail();
        self.finish_round(batch, round, now)?;
        if self.stalled.is_some() {
            tracing::error!("disk full: replication waits for space");
        }
        Ok(true)
    }

    /// Writes one round, and then carries out everything that depends on it.
    fn finish_round(
        &mut self,
        batch: WriteBatch,
        round: Round,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        // Entries and votes must be on disk before any answer. A commit index alone may get lost.
        let durability = if round.must_sync() { Durability::Synced } else { Durability::Buffered };

        if !batch.is_empty() {
            tracing::trace!(target: "statement", "RaftLoop::finish_round");
            if !self.engine.write_if_room(&batch, durability)? {
                self.stalled = Some((batch, round));
                return Ok(());
            }
            self.count_write(durability, &round);
        }

        self.complete_round(round, now)?;
        self.hand_over();
        Ok(())
    }

    /// Tries again to write a round that has found the disk full. Returns true if none is left.
    fn retry_stalled(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let Some((batch, round)) = self.stalled.take() else { return Ok(true) };
        self.finish_round(batch, round, now)?;
        let goes_on = self.stalled.is_none();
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
        self.applier.append(&mut self.tasks);
    }
}
