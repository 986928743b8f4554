//! Sends snapshots to replicas that lack entries which the log no longer holds.
//!
//! ```text
//!   Wanted     the raft crate needs a snapshot; the applier is asked to pin the state
//!   Pinned     the state is pinned; the raft crate announces it with a message, which is held back
//!   Streaming  the parts are sent (see `pump`); the message goes with the last one
//!   Sent       all parts have arrived; the receiver installs them
//!   Resting    refused or lost: wait for some time before the next attempt
//! ```

use crate::raft::events::ApplyTask;
use crate::raft::group::Slot;
use crate::raft::outbox::RaftNotify;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::pinned::{PinnedData, PinnedState, SnapshotTail, cut_pairs};
use crate::raft::snapshot::reader::{Parts, Reader};
use crate::raft::snapshot::stream::{Reopener, Stream};
use crate::raft::stats::StatsBoard;
use base::{RangeId, ReplicaId};
use consensus::SnapshotMeta;
use std::collections::BTreeSet;
use storage::chunks;

/// One outgoing snapshot.
pub(crate) struct SnapshotSend {
    pub(super) phase: Phase,
    /// The tick of the last progress.
    pub(super) tick: u64,
    /// The index of the pinned state. The log must keep all entries after it.
    pub(crate) index: Option<u64>,
    pub(super) is_large: bool,
}

/// The snapshots that this node sends. Each belongs to the [`Slot`] of its group.
#[derive(Default)]
pub(crate) struct OutgoingSnapshots {
    /// The groups that are sending some.
    pub(super) ranges: BTreeSet<RangeId>,
    pub(super) last_stream: u32,
}

/// The phase of an outgoing snapshot; see the module.
pub(super) enum Phase {
    Wanted,
    Pinned(Box<PinnedState>),
    Streaming(Box<Stream>),
    /// All parts have arrived, and the receiver is installing them.
    Sent {
        stream: Box<Stream>,
        /// How often the last part was sent again, for a receiver that may have restarted.
        probes: u32,
        /// Number of reports from the receiver since then.
        signs: u64,
    },
    /// Refused or lost. The next attempt needs some time.
    Resting,
}

impl SnapshotSend {
    /// The progress: first the received parts and the ticks of rightful waiting, then
    /// the number of reports from the installation.
    pub(crate) fn headway(&self) -> u64 {
        match &self.phase {
            Phase::Streaming(stream) => stream.acknowledged() + stream.waiting_ticks,
            Phase::Sent { stream, signs, .. } => stream.waiting_ticks + signs,
            _ => 0,
        }
    }

    /// True while its parts are on their way.
    pub(crate) fn is_streaming(&self) -> bool {
        matches!(self.phase, Phase::Streaming(_))
    }

    /// The snapshot was refused or lost: the next attempt needs some time.
    pub(super) fn rest(&mut self, ticks: u64) {
        self.phase = Phase::Resting;
        self.tick = ticks;
        self.index = None;
    }
}

impl Slot {
    /// Called when the `raft` crate announces a snapshot. Holds the message back and starts to send
    /// the parts.
    pub(crate) fn announce_snapshot(
        &mut self,
        to: ReplicaId,
        index: u64,
        message: Vec<u8>,
        part_bytes: usize,
        notify: &RaftNotify,
    ) {
        let Some(send) = self.sends.get_mut(&to) else { return };
        let Phase::Pinned(state) = std::mem::replace(&mut send.phase, Phase::Resting) else {
            return;
        };

        // The announcement is for another state than the pinned one.
        if state.applied.index != index {
            self.group.report_snapshot(to.0, false);
            return;
        }

        let PinnedState { known, applied, table_safe_points, data } = *state;
        let mut reopener: Option<Reopener> = None;
        let parts: Parts = match data {
            PinnedData::Range(view) => {
                let (spans, notify) = (known.descriptor.spans.clone(), notify.clone());
                let export = move || chunks::export(&view, &spans, part_bytes);
                let parts = export();
                reopener = Some(Box::new(move |position: &chunks::Position| {
                    Reader::begin(Box::new(export().starting_at(position)), &notify)
                }));
                Box::new(parts)
            }
            PinnedData::Pairs(pairs) => Box::new(cut_pairs(pairs, part_bytes)),
        };

        // The announcement goes with the last part.
        let tail = SnapshotTail { known, applied, message: message.into(), table_safe_points };
        let mut stream = Box::new(Stream::new(Reader::begin(parts, notify), tail));
        stream.reopener = reopener;
        send.phase = Phase::Streaming(stream);
    }
}

