//! Retains logs beyond their usual size, so that a voter that was away needs no snapshot.
//!
//! **Within the limits of [`LogRetention`], no replica drops an entry that an absent voter may lack.** Followers retain too,
//! as any of them may lead when the voter returns. Safety does not depend on it: a snapshot replaces what is missing.
//!
//! A damaged store may be unable to send one, and the absent voter may have the only good copy. It can give that only once it
//! has caught up. So such a store retains its logs for any absence, as far as it has room.

use crate::cut::bytes_in;
use crate::raft::error::RaftError;
use crate::raft::group::Slot;
use crate::raft::raft_loop::RaftLoop;
use base::zoo::Bug;
use base::{MonoTime, RangeId, ReplicaId};
use consensus::PeerProgress;
use std::collections::BTreeSet;
use std::time::Duration;

/// A log that is larger than this and than twice its range costs more than a snapshot. The size of a range alone says
/// too little: it is compressed, and a snapshot is not.
const LOG_BYTES_ALLOWED: u64 = 1 << 30;

/// The limits of a node's retained logs. The default retains nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogRetention {
    /// How long a voter may be away.
    pub absence: Duration,
    /// Of all these logs together.
    pub bytes: u64,
}

/// The state of one partition.
#[derive(Default)]
pub(crate) struct RetainedLogs {
    limits: LogRetention,
    /// Groups whose logs are over their usual size. They may hibernate, and get no ticks then.
    pub(super) oversized: BTreeSet<RangeId>,
    /// Those that are over the limit of bytes too.
    evicted: BTreeSet<RangeId>,
}

impl RaftLoop {
    /// The index after which entries are retained, if any are.
    pub(super) fn retained_after(&self, slot: &Slot, now: MonoTime) -> Option<u64> {
        let LogRetention { absence, bytes } = self.retained.limits;
        if bytes == 0 || self.retained.evicted.contains(&slot.shared.range) {
            return None;
        }

        if !slot.group.is_leader() {
            let descriptor = slot.shared.descriptor();

            // After a restart a follower does not know for whom it has retained the log, nor how far that one is.
            let may_lag = slot.log_inherited.is_some_and(|at| now.since(at) < absence)
                || descriptor.voters().any(|node| self.peers.may_lag(node, absence, now));
            return (may_lag && !Bug::FollowerDropsRetainedLog.is_planted()).then_some(0);
        }

        // A new leader knows nothing of a follower before its first answer.
        let first = slot.group.status().first;
        let can_use_log = |p: &PeerProgress| {
            (p.matched == 0 || p.matched + 1 >= first)
                && !slot.sends.contains_key(&ReplicaId(p.replica))
                && slot.group.membership().voters.contains(&p.replica)
                && slot
                    .node_of(p.replica)
                    .is_some_and(|node| self.peers.silence(node, now) < absence)
        };
        slot.group.progress().into_iter().filter(can_use_log).map(|p| p.matched).min()
    }

    /// Enforces the limits once in each election timeout. The largest logs are given up first.
    pub(crate) fn tick_retention(&mut self, now: MonoTime) -> Result<(), RaftError> {
        self.retained.limits = *self.core.log_retention.lock();
        let is_damaged = self.engine.is_damaged();
        if is_damaged {
            self.retained.limits.absence = Duration::MAX;
        }
        if !self.ticks.is_multiple_of(self.config.election_ticks as u64) {
            return Ok(());
        }

        let oversized = std::mem::take(&mut self.retained.oversized);
        let mut slots: Vec<&Slot> =
            oversized.iter().filter_map(|range| self.groups.get(*range)).collect();
        slots.sort_by_key(|slot| slot.log_bytes);
        self.retained.evicted.retain(|range| oversized.contains(range));

        let mut budget = self.retained.limits.bytes / self.core.partitions.len() as u64;
        for slot in slots {
            let beats_snapshot = is_damaged
                || slot.log_bytes <= LOG_BYTES_ALLOWED
                || slot.log_bytes / 2 <= bytes_in(&self.engine, &slot.shared.descriptor().spans);
            if beats_snapshot && slot.log_bytes <= budget {
                budget -= slot.log_bytes;
            } else {
                self.retained.evicted.insert(slot.shared.range);
            }
        }
        oversized.into_iter().try_for_each(|range| self.cut_log(range, now))
    }
}
