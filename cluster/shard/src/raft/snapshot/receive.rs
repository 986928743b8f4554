//! Receives snapshots.
//!
//! The parts may arrive in any order. They wait beside the replica's present
//! data. That data stays complete until all parts have arrived, so an interrupted snapshot does no
//! harm. Then the applier replaces the data ([`crate::raft::snapshot::install`]). Only after that does the Raft
//! group process the message that announces the snapshot.

use crate::raft::error::RaftError;
use crate::raft::events::{InstallSnapshot, LoopInput};
use crate::raft::group::shared::ReplicaShared;
use crate::raft::merge::absorbed_in;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::snapshot::incoming::{IncomingSnapshot, Phase, Sink, StreamLabel};
use crate::raft::snapshot::pinned::SnapshotTail;
use crate::raft::snapshot::spooler::Spooler;
use crate::raft::snapshot::stream::SUSPENSION_TICKS_MAX;
use crate::raft::stats::StatsBoard;
use base::RangeDescriptor;
use base::codec::{Blob, from_message, to_message};
use base::peer_api::SnapshotChunk;
use base::zoo::Bug;
use base::{MonoTime, NodeId, RangeId, ReplicaId};
use consensus::{Envelope, Payload};
use std::sync::Arc;
use storage::spool::Spool;

impl RaftLoop {
    /// Handles one part of a snapshot.
    pub(crate) fn on_snapshot_part(&mut self, chunk: SnapshotChunk, now: MonoTime) {
        let (range, sender) = (chunk.range, (chunk.from_node, chunk.from));
        if !self.admit(range, sender, chunk.to, true, 0) {
            return;
        }

        // The start of this process has completed the installation, and the sender still waits for its end.
        if !self.incoming.by_range.contains_key(&range)
            && let Some(Ok(tail)) =
                chunk.last.as_ref().map(|tail| from_message::<SnapshotTail>(tail))
            && self.has_committed(range, tail.applied.index)
        {
            return self.hear_announcement(range, sender, &tail.message, now);
        }
        if !self.expects(&chunk) {
            return;
        }

        let has_room = self.has_room_for(range);
        let Some(incoming) = self.incoming.by_range.get_mut(&range) else { return };
        incoming.heard_at = self.ticks;
        if incoming.phase == Phase::Receiving {
            let (true, Ok(bytes)) = (has_room, incoming.add(chunk)) else {
                return self.abort_incoming(range);
            };
            StatsBoard::add(&self.core.stats.snapshot_received_bytes, bytes);
            self.store_parts(range);
        }

        // Answer even a part that was sent twice: the first answer may be lost.
        self.acknowledge_parts(range);
    }

    /// Passes the queued parts on, and the snapshot to the applier if it is complete. True if more are stored than before.
    fn store_parts(&mut self, range: RangeId) -> bool {
        let Some(incoming) = self.incoming.by_range.get_mut(&range) else { return false };
        let before = incoming.stored();
        let is_large = range != RangeId::META && incoming.bytes > self.config.install_batch_bytes;
        if is_large && matches!(incoming.sink, Sink::Memory) {
            let (spool, label) =
                (Spool::new(&self.engine, range, incoming.stage), to_message(&incoming.label));
            let writer = spool.writer(incoming.spans.clone(), label, self.config.segment_limits());
            let mut spooler = Spooler::new(spool, writer);
            // The earlier parts may be acknowledged already.
            spooler.progress.parts = incoming.received - 1;
            incoming.sink = Sink::Spool(spooler);
        }

        if let Sink::Spool(spooler) = &mut incoming.sink
            && let Err(error) = spooler.poll(&mut incoming.queue, incoming.received, &self.notify)
        {
            tracing::warn!(%range, %error, "cannot store a snapshot");
            self.abort_incoming(range);
            return false;
        }

        if let Some(task) = incoming.complete(range) {
            self.tasks.push(task);
            self.incoming.receiving.remove(&range);
        }
        incoming.stored() > before
    }

    /// Acknowledges the parts that other threads have written.
    pub(super) fn poll_spoolers(&mut self) {
        for range in self.incoming.receiving.clone() {
            if self.store_parts(range) {
                self.acknowledge_parts(range);
            }
        }
    }

