//! The sequence numbers of a transaction's writes, and the boundaries between them.

use base::api::spill::{Boundaries, WriteStamp};
use smallvec::SmallVec;
use std::sync::Weak;

/// Each boundary is a sequence number. The writes before it have lower ones.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// That of the next write.
    pub(super) sequence: u64,
    /// That of the last write which was not undone.
    pub(super) written: u64,
    /// Ascending.
    pub(super) savepoints: SmallVec<u64, 4>,
    /// The running statement does not see writes from here on.
    pub(super) horizon: Option<u64>,
    /// The same of the statements around it, while functions that they call run others.
    pub(super) callers: SmallVec<u64, 4>,
    /// The same of cursors.
    pub(super) cursors: Vec<Weak<u64>>,
}

impl Timeline {
    /// A boundary behind all writes so far.
    pub(super) fn advance(&mut self) -> u64 {
        self.sequence += 1;
        self.sequence
    }

    /// Stamps a write.
    pub(super) fn stamp(&mut self) -> WriteStamp {
        self.written = self.sequence;
        WriteStamp { sequence: self.sequence, depth: self.callers.len() as u32 }
    }

    /// True if a write is still needed after a later one has replaced it.
    pub(super) fn separates(&self, earlier: WriteStamp, later: WriteStamp) -> bool {
        let next = self.savepoints.partition_point(|boundary| *boundary <= earlier.sequence);
        let mut boundaries = self.savepoints.get(next).copied().into_iter().chain(self.horizons());
        boundaries.any(|boundary| earlier.sequence < boundary && boundary <= later.sequence)
    }

    pub(super) fn boundaries(&self) -> Boundaries {
        let mut all: Vec<u64> = self.savepoints.iter().copied().chain(self.horizons()).collect();
        all.sort();
        Boundaries(all)
    }

    fn horizons(&self) -> impl Iterator<Item = u64> {
        let cursors = self.cursors.iter().filter_map(|cursor| cursor.upgrade().map(|own| *own));
        self.horizon.into_iter().chain(self.callers.iter().copied()).chain(cursors)
    }
}
