//! Shortens logs. Every replica shortens its own log, up to the last applied entry.
//!
//! A leader keeps the entries that live followers and outgoing snapshots still need, up to a limit.
//! A follower that needs older ones gets a snapshot.

use crate::raft::error::RaftError;
use crate::raft::raft_loop::RaftLoop;
use base::RangeId;
use consensus::ConsensusError;
use storage::raft_log;

/// The log of a leader without followers has this part of the usual size.
const ALONE: u64 = 8;

/// For a slow follower the log may grow to this many times its usual size.
const PATIENCE: u64 = 4;

impl RaftLoop {
    /// Shortens the log if it has grown too long.
    pub(crate) fn cut_log(&mut self, range: RangeId) -> Result<(), RaftError> {
        let Some(slot) = self.groups.get_mut(range) else { return Ok(()) };
        let status = slot.group.status();
        let entries = status.applied.saturating_sub(status.first);
        let is_long = entries > self.config.log_entries_max;
        let mut is_large = slot.log_bytes > self.config.log_bytes_max && entries > 0;

        // Without followers no replica will ask for entries. Those that are dropped soon are not written to a file.
        if !is_large && slot.log_bytes > self.config.log_bytes_max / ALONE && entries > 0 {
            is_large = slot.group.is_leader() && slot.group.progress().is_empty();
        }
        if !is_long && !is_large {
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
        if slot.group.is_leader() && is_patient {
            let lags =
                slot.group.progress().into_iter().filter(|p| p.is_active && !p.is_in_snapshot);
            cut = lags.map(|p| p.matched).fold(cut, u64::min);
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
        let first = slot.group.status().first;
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
            slot.log_bytes = 0;
        }
        Ok(())
    }
}
