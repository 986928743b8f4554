//! A replica that leads only as a last resort. It votes and takes entries like any other.
//!
//! It cannot abstain altogether: if it alone has the newest entries, no other can be elected.

use super::Group;
use raft::eraftpb::{Message, MessageType};

/// Election timeouts for which the other replicas have the election to themselves.
const HEAD_START: usize = 3;

impl Group {
    /// From now on this replica ignores transfers of leadership to it, and campaigns late. If it
    /// leads, the owner should transfer the leadership.
    pub fn avoid_leading(&mut self) {
        self.held_back.get_or_insert(0);
    }

    /// Ends [`Group::avoid_leading`].
    pub fn accept_leading(&mut self) {
        self.held_back = None;
    }

    /// True for a transfer of leadership that this replica does not want.
    pub(super) fn declines(&self, message: &Message) -> bool {
        self.held_back.is_some() && message.get_msg_type() == MessageType::MsgTimeoutNow
    }

    /// Stops the election timer where this replica grants votes, but does not ask for them yet.
    pub(super) fn delay_candidacy(&mut self) {
        let (is_leader, base) = (self.is_leader(), self.config.election_ticks);
        let Some(held_back) = &mut self.held_back else { return };
        let raft = &mut self.node.raft;

        if is_leader || raft.election_elapsed + 1 < base {
            *held_back = 0;
        } else if *held_back < HEAD_START * base {
            *held_back += 1;
            // The tick that follows adds one.
            raft.election_elapsed = base - 1;
            raft.set_randomized_election_timeout(2 * base - 1);
        }
    }
}