impl RaftLoop {
    /// Asks the applier to pin the states that the `raft` crate wants to send.
    pub(crate) fn request_snapshots(&mut self, range: RangeId) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        for to in slot.group.take_snapshots_wanted() {
            self.request_snapshot(range, ReplicaId(to));
        }
    }

    /// Does nothing if it is not the time for it: the `raft` crate asks again.
    fn request_snapshot(&mut self, range: RangeId, to: ReplicaId) {
        let Some(slot) = self.groups.get(range) else { return };
        let is_away = slot.node_of(to.0).is_none_or(|node| self.peers.is_lost(node));
        // After a split, a follower may still create its replica by applying the split itself.
        if is_away || self.ticks < slot.young_until || slot.sends.contains_key(&to) {
            return;
        }

        let descriptor = slot.shared.descriptor();
        let is_large = self.is_large(&descriptor);
        let has_place = range == RangeId::META || self.may_send(&descriptor, to, is_large);
        let Some(slot) = self.groups.get_mut(range) else { return };
        if !has_place {
            slot.snapshot_waits += 1;
            return;
        }

        slot.sends.insert(
            to,
            SnapshotSend { phase: Phase::Wanted, tick: self.ticks, index: None, is_large },
        );
        self.outgoing.ranges.insert(range);
        self.tasks.push(ApplyTask::Pin { range, to });
    }

    /// Called when the state is pinned. Lets the `raft` crate announce the snapshot.
    pub(crate) fn on_pinned(&mut self, range: RangeId, to: ReplicaId, state: PinnedState) {
        let ticks = self.ticks;
        let Some(slot) = self.groups.get_mut(range) else { return };
        slot.sync_applied();

        // If the state was requested twice, the second answer is not needed.
        let is_wanted = |send: &&mut SnapshotSend| matches!(send.phase, Phase::Wanted);
        let Some(send) = slot.sends.get_mut(&to).filter(is_wanted) else { return };

        let meta = SnapshotMeta {
            index: state.applied.index,
            term: state.applied.term,
            membership: state.known.membership.clone(),
        };

        send.phase = Phase::Pinned(Box::new(state));
        send.tick = ticks;
        send.index = Some(meta.index);
        slot.group.send_snapshot(to.0, meta);
        self.groups.touch(range);
    }

    /// Handles the receiver's report about arrived parts.
    pub(crate) fn parts_received(
        &mut self,
        range: RangeId,
        by: ReplicaId,
        stream: u64,
        parts: u64,
    ) {
        let ticks = self.ticks;
        let Some(slot) = self.groups.get_mut(range) else { return };
        let Some(send) = slot.sends.get_mut(&by) else { return };

        match &mut send.phase {
            // The receiver still installs: its reports show that it works.
            Phase::Sent { stream: sent, signs, .. } if sent.id == stream => {
                *signs += 1;
                send.tick = ticks;
            }
            // The receiver has no place for it.
            Phase::Streaming(sent)
                if sent.id == stream && parts == 0 && sent.acknowledged() == 0 =>
            {
                send.rest(ticks);
                slot.snapshot_waits += 1;
            }
            Phase::Streaming(sent) if sent.id == stream => {
                // An old report says nothing new.
                if !sent.acknowledge(parts) {
                    return;
                }
                send.tick = ticks;
                if sent.is_done()
                    && let Phase::Streaming(mut stream) =
                        std::mem::replace(&mut send.phase, Phase::Resting)
                {
                    stream.reopener = None;
                    send.phase = Phase::Sent { stream, probes: 0, signs: 0 };
                    slot.catch_ups.entry(by.0).or_default().snapshots += 1;
                    StatsBoard::add(&self.core.stats.snapshots_sent, 1);
                }
            }
            _ => {}
        }
    }

    /// Called when the receiver has refused a snapshot. The next attempt needs some time.
    pub(crate) fn snapshot_refused(&mut self, range: RangeId, by: ReplicaId) {
        let ticks = self.ticks;
        if let Some(send) = self.groups.get_mut(range).and_then(|slot| slot.sends.get_mut(&by)) {
            send.rest(ticks);
        }
    }
}
