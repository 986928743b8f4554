//! Counts the requests of a range, and keeps a sample of their keys to find a split that divides them.

use base::Key;
use base::api::local::LocalOp;
use base::api::{RangeOp, Write};
use base::colocation::{SMALL_COMMIT_KEYS, outline, sample_weight};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

const SAMPLES_MAX: usize = 256;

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
        if sample_weight(number.saturating_sub(self.period_start.load(Ordering::Relaxed))).is_none()
        {
            return;
        }

        let mut keys: smallvec::SmallVec<[&Key; 8]> =
            keys.step_by(len.div_ceil(SMALL_COMMIT_KEYS)).collect();
        keys.sort_unstable();
        let sample = Sample { keys: outline(&keys), kind };
        let mut samples = self.samples.lock();
        base::memory::uncharged(|| {
            if samples.len() == SAMPLES_MAX {
                samples.pop_front();
            }
            samples.push_back(sample);
        });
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
            self.clear_samples();
        }
        count
    }

    pub(crate) fn clear_samples(&self) {
        *self.samples.lock() = VecDeque::new();
    }

    /// The latest samples, the oldest first.
    pub(crate) fn samples(&self) -> Vec<Sample> {
        self.samples.lock().iter().cloned().collect()
    }
}
