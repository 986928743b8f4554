//! Admission: large writes slow down while they delay the small commits of their node.
//!
//! All ranges of a node share one disk and one Raft loop, so a commit waits behind the commands of
//! a load. When a small commit was slow, large commands get a gap between them. The gap doubles
//! while commits stay slow, and shrinks when they are quick. A load that delays no commit runs at
//! full speed.
//!
//! ```text
//!   small commits    quick   slow    slow     quick    quick   quick
//!   large commands   ██████  █ █ █   █   █    █   █    █ █ █   ██████
//! ```
//!
//! **A request waits for a time, never for another request**, and before it takes latches or locks.
//! So the wait cannot be part of a deadlock: for the protocol it is a slow network.

use crate::call::Call;
use base::MonoTime;
use base::api::{Write, WriteOp};
use parking_lot::Mutex;
use std::time::Duration;

/// From this size on, a command is large.
const LARGE_BYTES: usize = 128 << 10;

/// A small commit that takes longer is slow.
const SLOW: Duration = Duration::from_millis(100);

/// The shortest and the longest gap, for a mebibyte. The longest one leaves a load 4 MiB a second.
const GAP_MIN: Duration = Duration::from_millis(16);
const GAP_MAX: Duration = Duration::from_millis(256);

/// The gap is halved after this long without a slow commit.
const HALF_LIFE: Duration = Duration::from_secs(2);

/// Longest wait of one command. Its sender would take a long silence for a failure.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// Sets the pace of the large commands of one node.
#[derive(Default)]
pub(crate) struct Admission(Mutex<Pace>);

#[derive(Default)]
struct Pace {
    /// The gap at the time of the last increase.
    gap: Duration,
    increased: MonoTime,
    /// The next large command may begin at this time.
    next: MonoTime,
}

impl Admission {
    /// Takes note of a commit whose replication has begun and ended at these times.
    pub(crate) fn note_commit(&self, writes: &[Write], begun: MonoTime, now: MonoTime) {
        if now.since(begun) > SLOW && bytes_of(writes) < LARGE_BYTES {
            self.0.lock().increase(begun, now);
        }
    }

    /// How long a command of this size has to wait.
    fn wait(&self, bytes: usize, now: MonoTime) -> Duration {
        let mut pace = self.0.lock();
        let wait = pace.next.since(now).min(WAIT_MAX);
        pace.next = now + wait + pace.gap_at(now).mul_f64(bytes as f64 / f64::from(1 << 20));
        wait
    }
}

impl Pace {
    fn increase(&mut self, begun: MonoTime, now: MonoTime) {
        // Many commits wait for the same sync. They count as one.
        if begun >= self.increased {
            self.gap = (self.gap_at(now) * 2).clamp(GAP_MIN, GAP_MAX);
            self.increased = now;
        }
    }

    fn gap_at(&self, now: MonoTime) -> Duration {
        let halvings = now.since(self.increased).as_millis() / HALF_LIFE.as_millis();
        let gap = self.gap / (1 << halvings.min(16));
        if gap < GAP_MIN { Duration::ZERO } else { gap }
    }
}

/// Waits until a command of this size may be evaluated. Small ones never wait.
pub(crate) async fn admit(call: &Call, bytes: usize) {
    if bytes < LARGE_BYTES {
        return;
    }

    let wait = call.replica.env.admission.wait(bytes, call.now());
    if !wait.is_zero() {
        call.within(wait, std::future::pending::<()>()).await;
    }
}

/// The size of these writes in a command.
pub(crate) fn bytes_of(writes: &[Write]) -> usize {
    let value = |write: &Write| if let WriteOp::Put(value) = &write.op { value.len() } else { 0 };
    writes.iter().map(|write| write.key.len() + value(write)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> MonoTime {
        MonoTime(0) + Duration::from_millis(millis)
    }

    /// The waits in milliseconds of three commands of a mebibyte that arrive together.
    fn waits(admission: &Admission, now: u64) -> [u128; 3] {
        [(); 3].map(|()| admission.wait(1 << 20, at(now)).as_millis())
    }

    #[test]
    fn large_commands_wait_only_while_commits_are_slow() {
        let admission = Admission::default();
        admission.note_commit(&[], at(0), at(50));
        assert_eq!(waits(&admission, 50), [0, 0, 0]);

        // Two commits that were slow together count once.
        admission.note_commit(&[], at(100), at(300));
        admission.note_commit(&[], at(110), at(300));
        assert_eq!(waits(&admission, 300), [0, 16, 32]);

        admission.note_commit(&[], at(400), at(600));
        assert_eq!(waits(&admission, 600), [0, 32, 64]);
        assert_eq!(waits(&admission, 2_600), [0, 16, 32]);
        assert_eq!(waits(&admission, 4_600), [0, 0, 0]);
    }

    #[test]
    fn gaps_and_waits_are_bounded() {
        let admission = Admission::default();
        (0..20).for_each(|n| admission.note_commit(&[], at(n * 200), at(n * 200 + 200)));
        assert_eq!(waits(&admission, 4_000), [0, 256, 512]);

        let longest = (0..100).map(|_| admission.wait(1 << 20, at(4_000))).max();
        assert_eq!(longest, Some(WAIT_MAX));
    }
}
