//! Sends the parts of snapshots when they are due, and gives up snapshots without progress.

use crate::raft::error::RaftError;
use crate::raft::group::Slot;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::send::Phase;
use crate::raft::snapshot::stream::Part;
use base::peer_api::{PeerMessage, SnapshotChunk};
use base::{MonoTime, RangeId, ReplicaId, SpanSet};
use storage::StorageError;

/// A receiver that is done acknowledges the last part too, so it must not be asked for ever.
const PROBES_MAX: u32 = 3;

impl RaftLoop {
    /// Sends the parts that are due, and gives up snapshots without progress.
    pub(crate) fn pump_snapshots(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        self.poll_spoolers();
        let mut did_work = false;
        for range in self.outgoing.ranges.clone() {
            let Some(slot) = self.groups.get(range) else {
                // The replica was removed from this node meanwhile.
                self.outgoing.ranges.remove(&range);
                continue;
            };
            for to in slot.sends.keys().copied().collect::<Vec<_>>() {
                did_work |= self.pump_snapshot(range, to, now)?;
            }
            if self.groups.get(range).is_none_or(|slot| slot.sends.is_empty()) {
                self.outgoing.ranges.remove(&range);
            }
        }
        Ok(did_work)
    }

    /// Takes the next step of one snapshot. Returns true if a part was sent.
    fn pump_snapshot(
        &mut self,
        range: RangeId,
        to: ReplicaId,
        now: MonoTime,
    ) -> Result<bool, RaftError> {
        let (ticks, patience) = (self.ticks, self.config.election_ticks as u64);
        let Some(slot) = self.groups.get_mut(range) else { return Ok(false) };
        let Some(send) = slot.sends.get(&to) else { return Ok(false) };

        if let Phase::Streaming(stream) = &send.phase
            && stream.may_send()
            && stream.due <= now
        {
            return self.send_part(range, to, now).map(|()| true);
        }
        let is_away = slot.node_of(to.0).is_some_and(|node| self.peers.is_lost(node));
        if let Some(probe) = slot.watch_snapshot(to, ticks, patience, is_away) {
            self.mail_part(range, to, probe);
        }
        Ok(false)
    }

    /// Sends the next part.
    fn send_part(&mut self, range: RangeId, to: ReplicaId, now: MonoTime) -> Result<(), RaftError> {
        // The large snapshots of a node share its pace.
        let pace = self.config.snapshot_pace * self.large_sends().max(1) as u32;
        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        let Some(send) = slot.sends.get_mut(&to) else { return Ok(()) };
        let Phase::Streaming(stream) = &mut send.phase else { return Ok(()) };

        // The receiver ignores parts of older streams, so ids must grow. A restarted process counts
        // anew, but it can only send as the leader of a later term.
        if stream.id == 0 {
            self.outgoing.last_stream += 1;
            stream.id = slot.group.term() << u32::BITS | u64::from(self.outgoing.last_stream);
        }

        let part = match stream.next_part() {
            // The store has reported it, so the group is handed over, and the next leader sends its copy.
            Err(StorageError::Corrupt(_)) => {
                slot.group.report_snapshot(to.0, false);
                send.rest(self.ticks);
                return Ok(());
            }
            part => part?,
        };
        let Some(part) = part else { return Ok(()) };
        stream.due = now + pace;
        self.mail_part(range, to, part);
        Ok(())
    }

    fn mail_part(&mut self, range: RangeId, to: ReplicaId, part: Part) {
        let Some(slot) = self.groups.get(range) else { return };
        let (from, node) = (slot.shared.replica, slot.node_of(to.0));
        let phase = slot.sends.get(&to).map(|send| &send.phase);
        let Some(Phase::Streaming(stream) | Phase::Sent { stream, .. }) = phase else { return };

        // The receiver looks at the spans only before it acknowledges the first part.
        let mut descriptor = stream.tail.known.descriptor.clone();
        if stream.acknowledged() > 0 {
            descriptor.spans = SpanSet::default();
        }

        let chunk = SnapshotChunk {
            range,
            from_node: self.config.node,
            from,
            to,
            stream: stream.id,
            sequence: part.sequence,
            acknowledged: stream.acknowledged(),
            data: part.data,
            descriptor,
            last: part.tail,
        };

        if let Some(node) = node {
            self.mail.push(node, PeerMessage::SnapshotChunk(chunk));
        }
    }

    /// The time at which the next part of any snapshot is due.
    pub(crate) fn next_snapshot_part(&self) -> Option<MonoTime> {
        let sends = self.outgoing.ranges.iter().filter_map(|range| self.groups.get(*range));
        sends
            .flat_map(|slot| slot.sends.values())
            .filter_map(|send| match &send.phase {
                Phase::Streaming(stream) if stream.may_send() => Some(stream.due),
                _ => None,
            })
            .min()
    }
}

impl Slot {
    /// Sends parts again or gives the snapshot up, when there was no progress for long. Forgets a
    /// snapshot that has done its work. Returns the last part if the receiver should get it again.
    fn watch_snapshot(
        &mut self,
        to: ReplicaId,
        ticks: u64,
        patience: u64,
        is_away: bool,
    ) -> Option<Part> {
        let send = self.sends.get_mut(&to)?;
        let silence = ticks.saturating_sub(send.tick);
        let is_awaited =
            || self.group.progress().iter().any(|p| p.replica == to.0 && p.is_in_snapshot);

        match &mut send.phase {
            // The receiver has nothing to answer, so its silence is no failure.
            Phase::Streaming(stream) if stream.waits_for_reader() => {
                stream.waiting_ticks += silence;
                send.tick = ticks;
            }
            Phase::Streaming(_) if silence < patience / 2 => {}
            // The receiver follows the log again, or was removed.
            Phase::Streaming(_) | Phase::Sent { .. } if !is_awaited() => {
                drop(self.sends.remove(&to))
            }
            Phase::Streaming(_) | Phase::Sent { .. } if silence > patience * 3 => {
                self.group.report_snapshot(to.0, false);
                send.rest(ticks);
            }

            Phase::Streaming(stream) => {
                if !is_away && silence.is_multiple_of(patience / 2) {
                    stream.go_back(ticks);
                }
                if stream.suspend(silence) {
                    send.tick = ticks;
                }
            }
            Phase::Sent { stream, probes, .. } if silence >= patience / 2 => {
                if is_away && stream.suspend(silence) {
                    (send.tick, *probes) = (ticks, 0);
                } else if !is_away && *probes < PROBES_MAX {
                    (send.tick, *probes) = (ticks, *probes + 1);
                    return Some(stream.last_part());
                }
            }
            Phase::Sent { .. } => {}

            Phase::Wanted | Phase::Pinned(_) | Phase::Resting => {
                if silence > patience {
                    self.sends.remove(&to);
                    // Report a failure: the `raft` crate sends nothing to a replica while it
                    // expects a snapshot to be installed there.
                    self.group.report_snapshot(to.0, false);
                }
            }
        }
        None
    }
}
