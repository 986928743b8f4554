//! Followers that lag far behind their leader.
//!
//! **The log stays for a follower that gains on it.** One that has got a snapshot has some time to begin with that:
//! otherwise a busy range would send one after the other.
//!
//! **Only the learner of a move slows writes**, if it has got its snapshot and does not gain: the range then takes half
//! as many bytes as the learner. A voter or non-voter that is too slow loses the log instead.

use super::Slot;
use super::hibernate::Peers;
use crate::raft::RaftLoop;
use base::{NodeId, RangeId, ReplicaId, ReplicaKind};
use consensus::PeerProgress;
use std::mem::take;

/// A replica that lacks at most this many committed entries counts as up to date.
pub(crate) const LAG_MAX: u64 = 64;

/// A follower that has made no progress for so many election timeouts holds nothing back.
const STALL_MAX: u64 = 5;

/// A follower takes no entries while so many bytes wait in memory for its applier.
const APPLY_BACKLOG_MAX: u64 = 128 << 20;

/// One such follower, as its leader has sampled it once in each election timeout.
#[derive(Default)]
pub(crate) struct CatchUp {
    /// How many it has got since it was up to date.
    pub(crate) snapshots: u32,
    /// The last entry that it had, and how many it lacked.
    sample: Option<(u64, u64)>,
    /// The bytes that were sent to it since then, and those that the log has gained.
    pub(crate) sent_bytes: u64,
    pub(crate) appended_bytes: u64,
    /// Samples for which it may go on without progress.
    credit: u64,
    is_gaining: bool,
    /// Bytes of commands that the range may take until the next sample.
    allowance: Option<u64>,
}

impl CatchUp {
    /// True if the entries that it lacks must stay.
    pub(crate) fn holds_log(&self) -> bool {
        self.credit > 0 && (self.snapshots > 0 || self.is_gaining)
    }

    /// `is_joining`: a change of members waits for it.
    fn take_sample(&mut self, matched: u64, lag: u64, is_joining: bool) {
        let (sent, appended) = (take(&mut self.sent_bytes), take(&mut self.appended_bytes));
        let Some((matched_before, lag_before)) = self.sample.replace((matched, lag)) else {
            return;
        };

        // Entries differ in size: a follower that takes a load gains although it lacks ever more small ones.
        let has_taken = matched > matched_before;
        self.is_gaining = lag < lag_before || has_taken && sent / 2 > appended;

        // Nothing bounds the lag of the others, so only a gain renews their credit.
        self.credit = match is_joining {
            true if has_taken => STALL_MAX,
            false if self.is_gaining => (self.credit + 1).min(STALL_MAX),
            _ => self.credit.saturating_sub(1),
        };

        let is_near_end = lag < lag_before - lag_before / 16;
        let is_slowed = self.allowance.is_some() || self.snapshots > 0 && !is_near_end;
        self.allowance = (is_joining && has_taken && is_slowed).then_some(sent.div_ceil(2));
    }
}

impl Slot {
    /// On a leader: the voters that are silent, or lack an entry that was committed an election timeout ago.
    pub(crate) fn lagging_voters(&self, peers: &Peers) -> Vec<NodeId> {
        if !self.group.is_leader() {
            return Vec::new();
        }
        let voters = &self.group.membership().voters;
        let lagging = |p: PeerProgress| {
            self.node_of(p.replica)
                .filter(|node| p.matched < self.commit_samples[0] || peers.is_lost(*node))
        };
        self.group
            .progress()
            .into_iter()
            .filter(|p| voters.contains(&p.replica))
            .filter_map(lagging)
            .collect()
    }

    /// True for a replica that is about to become a voter.
    fn is_joining(&self, replica: u64) -> bool {
        self.node_of(replica).is_some_and(|node| match self.shared.descriptor().kind_on(node) {
            Some(ReplicaKind::Voter) => false,
            Some(ReplicaKind::Learner) => true,
            _ => self.change.as_ref().is_some_and(|job| job.promotes(node)),
        })
    }

    /// Estimates the size of so many entries of the log.
    fn bytes_of(&self, entries: u64) -> u64 {
        let status = self.group.status();
        let all = (status.last + 1).saturating_sub(status.first).max(1);
        self.log_bytes / all * entries.min(all)
    }

    /// True if entries arrive faster than they are applied.
    pub(crate) fn has_apply_backlog(&self) -> bool {
        self.log_bytes > APPLY_BACKLOG_MAX
            && self.bytes_of(self.group.status().commit.saturating_sub(self.shared.applied()))
                > APPLY_BACKLOG_MAX
    }
}

impl RaftLoop {
    /// Looks at the followers of a leader, and says how many bytes of commands it takes until the next tick.
    pub(crate) fn watch_followers(&mut self, range: RangeId) {
        let (ticks, period) = (self.ticks, self.config.election_ticks as u64);
        let Some(slot) = self.groups.get_mut(range) else { return };
        let followers = if slot.group.is_leader() { slot.group.progress() } else { Vec::new() };
        let (commit, mut before) = (slot.group.status().commit, take(&mut slot.catch_ups));

        if !slot.group.is_leader() {
            slot.commit_samples = [0; 2];
        } else if ticks.is_multiple_of(period) {
            slot.commit_samples = [slot.commit_samples[1], commit];
        }

        for PeerProgress { replica, matched, is_in_snapshot, .. } in followers {
            let (mut own, lag) =
                (before.remove(&replica).unwrap_or_default(), commit.saturating_sub(matched));
            if is_in_snapshot || slot.sends.contains_key(&ReplicaId(replica)) {
                own = CatchUp { snapshots: own.snapshots, credit: STALL_MAX, ..CatchUp::default() };
            } else if lag <= LAG_MAX {
                continue;
            } else if ticks.is_multiple_of(period) {
                own.take_sample(matched, lag, slot.is_joining(replica));
            }
            slot.catch_ups.insert(replica, own);
        }

        // The allowance is spread over the ticks. A command that has overdrawn it is paid for by the next ones.
        let allowance = slot.catch_ups.values().filter_map(|own| own.allowance).min();
        let debt = slot.quota.unwrap_or(0).min(0);
        slot.quota = allowance.map(|all| debt + all.div_ceil(period) as i64);
        if !slot.inbound.is_empty() {
            self.groups.ask(range);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After a snapshot and ten samples, in each of which it takes 8 entries and the range 100.
    fn falling_behind(is_joining: bool, sent_bytes: u64) -> CatchUp {
        let mut own = CatchUp { snapshots: 1, credit: STALL_MAX, ..CatchUp::default() };
        for sample in 0..10 {
            (own.sent_bytes, own.appended_bytes) = (sent_bytes, 10_000);
            own.take_sample(8 * sample, 1_000 + 92 * sample, is_joining);
        }
        own
    }

    #[test]
    fn a_voter_slows_no_writes_and_holds_the_log_while_it_gains_in_bytes() {
        let (loading, slow) = (falling_behind(false, 8 << 20), falling_behind(false, 800));
        assert_eq!((loading.allowance, loading.holds_log()), (None, true));
        assert_eq!((slow.allowance, slow.holds_log()), (None, false));
    }

    #[test]
    fn a_learner_allows_half_the_bytes_that_it_takes() {
        let (loading, slow) = (falling_behind(true, 8 << 20), falling_behind(true, 800));
        assert_eq!((loading.allowance, loading.holds_log()), (Some(4 << 20), true));
        assert_eq!((slow.allowance, slow.holds_log()), (Some(400), true));
    }
}
