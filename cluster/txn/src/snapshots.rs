//! The snapshots that this process still reads. The heartbeats report the oldest one of each database, and garbage
//! collection keeps what it needs.

use base::safe_points::SafePoints;
use base::{Striped, Timestamp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// All snapshots in use, with the number of their users.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveSnapshots {
    stripes: Arc<Striped<Counts>>,
}

/// By timestamp and database.
type Counts = Arc<Mutex<BTreeMap<(Timestamp, Option<u32>), usize>>>;

impl ActiveSnapshots {
    /// Registers a snapshot of one database, or of all, until the returned value is dropped.
    pub(crate) fn pin(&self, ts: Timestamp, database: Option<u32>) -> PinnedSnapshot {
        let counts = self.stripes.local().clone();
        *counts.lock().entry((ts, database)).or_default() += 1;
        PinnedSnapshot { counts, ts, database }
    }

    /// The oldest snapshot in use in each database; `Timestamp::MAX` if there is none.
    pub(crate) fn oldest(&self) -> SafePoints {
        // All at once: a snapshot may pass from one user to another.
        let stripes: Vec<_> = self.stripes.iter().map(|counts| counts.lock()).collect();
        let mut oldest = SafePoints::uniform(Timestamp::MAX);
        for (ts, database) in stripes.iter().flat_map(|counts| counts.keys()) {
            oldest.hold(*database, *ts);
        }
        oldest
    }
}

/// A snapshot that is in use. Garbage collection keeps its versions until this is dropped.
#[derive(Debug)]
pub struct PinnedSnapshot {
    counts: Counts,
    pub(crate) ts: Timestamp,
    database: Option<u32>,
}

impl PinnedSnapshot {
    /// The timestamp of the snapshot.
    pub fn ts(&self) -> Timestamp {
        self.ts
    }
}

impl Drop for PinnedSnapshot {
    fn drop(&mut self) {
        let (mut counts, key) = (self.counts.lock(), (self.ts, self.database));
        if let Some(count) = counts.get_mut(&key) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&key);
            }
        }
    }
}
