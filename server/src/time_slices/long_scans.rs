//! Decides whether a page of another node's scan is long work.
//!
//! Each page is a request of its own and ends with its first time slice, so [`TimeSlices`] alone would never move it from the
//! shared threads. Nor does a span tell its size. So a page is long if it continues or repeats a long one.

use super::{SHORT_WORK_MAX, TimeSlices};
use base::api::RangeResponse;
use base::api::scan::ScanRequest;
use base::{BoxFuture, Key, KvResult, Span};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

const SLOTS: usize = 4_096;

/// Hashes of the [`PageStart`]s of long pages. A collision costs one short time slice.
pub(crate) struct LongScans(Vec<AtomicU64>);

/// Where and how a page begins to read.
#[derive(Hash)]
pub(crate) struct PageStart {
    key: Key,
    reverse: bool,
    is_limited: bool,
}

impl PageStart {
    pub(crate) fn of(scan: &ScanRequest) -> PageStart {
        let key = near_bound(&scan.span, scan.reverse).clone();
        PageStart { key, reverse: scan.reverse, is_limited: scan.limit_rows > 0 }
    }
}

fn near_bound(span: &Span, reverse: bool) -> &Key {
    if reverse { &span.end } else { &span.start }
}

impl Default for LongScans {
    fn default() -> LongScans {
        LongScans((0..SLOTS).map(|_| AtomicU64::new(0)).collect())
    }
}

impl LongScans {
    /// Runs the work for one page.
    pub(crate) async fn run(
        &self,
        start: PageStart,
        mut page: BoxFuture<'_, KvResult<RangeResponse>>,
    ) -> KvResult<RangeResponse> {
        let mut slices = if self.contains(&start) { TimeSlices::long() } else { TimeSlices::new() };
        let mut is_long = false;
        let answer = std::future::poll_fn(|cx| {
            let begun = Instant::now();
            let polled = slices.poll(page.as_mut(), cx, begun);
            is_long |= begun.elapsed() >= SHORT_WORK_MAX;
            polled
        })
        .await;

        self.set(&start, is_long);
        if is_long && let Ok(RangeResponse::Scan(page)) = &answer {
            let rest = page.resume.iter().map(|rest| near_bound(rest, start.reverse));
            for key in rest.chain(&page.cuts) {
                self.set(&PageStart { key: key.clone(), ..start }, true);
            }
        }
        answer
    }

    fn contains(&self, start: &PageStart) -> bool {
        let (slot, hash) = self.slot(start);
        slot.load(Relaxed) == hash
    }

    fn set(&self, start: &PageStart, is_long: bool) {
        let (slot, hash) = self.slot(start);
        if is_long {
            slot.store(hash, Relaxed);
        } else if slot.load(Relaxed) == hash {
            slot.store(0, Relaxed);
        }
    }

    fn slot(&self, start: &PageStart) -> (&AtomicU64, u64) {
        let mut hasher = DefaultHasher::new();
        start.hash(&mut hasher);
        (&self.0[hasher.finish() as usize % SLOTS], hasher.finish())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::api::scan::ScanResponse;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_long_page_concerns_only_its_own_scan() {
        let key = |byte: u8| Key::from(vec![byte]);
        let start = |byte| PageStart { key: key(byte), reverse: false, is_limited: false };
        let page = async {
            std::thread::sleep(SHORT_WORK_MAX);
            Ok(RangeResponse::Scan(ScanResponse {
                rows: Vec::new(),
                output: None,
                resume: Some(Span::new(key(3), key(9))),
                cuts: vec![key(6)],
                done: false,
                read_ts: base::Timestamp::ZERO,
                rows_read: 0,
            }))
        };

        let scans = LongScans::default();
        scans.run(start(1), Box::pin(page)).await.unwrap();
        let long: Vec<u8> = (0..10).filter(|byte| scans.contains(&start(*byte))).collect();
        assert_eq!(long, [1, 3, 6]);
        assert!(!scans.contains(&PageStart { is_limited: true, ..start(1) }));

        scans.set(&start(1), false);
        assert!(!scans.contains(&start(1)));
    }
}
