//! Bulk work that no client waits for also leaves the processor to statements: resolution, garbage collection, row expiry.
//!
//! After each page a job pauses for a multiple of the time that the page took. The pauses of all jobs of a node add up,
//! and end as soon as the node is idle. **The longer there is work without a break, the shorter they get**, so a
//! backlog cannot grow for ever. A pause holds no latch.

use crate::call::Call;
use crate::store::{ReplicaSet, Store};
use base::MonoTime;
use parking_lot::Mutex;
use std::time::Duration;

/// The first pauses are so many times as long as their pages. Flushes and compactions about double a page's cost.
const PAUSE_FACTOR: f64 = 8.0;

/// With a backlog of this age, each job only pauses for as long as it has worked.
const BACKLOG_AGE_MAX: Duration = Duration::from_secs(180);

/// The sender of a request would take a long silence for a failure.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A backlog has ended after this time without a page.
const BREAK: Duration = Duration::from_secs(3);

/// A node is idle if its ranges have had no request for so long.
const WINDOW: Duration = Duration::from_millis(40);

/// The pace of one node.
#[derive(Default)]
pub(super) struct CleanupPace(Mutex<State>);

#[derive(Default)]
struct State {
    /// The number of requests at the last look, its time, and whether the number had changed.
    requests: u64,
    looked: MonoTime,
    is_busy: bool,
    /// The beginning of the backlog, and the end of its latest page.
    backlog: Option<(MonoTime, MonoTime)>,
    /// When all pauses so far are over.
    due: MonoTime,
}

impl CleanupPace {
    /// The end of the pause after a page, if the node stays busy.
    fn end_of_pause(&self, begun: MonoTime, now: MonoTime) -> MonoTime {
        let mut state = self.0.lock();
        let backlog = state.backlog.filter(|(_, latest)| begun.since(*latest) < BREAK);
        let since = backlog.map_or(begun, |(since, _)| since);
        state.backlog = Some((since, now));

        let youth =
            BACKLOG_AGE_MAX.saturating_sub(begun.since(since)).div_duration_f64(BACKLOG_AGE_MAX);
        let (took, latest) = (now.since(begun), now + PAUSE_MAX);
        state.due = (state.due.max(now) + took.mul_f64(PAUSE_FACTOR * youth)).min(latest);
        state.due.max(now + took).min(latest)
    }

    fn is_busy(&self, now: MonoTime, requests: impl FnOnce() -> u64) -> bool {
        let mut state = self.0.lock();
        if now.since(state.looked) >= WINDOW {
            let requests = requests();
            state.is_busy = requests != state.requests;
            (state.requests, state.looked) = (requests, now);
        }
        if !state.is_busy {
            state.due = now;
        }
        state.is_busy
    }
}

impl ReplicaSet {
    /// Pauses after a page of cleanup that has begun at this time. `is_remote`: on another node, which counts as busy.
    pub(crate) async fn pause_cleanup(&self, begun: MonoTime, is_remote: bool) {
        let (pace, clock) = (&self.env.admission.pace, &self.env.clock);
        let end = pace.end_of_pause(begun, clock.now());
        while clock.now() < end && (is_remote || pace.is_busy(clock.now(), || self.requests())) {
            clock.sleep(end.since(clock.now()).min(WINDOW)).await;
        }
    }
}

impl Store {
    /// The same for a step of a job.
    pub async fn pause_cleanup(&self, begun: MonoTime, is_remote: bool) {
        self.ranges.pause_cleanup(begun, is_remote).await;
    }
}

/// The same in a request.
pub(crate) async fn pause(call: &Call, begun: MonoTime) {
    if let Some(store) = call.replica.store.upgrade() {
        store.pause_cleanup(begun, false).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> MonoTime {
        MonoTime(0) + Duration::from_millis(millis)
    }

    /// The pause in milliseconds after a page of ten.
    fn pause_after(pace: &CleanupPace, begun: u64) -> u128 {
        let pause = pace.end_of_pause(at(begun), at(begun + 10)).since(at(begun + 10));
        (pause.as_micros() + 500) / 1000
    }

    #[test]
    fn pauses_add_up_and_shrink_with_the_age_of_the_backlog() {
        let pace = CleanupPace::default();
        assert_eq!([pause_after(&pace, 0), pause_after(&pace, 0)], [80, 160]);

        let later: Vec<u128> = (1..=200).map(|second| pause_after(&pace, second * 1000)).collect();
        assert_eq!([later[89], later[199]], [40, 10]);
        assert_eq!(pause_after(&pace, 210_000), 80);
    }

    #[test]
    fn a_node_is_busy_while_requests_arrive() {
        let pace = CleanupPace::default();
        let looks = [(100, 5), (110, 5), (150, 5), (200, 6)];
        let busy = looks.map(|(now, requests)| pace.is_busy(at(now), || requests));
        assert_eq!(busy, [true, true, false, true]);
    }
}
