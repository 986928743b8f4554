//! The pace at which a node installs large snapshots.

use base::MonoTime;
use std::time::Duration;

/// Spreads the batches of all snapshots of a partition over time.
pub(crate) struct InstallPace {
    between_batches: Duration,
    due: MonoTime,
}

impl InstallPace {
    pub(crate) fn new(between_batches: Duration) -> InstallPace {
        InstallPace { between_batches, due: MonoTime(0) }
    }

    /// The time of the next turn.
    pub(crate) fn due(&self) -> MonoTime {
        self.due
    }

    /// True if a batch may be written now. Time that was not used is lost, so no burst follows a pause.
    pub(crate) fn take_turn(&mut self, now: MonoTime) -> bool {
        let is_due = self.due <= now;
        if is_due {
            self.due = now + self.between_batches;
        }
        is_due
    }
}
