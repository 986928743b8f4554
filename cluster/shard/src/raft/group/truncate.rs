//! Shortens logs. Every replica shortens its own log, up to the last applied entry.
//!
//! A leader keeps the entries that outgoing snapshots and live followers still need ([`super::catch_up`]).
//! All replicas keep those of absent voters ([`super::retention`]). A follower that needs older ones gets a snapshot.

use super::catch_up::CatchUp;
use crate::raft::error::RaftError;
use crate::raft::raft_loop::RaftLoop;
use base::{MonoTime, RangeId};
use consensus::ConsensusError;
use consensus::PeerProgress;
use storage::raft_log;

/// The log of a leader without followers has this part of the usual size.
const ALONE: u64 = 8;

/// Bytes of applied entries that one group keeps in memory, at most.
const CACHE_BYTES_MAX: usize = 4 << 20;

/// For a slow follower the log may grow to this many times its usual size.
pub(super) const PATIENCE: u64 = 4;

/// Entries are deleted one by one, so a long log is cut in several steps.
const CUT_ENTRIES_MAX: u64 = 1 << 16;

impl RaftLoop {
    /// Shortens the log if it has grown too long.
    pub(crate) fn cut_log(&mut self, range: RangeId, now: MonoTime) -> Result<(), RaftError> {
        // The groups share the budgets of the node. Those that hibernate keep nothing in memory.
        let bytes_max = self
            .config
            .log_bytes_max
            .min(self.config.logs_bytes_max / self.groups.len().max(1) as u64);
        let cache_bytes = self.config.log_caches_bytes / self.groups.awake().len().max(1);
        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        slot.group.limit_cache(cache_bytes.min(CACHE_BYTES_MAX));

        let status = slot.group.status();
        let entries = status.applied.saturating_sub(status.first);
        let is_long = entries > self.config.log_entries_max;
        let mut is_large = slot.log_bytes > bytes_max && entries > 0;

        // Without followers no replica will ask for entries. Those that are dropped soon are not written to a file.
        if !is_large && slot.log_bytes > self.config.log_bytes_max / ALONE && entries > 0 {
            is_large = slot.group.is_leader() && slot.group.progress().is_empty();
        }
        if !is_long && !is_large {
            slot.log_inherited = None;
            return Ok(());
        }

        // If the log has too many bytes, a few large entries may be the reason. So none of them
        // are kept.
        let kept = if is_large { 0 } else { self.config.log_entries_kept };
        let wanted = status.applied.saturating_sub(kept);
        let is_patient = slot.log_bytes <= self.config.log_bytes_max * PATIENCE
            && entries <= self.config.log_entries_max * PATIENCE;

        // Entries after the state of an outgoing snapshot must stay, or the receiver would need
        // another snapshot at once.
        let needed = slot.sends.values().filter_map(|send| send.index).min();
        let mut cut = wanted.min(needed.unwrap_or(u64::MAX));

        // A follower that lags only a little should not need a whole snapshot.
        if slot.group.is_leader() {
            let holds = |p: &PeerProgress| {
                let is_catching_up = slot.catch_ups.get(&p.replica).is_some_and(CatchUp::holds_log);
                !p.is_in_snapshot
                    && p.matched + 1 >= status.first
                    && (is_catching_up || is_patient && p.is_active)
            };
            cut = slot
                .group
                .progress()
                .into_iter()
                .filter(holds)
                .map(|p| p.matched)
                .fold(cut, u64::min);
        }

        let retained = self.groups.get(range).and_then(|slot| self.retained_after(slot, now));
        let limit = retained.unwrap_or(u64::MAX).min(status.first + CUT_ENTRIES_MAX);
        if limit < wanted {
            cut = cut.min(limit);
            self.retained.oversized.insert(range);
        }
        if cut <= status.first {
            return Ok(());
        }
        self.cut_log_to(range, cut)
    }

    /// Drops the log up to this entry, but never beyond the last applied one.
    pub(crate) fn cut_log_to(&mut self, range: RangeId, index: u64) -> Result<(), RaftError> {
        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        slot.sync_applied();
        let (first, last) = (slot.group.status().first, slot.group.status().last);
        let (index, term) = match slot.group.compact(index) {
            // The entry is applied, so the replica does not need it. A later cut drops it.
            Err(ConsensusError::Corrupt(why)) => {
                self.engine.report_damage(&why);
                return Ok(());
            }
            last_dropped => last_dropped?,
        };

        // Nothing is dropped if the log begins behind this entry already.
        if index >= first {
            raft_log::truncate(&mut self.batch, range, first, index, term);
            slot.log_bytes = slot.log_bytes / (last + 1 - first) * (last - index);
        }
        Ok(())
    }
}
