//! Chooses the replica to which a leader hands a group over.

use crate::raft::group::Slot;
use base::MonoTime;
use consensus::PeerProgress;
use std::collections::BTreeSet;

/// The attempts of a leader to find a successor. One may decline, so all are asked in turn.
#[derive(Default)]
pub(crate) struct Succession {
    /// The replicas that were asked in this round.
    asked: BTreeSet<u64>,
    /// Number of rounds in which all were asked.
    pub(crate) rounds: u32,
    /// The tick at which a damaged leader begins its next round.
    pub(crate) next_round: u64,
}

impl Slot {
    /// True if this node leads a group that another node could lead.
    pub(crate) fn can_be_handed_over(&self) -> bool {
        self.group.is_leader() && self.group.membership().voters.len() > 1
    }

    /// The best successor: the voter with the most entries among those that were not asked yet.
    pub(crate) fn successor(&self) -> Option<u64> {
        let is_new = |p: &PeerProgress| !self.succession.asked.contains(&p.replica);
        let best = self.candidates().max_by_key(|p| (is_new(p), p.matched, u64::MAX - p.replica));
        best.map(|p| p.replica)
    }

    /// Asks a replica to take over. Does nothing during another transfer or a change of members:
    /// the caller tries again at its next tick.
    pub(crate) fn hand_over_to(&mut self, successor: u64, now: MonoTime) {
        if self.group.status().transferee.is_some() || self.group.transfer(successor, now).is_err()
        {
            return;
        }

        self.succession.asked.insert(successor);
        if self.candidates().all(|p| self.succession.asked.contains(&p.replica)) {
            self.succession.asked.clear();
            self.succession.rounds += 1;
        }
    }

    /// Asks the best successor to take over.
    pub(crate) fn hand_over(&mut self, now: MonoTime) {
        // A hibernating group sends no messages.
        self.group.wake(now);
        if let Some(successor) = self.successor() {
            self.hand_over_to(successor, now);
        }
    }

    /// Forgets the attempts once another replica leads.
    pub(crate) fn watch_succession(&mut self) {
        if self.group.status().leader.is_some_and(|leader| leader != self.shared.replica.0) {
            self.succession = Succession::default();
        }
    }

    /// The other voters that have answered recently.
    fn candidates(&self) -> impl Iterator<Item = PeerProgress> {
        let voters = &self.group.membership().voters;
        self.group.progress().into_iter().filter(|p| voters.contains(&p.replica) && p.is_active)
    }
}
