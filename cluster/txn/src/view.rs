//! The snapshot at which a transaction reads.
//!
//! READ COMMITTED takes a new snapshot for each statement, the other levels one for the whole
//! transaction. It is drawn from the oracle when something is first read, unless it is [`crate::optimistic`].

use crate::optimistic::OptimisticSnapshot;
use crate::snapshots::PinnedSnapshot;
use base::Timestamp;

/// The snapshot of the current statement.
#[derive(Debug, Default)]
pub(crate) enum View {
    /// Nothing was read yet.
    #[default]
    Open,
    /// A snapshot drawn from the oracle.
    Drawn(PinnedSnapshot),
    Optimistic(OptimisticSnapshot),
}

impl View {
    /// The timestamp of the snapshot, once that is final.
    pub(crate) fn ts(&self) -> Option<Timestamp> {
        match self {
            View::Drawn(snapshot) => Some(snapshot.ts),
            View::Open | View::Optimistic(_) => None,
        }
    }
}
