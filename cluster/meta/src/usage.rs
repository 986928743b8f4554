//! How the ranges are used, as the leader of one term has heard it. Reports are summed over *periods* of half a window,
//! and what a range has served with other spans is forgotten.

mod callers;
mod load;
mod readers;

use crate::placement::{Demand, RangeView};
use base::colocation::{COMMIT_COST, CROSSING_COST, system_span};
use base::meta_api::Traffic;
use base::{MonoTime, NodeId, RangeId, SpanSet};
use callers::{Callers, Draws};
use load::LoadEstimate;
use readers::Readers;
use std::collections::BTreeMap;
use std::time::Duration;

/// A range is quiet when it has not been busy for so many windows.
const QUIET_WINDOWS: u32 = 10;

/// The same for a range whose last quiet ended sooner than this. Otherwise each pause between its bursts could begin
/// the move for a merge, and balancing undo it at the next burst. Longer pauses leave two neighbours time to merge.
const BURSTY_QUIET_WINDOWS: u32 = 4 * QUIET_WINDOWS;

/// It is busy above this share of the load at which it would be split.
const BUSY_SHARE: u64 = 100;

/// Nodes report no more often.
const PERIOD_MIN: Duration = Duration::from_secs(1);

/// What is left of all older counts after a period.
const DECAY: f64 = 31.0 / 32.0;

/// A range that no layout has named for so long is gone.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// So many reads of the system tables in a report may be those of background loops.
const BACKGROUND_READS: u64 = 8;

/// The use of all ranges.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    ranges: BTreeMap<RangeId, RangeUsage>,
    draws: Draws,
    /// When the period began.
    since: MonoTime,
}

#[derive(Debug, Default)]
struct RangeUsage {
    spans: SpanSet,
    /// The epoch and the time at which it was first seen with these spans.
    epoch: u64,
    since: MonoTime,
    seen: MonoTime,
    /// When it was last busy, or first seen.
    busy: MonoTime,
    is_bursty: bool,
    /// In this period.
    requests: u64,
    writes: u64,
    load: LoadEstimate,
    write_load: LoadEstimate,
    callers: Callers,
    readers: Readers,
}

impl RangeUsage {
    fn note_busy(&mut self, now: MonoTime, window: Duration) {
        let pause = now.since(self.busy);
        if pause >= window * QUIET_WINDOWS {
            self.is_bursty = pause < window * BURSTY_QUIET_WINDOWS;
        }
        self.busy = now;
    }

    fn is_quiet(&self, now: MonoTime, window: Duration) -> bool {
        let windows = if self.is_bursty { BURSTY_QUIET_WINDOWS } else { QUIET_WINDOWS };
        now.since(self.busy) >= window * windows
    }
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
        for served in &traffic.requests {
            if let Some(own) =
                self.ranges.get_mut(&served.range).filter(|own| served.epoch >= own.epoch)
            {
                own.requests += served.requests;
            }
        }
        for calls in &traffic.calls.0 {
            if calls.range == RangeId::META {
                self.draws.add(calls.gateway, calls.count);
            } else if let Some(own) = self.ranges.get_mut(&calls.range) {
                own.callers.add(calls.gateway, calls.count);
            }
        }

