//! The real clock, behind [`base::Clock`].

use crate::memory::Job;
use crate::time_slices::{self, in_long_time_slices, in_time_slices};
use base::{BoxFuture, Clock, MonoTime};
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;
use tokio::runtime::Handle;

/// This clock continues while the machine is suspended, as the clocks of other nodes do. With the
/// standard library's clock, which stops, a node could wake up and believe that its lease is still
/// valid.
#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::Monotonic;

/// Monotonic time since the start of the machine. Waiting and background work use tokio.
pub(crate) struct RealClock {
    runtime: Handle,
}

impl RealClock {
    /// A clock whose background work runs on this runtime.
    pub(crate) fn new(runtime: Handle) -> Self {
        Self { runtime }
    }

    pub(crate) fn monotonic() -> MonoTime {
        let now = clock_gettime(CLOCK);
        MonoTime(now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64)
    }
}

impl Clock for RealClock {
    fn now(&self) -> MonoTime {
        RealClock::monotonic()
    }

    fn wall_micros(&self) -> u64 {
        // A clock that shows a time before 1970 counts as 1970: no rule depends on the wall clock.
        let now = clock_gettime(ClockId::Realtime);
        u64::try_from(now.tv_sec * 1_000_000 + now.tv_nsec / 1_000).unwrap_or(0)
    }

    fn secret(&self) -> u64 {
        rand::random()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, future: BoxFuture<'static, ()>) {
        self.runtime.spawn(in_time_slices(future));
    }

    fn spawn_long(&self, future: BoxFuture<'static, ()>) {
        self.runtime.spawn(in_long_time_slices(Job::new().run(future)));
    }

    fn is_time_slice_over(&self) -> bool {
        time_slices::is_over()
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) {
        let job = Job::new();
        self.runtime.spawn_blocking(move || job.call(work));
    }
}
