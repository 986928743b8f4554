//! Informs the rest of the node about changes of leadership.
//!
//! `consensus` calculates the lease itself. [`Slot::publish`] publishes it before any message
//! leaves that depends on it.

use crate::raft::events::ApplyTask;
use crate::raft::group::Slot;
use crate::raft::raft_loop::RaftLoop;
use crate::raft::stats::StatsBoard;
use base::{MonoTime, RangeId};

impl RaftLoop {
    /// Stops the evaluation of requests if leadership is lost. `led` is the term in which the replica was last
    /// published as the leader, or 0.
    pub(crate) fn observe_role(&mut self, range: RangeId, led: u64) {
        let Some(slot) = self.groups.get_mut(range) else { return };
        let leads = if slot.group.is_leader() { slot.group.term() } else { 0 };

        // Requests wait for an elected replica before its term is announced, so they must also hear if it never is.
        if led != 0 && led != leads {
            slot.announced = 0;
            self.views.is_stale = true;
            let leader = slot.shared.leader();
            self.tasks.push(ApplyTask::Follow { range, leader });
        }

        if leads == 0 {
            retire(slot, self.ticks);
        }
    }

    /// Starts the evaluation of requests in groups for which no older lease can exist any more.
    pub(crate) fn announce_leads(&mut self, now: MonoTime) {
        for range in self.settling.clone() {
            self.announce_lead(range, now);
        }
    }

    /// Starts the evaluation of requests, if two conditions are met: the first entry of this
    /// leader's term was passed to the applier, and no older leader can still have a lease. A new
    /// leader takes every key as read up to a newly drawn timestamp. Both conditions are needed for
    /// that to cover all earlier reads and writes.
    pub(crate) fn announce_lead(&mut self, range: RangeId, now: MonoTime) {
        let Some(slot) = self.groups.get_mut(range) else {
            self.settling.remove(&range);
            return;
        };

        let term = slot.group.term();

        // The leadership is lost again, or was announced already.
        if !slot.group.is_leader() || slot.announced == term {
            self.settling.remove(&range);
            return;
        }

        if now < slot.group.settled_at() {
            return;
        }

        self.settling.remove(&range);
        if slot.begun != term {
            // Its first commit has waited for the read leases of earlier terms.
            return self.groups.look_at(range);
        }
        slot.announced = term;
        self.views.is_stale = true;

        // There is a leader, so this replica starts no further elections.
        slot.eager_ticks = 0;
        slot.lost_at = None;

        StatsBoard::add(&self.core.stats.elections_won, 1);
        self.tasks.push(ApplyTask::Lead { range, term });

        // Reads that came during the election would otherwise wait for a tick.
        self.start_reads(range, now);
    }

    /// Ends the open proposals of a former leader with an unknown outcome, if no new leader has
    /// decided them within an election timeout.
    pub(crate) fn expire_proposals(&mut self, range: RangeId) {
        let patience = self.config.election_ticks as u64;
        let Some(slot) = self.groups.get_mut(range) else { return };
        if slot.lost_at.is_some_and(|since| self.ticks >= since + patience) {
            slot.proposals.give_up("leadership was lost before the outcome was known");
            slot.lost_at = None;
        }
    }
}

impl RaftLoop {
    /// The time at which the first waiting group can start to serve.
    pub(crate) fn next_settled(&self) -> Option<MonoTime> {
        let waiting = self.settling.iter().filter_map(|range| self.groups.get(*range));
        waiting.map(|slot| slot.group.settled_at()).min()
    }
}

/// Ends the waiting reads and outgoing snapshots of a replica that does not lead. Its open
/// proposals may still be committed, so they get some more time.
fn retire(slot: &mut Slot, ticks: u64) {
    let shared = slot.shared.clone();
    slot.refuse_waiting(|| shared.not_leader());
    slot.sends.clear();
    if !slot.proposals.is_empty() && slot.lost_at.is_none() {
        slot.lost_at = Some(ticks);
    }
}