        self.hear_reads_and_writes(traffic, now);
        if now.since(self.since) >= PERIOD_MIN.max(window / 2) {
            self.end_period(now, window, load_max);
        }
    }

    fn hear_reads_and_writes(&mut self, traffic: &Traffic, now: MonoTime) {
        let system = system_span();
        for reads in &traffic.reads.0 {
            if let Some(own) = self.ranges.get_mut(&reads.range) {
                let background = BACKGROUND_READS * u64::from(own.spans.overlaps(&system));
                own.readers.add_reads(reads.gateway, reads.count.saturating_sub(background), now);
            }
        }

        for served in &traffic.writes.0 {
            if let Some(own) =
                self.ranges.get_mut(&served.range).filter(|own| served.epoch >= own.epoch)
            {
                let commits = served.commits + served.prewrites;
                own.writes += served.locks
                    + commits
                    + served.prewrites * u64::from(CROSSING_COST - COMMIT_COST);
                own.readers.add_commits(commits);
            }
        }
    }

    fn end_period(&mut self, now: MonoTime, window: Duration, load_max: u64) {
        let begun = std::mem::replace(&mut self.since, now);
        self.draws.end_period(now.since(begun).as_secs_f64());
        self.ranges.retain(|_, own| now.since(own.seen) < FORGET_AFTER);

        let mut gateways: BTreeMap<NodeId, f64> = BTreeMap::new();
        for own in self.ranges.values_mut() {
            let seconds = now.since(begun.max(own.since)).max(PERIOD_MIN).as_secs_f64();
            let requests = std::mem::take(&mut own.requests) as f64;
            if (requests / seconds) as u64 > load_max / BUSY_SHARE {
                own.note_busy(now, window);
            }
            own.load.add(requests, seconds);
            own.write_load.add(std::mem::take(&mut own.writes) as f64, seconds);
            own.callers.end_period();
            own.callers
                .counts()
                .for_each(|(node, count)| *gateways.entry(node).or_default() += count);
        }

        let all: f64 = gateways.values().sum();
        self.ranges.values_mut().for_each(|own| own.callers.decide(|node| gateways[&node] / all));
    }

    /// Fills in what is known of a range's use. Its reports count from the first call on.
    pub(crate) fn describe(&mut self, range: &mut RangeView, now: MonoTime, window: Duration) {
        if range.range == RangeId::META {
            range.demand.caller = self.draws.dominant();
            range.demand.is_shared = self.draws.is_shared();
            return;
        }

        let own = self
            .ranges
            .entry(range.range)
            .or_insert_with(|| RangeUsage { busy: now, ..RangeUsage::default() });
        if own.spans != range.spans {
            let (spans, epoch) = (range.spans.clone(), range.epoch);
            *own = RangeUsage { spans, epoch, since: now, busy: own.busy, ..RangeUsage::default() };
        }
        let horizon = readers::horizon(window, range.bytes);
        own.readers.decay(now.since(own.seen), horizon);
        own.seen = now;

        range.load = own.load.rate().unwrap_or(0.0).round() as u64;
        range.is_quiet = own.is_quiet(now, window);
        range.demand = Demand {
            caller: own.callers.dominant(),
            is_shared: own.callers.is_shared(),
            variance: own.load.variance().round() as u64,
            is_unmeasured: own.load.rate().is_none(),
            write_load: own.write_load.rate().unwrap_or(0.0).round() as u64,
            reads: own.readers.demands(),
            knows_readers: now.since(own.since) >= horizon,
            holds_set: false,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::meta_api::RangeTraffic;
    use base::{Key, RangeDescriptor, Span};

    const WINDOW: Duration = Duration::from_secs(10);

    #[test]
    fn a_load_has_to_last_and_outlives_a_move_but_no_split() {
        let mut range = RangeView::of(&RangeDescriptor::first(&[NodeId(1)]), None, 0);
        let (mut usage, mut now) = (Usage::default(), MonoTime(0));
        usage.describe(&mut range, now, WINDOW);
        let mut serve = |range: &mut RangeView, seconds, requests| {
            for _ in 0..seconds {
                now = MonoTime(now.0 + 1_000_000_000);
                let requests =
                    vec![RangeTraffic { range: range.range, epoch: range.epoch, requests }];
                usage.hear(&Traffic { requests, ..Traffic::default() }, now, WINDOW, 1000);
                usage.describe(range, now, WINDOW);
            }
            (range.load, range.is_quiet)
        };

        assert_eq!(serve(&mut range, 100, 2), (2, true));
        assert_eq!(serve(&mut range, 5, 5000), (2, false));
        assert_eq!(serve(&mut range, 5, 4000), (4500, false));
        range.epoch += 1;
        assert_eq!(serve(&mut range, 5, 4500).0, 4500);
        assert_eq!(serve(&mut range, 10, 100).0, 100);

        range.spans = Span::new(Key::MIN, Key::copy_from(b"m")).into();
        assert_eq!(serve(&mut range, 5, 50).0, 0);
        assert_eq!(serve(&mut range, 5, 50).0, 50);
    }

    #[test]
    fn short_pauses_between_bursts_are_quiet_only_once() {
        let mut range = RangeView::of(&RangeDescriptor::first(&[NodeId(1)]), None, 0);
        let (mut usage, mut now) = (Usage::default(), MonoTime(0));
        usage.describe(&mut range, now, WINDOW);
        let quiet_seconds_until_burst = |pause| {
            let mut quiet = 0;
            for second in 1..=pause {
                now = MonoTime(now.0 + 1_000_000_000);
                let requests = if second == pause { 500 } else { 0 };
                let requests =
                    vec![RangeTraffic { range: range.range, epoch: range.epoch, requests }];
                usage.hear(&Traffic { requests, ..Traffic::default() }, now, WINDOW, 1000);
                usage.describe(&mut range, now, WINDOW);
                quiet += u32::from(range.is_quiet);
            }
            quiet
        };

        let pauses = [105, 105, 5, 395, 500, 500];
        assert_eq!(pauses.map(quiet_seconds_until_burst), [5, 0, 0, 0, 100, 400]);
    }
}
