//! Suspends a lease holder that delays commits: a slow, distant or flapping one.

use base::MonoTime;
use std::time::Duration;

/// A holder may take so many times as long as the quorum, or a quarter more than its distance, plus the slack.
const QUORUM_FACTOR: u32 = 3;
const SLACK: Duration = Duration::from_millis(5);

/// What it takes beyond that adds up. Above this sum it is suspended.
const DELAY_MAX: Duration = Duration::from_millis(250);

/// The sum falls by this part of the time that passes. Quick answers do not lower it: a busy range has any number of them.
const FORGIVEN_DIVISOR: u32 = 20;

/// The sum with which a suspension ends, so that a lasting fault is soon found again.
const DELAY_AFTERWARDS: Duration = Duration::from_millis(200);

/// Suspensions double, unless the last one has ended longer ago than the maximum.
const SUSPENSION_MIN: Duration = Duration::from_secs(1);
const SUSPENSION_MAX: Duration = Duration::from_secs(60);

/// The delay that one follower has caused.
#[derive(Debug, Default)]
pub(super) struct Penalty {
    /// Its usual round trip, if that is no fault.
    pub(super) distance: Duration,
    sample: Option<Sample>,
    delay: Duration,
    forgiven_until: MonoTime,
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
        self.delay = self.delay.saturating_sub(now.since(self.forgiven_until) / FORGIVEN_DIVISOR);
        self.forgiven_until = now;

        if let Some(sample) = self.sample.as_mut().filter(|sample| sample.index <= progress.quorum)
        {
            let took = now.since(sample.sent);
            let by_quorum = *sample.quorum_time.get_or_insert(took) * QUORUM_FACTOR;
            let allowed = by_quorum.max(self.distance * 5 / 4) + SLACK;
            let delay = self.delay + took.saturating_sub(allowed);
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
        let (delay, end) = (DELAY_AFTERWARDS, now + suspension);
        *self = Penalty {
            sample: None,
            delay,
            forgiven_until: end,
            suspension,
            suspended_until: end,
            ..*self
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The share of ten minutes' commits that wait for a holder, given its latency and the quorum's.
    fn share_held(holder_ms: u64, quorum_ms: u64) -> f64 {
        share_held_at(Duration::ZERO, holder_ms, quorum_ms)
    }

    fn share_held_at(distance: Duration, holder_ms: u64, quorum_ms: u64) -> f64 {
        let (mut penalty, mut held) = (Penalty { distance, ..Penalty::default() }, 0);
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

    #[test]
    fn a_distant_holder_is_slow_by_its_own_usual_latency() {
        assert_eq!(share_held_at(Duration::from_millis(55), 60, 1), 1.0);
        assert!(share_held_at(Duration::from_millis(20), 90, 1) < 0.02);
    }

    /// How many of a holder's 75 stops of 100 ms hold up a range that commits each millisecond.
    fn stops_awaited(period_ms: u64) -> u32 {
        let (mut penalty, mut awaited) = (Penalty::default(), 0);
        for last in (1..=75 * period_ms).filter(|ms| !(1..100).contains(&(ms % period_ms))) {
            let (sent, is_stop) =
                (MonoTime(0) + Duration::from_millis(last), last % period_ms == 0);
            awaited += u32::from(is_stop && !penalty.is_suspended(sent));
            penalty.observe(Progress { last, quorum: last - 1, holder: last - 1 }, sent);
            penalty.observe(Progress { last, quorum: last, holder: last - 1 }, sent);
            let answered = sent + Duration::from_millis(if is_stop { 100 } else { 0 });
            penalty.observe(Progress { last, quorum: last, holder: last }, answered);
        }
        awaited
    }

    #[test]
    fn quick_answers_do_not_make_up_for_frequent_stops() {
        assert!(stops_awaited(400) <= 10, "{}", stops_awaited(400));
        assert_eq!(stops_awaited(4_000), 75);
    }
}
