//! Hibernation: idle groups need no ticks, no heartbeats and no lease. A node can hold thousands of
//! ranges of which few are in use.
//!
//! The leader puts the group to sleep once all replicas hold every entry and know that it is
//! committed. Any message, proposal or read wakes a replica. The nodes watch each other for all
//! groups together; when a node has exited, its groups hear of it through [`Group::lose_leader`].

use super::*;
use crate::envelope::{Envelope, Payload};
use crate::ready::Message;
use raft::eraftpb::{self, MessageType};

/// How often a replica that has lost its leader repeats its candidacy.
const RETRIES: u32 = 4;

impl Group {
    /// True when this leader has no work and all replicas are up to date. Replicas for which
    /// `is_away` returns true may lag: they catch up when they return.
    pub fn is_idle(&self, is_away: impl Fn(u64) -> bool) -> bool {
        let raft = &self.node.raft;
        let last = raft.raft_log.last_index();
        self.is_leader()
            && raft.raft_log.committed == last
            && raft.raft_log.applied() == last
            && raft.lead_transferee.is_none()
            && !self.grants.has_holders()
            && raft.pending_read_count() == 0
            && !self.membership.is_joint()
            && self.progress().iter().all(|p| p.matched == last || is_away(p.replica))
    }

    /// Starts to hibernate. Returns the messages that make the other replicas hibernate too.
    pub fn hibernate(&mut self) -> Vec<Message> {
        self.is_hibernating = true;

        // A node can hold thousands of idle groups, so each keeps as little in memory as possible.
        let applied = self.node.raft.raft_log.applied();
        self.node.mut_store().evict_all(applied);

        let commit = self.node.raft.raft_log.committed;
        let term = self.node.raft.term;
        let bytes = Envelope::plain(Payload::Hibernate { term, commit }).encode();
        let others = self.membership.all().into_iter().filter(|id| *id != self.config.replica);
        others.map(|to| Message { to, bytes: bytes.clone(), snapshot: None }).collect()
    }

    /// The leader hibernates. Do the same, if this replica is up to date. Otherwise stay awake: the
    /// election timeout will make this replica ask for votes, which wakes the leader.
    pub(super) fn on_hibernate(&mut self, from: u64, term: u64, commit: u64) {
        let raft = &self.node.raft;
        if raft.state == StateRole::Follower
            && raft.term == term
            && raft.leader_id == from
            && raft.raft_log.committed == commit
            && raft.raft_log.last_index() == commit
        {
            self.is_hibernating = true;
            self.read_lease = None;
            let applied = raft.raft_log.applied();
            self.node.mut_store().evict_all(applied);
        }
    }

    /// True while the replica hibernates.
    pub fn is_hibernating(&self) -> bool {
        self.is_hibernating
    }

    /// Ends the hibernation. A leader sends heartbeats, which wake the other replicas.
    pub fn wake(&mut self, _now: MonoTime) {
        if self.is_hibernating {
            self.is_hibernating = false;
            // The time asleep must not count as silence, or an election would start at once.
            self.node.raft.election_elapsed = 0;
            self.node.ping();
        }
    }

    /// The leader's node has exited or restarted. Starts an election after `ticks` ticks, at least
    /// one. If no replica answers, repeats it a few times, every `again` ticks. Until then this
    /// replica also votes for other candidates.
    ///
    /// A wrong report does no harm: replicas that hear the leader refuse their vote, and a new
    /// leader waits until the old lease has ended.
    pub fn lose_leader(&mut self, ticks: usize, again: usize, now: MonoTime) {
        self.wake(now);
        if self.node.raft.state == StateRole::Follower {
            self.node.raft.leader_id = raft::INVALID_ID;
            self.retry = Retry { every: again.max(1), left: RETRIES };
            self.campaign_in(ticks.max(1));
        }
    }

    /// Repeats an election that got no answers: the other replicas may not have been connected, or
    /// may still have followed the old leader. Only a pre-vote is repeated, as it does not raise
    /// the term.
    pub(super) fn try_again_soon(&mut self) {
        if self.node.raft.state == StateRole::PreCandidate && self.retry.left > 0 {
            self.retry.left -= 1;
            self.campaign_in(self.retry.every);
        }
    }

    /// Makes the election timeout run out after this many ticks.
    fn campaign_in(&mut self, ticks: usize) {
        self.node.raft.election_elapsed = self.timeout.ticks().saturating_sub(ticks);
    }

    /// True for a plain acknowledgement. It does not wake a hibernating leader, as it brings no
    /// news.
    pub(super) fn is_mere_answer(&self, message: &eraftpb::Message) -> bool {
        let is_answer = matches!(
            message.get_msg_type(),
            MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse
        );
        is_answer && !message.reject && message.term == self.node.raft.term
    }
}
