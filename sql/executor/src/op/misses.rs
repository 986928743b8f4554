//! Tells when a lock under a limit has fallen behind the writers, as the worker of a queue does while it waits.

use base::api::lock::LockWait;

/// Most rows that are looked at together then.
pub(super) const RUN_ROWS_MAX: usize = 64;

/// After a single miss, that look would mostly cost more than it saves.
const MISSES_MIN: u32 = 2;

/// Counts the steps in a row whose rows had changed, and no longer qualified.
#[derive(Clone, Copy, Default)]
pub(super) struct Misses(u32);

impl Misses {
    pub(super) fn note(&mut self, is_miss: bool) {
        self.0 = if is_miss { self.0.saturating_add(1) } else { 0 };
    }

    /// True if the next rows should go through [`txn::Txn::lock_changed_rows`]. SKIP LOCKED never waits, and so keeps up.
    pub(super) fn is_behind(self, wait: LockWait) -> bool {
        self.0 >= MISSES_MIN && wait != LockWait::Skip
    }
}
