//! Transfer of leadership to another replica.
//!
//! **The leader gives up its lease first.** The message that tells the successor to start an
//! election may arrive late. So from the moment at which it may be sent, this leader serves no more
//! reads by lease in this term.

use super::*;
use base::zoo::Bug;
use raft::eraftpb::MessageType;

impl Group {
    /// Starts to transfer leadership to a voter. The transfer has succeeded when this replica no
    /// longer leads. It has failed when `status().transferee` is empty and this replica still
    /// leads.
    pub fn transfer(&mut self, to: u64, now: MonoTime) -> Result<(), ConsensusError> {
        if !self.is_leader() {
            return Err(ConsensusError::NotLeader);
        }
        if to == self.config.replica || !self.membership.voters.contains(&to) {
            return Err(ConsensusError::BadChange("the successor must be another voter".into()));
        }

        self.wake(now);

        // The successor waits for no lease, so those of followers are recalled first.
        if self.grants.has_holders() && !Bug::TransferKeepsLeases.is_planted() {
            self.grants.successor = Some(to);
            return Ok(());
        }

        // The successor may serve reads before this leader hears of the election, so the lease ends first.
        self.lease.forfeit(true);
        self.node.transfer_leader(to);

        // The library has refused, so the successor was not told: the lease is still good.
        if self.node.raft.lead_transferee.is_none() {
            self.lease.forfeit(false);
            return Err(ConsensusError::Busy);
        }
        Ok(())
    }

    /// Ends a transfer that has failed. If the successor was never told to start an election, this
    /// leader takes its lease back. Otherwise it must not, as the successor may still act on the
    /// message: then it starts a new term, in which that message has no effect.
    pub(super) fn finish_handover(&mut self, now: MonoTime) {
        if !self.is_leader() || self.node.raft.lead_transferee.is_some() {
            return;
        }

        if self.handed_over == Some(self.node.raft.term) || self.is_telling_successor() {
            let term = self.node.raft.term;

            // The library panics if a leader becomes a candidate directly.
            self.node.raft.become_follower(term, raft::INVALID_ID);
            self.observe(now);
            self.node.raft.campaign(raft::CAMPAIGN_TRANSFER);
            self.observe(now);
        } else {
            self.lease.forfeit(false);
        }
    }

    /// True when the message to the successor waits to be sent.
    fn is_telling_successor(&self) -> bool {
        self.node.raft.msgs.iter().any(|m| m.get_msg_type() == MessageType::MsgTimeoutNow)
    }
}
