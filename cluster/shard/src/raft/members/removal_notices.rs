//! Informs replicas that they were removed from their range.
//!
//! The removed replicas must stay until nothing can bring the old members back. A commit index is
//! not synced by itself. So a voter may restart without knowing that the change of members is
//! complete, and then it needs a majority of the *old* voters. Therefore the leader waits for a
//! proof:
//!
//! ```text
//!   leave the joint state ──► append one more entry ──► it is committed ──► tell the removed replicas
//! ```
//!
//! When that entry is committed, a majority of the new voters has both on disk.
//!
//! **Only a leader sends the notice, and no replica removes itself without it.** A replica that
//! hears nothing asks, and followers forward the question to the leader.

use crate::raft::group::Slot;
use crate::raft::peer::QUESTIONS_MAX;
use crate::raft::raft_loop::RaftLoop;
use base::{MonoTime, NodeId, RangeId, ReplicaId};
use bytes::Bytes;
use consensus::{Envelope, Payload};

/// The replicas that were removed under this leader and are not informed yet.
#[derive(Default)]
pub(crate) struct RemovalNotices {
    gone: Vec<(NodeId, ReplicaId)>,
    /// Term and index of the entry that must be committed before they are informed.
    proof: Option<(u64, u64)>,
}

impl RemovalNotices {
    pub(crate) fn is_empty(&self) -> bool {
        self.gone.is_empty()
    }

    /// Adds removed replicas. They need a new proof, as the entry of the last one was appended
    /// before.
    pub(crate) fn add(&mut self, gone: Vec<(NodeId, ReplicaId)>) {
        if !gone.is_empty() {
            self.gone.extend(gone);
            self.proof = None;
        }
    }
}

impl RaftLoop {
    /// Takes the next step towards informing removed replicas.
    pub(crate) fn send_removal_notices(&mut self, range: RangeId, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        if !slot.group.is_leader() {
            // Only a leader informs them. A removed replica that hears nothing asks.
            slot.removal_notices = RemovalNotices::default();
            return;
        }

        // The leader itself was removed: it must transfer its leadership first.
        if slot.leads_from_outside() {
            if let Some(successor) = slot.successor() {
                slot.hand_over_to(successor, now);
            }
            return;
        }

        let own = slot.shared.replica;
        for to in slot.take_notices(now) {
            self.tell_removed(range, to, own);
        }
    }

    /// Answers a removed replica that has sent a message. The leader informs it; other replicas
    /// forward the question, which was forwarded `asked` times already.
    pub(crate) fn answer_removed(&mut self, range: RangeId, from: (NodeId, ReplicaId), asked: u64) {
        let Some(slot) = self.groups.get(range) else { return };
        let own = slot.shared.replica;
        if slot.group.is_leader() {
            // Otherwise the removed replica keeps its data, and asks again later.
            if slot.knows_members_are_settled() {
                self.tell_removed(range, from, own);
            }
            return;
        }

        let Some(leader) = slot.shared.leader().filter(|leader| leader.replica != own) else {
            return;
        };

        // Two followers that take each other for the leader would forward the question for ever.
        if asked < QUESTIONS_MAX {
            let question = Envelope { stamp: asked + 1, payload: Payload::AskMembership };
            let to = (leader.node, leader.replica);
            self.mail.push_raft(range, from, to, question.encode());
        }
    }
}

impl Slot {
    /// True if this replica leads although it was removed.
    pub(crate) fn leads_from_outside(&self) -> bool {
        self.group.is_leader() && !self.group.membership().contains(self.shared.replica.0)
    }

    /// True if no restart can bring old members back: this leader's term began after the last
    /// change of members, or a later entry is committed.
    fn knows_members_are_settled(&self) -> bool {
        self.announced == self.group.term() && self.removal_notices.is_empty()
    }
}

impl Slot {
    /// The replicas that may be informed now. Appends the entry that proves it, if that is not done
    /// yet.
    fn take_notices(&mut self, now: MonoTime) -> Vec<(NodeId, ReplicaId)> {
        if self.removal_notices.is_empty() {
            return Vec::new();
        }

        let term = self.group.term();
        match self.removal_notices.proof {
            Some((proven, index)) if proven == term => {
                if self.group.status().commit >= index {
                    return std::mem::take(&mut self.removal_notices).gone;
                }
            }
            _ => {
                // Appending fails during a transfer of leadership. The next tick tries again.
                let appended = self.group.propose(vec![Bytes::new()], now);
                self.removal_notices.proof = appended.ok().map(|index| (term, index));
            }
        }
        Vec::new()
    }
}
