//! The timestamp oracle. It gives out unique, growing timestamps from a window whose end is
//! replicated.
//!
//! ```text
//!          given out        free to give out         not reserved yet
//!   ├───────────────────┤├──────────────────────┤├─────────────────────►
//!                       next                   end (replicated)
//! ```
//!
//! The leader reserves a window through Raft. Then a draw is one compare-and-swap, without any
//! message. A new leader starts at the replicated end, so it is above every timestamp that earlier
//! leaders gave out.
//!
//! A draw counts only if the lease is still valid *after* it: then no other node led when it was
//! made.

use crate::pace::Pace;
use base::oracle_time::ClockSample;
use base::{MonoTime, Timestamp};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Interval between updates of the oracle's present time. A read of the past is no more exact than this.
const REFRESH_NANOS: u64 = 20_000;

/// The window of the leader's present term. In term 0 the oracle gives out nothing.
#[derive(Default)]
pub(crate) struct Oracle {
    /// The term for which the window was reserved.
    term: AtomicU64,
    /// The next timestamp to give out; only grows.
    next: AtomicU64,
    /// No timestamp at or above this may be given out.
    end: AtomicU64,
    /// The present time as a timestamp. Draws do not fall behind it.
    present: AtomicU64,
    /// The monotonic time at which `present` must be updated.
    refresh_at: AtomicU64,
    pace: Mutex<Option<Pace>>,
}

impl Oracle {
    /// The term for which it gives out timestamps.
    pub(crate) fn term(&self) -> u64 {
        self.term.load(Ordering::Acquire)
    }

    /// Starts a term. Earlier leaders may have given out every timestamp below `from`, the
    /// replicated end. Draws fail until a window is reserved.
    pub(crate) fn start(&self, term: u64, from: Timestamp, wall_micros: u64, now: MonoTime) {
        let mut pace = self.pace.lock();

        // Term 0 stops concurrent draws from counting until everything below is set.
        self.term.store(0, Ordering::Release);
        let fresh = Pace::start(from, wall_micros, now);
        self.end.store(from.0, Ordering::Release);

        // Timestamp 0 means "before everything" and is never given out.
        let first = from.0.max(1);
        let drawn = self.next.fetch_max(first, Ordering::AcqRel);
        assert!(drawn <= first, "the replicated end is above every timestamp given out before");

        *pace = Some(fresh);
        drop(pace);

        // The present time of an earlier term may lie ahead of this one's. Start again, as
        // otherwise time would stop until it is reached.
        self.present.store(0, Ordering::Release);
        self.refresh_at.store(0, Ordering::Release);
        self.refresh(wall_micros, now);
        self.term.store(term, Ordering::Release);
    }

    /// Allows draws below `end`, if `term` is still the present one.
    pub(crate) fn extend(&self, term: u64, end: Timestamp) {
        // `start` takes the same lock, so a window of an old term never extends a new one.
        let _pace = self.pace.lock();
        if self.term() == term {
            self.end.fetch_max(end.0, Ordering::AcqRel);
        }
    }

    /// Updates the present time, unless another thread is doing that.
    pub(crate) fn refresh(&self, wall_micros: u64, now: MonoTime) {
        if let Some(mut pace) = self.pace.try_lock()
            && let Some(pace) = pace.as_mut()
        {
            let present = Timestamp::from_micros(pace.advance(wall_micros, now));
            self.present.fetch_max(present.0, Ordering::AcqRel);
            self.refresh_at.store(now.0.saturating_add(REFRESH_NANOS), Ordering::Release);
        }
    }

    /// Sets the present time forward. Draws fail until a window is reserved there.
    pub(crate) fn skip(&self, to: Timestamp, wall_micros: u64, now: MonoTime) {
        let mut pace = self.pace.lock();
        if self.present.fetch_max(to.0, Ordering::AcqRel) < to.0 {
            *pace = Some(Pace::start(to, wall_micros, now));
        }
    }

    /// Both clocks now; `None` before the first term.
    pub(crate) fn sample(&self, wall: u64, now: MonoTime) -> Option<ClockSample> {
        Some(ClockSample { wall, oracle: self.pace.lock().as_mut()?.advance(wall, now) })
    }

    /// True when [`Oracle::refresh`] is due.
    pub(crate) fn is_stale(&self, now: MonoTime) -> bool {
        now.0 >= self.refresh_at.load(Ordering::Acquire)
    }

    /// Takes `count` timestamps; `None` when the window does not reach that far. The caller checks
    /// the lease and the term afterwards.
    pub(crate) fn take(&self, count: u32) -> Option<Timestamp> {
        let present = self.present.load(Ordering::Acquire);
        let mut next = self.next.load(Ordering::Acquire);
        loop {
            // Skip to the present time if the draws have fallen behind it.
            let first = next.max(present);

            let behind = first.checked_add(u64::from(count))?;
            if behind > self.end.load(Ordering::Acquire) {
                return None;
            }

            match self.next.compare_exchange_weak(next, behind, Ordering::AcqRel, Ordering::Acquire)
            {
                Ok(_) => return Some(Timestamp(first)),
                Err(seen) => next = seen,
            }
        }
    }

    /// Every later draw, by this or a later leader, is at or above this.
    pub(crate) fn drawn(&self) -> Timestamp {
        Timestamp(self.next.load(Ordering::Acquire))
    }

    /// The present time, or the next draw if that is later.
    pub(crate) fn present(&self) -> Timestamp {
        let next = self.next.load(Ordering::Acquire);
        Timestamp(next.max(self.present.load(Ordering::Acquire)))
    }

    /// How far the draws have run ahead of the present time.
    pub(crate) fn lead(&self) -> Duration {
        let present = Timestamp(self.present.load(Ordering::Acquire));
        Duration::from_millis(self.drawn().millis().saturating_sub(present.millis()))
    }

    /// The end of the window.
    pub(crate) fn end(&self) -> Timestamp {
        Timestamp(self.end.load(Ordering::Acquire))
    }
}
