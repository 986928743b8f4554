//! Time as an argument. Code that needs the time or a pause gets a [`Clock`], so that the simulator
//! can replace it.

use crate::BoxFuture;
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

/// Monotonic time since some fixed moment of this process, in nanoseconds. Never compared across
/// processes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MonoTime(pub u64);

impl MonoTime {
    /// Time passed since an earlier moment; zero when it is not earlier.
    pub fn since(self, earlier: MonoTime) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl std::ops::Add<Duration> for MonoTime {
    type Output = MonoTime;
    fn add(self, d: Duration) -> MonoTime {
        MonoTime(self.0 + d.as_nanos() as u64)
    }
}

/// The only way to learn the time or to wait. The server gives the real one, the simulator its own.
pub trait Clock: Send + Sync {
    /// Monotonic time: it never goes back. Use it to measure durations.
    fn now(&self) -> MonoTime;
    /// Microseconds since 1970. A hint for people and for the oracle's physical part only.
    fn wall_micros(&self) -> u64;
    /// Milliseconds since 1970, by the same clock.
    fn wall_millis(&self) -> u64 {
        self.wall_micros() / 1000
    }
    /// 64 bits that cannot be guessed, for keys and tokens. The real clock asks the system; any
    /// other one gives the same numbers in each run.
    fn secret(&self) -> u64 {
        self.now().0.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
    }
    /// Returns a future that completes after this time.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;
    /// Runs a future in the background to its end.
    fn spawn(&self, future: BoxFuture<'static, ()>);
    /// The same for one that computes for long.
    fn spawn_long(&self, future: BoxFuture<'static, ()>) {
        self.spawn(future);
    }
    /// True when the calling task has computed for so long that other tasks should run first. It
    /// then awaits [`yield_if_due`]. Always false where tasks do not share threads.
    fn is_time_slice_over(&self) -> bool {
        false
    }
    /// Runs a long computation without pauses on a thread where it delays no other task. It may
    /// still be running when this returns.
    fn compute(&self, work: Box<dyn FnOnce() + Send>) {
        work();
    }
}

/// Lets other tasks run first when the calling one has computed for long. Long loops wait for it
/// every few milliseconds:
///
/// ```
/// # use base::{Clock, yield_if_due};
/// async fn sum(numbers: &[u64], clock: &dyn Clock) -> u64 {
///     let mut sum = 0;
///     for some in numbers.chunks(100_000) {
///         sum += some.iter().sum::<u64>();
///         yield_if_due(|| clock.is_time_slice_over()).await;
///     }
///     sum
/// }
/// ```
pub async fn yield_if_due(is_time_slice_over: impl Fn() -> bool) {
    poll_fn(|cx| {
        if !is_time_slice_over() {
            return Poll::Ready(());
        }

        // Without this the task would never run again: no other event wakes it.
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await
}

/// `None` if the time is over first.
pub async fn timeout<T>(
    clock: &dyn Clock,
    limit: Duration,
    work: impl Future<Output = T>,
) -> Option<T> {
    let (mut work, mut end) = (std::pin::pin!(work), clock.sleep(limit));
    poll_fn(|cx| match work.as_mut().poll(cx) {
        Poll::Ready(value) => Poll::Ready(Some(value)),
        Poll::Pending => end.as_mut().poll(cx).map(|()| None),
    })
    .await
}
