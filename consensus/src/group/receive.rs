//! Processes the messages of other replicas.

use super::Group;
use crate::envelope::{Envelope, Payload};
use crate::log::GroupState;
use crate::{ConsensusError, validate};
use base::MonoTime;
use raft::StateRole;
use raft::eraftpb::{self, MessageType};

impl Group {
    /// Processes a message of another replica.
    pub fn step(
        &mut self,
        from: u64,
        envelope: Envelope,
        now: MonoTime,
    ) -> Result<(), ConsensusError> {
        let stamp = envelope.stamp;
        let Some(message) = self.message_of(from, envelope, now) else { return Ok(()) };

        // The library trusts its peers, and would panic on an impossible message.
        validate::check(&self.node.raft, from, &message)?;
        if self.declines(&message) {
            return Ok(());
        }
        if !self.is_mere_answer(&message) {
            self.wake(now);
        }

        self.before_step(from, &message, stamp, now);
        let (kind, term) = (message.get_msg_type(), message.term);
        let commit = self.node.raft.raft_log.committed;
        match self.node.step(message) {
            // The late answer of a replica that has left the group is no error.
            Ok(()) | Err(raft::Error::StepPeerNotFound) => {}
            Err(_) => return Err(ConsensusError::BadMessage("refused by raft")),
        }

        self.observe(now);
        self.limit_commit(commit);

        // The message was accepted as one of the present leader: record the contact for the lease.
        let is_leaders = matches!(
            kind,
            MessageType::MsgAppend | MessageType::MsgHeartbeat | MessageType::MsgSnapshot
        );
        if is_leaders && term == self.node.raft.term {
            self.lease.heard_leader(stamp, now);
        }

        // A failed read of the log inside the library shows only here.
        match self.node.mut_store().take_failure() {
            Some(failure) => Err(failure),
            None => Ok(()),
        }
    }

    /// The message for the library, if it is one. Others are handled here.
    fn message_of(
        &mut self,
        from: u64,
        envelope: Envelope,
        now: MonoTime,
    ) -> Option<eraftpb::Message> {
        match envelope.payload {
            Payload::Raft(message) => Some(*message),
            Payload::ReadLease(message) => {
                if envelope.stamp == self.term() {
                    self.on_lease_message(from, message, now);
                }
                None
            }
            Payload::Hibernate { term, commit } => {
                self.on_hibernate(from, term, commit);
                None
            }
            Payload::SnapshotRefused => {
                self.report_snapshot(from, false);
                None
            }
            // The owner of the group handles these itself.
            Payload::Removed | Payload::AskMembership | Payload::PartsReceived { .. } => None,
        }
    }

    /// Records the stamp of a message. This happens before the library processes the message,
    /// because that may change the role of this replica, on which the meaning of the stamp depends.
    fn before_step(&mut self, from: u64, message: &eraftpb::Message, stamp: u64, now: MonoTime) {
        // Stamps of other terms say nothing about the present leader.
        if message.term != self.node.raft.term {
            return;
        }

        match (message.get_msg_type(), self.node.raft.state) {
            (
                MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse,
                StateRole::Leader,
            ) => self.lease.on_ack(from, stamp),
            // The stamp says how long ago the voter heard the old leader, whose lease may still last.
            (MessageType::MsgRequestVoteResponse, StateRole::Candidate) if !message.reject => {
                self.lease.on_vote(stamp, now)
            }
            // Stamp 1: the old leader has given up its lease, and no older lease is left.
            (MessageType::MsgTimeoutNow, StateRole::Follower) if stamp == 1 => {
                self.lease.on_invitation(message.term)
            }
            _ => {}
        }
    }

    /// Updates timeout and lease after a change of term or role.
    pub(super) fn observe(&mut self, now: MonoTime) {
        let (term, role) = (self.node.raft.term, self.node.raft.state);
        if (term, role) == self.seen {
            return;
        }

        // Replicas whose candidacies have collided must not wait for the same time again.
        self.timeout.redraw();
        (self.grants, self.read_lease) = Default::default();
        self.lease_outbox.clear();

        // The answers of an old term say nothing about the lease of the new leader.
        if term != self.seen.0 {
            self.lease.on_term();
            self.handed_over = None;
        }

        // The replica's own vote counts for the lease like those of others. A lone voter becomes
        // leader without being seen as a candidate.
        if role == StateRole::Candidate || (role == StateRole::Leader && term != self.seen.0) {
            self.lease.on_campaign(now);
        }

        // The first leader of a new group has no predecessor, and a lone voter had all votes
        // itself: there is no older lease to wait for, unless it has granted one to a learner.
        if role == StateRole::Leader {
            let is_first = term <= GroupState::INITIAL_TERM + 1;
            let may_have_granted =
                self.config.grants_read_leases && !self.membership.learners.is_empty();
            let fresh =
                is_first || self.membership.is_lone(self.config.replica) && !may_have_granted;
            self.lease.on_lead(term, fresh, now);
        }

        self.seen = (term, role);
    }
}
