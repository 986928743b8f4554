//! Handles messages of other nodes.

use crate::raft::error::RaftError;
use crate::raft::group::room::Offer;
use crate::raft::local;
use crate::raft::raft_loop::RaftLoop;
use base::peer_api::{PeerMessage, RaftEnvelope};
use base::{MonoTime, NodeId, RangeId, ReplicaId};
use consensus::{ConsensusError, Envelope, Payload};

/// A question about membership is forwarded at most this many times.
pub(crate) const QUESTIONS_MAX: u64 = 4;

impl RaftLoop {
    /// Handles messages of another node.
    pub(super) fn on_peer(
        &mut self,
        from: NodeId,
        messages: Vec<PeerMessage>,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        // Any message shows that the node is alive.
        self.heard(from, now);
        for message in messages {
            match message {
                PeerMessage::Raft(envelope) => self.on_raft(envelope, now)?,
                PeerMessage::SnapshotChunk(chunk) => self.on_snapshot_part(chunk, now),
                PeerMessage::Alive(alive) => self.on_alive(&alive, now),
            }
        }
        Ok(())
    }

    /// Handles a Raft message.
    pub(super) fn on_raft(
        &mut self,
        envelope: RaftEnvelope,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let RaftEnvelope { range, from_node, from, to, .. } = envelope;
        let Ok(message) = Envelope::decode(&envelope.message) else {
            tracing::warn!(%range, node = %from_node, "malformed message");
            return Ok(());
        };

        let sender = (from_node, from);

        // A removed replica does not know the answer, but it knows later members.
        if message.payload == Payload::AskMembership && !self.groups.contains(range) {
            return self.forward_question(range, sender, to, &message);
        }

        // A damaged replica takes no part, but it learns that it was removed or replaced.
        if self.absent.damaged.get(&range).is_some_and(|damaged| {
            to > *damaged || (to == *damaged && message.payload == Payload::Removed)
        }) {
            self.destroy_damaged(range, sender);
            return Ok(());
        }

        if message.asks_for_vote() && !self.groups.contains(range) {
            self.absent.early_votes.insert(range, envelope);
        }
        let can_create =
            message.is_from_leader() || (message.asks_for_vote() && self.has_missed_split(range));
        let asked = if message.payload == Payload::AskMembership { message.stamp } else { 0 };
        if !self.admit(range, sender, to, can_create, asked) {
            return Ok(());
        }

        if message.payload == Payload::Removed {
            self.destroy(range, sender);
            return Ok(());
        }
        if message.payload == Payload::SnapshotRefused {
            self.snapshot_refused(range, from);
        }
        if let Payload::PartsReceived { stream, parts } = message.payload {
            self.parts_received(range, from, stream, parts);
        }

        self.step_group(range, sender, message, now)
    }

    /// Passes a message to the group of the replica.
    fn step_group(
        &mut self,
        range: RangeId,
        (from_node, from): (NodeId, ReplicaId),
        message: Envelope,
        now: MonoTime,
    ) -> Result<(), RaftError> {
        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };

        // The descriptor may not name a new replica yet.
        slot.addresses.insert(from.0, from_node);
        slot.heard_at = self.ticks;

        // The leader sends them again after its next heartbeat.
        if let Payload::Raft(own) = &message.payload
            && let Some(last) = own.entries.last()
            && let bytes = own.entries.iter().map(|entry| entry.data.len()).sum()
            && (slot.has_apply_backlog()
                || !self.has_room_for_entries(
                    range,
                    Offer { last: last.index, commit: own.commit, bytes },
                ))
        {
            return Ok(());
        }

        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        match slot.group.step(from.0, message, now) {
            Ok(()) => self.groups.touch(range),
            // Only applied entries are read from the disk. A follower that lacks them gets a snapshot instead.
            Err(ConsensusError::Corrupt(why)) => {
                match storage::table_file_in(&why).is_some() && self.rewrite_log(range)?.is_ok() {
                    true => self.groups.touch(range),
                    false => self.quarantine(range, &why),
                }
            }
            Err(ConsensusError::Log(why)) => return Err(RaftError::Corrupt(why)),
            Err(refused) => tracing::debug!(%range, %refused, "message refused"),
        }
        Ok(())
    }

    /// Another replica asks about its membership, but this node's replica is removed. Forwards the
    /// question to replicas that were members afterwards.
    fn forward_question(
        &mut self,
        range: RangeId,
        from: (NodeId, ReplicaId),
        to: ReplicaId,
        message: &Envelope,
    ) -> Result<(), RaftError> {
        let tombstone = local::tombstone(&self.engine, range)?;
        if tombstone.is_absorbed() {
            self.tell_removed(range, from, to);
            return Ok(());
        }

        // The stamp counts how often the question was forwarded, so that it cannot circulate for
        // ever.
        if to > tombstone.replica || message.stamp >= QUESTIONS_MAX {
            return Ok(());
        }

        for (node, replica) in tombstone.members {
            if node != self.config.node && node != from.0 {
                let message =
                    Envelope { stamp: message.stamp + 1, payload: Payload::AskMembership };
                self.mail.push_raft(range, from, (node, replica), message.encode());
            }
        }
        Ok(())
    }

    /// Tells a replica that it is no longer a member.
    pub(crate) fn tell_removed(
        &mut self,
        range: RangeId,
        to: (NodeId, ReplicaId),
        from: ReplicaId,
    ) {
        let message = Envelope::plain(Payload::Removed).encode();
        self.mail.push_raft(range, (self.config.node, from), to, message);
    }
}
