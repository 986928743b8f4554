//! Receives snapshots.
//!
//! The parts may arrive in any order. They are stored in the engine, next to the replica's present
//! data. That data stays complete until all parts have arrived, so an interrupted snapshot does no
//! harm. Then the applier replaces the data ([`crate::raft::snapshot::install`]). Only after that does the Raft
//! group process the message that announces the snapshot.

use crate::raft::error::RaftError;
use crate::raft::events::{ApplyTask, InstallSnapshot, LoopInput};
use crate::raft::group::Slot;
use crate::raft::group::shared::ReplicaShared;
use crate::raft::local;
use crate::raft::merge::absorbed_in;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::arrived::Arrived;
use crate::raft::snapshot::incoming::{IncomingSnapshot, Phase};
use crate::raft::snapshot::pinned::SnapshotTail;
use crate::raft::stats::StatsBoard;
use base::RangeDescriptor;
use base::codec::from_message;
use base::peer_api::SnapshotChunk;
use base::zoo::Bug;
use base::{MonoTime, NodeId, RangeId, ReplicaId};
use consensus::{Envelope, Payload};
use std::sync::Arc;

impl RaftLoop {
    /// Handles one part of a snapshot.
    pub(crate) fn on_snapshot_part(&mut self, chunk: SnapshotChunk) {
        let range = chunk.range;
        let sender = (chunk.from_node, chunk.from);
        if !self.admit(range, sender, chunk.to, true, 0) {
            return;
        }
        if !self.expects(&chunk) {
            return;
        }

        let has_room = self.has_room_for(range);
        let Some(incoming) = self.incoming.by_range.get_mut(&range) else { return };
        if incoming.phase == Phase::Receiving && !has_room {
            self.drop_incoming(range);
            return self.refuse(range, sender, chunk.to);
        }

        incoming.heard_at = self.ticks;
        if incoming.phase == Phase::Receiving && incoming.arrived.add(chunk.sequence) {
            let place = (incoming.stage, chunk.sequence);
            local::put_staged(&mut self.batch, range, place, &chunk.data);
            incoming.bytes += chunk.data.len() as u64;

            // The last part tells how many parts there are.
            if let Some(tail) = &chunk.last {
                let Ok(tail) = from_message::<SnapshotTail>(tail) else {
                    return self.drop_incoming(range);
                };
                incoming.end = Some((tail, chunk.sequence + 1));
            }

            if let Some(install) = incoming.complete(range) {
                self.tasks.push(ApplyTask::Install(install));
            }
        }

        // Answer even a part that was sent twice: the first answer may be lost.
        self.acknowledge_parts(range);
    }

    /// True if a part belongs to the snapshot that is being received. A newer snapshot takes its
    /// place.
    fn expects(&mut self, chunk: &SnapshotChunk) -> bool {
        // Parts of an older snapshot are late, and a newer one waits until the applier is done.
        let known = self
            .incoming
            .by_range
            .get(&chunk.range)
            .map(|incoming| (incoming.stream, incoming.phase));
        match known {
            Some((stream, _)) if chunk.stream < stream => false,
            Some((stream, _)) if chunk.stream == stream => true,
            Some((_, Phase::Installing)) => false,
            _ => self.begin_incoming(chunk),
        }
    }

    /// Tells the sender how many parts have arrived without a gap.
    fn acknowledge_parts(&mut self, range: RangeId) {
        let Some(incoming) = self.incoming.by_range.get(&range) else { return };
        let (stream, parts) = (incoming.stream, incoming.arrived.first_missing);
        let (sender, own) = ((incoming.from_node, incoming.from), incoming.to);
        self.answer_snapshot(range, sender, own, Payload::PartsReceived { stream, parts });
    }

    /// Starts to receive a snapshot, and drops the parts of an older one. Refuses in two cases.
    /// Another replica on this node may still hold some of the keys: a range holds those of its
    /// right half until it has applied the split. Or this process has restarted and forgotten the
    /// parts that it had acknowledged.
    fn begin_incoming(&mut self, chunk: &SnapshotChunk) -> bool {
        let range = chunk.range;

        // This part begins a snapshot here, but the sender has answers for earlier parts. So they
        // came before a restart.
        let has_forgotten = chunk.acknowledged > 0;
        if has_forgotten || self.is_occupied(&chunk.descriptor) {
            self.refuse(range, (chunk.from_node, chunk.from), chunk.to);
            return false;
        }

        // Only the last part with data is short. "No part has arrived" tells the sender to wait.
        let is_large =
            range != RangeId::META && chunk.data.len() >= self.config.snapshot_chunk_bytes;
        if is_large && !self.may_receive(&chunk.descriptor, chunk.to) {
            let busy = Payload::PartsReceived { stream: chunk.stream, parts: 0 };
            self.answer_snapshot(range, (chunk.from_node, chunk.from), chunk.to, busy);
            return false;
        }

        self.drop_incoming(range);

        // Each attempt has a number of its own, so that parts of different snapshots never mix.
        self.incoming.last_stage += 1;
        let incoming = IncomingSnapshot {
            stage: self.incoming.last_stage,
            stream: chunk.stream,
            from: chunk.from,
            from_node: chunk.from_node,
            to: chunk.to,
            arrived: Arrived::default(),
            bytes: 0,
            end: None,
            phase: Phase::Receiving,
            is_large,
            heard_at: self.ticks,
        };

        self.incoming.by_range.insert(range, incoming);
        true
    }

