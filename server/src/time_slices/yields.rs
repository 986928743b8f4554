//! On few cores, long work offers its processor to short commits (`docs/design/replication.md#flow-control`).
//!
//! Linux lets a thread that wakes from a sync wait for the next tick of its scheduler, which is up to 4 ms away.

use std::cell::Cell;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// Each offer that is taken costs the rest of the thread's turn, so more of them would starve it.
const EVERY: Duration = Duration::from_micros(300);

/// Offers end so many looks of the watch after the last short commit.
const LOOKS: u8 = 5;

/// That of the process.
pub(super) static YIELDS: Yields = Yields(AtomicU8::new(0));

thread_local! {
    static LAST: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// The looks that are left.
pub(super) struct Yields(AtomicU8);

impl Yields {
    pub(super) fn begin(&self) {
        // Long work reads it all the time.
        if self.0.load(Relaxed) != LOOKS {
            self.0.store(LOOKS, Relaxed);
        }
    }

    pub(super) fn count_look(&self) {
        let _ = self.0.fetch_update(Relaxed, Relaxed, |looks| looks.checked_sub(1));
    }

    /// For long work on a thread of its own.
    pub(super) fn offer(&self, now: Instant) {
        if self.is_due(now) {
            std::thread::yield_now();
            LAST.set(Some(Instant::now()));
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.0.load(Relaxed) > 0 && LAST.get().is_none_or(|last| now >= last + EVERY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offers_are_spaced_and_end_with_the_short_commits() {
        let (yields, now) = (Yields(AtomicU8::new(0)), Instant::now());
        assert!(!yields.is_due(now));

        yields.begin();
        LAST.set(Some(now));
        assert_eq!([now, now + EVERY].map(|now| yields.is_due(now)), [false, true]);

        for look in 1..=2 * LOOKS {
            yields.count_look();
            assert_eq!(yields.is_due(now + EVERY), look < LOOKS);
        }
    }
}
