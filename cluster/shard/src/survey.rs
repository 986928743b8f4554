//! What a node tells meta of its ranges. A range that nobody uses costs a look at its counters.

use crate::Store;
use crate::eval::stats::bytes_of_each;
use crate::replica::Replica;
use base::RangeId;
use base::codec::Since;
use base::meta_api::{RangeReport, RangeTraffic, RangeWrites};
use rustc_hash::FxHashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A range without writes is measured and reported again after at least so many rounds: compactions change its size,
/// and meta may have lost the report.
const REPEAT_ROUNDS_MIN: u64 = 10;

/// About so many are in each round at most.
const REPEATED_MAX: u64 = 100;
/// And about so many of their spans.
const REPEATED_SPANS_MAX: u64 = 2000;

/// Further reports wait for the next round: those of one may become a single entry of meta's log.
const REPORTED_SPANS_MAX: usize = 1 << 16;

/// A range with more spans is not measured in every round.
const SPANS_PER_ROUND: usize = 64;

/// What has changed since the last round.
#[derive(Debug, Default)]
pub struct Findings {
    /// The replicas of the node.
    pub replicas: u64,
    /// Those that lead.
    pub leaders: u64,
    pub reports: Vec<RangeReport>,
    reported_spans: usize,
    pub traffic: Vec<RangeTraffic>,
    pub writes: Vec<RangeWrites>,
}

/// The memory from round to round.
#[derive(Default)]
pub struct Survey {
    round: u64,
    led: FxHashMap<RangeId, Known>,
}

#[derive(Default)]
struct Known {
    /// The epoch, the term and the size in the last report.
    reported: Option<(u64, u64, u64)>,
    /// Rounds until it may be measured again, unless its epoch or term changes.
    pause: usize,
    /// Its report is to be repeated.
    is_due: bool,
    writes: u64,
    requests: u64,
}

impl Survey {
    /// Meta may not know the earlier reports: the next round repeats all.
    pub fn forget_reports(&mut self) {
        self.led.values_mut().for_each(|known| known.reported = None);
    }

    /// Looks at all ranges, and keeps their timestamp caches within the node's budget.
    pub fn round(&mut self, store: &Store) -> Findings {
        let replicas = store.replicas();
        let leads = |replica: &&Arc<Replica>| {
            replica.replication.leader().is_some_and(|leader| leader.node == replica.env.node)
        };
        let led: Vec<&Arc<Replica>> = replicas.iter().filter(leads).collect();
        self.round += 1;
        let spans: usize =
            led.iter().map(|replica| replica.replication.descriptor().spans.len()).sum();
        let period = REPEAT_ROUNDS_MIN
            .max(led.len() as u64 / REPEATED_MAX)
            .max(spans as u64 / REPEATED_SPANS_MAX);

        let mut found = Findings {
            replicas: replicas.len() as u64,
            leaders: led.len() as u64,
            ..Findings::default()
        };
        let mut before = std::mem::take(&mut self.led);
        self.led.reserve(led.len());
        for replica in led {
            let mut known = before.remove(&replica.range).unwrap_or_else(|| Known::at(replica));
            known.is_due |= replica.range.0.wrapping_add(self.round).is_multiple_of(period);
            known.look(replica, &mut found);
            self.led.insert(replica.range, known);
        }

        // A range that another node leads now needs no samples here.
        let resigned = replicas.iter().filter(|replica| before.contains_key(&replica.range));
        resigned.for_each(|replica| replica.load.clear_samples());
        trim_caches(&replicas);
        found
    }
}

impl Known {
    /// Earlier requests do not count.
    fn at(replica: &Replica) -> Known {
        let mut known = Known::default();
        replica.load.take_count(&mut known.requests);
        replica.load.take_writes(replica.range, 0);
        known
    }

    fn look(&mut self, replica: &Replica, found: &mut Findings) {
        let (descriptor, (term, _)) =
            (replica.replication.descriptor(), replica.replication.progress());
        let (range, epoch) = (descriptor.range, descriptor.epoch);
        let requests = replica.load.take_count(&mut self.requests);
        found.traffic.extend((requests > 0).then_some(RangeTraffic { range, epoch, requests }));
        found.writes.extend(replica.load.take_writes(range, epoch));

        let writes = replica.writes.load(Ordering::Relaxed);
        let reported = self.reported.filter(|known| (known.0, known.1) == (epoch, term));
        self.pause = self.pause.saturating_sub(1);
        if reported.is_some() && (self.pause > 0 || (self.writes == writes && !self.is_due)) {
            return;
        }
        if found.reported_spans >= REPORTED_SPANS_MAX {
            return;
        }
        (self.writes, self.pause) = (writes, descriptor.spans.len().div_ceil(SPANS_PER_ROUND));

        let sizes = bytes_of_each(&replica.env.engine, &descriptor.spans);
        let bytes: u64 = sizes.iter().sum();
        if std::mem::take(&mut self.is_due)
            || reported.is_none_or(|(_, _, known)| known.abs_diff(bytes) > known / 16)
        {
            self.reported = Some((epoch, term, bytes));
            found.reported_spans += sizes.len();
            let (descriptor, leader) = ((*descriptor).clone(), replica.env.node);
            let span_bytes = Since(if sizes.len() > 1 { sizes } else { Vec::new() });
            found.reports.push(RangeReport { descriptor, leader, term, bytes, span_bytes });
        }
    }
}

/// If the timestamp caches together are too large, those above the average forget their older half.
fn trim_caches(replicas: &[Arc<Replica>]) {
    let sizes: Vec<usize> =
        replicas.iter().map(|replica| replica.sequencer.cache_bytes()).collect();
    let (all, used) = (sizes.iter().sum::<usize>(), sizes.iter().filter(|size| **size > 0).count());
    for (replica, size) in replicas.iter().zip(sizes) {
        if all > replica.env.config.ts_caches_bytes && size >= all / used {
            replica.sequencer.trim_cache();
        }
    }
}
