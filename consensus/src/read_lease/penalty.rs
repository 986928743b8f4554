//! Suspends a lease holder that delays commits: a slow, distant or flapping one.

use base::MonoTime;
use std::time::Duration;

/// A holder may take so many times as long as the quorum, plus the slack.
const QUORUM_FACTOR: u32 = 3;
const SLACK: Duration = Duration::from_millis(5);

/// What it takes beyond that adds up, and quicker answers subtract. Above this sum it is suspended.
const DELAY_MAX: Duration = Duration::from_millis(250);

/// Suspensions double, unless the last one has ended longer ago than the maximum.
const SUSPENSION_MIN: Duration = Duration::from_secs(1);
const SUSPENSION_MAX: Duration = Duration::from_secs(60);

/// The delay that one follower has caused.
#[derive(Debug, Default)]
pub(super) struct Penalty {
    sample: Option<Sample>,
    delay: Duration,
    suspension: Duration,
    suspended_until: MonoTime,
}

/// An entry whose acknowledgement is timed.
#[derive(Debug)]
struct Sample {
    index: u64,
    sent: MonoTime,
    quorum_time: Option<Duration>,
}

/// How far the log has got on the leader, on a quorum, and on the holder.
#[derive(Clone, Copy)]
pub(super) struct Progress {
    pub(super) last: u64,
    pub(super) quorum: u64,
    pub(super) holder: u64,
}

impl Penalty {
    pub(super) fn is_suspended(&self, now: MonoTime) -> bool {
        now < self.suspended_until
    }

    /// Time without a lease does not count.
    pub(super) fn drop_sample(&mut self) {
        self.sample = None;
    }

    pub(super) fn observe(&mut self, progress: Progress, now: MonoTime) {
        if self.is_suspended(now) {
            return;
        }

        if let Some(sample) = self.sample.as_mut().filter(|sample| sample.index <= progress.quorum)
        {
            let took = now.since(sample.sent);
            let allowed = *sample.quorum_time.get_or_insert(took) * QUORUM_FACTOR + SLACK;
            let delay = (self.delay + took).saturating_sub(allowed);
            if delay > DELAY_MAX {
                return self.suspend(now);
            }
            if sample.index <= progress.holder {
                (self.delay, self.sample) = (delay, None);
            }
        }

        if self.sample.is_none() && progress.last > progress.quorum {
            self.sample = Some(Sample { index: progress.last, sent: now, quorum_time: None });
        }
    }

    fn suspend(&mut self, now: MonoTime) {
        let suspension = match now.since(self.suspended_until) < SUSPENSION_MAX {
            true => (2 * self.suspension).clamp(SUSPENSION_MIN, SUSPENSION_MAX),
            false => SUSPENSION_MIN,
        };
        *self = Penalty { suspension, suspended_until: now + suspension, ..Penalty::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The share of ten minutes' commits that wait for a holder, given its latency and the quorum's.
    fn share_held(holder_ms: u64, quorum_ms: u64) -> f64 {
        let (mut penalty, mut held) = (Penalty::default(), 0);
        for last in 1..=6_000 {
            let at = |ms| MonoTime(0) + Duration::from_millis(100 * last + ms);
            held += u32::from(!penalty.is_suspended(at(0)));
            penalty.observe(Progress { last, quorum: last - 1, holder: last - 1 }, at(0));
            penalty.observe(Progress { last, quorum: last, holder: last - 1 }, at(quorum_ms));
            penalty.observe(Progress { last, quorum: last, holder: last }, at(holder_ms));
        }
        f64::from(held) / 6_000.0
    }

    #[test]
    fn only_a_holder_far_behind_the_quorum_is_suspended() {
        assert_eq!(share_held(4, 1), 1.0);
        assert_eq!(share_held(60, 40), 1.0);
        assert!(share_held(60, 1) < 0.02);
    }
}
