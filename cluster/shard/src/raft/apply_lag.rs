//! Finds out that a partition's applier lags.
//!
//! Raft elects by the log, and a follower may log faster than it applies. As the leader of any range, even an idle one, it
//! would serve nothing until the whole queue is applied.

use crate::raft::raft_loop::RaftLoop;
use std::sync::atomic::Ordering::Relaxed;

/// A poll takes all waiting tasks. The applier lags if that lasts so many election timeouts.
const TIMEOUTS_MAX: usize = 2;

/// It counts ticks, so a pause of the process is no lag.
#[derive(Default)]
pub(crate) struct ApplyLag {
    progress: u64,
    /// Ticks of the present poll and of the one before, while there has been work.
    present: usize,
    previous: usize,
}

impl ApplyLag {
    /// For how many ticks a new task may wait.
    fn tick(&mut self, progress: u64, has_work: bool) -> usize {
        if !has_work {
            (self.present, self.previous) = (0, 0);
        } else if progress == self.progress {
            self.present += 1;
        } else {
            self.previous = std::mem::take(&mut self.present);
        }
        self.progress = progress;
        self.present.max(self.previous)
    }
}

impl RaftLoop {
    pub(crate) fn tick_apply_lag(&mut self) {
        let polls = &self.shared().apply_polls;
        let has_work = polls.running().is_some() || self.applier.look(|tasks| !tasks.is_empty());
        let progress = polls.value();
        let lags =
            self.apply_lag.tick(progress, has_work) >= TIMEOUTS_MAX * self.config.election_ticks;
        if !self.shared().applier_lags.swap(lags, Relaxed) && lags {
            tracing::warn!(
                partition = self.partition,
                "applying the Raft log lags: the node takes no new leaders"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_long_poll_counts_until_a_short_one_or_a_rest() {
        let mut lag = super::ApplyLag::default();
        let waits = [1, 1, 1, 3, 3, 5, 7, 7].map(|progress| lag.tick(progress, true));
        assert_eq!(waits, [0, 1, 2, 2, 2, 1, 0, 1]);
        assert_eq!(lag.tick(8, false), 0);
    }
}
