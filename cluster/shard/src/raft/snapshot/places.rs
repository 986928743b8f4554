//! How many snapshots a node sends and receives at a time.
//!
//! The first part asks the receiver for a place. Until it is acknowledged no other follows. If the receiver says
//! that it is busy, the sender lets go of the pinned state and the log, and asks again later.

use super::incoming::Phase as Receipt;
use super::send::Phase;
use crate::raft::RaftLoop;
use base::{RangeDescriptor, RangeId, ReplicaId, ReplicaKind};
use storage::{Room, mvcc};

/// Large snapshots at a time, and as many again when they restore a replica that is missed.
const LARGE_MAX: usize = 1;

/// Small ones that are sent at a time. They need no place at the receiver.
const SMALL_MAX: usize = 32;

/// A sender that has been silent for so many election timeouts has lost its place.
const SILENCE_MAX: u64 = 3;

/// A range with more spans counts as large: the Raft loop has no time to measure it.
const MEASURED_SPANS_MAX: usize = 64;

/// The places that the snapshots of one partition take.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct TakenPlaces([usize; 3]);

#[derive(Clone, Copy)]
enum Place {
    SmallSend,
    LargeSend,
    LargeReceipt,
}

impl RaftLoop {
    /// True if the range's snapshot has more than a few parts.
    pub(super) fn is_large(&self, descriptor: &RangeDescriptor) -> bool {
        let parts = descriptor.spans.iter().flat_map(mvcc::range_parts);
        let sizes = parts.map(|(keyspace, lower, upper)| {
            self.engine.approximate_bytes(keyspace, &lower, &upper)
        });
        descriptor.range != RangeId::META
            && (descriptor.spans.len() > MEASURED_SPANS_MAX
                || sizes.sum::<u64>() > 2 * self.config.snapshot_chunk_bytes as u64)
    }

    /// The number of large or of small snapshots that are on their way from this partition.
    fn sending(&self, is_large: bool) -> usize {
        let sends = self
            .outgoing
            .ranges
            .iter()
            .filter_map(|range| self.groups.get(*range))
            .flat_map(|slot| slot.sends.values());
        let running = sends.filter(|send| match &send.phase {
            Phase::Wanted | Phase::Pinned(_) => true,
            // Repairs do not wait for a receiver that is away.
            Phase::Streaming(stream) => {
                stream.suspended_ticks <= SILENCE_MAX * self.config.election_ticks as u64
            }
            Phase::Sent { .. } | Phase::Resting => false,
        });
        running.filter(|send| send.is_large == is_large).count()
    }

    /// The number of large ones on their way from this node.
    pub(super) fn large_sends(&self) -> usize {
        self.core
            .directory
            .places
            .lock()
            .values()
            .map(|taken| taken.0[Place::LargeSend as usize])
            .sum()
    }

    /// Takes a place for an outgoing snapshot, if there is one.
    pub(super) fn may_send(
        &mut self,
        descriptor: &RangeDescriptor,
        to: ReplicaId,
        is_large: bool,
    ) -> bool {
        match is_large {
            true => {
                self.take_place(Place::LargeSend, self.sending(true), self.places(descriptor, to))
            }
            false => self.take_place(Place::SmallSend, self.sending(false), SMALL_MAX),
        }
    }

    /// The same for a large snapshot that begins to arrive.
    pub(super) fn may_receive(&mut self, descriptor: &RangeDescriptor, to: ReplicaId) -> bool {
        self.take_place(
            Place::LargeReceipt,
            self.receiving(Some(descriptor.range)),
            self.places(descriptor, to),
        )
    }

    fn take_place(&mut self, place: Place, own: usize, limit: usize) -> bool {
        let mut all = self.core.directory.places.lock();
        all.remove(&self.partition);
        let is_free =
            own + all.values().map(|taken| taken.0[place as usize]).sum::<usize>() < limit;
        self.taken_places.0[place as usize] = own + usize::from(is_free);
        all.insert(self.partition, self.taken_places);
        is_free
    }

    /// Gives back the places of snapshots that have ended.
    pub(crate) fn release_places(&mut self) {
        if self.taken_places != TakenPlaces::default() {
            self.taken_places =
                TakenPlaces([self.sending(false), self.sending(true), self.receiving(None)]);
            self.core.directory.places.lock().insert(self.partition, self.taken_places);
        }
    }

    /// The number of large snapshots that this partition receives.
    fn receiving(&self, except: Option<RangeId>) -> usize {
        let patience = SILENCE_MAX * self.config.election_ticks as u64;
        let others = self
            .incoming
            .by_range
            .iter()
            .filter(|(range, other)| Some(**range) != except && other.is_large);
        let running = others.filter(|(_, other)| match other.phase {
            Receipt::Receiving => self.ticks < other.heard_at + patience,
            Receipt::Installing => true,
            Receipt::Over => false,
        });
        running.count()
    }

    /// True if the disk has room for further parts.
    pub(super) fn has_room_for(&self, range: RangeId) -> bool {
        range == RangeId::META || self.engine.check_room(Room::Growth).is_ok()
    }

    /// A repair does not wait for a move that only spreads replicas.
    fn places(&self, descriptor: &RangeDescriptor, to: ReplicaId) -> usize {
        let is_voter = descriptor
            .replicas
            .iter()
            .any(|own| own.replica == to && own.kind == ReplicaKind::Voter);
        let heard = descriptor.voters().filter(|node| !self.peers.is_lost(*node)).count();
        let is_repair = is_voter || heard < descriptor.voters().count().max(3);
        LARGE_MAX * (1 + usize::from(is_repair))
    }
}
