//! Moves a transaction's snapshot forward: proves that its reads would give the same result at a
//! later timestamp.

use super::*;
use crate::Span;

/// Succeeds when no version of another transaction lies in `(from, to]` inside the spans (and no
/// intent that may commit there); the timestamp cache is raised to `to` over them. Fails with
/// [`crate::KvError::WriteConflict`], or with [`crate::KvError::SnapshotTooOld`] when garbage
/// collection has passed `from` and the versions in question may be gone.
#[derive(Clone, Debug, Encode, Decode)]
pub struct RefreshRequest {
    /// The spans that were read, cut to the range.
    pub spans: Vec<Span>,
    /// The timestamp of the reads.
    pub from: Timestamp,
    /// The timestamp at which the reads must give the same result.
    pub to: Timestamp,
}
