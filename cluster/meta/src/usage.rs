//! How the ranges are used, as the leader of one term has heard it. Only what lasts counts: a figure has to hold in
//! both halves of the window.

use base::meta_api::Traffic;
use base::{MonoTime, RangeId};
use std::collections::BTreeMap;
use std::time::Duration;

/// A range is quiet when it has not been busy for so many windows.
const QUIET_WINDOWS: u32 = 10;

/// It is busy above this share of the load at which it would be split.
const BUSY_SHARE: u64 = 100;

/// Fewer sampled commits in half a window make no partners.
const COMMITS_MIN: u64 = 8;

/// The use of all ranges.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    running: Period,
    /// The last two halves of a window, the older first.
    ended: [Period; 2],
    since: MonoTime,
    /// When a range was last busy, or first seen.
    busy: BTreeMap<RangeId, MonoTime>,
}

/// Half a window.
#[derive(Debug, Default)]
struct Period {
    /// By range and epoch. Counts while it runs, and rates for a second afterwards.
    requests: BTreeMap<(RangeId, u64), u64>,
    commits: BTreeMap<(RangeId, RangeId), u64>,
    /// For each range the lowest one with which it mostly commits, and which mostly commits with it.
    partners: BTreeMap<RangeId, RangeId>,
}

impl Usage {
    /// Starts a term.
    pub(crate) fn start(now: MonoTime) -> Usage {
        Usage { since: now, ..Usage::default() }
    }

    /// Adds what a node reports. `load_max` is the load at which a range is split.
    pub(crate) fn hear(
        &mut self,
        traffic: &Traffic,
        now: MonoTime,
        window: Duration,
        load_max: u64,
    ) {
        for own in &traffic.requests {
            *self.running.requests.entry((own.range, own.epoch)).or_default() += own.requests;
        }
        for (pair, count) in &traffic.commits {
            *self.running.commits.entry(*pair).or_default() += count;
        }

        let lasted = now.since(self.since);
        if lasted >= window / 2 {
            let period = std::mem::take(&mut self.running).end(lasted);
            let busy = period.requests.iter().filter(|(_, rate)| **rate > load_max / BUSY_SHARE);
            self.busy.extend(busy.map(|((range, _), _)| (*range, now)));
            self.ended = [std::mem::take(&mut self.ended[1]), period];
            self.since = now;
        }
    }

    /// Requests a second. What a range has served under other bounds says nothing.
    pub(crate) fn load(&self, range: RangeId, epoch: u64) -> u64 {
        let rates = self
            .ended
            .iter()
            .map(|period| period.requests.get(&(range, epoch)).copied().unwrap_or(0));
        rates.min().unwrap_or(0)
    }

    pub(crate) fn is_quiet(&mut self, range: RangeId, now: MonoTime, window: Duration) -> bool {
        now.since(*self.busy.entry(range).or_insert(now)) >= window * QUIET_WINDOWS
    }

    /// The range beside whose leader this one should be led. That of the first of several is itself.
    pub(crate) fn partner(&self, range: RangeId) -> Option<RangeId> {
        let [older, newer] =
            self.ended.each_ref().map(|period| period.partners.get(&range).copied());
        newer.filter(|_| older == newer)
    }
}

impl Period {
    fn end(mut self, lasted: Duration) -> Period {
        self.requests
            .values_mut()
            .for_each(|count| *count = *count * 1000 / lasted.as_millis().max(1) as u64);

        let commits = std::mem::take(&mut self.commits);
        for (&(low, high), &both) in
            commits.iter().filter(|((low, high), both)| low != high && **both >= COMMITS_MIN)
        {
            let is_most =
                |range| commits.get(&(range, range)).is_some_and(|all| 4 * both >= 3 * all);
            if is_most(low) && is_most(high) {
                // The pairs come in order, so the lowest partner stays.
                let first = *self.partners.entry(low).or_insert(low);
                self.partners.entry(high).or_insert(first);
            }
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::meta_api::RangeTraffic;

    const WINDOW: Duration = Duration::from_secs(10);

    fn at(seconds: u64) -> MonoTime {
        MonoTime(seconds * 1_000_000_000)
    }

    #[test]
    fn a_burst_is_no_load_and_ends_the_quiet() {
        let (mut usage, range) = (Usage::default(), RangeId(1));
        let hear = |usage: &mut Usage, second, requests| {
            let requests = vec![RangeTraffic { range, epoch: 1, requests }];
            usage.hear(&Traffic { requests, commits: Vec::new() }, at(second), WINDOW, 1000);
        };
        assert!(!usage.is_quiet(range, at(0), WINDOW));
        (1..=100).for_each(|second| hear(&mut usage, second, 2));
        assert!(usage.is_quiet(range, at(100), WINDOW));

        (101..=105).for_each(|second| hear(&mut usage, second, 5000));
        assert_eq!((usage.load(range, 1), usage.is_quiet(range, at(105), WINDOW)), (2, false));
        (106..=110).for_each(|second| hear(&mut usage, second, 4000));
        assert_eq!((usage.load(range, 1), usage.load(range, 2)), (4000, 0));
    }

    #[test]
    fn partners_commit_mostly_with_each_other() {
        // Each commit writes to 1 and 2, and to one of 3 and 4.
        let pairs = [
            (1, 1, 40),
            (2, 2, 40),
            (1, 2, 40),
            (3, 3, 20),
            (4, 4, 20),
            (1, 3, 20),
            (2, 3, 20),
            (1, 4, 20),
            (2, 4, 20),
        ];
        let commits = pairs.map(|(low, high, count)| ((RangeId(low), RangeId(high)), count)).into();
        let (mut usage, traffic) = (Usage::default(), Traffic { requests: Vec::new(), commits });
        let partners = |usage: &Usage| {
            [1, 2, 3, 4].map(|range| usage.partner(RangeId(range)).map(|own| own.0))
        };

        usage.hear(&traffic, at(5), WINDOW, 1000);
        assert_eq!(partners(&usage), [None; 4]);
        usage.hear(&traffic, at(10), WINDOW, 1000);
        assert_eq!(partners(&usage), [Some(1), Some(1), None, None]);
    }
}
