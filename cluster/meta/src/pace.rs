//! The oracle's clock: it follows the wall clock, but never jumps.
//!
//! Transactions expire and old versions are collected by oracle time. If the wall clock jumps ahead
//! by an hour, that must not expire every transaction. So oracle time advances with monotonic time,
//! a quarter faster while the wall clock is ahead and a quarter slower while it is behind.

use base::oracle_time::follow;
use base::{MonoTime, Timestamp};

/// A wall clock that shows a later time than this is wrong: the year 3084.
const MICROS_MAX: u64 = 1000 << 45;

/// The present oracle time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Oracle time in nanoseconds at `since`.
    nanos: u128,
    since: MonoTime,
}

impl Pace {
    /// Starts at `from`. A new cluster has no past timestamps and starts at the wall clock.
    pub(crate) fn start(from: Timestamp, wall_micros: u64, now: MonoTime) -> Pace {
        let micros =
            if from == Timestamp::ZERO { believed(wall_micros) } else { from.millis() * 1000 };
        Pace { nanos: u128::from(micros) * 1000, since: now }
    }

    /// Advances to `now` and returns the oracle time in microseconds.
    pub(crate) fn advance(&mut self, wall_micros: u64, now: MonoTime) -> u64 {
        let wall = u128::from(believed(wall_micros)) * 1000;
        self.nanos = follow(self.nanos, now.since(self.since).as_nanos(), wall);
        self.since = self.since.max(now);
        (self.nanos / 1000) as u64
    }
}

/// Limits a wall clock to a time that a timestamp can hold.
fn believed(wall_micros: u64) -> u64 {
    wall_micros.min(MICROS_MAX)
}
