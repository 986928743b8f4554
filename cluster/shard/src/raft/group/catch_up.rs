//! Followers that lag far behind their leader.
//!
//! **The log stays for a follower that gains on it.** One that has got a snapshot keeps it in any case: otherwise a busy
//! range would send one after the other. If that one does not gain, the range takes fewer commands until it has caught
//! up. The same holds for one that falls further behind in a retained log.
//!
//! **A non-voter slows no writes**, and keeps the log only while it gains.

use super::Slot;
use super::hibernate::Peers;
use super::truncate::PATIENCE;
use crate::raft::RaftLoop;
use base::{NodeId, RangeId, ReplicaId, ReplicaKind};
use consensus::PeerProgress;

/// A replica that lacks at most this many committed entries counts as up to date.
pub(crate) const LAG_MAX: u64 = 64;

/// A follower that has taken no entry for so many election timeouts holds nothing back.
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
    /// Samples for which it may go on without a new entry.
    credit: u64,
    is_gaining: bool,
    /// Commands that the range may take until the next sample.
    allowance: Option<u64>,
}

impl CatchUp {
    /// True if the entries that it lacks must stay.
    pub(crate) fn holds_log(&self) -> bool {
        self.credit > 0 && (self.snapshots > 0 || self.is_gaining)
    }

    /// Nothing bounds the lag of a non-voter, so only a gain renews its credit.
    fn sample_non_voter(&mut self, matched: u64, lag: u64) {
        if let Some((_, lag_before)) = self.sample.replace((matched, lag)) {
            self.is_gaining = lag < lag_before;
            self.credit = if self.is_gaining {
                (self.credit + 1).min(STALL_MAX)
            } else {
                self.credit.saturating_sub(1)
            };
        }
        self.allowance = None;
    }

    fn take_sample(&mut self, matched: u64, lag: u64, is_log_long: bool) {
        let Some((matched_before, lag_before)) = self.sample.replace((matched, lag)) else {
            return;
        };
        let taken = matched.saturating_sub(matched_before);
        let falls_behind = is_log_long && self.credit == STALL_MAX && lag > lag_before;
        self.credit = if taken > 0 { STALL_MAX } else { self.credit.saturating_sub(1) };
        self.is_gaining = lag < lag_before - lag_before / 16;

        let is_slowed = taken > 0
            && (self.allowance.is_some()
                || falls_behind
                || (self.snapshots > 0 && !self.is_gaining));
        self.allowance = is_slowed.then_some(taken.div_ceil(2));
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

    /// True for a non-voter that no change is about to promote.
    fn stays_non_voter(&self, replica: u64) -> bool {
        self.node_of(replica).is_some_and(|node| {
            self.shared.descriptor().kind_on(node) == Some(ReplicaKind::NON_VOTER)
                && !self.change.as_ref().is_some_and(|job| job.promotes(node))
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
    /// Looks at the followers of a leader, and says how many commands it takes until the next tick.
    pub(crate) fn watch_followers(&mut self, range: RangeId) {
        let (ticks, period) = (self.ticks, self.config.election_ticks as u64);
        let Some(slot) = self.groups.get_mut(range) else { return };
        let followers = if slot.group.is_leader() { slot.group.progress() } else { Vec::new() };
        let (commit, mut before) =
            (slot.group.status().commit, std::mem::take(&mut slot.catch_ups));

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
            } else if ticks.is_multiple_of(period) && slot.stays_non_voter(replica) {
                own.sample_non_voter(matched, lag);
            } else if ticks.is_multiple_of(period) {
                let is_log_long = lag > self.config.log_entries_max * PATIENCE
                    || slot.bytes_of(lag) > self.config.log_bytes_max * PATIENCE;
                own.take_sample(
                    matched,
                    lag,
                    is_log_long && self.retained.oversized.contains(&range),
                );
            }
            slot.catch_ups.insert(replica, own);
        }

        // The allowance is spread over the ticks.
        let (allowance, tick) =
            (slot.catch_ups.values().filter_map(|own| own.allowance).min(), ticks % period);
        slot.quota =
            allowance.map(|all| (all * (tick + 1) / period - all * tick / period) as usize);
        if !slot.inbound.is_empty() {
            self.groups.ask(range);
        }
    }
}
