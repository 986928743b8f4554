//! Counts which ranges commit together, so that meta keeps their leaders on one node.

use crate::TxnClient;
use base::{RangeId, TxnId};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// One of so many commits is counted.
const SAMPLE_EVERY: u64 = 7;

/// A commit over more ranges says little about any two of them.
const RANGES_MAX: usize = 8;

/// Most pairs between two heartbeats.
const PAIRS_MAX: usize = 1_024;

/// See [`base::meta_api::Traffic::commits`].
#[derive(Default)]
pub(crate) struct Together(Mutex<BTreeMap<(RangeId, RangeId), u64>>);

impl Together {
    /// Notes the ranges of a commit.
    pub(super) fn note(&self, txn: TxnId, ranges: impl Iterator<Item = RangeId>) {
        if !txn.unique().is_multiple_of(SAMPLE_EVERY) {
            return;
        }
        let mut ranges: Vec<RangeId> = ranges.collect();
        ranges.sort_unstable();
        ranges.dedup();

        let mut pairs = self.0.lock();
        if ranges.len() <= RANGES_MAX && pairs.len() < PAIRS_MAX {
            for (at, first) in ranges.iter().enumerate() {
                ranges[at..]
                    .iter()
                    .for_each(|second| *pairs.entry((*first, *second)).or_default() += 1);
            }
        }
    }
}

impl TxnClient {
    /// Takes the counts since the last call: see [`base::meta_api::Traffic::commits`].
    pub fn take_commit_counts(&self) -> Vec<((RangeId, RangeId), u64)> {
        std::mem::take(&mut *self.core.together.0.lock()).into_iter().collect()
    }
}
