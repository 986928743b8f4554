//! The snapshots that this node is receiving.

use crate::raft::events::{ApplyTask, InstallSnapshot};
use crate::raft::snapshot::content::Content;
use crate::raft::snapshot::pinned::SnapshotTail;
use crate::raft::snapshot::spooler::Spooler;
use base::codec::{CodecError, from_message};
use base::peer_api::SnapshotChunk;
use base::zoo::Bug;
use base::{NodeId, RangeId, ReplicaId, SpanSet};
use bincode::{Decode, Encode};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// Parts that are so far ahead of the stored ones are dropped. No sender's window is larger.
const AHEAD_MAX: u64 = 16;

/// The snapshots that this node receives.
#[derive(Default)]
pub(crate) struct IncomingSnapshots {
    pub(super) by_range: BTreeMap<RangeId, IncomingSnapshot>,
    /// Those in [`Phase::Receiving`].
    pub(super) receiving: BTreeSet<RangeId>,
    pub(super) last_stage: u64,
}

impl IncomingSnapshots {
    pub(crate) fn is_any(&self) -> bool {
        !self.receiving.is_empty()
    }

    pub(super) fn insert(&mut self, range: RangeId, incoming: IncomingSnapshot) {
        self.by_range.insert(range, incoming);
        self.receiving.insert(range);
    }
}

/// Identifies a stream. A spool stores it.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(crate) struct StreamLabel {
    pub(super) stream: u64,
    pub(super) from: (NodeId, ReplicaId),
    pub(super) to: ReplicaId,
}

/// A snapshot that is being received.
pub(super) struct IncomingSnapshot {
    /// Identifies its parts on the disk.
    pub(super) stage: u64,
    pub(super) label: StreamLabel,
    pub(super) spans: SpanSet,
    /// Parts that have overtaken others.
    early: BTreeMap<u64, SnapshotChunk>,
    /// The number of parts without a gap, and the last of them, which the sink has yet to take.
    pub(super) received: u64,
    pub(super) queue: Vec<Bytes>,
    pub(super) sink: Sink,
    pub(super) bytes: u64,
    /// The content of the last part, once all are there.
    tail: Option<SnapshotTail>,
    pub(super) phase: Phase,
    /// It takes one of the node's places.
    pub(super) is_large: bool,
    /// The tick of its last part.
    pub(super) heard_at: u64,
}

/// Where the parts go: see [`Content`].
pub(super) enum Sink {
    /// They stay in the queue.
    Memory,
    Spool(Spooler),
}

/// The phase of an incoming snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Some parts are missing.
    Receiving,
    /// All parts have arrived, and the applier has them.
    Installing,
    /// The snapshot is installed or refused. The entry stays so that late copies of its parts do not
    /// begin it again, and the sender still gets an answer to them.
    Over,
}

impl IncomingSnapshot {
    pub(super) fn new(
        stage: u64,
        label: StreamLabel,
        spans: SpanSet,
        is_large: bool,
    ) -> IncomingSnapshot {
        IncomingSnapshot {
            stage,
            label,
            spans,
            early: BTreeMap::new(),
            received: 0,
            queue: Vec::new(),
            sink: Sink::Memory,

            bytes: 0,
            tail: None,
            phase: Phase::Receiving,
            is_large,
            heard_at: 0,
        }
    }

    /// The parts that are acknowledged. So a slow disk slows the sender, and the queue stays short.
    pub(super) fn stored(&self) -> u64 {
        match &self.sink {
            Sink::Spool(spooler) => spooler.progress.parts,
            Sink::Memory => self.received,
        }
    }

    /// Puts a part in order. Returns the bytes by which the queue has grown.
    pub(super) fn add(&mut self, chunk: SnapshotChunk) -> Result<u64, CodecError> {
        if Bug::ResumeSkipsParts.is_planted() {
            self.received = self.received.max(chunk.acknowledged);
        }
        if (self.received..self.stored() + AHEAD_MAX).contains(&chunk.sequence) {
            self.early.insert(chunk.sequence, chunk);
        }

        let before = self.bytes;
        while self.tail.is_none()
            && let Some(SnapshotChunk { data, last, .. }) = self.early.remove(&self.received)
        {
            self.tail = last.map(|tail| from_message(&tail)).transpose()?;
            let fits =
                |tail: &SnapshotTail| data.is_empty() && tail.known.descriptor.spans == self.spans;
            if !self.tail.as_ref().map_or(!data.is_empty(), fits) {
                return Err(CodecError("part of a snapshot"));
            }
            (self.received, self.bytes) = (self.received + 1, self.bytes + data.len() as u64);
            self.queue.push(data.0);
        }
        Ok(self.bytes - before)
    }

    /// The task for the applier, once all parts are stored.
    pub(super) fn complete(&mut self, range: RangeId) -> Option<ApplyTask> {
        let is_stored = self.stored() == self.received;
        let SnapshotTail { known, applied, message, table_safe_points } =
            self.tail.take_if(|_| is_stored)?;
        self.phase = Phase::Installing;
        self.queue.retain(|part| !part.is_empty());
        let (content, parts) = match std::mem::replace(&mut self.sink, Sink::Memory) {
            Sink::Memory => (Content::Memory(std::mem::take(&mut self.queue)), self.received),
            Sink::Spool(spooler) => (Content::Spool, spooler.progress.segments),
        };

        let StreamLabel { from: (from_node, from), to: replica, .. } = self.label;
        let (stage, bytes) = (self.stage, self.bytes);
        let install = InstallSnapshot {
            range,
            replica,
            from,
            from_node,
            known,
            applied,
            stage,
            parts,
            bytes,
            message,
            table_safe_points,
        };
        Some(ApplyTask::Install(install, content))
    }
}
