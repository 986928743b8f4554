//! The state of a replica that a snapshot brings to another one.

use crate::raft::local::{AppliedState, KnownState};
use base::codec::{Blob, Since, to_message};
use base::safe_points::TableSafePoints;
use bincode::{Decode, Encode};
use bytes::Bytes;
use storage::{Snapshot, StorageResult};

/// The state of a replica, pinned at one applied entry.
pub(crate) struct PinnedState {
    pub(crate) known: KnownState,
    pub(crate) applied: AppliedState,
    pub(crate) table_safe_points: Since<10, TableSafePoints>,
    pub(crate) data: PinnedData,
}

/// The source of the data.
pub(crate) enum PinnedData {
    /// For a range: a pinned snapshot of the engine.
    Range(Snapshot),
    /// For a state machine: all its pairs.
    Pairs(Vec<(Bytes, Bytes)>),
}

/// The content of the last part.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SnapshotTail {
    pub(crate) known: KnownState,
    pub(crate) applied: AppliedState,
    /// The Raft message that announces the snapshot.
    pub(crate) message: Blob,
    pub(crate) table_safe_points: Since<10, TableSafePoints>,
}

/// Cuts the pairs of a state machine into parts of about `part_bytes`.
pub(super) fn cut_pairs(
    pairs: Vec<(Bytes, Bytes)>,
    part_bytes: usize,
) -> impl Iterator<Item = StorageResult<Vec<u8>>> {
    let mut rest = pairs.into_iter().peekable();
    std::iter::from_fn(move || {
        rest.peek()?;
        let mut bytes = 0;
        let mut part: Vec<(Blob, Blob)> = Vec::new();

        // A part has at least one pair, however large it is.
        while bytes < part_bytes
            && let Some((name, value)) = rest.next()
        {
            bytes += name.len() + value.len();
            part.push((name.into(), value.into()));
        }
        Some(Ok(to_message(&part)))
    })
}
