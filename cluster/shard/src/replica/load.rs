//! Counts the requests of a range, and keeps a sample of their keys to find a split that divides them.

use base::api::local::LocalOp;
use base::api::{RangeOp, Write};
use base::colocation::{SMALL_COMMIT_KEYS, outline, sample_weight};
use base::meta_api::RangeWrites;
use base::{Key, RangeId};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

const SAMPLES_MAX: usize = 256;
const WRITE_SAMPLES_MAX: usize = 512;

/// The samples of writers show what is still written, and stay for so many periods without one.
const WRITE_PERIODS: u64 = 60;

/// A range with fewer requests in a period is far from any split by load, and keeps no samples.
const REQUESTS_MIN: u64 = 3;

/// The load of one replica.
#[derive(Default)]
pub(crate) struct Load {
    requests: AtomicU64,
    /// Their number when it was last taken.
    period_start: AtomicU64,
    /// The oldest first.
    samples: Mutex<VecDeque<Sample>>,
    /// The locks, commits and prewrites of this period.
    writes: [AtomicU64; 3],
    /// Those alone, since reads would crowd them out.
    write_samples: Mutex<VecDeque<Sample>>,
    periods_unwritten: AtomicU64,
}

/// A request.
#[derive(Clone)]
pub(crate) struct Sample {
    /// Their [`outline`]; of a scan, its bounds.
    pub(crate) keys: Vec<Key>,
    pub(crate) kind: RequestKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestKind {
    Lookup,
    Lock,
    Scan,
    Commit,
    /// A part of a commit across ranges.
    Prewrite,
}

impl Load {
    /// Counts a request of a statement. The cluster's own do not count.
    pub(crate) fn note(&self, body: &RangeOp) {
        let write =
            |kind, writes: &[Write]| self.count(kind, writes.iter().map(|write| &write.key));
        match body {
            RangeOp::Get(get) => self.count(RequestKind::Lookup, get.keys.iter()),
            RangeOp::Lock(lock) => self.count(RequestKind::Lock, lock.keys.iter()),
            RangeOp::Probe(probe) => {
                self.count(RequestKind::Lookup, probe.spans.iter().map(|span| &span.start))
            }
            RangeOp::Scan(scan) => {
                self.count(RequestKind::Scan, [&scan.span.start, &scan.span.end].into_iter())
            }
            RangeOp::WriteScan(page) => self
                .count(RequestKind::Scan, [&page.scan.span.start, &page.scan.span.end].into_iter()),

            RangeOp::Commit1Pc(commit) => write(RequestKind::Commit, &commit.writes),
            RangeOp::Prewrite(prewrite) => write(RequestKind::Prewrite, &prewrite.writes),
            RangeOp::Spill(spill) => write(RequestKind::Prewrite, &spill.writes),
            _ => {}
        }
    }

    /// The same for a local call.
    pub(crate) fn note_local(&self, op: &LocalOp<'_>) {
        match op {
            LocalOp::Get { keys, .. } => self.count(RequestKind::Lookup, keys.iter()),
            LocalOp::Lock { keys, .. } => self.count(RequestKind::Lock, keys.iter()),
            LocalOp::Scan { span, .. } => {
                self.count(RequestKind::Scan, [&span.start, &span.end].into_iter())
            }
        }
    }

    fn count<'k>(&self, kind: RequestKind, keys: impl ExactSizeIterator<Item = &'k Key>) {
        let len = keys.len();
        if len == 0 {
            return;
        }
        let number = self.requests.fetch_add(1, Ordering::Relaxed);
        let is_sampled =
            sample_weight(number.saturating_sub(self.period_start.load(Ordering::Relaxed)))
                .is_some();
        let is_write_sampled = self.count_write(kind).and_then(sample_weight).is_some();
        if !is_sampled && !is_write_sampled {
            return;
        }

        let mut keys: smallvec::SmallVec<&Key, 8> =
            keys.step_by(len.div_ceil(SMALL_COMMIT_KEYS)).collect();
        keys.sort_unstable();
        let sample = Sample { keys: outline(&keys), kind };
        base::memory::uncharged(|| {
            if is_write_sampled {
                push(&self.write_samples, sample.clone(), WRITE_SAMPLES_MAX);
            }
            if is_sampled {
                push(&self.samples, sample, SAMPLES_MAX);
            }
        });
    }

    /// For a request of a writer: how many of them the period has had.
    fn count_write(&self, kind: RequestKind) -> Option<u64> {
        let place = match kind {
            RequestKind::Lookup | RequestKind::Scan => return None,
            RequestKind::Lock => 0,
            RequestKind::Commit => 1,
            RequestKind::Prewrite => 2,
        };
        self.writes[place].fetch_add(1, Ordering::Relaxed);
        Some(self.writes.iter().map(|count| count.load(Ordering::Relaxed)).sum())
    }

    /// The requests of writers since the last call, if there were any.
    pub(crate) fn take_writes(&self, range: RangeId, epoch: u64) -> Option<RangeWrites> {
        let [locks, commits, prewrites] =
            self.writes.each_ref().map(|count| count.swap(0, Ordering::Relaxed));
        if locks + commits + prewrites > 0 {
            self.periods_unwritten.store(0, Ordering::Relaxed);
            return Some(RangeWrites { range, epoch, locks, commits, prewrites });
        }

        if self.periods_unwritten.fetch_add(1, Ordering::Relaxed) >= WRITE_PERIODS {
            *self.write_samples.lock() = VecDeque::new();
        }
        None
    }

    pub(crate) fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    /// The number of requests since the last call.
    pub(crate) fn take_count(&self, known: &mut u64) -> u64 {
        let requests = self.requests.load(Ordering::Relaxed);
        self.period_start.store(requests, Ordering::Relaxed);
        let count = requests.saturating_sub(std::mem::replace(known, requests));
        if count < REQUESTS_MIN {
            *self.samples.lock() = VecDeque::new();
        }
        count
    }

    pub(crate) fn clear_samples(&self) {
        *self.write_samples.lock() = VecDeque::new();
        *self.samples.lock() = VecDeque::new();
    }

    /// The latest samples, the oldest first.
    pub(crate) fn samples(&self) -> Vec<Sample> {
        self.samples.lock().iter().cloned().collect()
    }

    /// The same of locks and commits alone.
    pub(crate) fn write_samples(&self) -> Vec<Sample> {
        self.write_samples.lock().iter().cloned().collect()
    }
}

fn push(samples: &Mutex<VecDeque<Sample>>, sample: Sample, limit: usize) {
    let mut samples = samples.lock();
    if samples.len() == limit {
        samples.pop_front();
    }
    samples.push_back(sample);
}
