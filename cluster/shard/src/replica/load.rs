//! Counts the requests of a range, and keeps a sample of their keys to find a split that divides them.

use base::Key;
use base::api::{RangeOp, Write};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

/// One of so many requests is sampled. It is prime, so that the steps of a repeated transaction take turns.
const SAMPLE_EVERY: u64 = 31;

/// Samples that are kept, and how many a decision needs.
const SAMPLES_MAX: usize = 128;
const SAMPLES_MIN: usize = 32;

/// The load of one replica.
#[derive(Default)]
pub(crate) struct Load {
    requests: AtomicU64,
    /// The oldest first.
    samples: Mutex<VecDeque<Sample>>,
}

/// The lowest and the highest key of a request.
struct Sample {
    first: Key,
    last: Key,
    is_commit: bool,
}

impl Load {
    /// Counts a request of a statement. The cluster's own do not count.
    pub(crate) fn note(&self, body: &RangeOp) {
        fn ends(writes: &[Write]) -> Option<(&Key, &Key)> {
            Some((&writes.first()?.key, &writes.last()?.key))
        }
        let (ends, is_commit) = match body {
            RangeOp::Get(get) => (get.keys.first().zip(get.keys.last()), false),
            RangeOp::Lock(lock) => (lock.keys.first().zip(lock.keys.last()), false),
            RangeOp::Scan(scan) => (Some((&scan.span.start, &scan.span.end)), false),
            RangeOp::Probe(probe) => (
                probe.spans.first().zip(probe.spans.last()).map(|(a, z)| (&a.start, &z.end)),
                false,
            ),
            RangeOp::Commit1Pc(commit) => (ends(&commit.writes), true),
            RangeOp::Prewrite(prewrite) => (ends(&prewrite.writes), true),
            RangeOp::Spill(spill) => (ends(&spill.writes), true),
            _ => return,
        };

        let Some((first, last)) = ends else { return };
        if self.requests.fetch_add(1, Ordering::Relaxed).is_multiple_of(SAMPLE_EVERY) {
            let mut samples = self.samples.lock();
            if samples.len() == SAMPLES_MAX {
                samples.pop_front();
            }
            // A key may share its memory with a large request.
            let copy = |key: &Key| base::memory::uncharged(|| Key::copy_from(key));
            samples.push_back(Sample { first: copy(first), last: copy(last), is_commit });
        }
    }

    /// The number of requests since the last call. Without any, the samples are forgotten.
    pub(crate) fn take_count(&self, known: &mut u64) -> u64 {
        let requests = self.requests.load(Ordering::Relaxed);
        let count = requests.saturating_sub(std::mem::replace(known, requests));
        if count == 0 {
            *self.samples.lock() = VecDeque::new();
        }
        count
    }

    /// The middle of the older samples, if it divides the newer ones too. Ascending keys and a single hot row fail
    /// that test. So do commits that would span both halves, and cost twice as much.
    pub(crate) fn split_key(&self) -> Option<Key> {
        let mut samples = self.samples.lock();
        let samples = samples.make_contiguous();
        if samples.len() < SAMPLES_MIN {
            return None;
        }
        let (older, newer) = samples.split_at(samples.len() / 2);
        let mut starts: Vec<&Key> = older.iter().map(|sample| &sample.first).collect();
        starts.sort_unstable();
        let key = starts[starts.len() / 2];

        let left = newer.iter().filter(|sample| sample.last < *key).count();
        let right = newer.iter().filter(|sample| sample.first >= *key).count();
        let commits = samples.iter().filter(|sample| sample.is_commit);
        let cut =
            commits.clone().filter(|sample| sample.first < *key && sample.last >= *key).count();
        (4 * left.min(right) >= newer.len() && 4 * cut <= commits.count()).then(|| key.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Timestamp;
    use base::api::commit_1pc::Commit1PcRequest;
    use base::api::{WriteCondition, WriteOp};

    /// The split for commits that each write these rows.
    fn split_for(rows: impl Fn(u32) -> Vec<u32>) -> Option<u32> {
        let load = Load::default();
        for number in 0..10_000 {
            let write = |row: u32| Write {
                key: row.to_be_bytes().to_vec().into(),
                op: WriteOp::Delete,
                condition: WriteCondition::Absent,
            };
            let writes = rows(number).into_iter().map(write).collect();

            let (commit_ts, deadline) = (Timestamp::ZERO, Timestamp::MAX);
            load.note(&RangeOp::Commit1Pc(Commit1PcRequest {
                writes,
                commit_ts,
                exact: false,
                deadline,
                is_retry: false,
                receipt: Default::default(),
            }));
        }
        load.split_key().map(|key| u32::from_be_bytes(key[..].try_into().unwrap()))
    }

    fn scattered(number: u32) -> u32 {
        // With one multiplication, every 31st number would form an arithmetic progression.
        let mixed = u64::from(number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((mixed ^ (mixed >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32 % 1000
    }

    #[test]
    fn a_split_is_offered_only_where_it_divides_the_requests() {
        assert!(split_for(|n| vec![scattered(n)]).is_some_and(|row| (350..650).contains(&row)));
        assert_eq!(split_for(|n| vec![n]), None, "ascending keys");
        assert_eq!(split_for(|_| vec![7]), None, "one hot row");
        assert_eq!(split_for(|n| vec![scattered(n), 2000]), None, "commits over both halves");
    }
}