    /// True if another replica on this node holds some of these keys.
    fn is_occupied(&self, descriptor: &RangeDescriptor) -> bool {
        let range = descriptor.range;
        let absorbed = self
            .groups
            .get(range)
            .and_then(|own| absorbed_in(&own.shared.descriptor(), descriptor));
        let overlaps = |other: &Arc<RangeDescriptor>| {
            ![Some(range), Some(RangeId::META), absorbed].contains(&Some(other.range))
                && !other.spans.is_disjoint(&descriptor.spans)
                && (!Bug::OtherPartitionsIgnored.is_planted() || self.groups.contains(other.range))
        };
        let mut others = self.core.directory.descriptors().into_iter();
        let Some(other) = others.find(overlaps).filter(|_| range != RangeId::META) else {
            return false;
        };

        // It may have slept through its removal, and asks about that only while it is awake.
        self.core.inbox(other.range).push(LoopInput::Wake(other.range));
        true
    }

    /// Called while the applier installs a large snapshot. Informs the sender, which would
    /// otherwise consider the snapshot lost and send another one.
    pub(crate) fn on_installing(&mut self, range: RangeId) {
        self.acknowledge_parts(range);
    }

    /// Called when the applier has installed or refused a snapshot.
    pub(crate) fn on_installed(
        &mut self,
        install: InstallSnapshot,
        is_refused: bool,
        shared: Option<Arc<ReplicaShared>>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let range = install.range;
        let incoming = self.incoming.by_range.get_mut(&range);
        if let Some(incoming) = incoming.filter(|incoming| incoming.stage == install.stage) {
            incoming.phase = Phase::Over;
        }

        // The replica may have been removed or replaced meanwhile.
        let is_current =
            self.groups.get(range).is_some_and(|slot| slot.shared.replica == install.replica);
        if !is_current {
            return Ok(());
        }

        // The leader must hear of it. Otherwise it would wait for an end that never comes.
        if is_refused {
            self.refuse(range, (install.from_node, install.from), install.replica);

            // The replica may have caught up by the log. Its answer to the announcement tells the leader so: if that
            // one's log begins later than what it knows of the replica, it would send one snapshot after the other.
            let has_all = |slot: &Slot| slot.group.status().commit >= install.applied.index;
            if self.groups.get(range).is_some_and(has_all) {
                self.hear_announcement(&install, now);
            }
            return Ok(());
        }

        StatsBoard::add(&self.core.stats.snapshots_installed, 1);
        self.follow_installed(&install, shared, now)
    }

    /// Lets the group go on with the installed state.
    fn follow_installed(
        &mut self,
        install: &InstallSnapshot,
        shared: Option<Arc<ReplicaShared>>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        self.reload(install.range, shared, now)?;

        // The group may process the announcement only now, as it expects the data to be there.
        self.hear_announcement(install, now);
        Ok(())
    }

    /// Lets the group answer the message that announces the snapshot.
    fn hear_announcement(&mut self, install: &InstallSnapshot, now: MonoTime) {
        let range = install.range;
        let Some(slot) = self.groups.get_mut(range) else { return };
        slot.addresses.insert(install.from.0, install.from_node);

        if let Ok(message) = Envelope::decode(&install.message)
            && let Err(refused) = slot.group.step(install.from.0, message, now)
        {
            tracing::debug!(%range, %refused, "announcement of a snapshot refused");
        }
        self.groups.touch(range);
    }

    fn refuse(&mut self, range: RangeId, to: (NodeId, ReplicaId), from: ReplicaId) {
        self.answer_snapshot(range, to, from, Payload::SnapshotRefused);
    }

    fn answer_snapshot(
        &mut self,
        range: RangeId,
        to: (NodeId, ReplicaId),
        from: ReplicaId,
        payload: Payload,
    ) {
        let message = Envelope::plain(payload).encode();
        self.mail.push_raft(range, (self.config.node, from), to, message);
    }

    /// Drops the parts of an incoming snapshot. Once the applier has them, it removes them itself.
    pub(crate) fn drop_incoming(&mut self, range: RangeId) {
        let incoming = self.incoming.by_range.remove(&range);
        if let Some(incoming) = incoming.filter(|incoming| incoming.phase == Phase::Receiving) {
            local::clear_staged(&mut self.batch, range, incoming.stage, incoming.arrived.end());
        }
    }
}
