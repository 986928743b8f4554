//! The snapshots that this process still reads. The heartbeats report the oldest one, and garbage
//! collection keeps what it needs.

use base::{Striped, Timestamp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// All snapshots in use, with the number of their users.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveSnapshots {
    stripes: Arc<Striped<Counts>>,
}

type Counts = Arc<Mutex<BTreeMap<Timestamp, usize>>>;

impl ActiveSnapshots {
    /// Registers a snapshot until the returned value is dropped.
    pub(crate) fn pin(&self, ts: Timestamp) -> PinnedSnapshot {
        let counts = self.stripes.local().clone();
        *counts.lock().entry(ts).or_default() += 1;
        PinnedSnapshot { counts, ts }
    }

    /// The oldest snapshot in use; `Timestamp::MAX` if there is none.
    pub(crate) fn oldest(&self) -> Timestamp {
        // All at once: a snapshot may pass from one user to another.
        let stripes: Vec<_> = self.stripes.iter().map(|counts| counts.lock()).collect();
        stripes
            .iter()
            .filter_map(|counts| counts.keys().next().copied())
            .min()
            .unwrap_or(Timestamp::MAX)
    }
}

/// A snapshot that is in use. Garbage collection keeps its versions until this is dropped.
#[derive(Debug)]
pub struct PinnedSnapshot {
    counts: Counts,
    pub(crate) ts: Timestamp,
}

impl PinnedSnapshot {
    /// The timestamp of the snapshot.
    pub fn ts(&self) -> Timestamp {
        self.ts
    }
}

impl Drop for PinnedSnapshot {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        if let Some(count) = counts.get_mut(&self.ts) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.ts);
            }
        }
    }
}
