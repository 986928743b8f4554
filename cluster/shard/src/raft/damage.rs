//! A node whose store has found damage leads no group that another node can lead.
//!
//! This holds for all its replicas until [`super::repair`] has ended: a file holds many ranges, and a damaged keyspace
//! is not compacted. They still vote and store the log, so the groups tolerate as many failures as before.
//! Where no other replica takes over, the damaged one goes on and serves what it can read:
//! checksums keep it from giving a wrong answer.
//!
//! A node whose disk is full or stalls does the same while that lasts, in the groups with a voter that is better off.
//! One whose applier lags keeps the groups that it serves, and avoids the others.

use crate::raft::raft_loop::RaftLoop;
use base::MonoTime;
use consensus::GroupState;
use std::sync::atomic::Ordering::Relaxed;

/// The pause between two rounds of attempts to hand a group over doubles at most so many times.
const DOUBLINGS_MAX: u32 = 6;

impl RaftLoop {
    /// Hands groups over, if the store is damaged, the disk is sick or the applier lags.
    pub(crate) fn tick_damage(&mut self, now: MonoTime) {
        let (is_damaged, successors) =
            (self.engine.is_damaged(), self.core.successors.lock().clone());
        let lags = self.shared().applier_lags.load(Relaxed);
        let is_shedding = is_damaged || lags || !successors.is_empty();
        if !std::mem::replace(&mut self.is_shedding, is_shedding) && !is_shedding {
            return;
        }

        for range in self.groups.ranges() {
            let Some(slot) = self.groups.get_mut(range) else { continue };
            let is_sick = is_damaged
                || slot.shared.descriptor().voters().any(|node| successors.contains(&node));
            if !is_sick && !lags {
                slot.group.accept_leading();
                continue;
            }
            slot.group.avoid_leading();
            if !slot.can_be_handed_over() || self.ticks < slot.succession.next_round {
                continue;
            }

            // The first leader of a new range has got row locks from the split.
            let may_have_locks = slot.shared.serving_term().is_some()
                || slot.group.term() <= GroupState::INITIAL_TERM + 1;
            if !is_sick && may_have_locks {
                continue;
            }

            // Each attempt holds writes up for an election timeout, and all replicas may decline.
            let rounds = slot.succession.rounds;
            slot.hand_over(now);
            if slot.succession.rounds > rounds {
                let timeouts = 2 + (1 << rounds.min(DOUBLINGS_MAX));
                slot.succession.next_round =
                    self.ticks + timeouts * self.config.election_ticks as u64;
            }
            self.groups.touch(range);
        }
    }
}
