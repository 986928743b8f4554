//! The snapshot at which a transaction reads.
//!
//! READ COMMITTED takes a new snapshot for each statement, the other levels one for the whole
//! transaction. It is drawn from the oracle when something is first read.
//!
//! A single statement outside of a transaction block that reads only one range needs no draw. The
//! range's leader picks the highest timestamp that it has seen, which covers everything
//! acknowledged *in that range*; while there are intents, it draws one. Two kinds of statements go on
//! with a drawn snapshot: those that read another range after all, and scans of several pages, because
//! garbage collection may pass the leader's choice before their end. What they have read so far counts
//! if it has not changed in between.

use crate::read_set::ReadSet;
use crate::snapshots::{ActiveSnapshots, PinnedSnapshot};
use base::api::ReadAt;
use base::{Span, Timestamp};

/// The snapshot of the current statement.
#[derive(Debug, Default)]
pub(crate) enum View {
    /// Nothing was read yet.
    #[default]
    Open,
    /// A snapshot drawn from the oracle.
    Drawn(PinnedSnapshot),
    /// A timestamp that the leader of one range has picked.
    Picked {
        ts: Timestamp,
        /// The keys for which it is valid: those of the range.
        within: Span,
        /// The spans that were read at it.
        reads: ReadSet,
        /// Keeps the snapshot from its second read on. Mostly there is only one.
        kept: Option<PinnedSnapshot>,
    },
}

impl View {
    /// The timestamp of the snapshot, if there is one.
    pub(crate) fn ts(&self) -> Option<Timestamp> {
        match self {
            View::Open => None,
            View::Drawn(snapshot) => Some(snapshot.ts),
            View::Picked { ts, .. } => Some(*ts),
        }
    }

    /// The snapshot for reading a span, if it is valid there.
    pub(crate) fn covering(&self, span: &Span) -> Option<ReadAt> {
        match self {
            View::Open => None,
            View::Drawn(snapshot) => Some(ReadAt::Snapshot(snapshot.ts)),
            View::Picked { ts, within, .. } => within.covers(span).then_some(ReadAt::Snapshot(*ts)),
        }
    }

    /// Reads go on: garbage collection must not pass the snapshot meanwhile.
    pub(crate) fn keep(&mut self, snapshots: &ActiveSnapshots) {
        if let View::Picked { ts, kept, .. } = self {
            kept.get_or_insert_with(|| snapshots.pin(*ts));
        }
    }

    /// Records a read, so that the snapshot can be replaced later.
    pub(crate) fn note(&mut self, span: &Span) {
        if let View::Picked { reads, .. } = self {
            reads.add(span);
        }
    }
}