    /// Takes over a spool of an earlier process. Its next acknowledgement makes the sender go back to the checkpoint.
    pub(crate) fn resume_incoming(&mut self, spool: Spool) {
        let (range, stage) = (spool.range, spool.stage);
        self.incoming.last_stage = self.incoming.last_stage.max(stage);
        let Ok(Some(writer)) = spool.resume(self.config.segment_limits()) else {
            return spool.remove();
        };
        let replica = self.groups.get(range).map(|slot| slot.shared.replica);
        let label = from_message::<StreamLabel>(writer.label()).ok();
        let Some(label) = label.filter(|label| Some(label.to) == replica) else {
            return spool.remove();
        };

        let mut incoming = IncomingSnapshot::new(stage, label, writer.spans().clone(), true);
        incoming.received = writer.chunks();
        incoming.sink = Sink::Spool(Spooler::new(spool, writer));
        self.drop_incoming(range);
        self.incoming.insert(range, incoming);
    }

    /// Drops the snapshots whose senders have given up by now.
    pub(crate) fn expire_incoming(&mut self) {
        for range in self.incoming.receiving.clone() {
            if self.ticks > self.incoming.by_range[&range].heard_at + 2 * SUSPENSION_TICKS_MAX {
                self.drop_incoming(range);
            }
        }
    }

    /// True if a part belongs to the snapshot that is being received. A newer snapshot takes its
    /// place.
    fn expects(&mut self, chunk: &SnapshotChunk) -> bool {
        // Parts of an older snapshot are late, and a newer one waits until the applier is done.
        let known = self
            .incoming
            .by_range
            .get(&chunk.range)
            .map(|incoming| (incoming.label.stream, incoming.phase));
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
        let (StreamLabel { stream, from, to }, parts) = (incoming.label, incoming.stored());

        // None would mean that this node is busy.
        if parts > 0 {
            self.answer_snapshot(range, from, to, Payload::PartsReceived { stream, parts });
        }
    }

    /// Starts to receive a snapshot, and drops the parts of an older one. Refuses in two cases.
    /// Another replica on this node may still hold some of the keys: a range holds those of its
    /// right half until it has applied the split. Or this process has restarted before its first
    /// checkpoint.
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
        let label =
            StreamLabel { stream: chunk.stream, from: (chunk.from_node, chunk.from), to: chunk.to };
        let (stage, spans) = (self.incoming.last_stage, chunk.descriptor.spans.clone());
        self.incoming.insert(range, IncomingSnapshot::new(stage, label, spans, is_large));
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
        let spool = Spool::new(&self.engine, range, install.stage);
        (self.notify.background)(Box::new(move || spool.remove()));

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
            if self.has_committed(range, install.applied.index) {
                self.hear_announcement(
                    range,
                    (install.from_node, install.from),
                    &install.message,
                    now,
                );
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
        self.hear_announcement(
            install.range,
            (install.from_node, install.from),
            &install.message,
            now,
        );
        Ok(())
    }

    fn has_committed(&self, range: RangeId, index: u64) -> bool {
        self.groups.get(range).is_some_and(|slot| slot.group.status().commit >= index)
    }

    /// Lets the group answer the message that announces the snapshot.
    fn hear_announcement(
        &mut self,
        range: RangeId,
        (node, from): (NodeId, ReplicaId),
        message: &Blob,
        now: MonoTime,
    ) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        slot.addresses.insert(from.0, node);

        if let Ok(message) = Envelope::decode(message)
            && let Err(refused) = slot.group.step(from.0, message, now)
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

    fn abort_incoming(&mut self, range: RangeId) {
        if let Some(label) = self.incoming.by_range.get(&range).map(|incoming| incoming.label) {
            self.drop_incoming(range);
            self.refuse(range, label.from, label.to);
        }
    }

    /// Drops the parts of an incoming snapshot, unless the applier has them.
    pub(crate) fn drop_incoming(&mut self, range: RangeId) {
        self.incoming.receiving.remove(&range);
        let Some(incoming) = self.incoming.by_range.remove(&range) else { return };
        if let Sink::Spool(spooler) = incoming.sink {
            spooler.discard(&self.notify);
        }
    }
}
