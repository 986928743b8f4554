//! Where scans have wasted their time. Only a scan that comes again makes a hot span.

use base::layout::INDEX_PREFIX_LEN;
use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const SLOTS: usize = 1_024;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Candidate<'a> {
    /// Scans that begin at this key.
    Start(&'a [u8]),
    /// All scans of the index with this prefix: those of ranges of values, and the pages of a long one, begin anywhere.
    Index(&'a [u8]),
}

impl Candidate<'_> {
    pub(crate) fn index_of(key: &[u8]) -> Candidate<'_> {
        Candidate::Index(&key[..key.len().min(INDEX_PREFIX_LEN)])
    }
}

/// Their hashes. One may push out another.
pub(crate) struct Candidates(Box<[AtomicU64]>);

impl Candidates {
    pub(in crate::cache) fn new() -> Candidates {
        Candidates((0..SLOTS).map(|_| AtomicU64::new(0)).collect())
    }

    fn slot(&self, candidate: Candidate<'_>) -> (&AtomicU64, u64) {
        let hash = FxBuildHasher.hash_one(candidate);
        (&self.0[(hash >> 8) as usize % SLOTS], hash)
    }

    pub(crate) fn add(&self, candidate: Candidate<'_>) {
        let (slot, hash) = self.slot(candidate);
        slot.store(hash, Relaxed);
    }

    pub(crate) fn take(&self, candidate: Candidate<'_>) -> bool {
        let (slot, hash) = self.slot(candidate);
        slot.load(Relaxed) == hash && slot.swap(0, Relaxed) == hash
    }
}
