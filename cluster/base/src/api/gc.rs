//! Garbage collection: removes versions that no snapshot needs.

use super::*;
use crate::Span;
use crate::codec::Since;

/// Raises the range's safe point (replicated) and removes, below it, all but the newest version of
/// every key, and that too if it is a tombstone. Snapshots below the safe point are refused from
/// then on. A request works on one page of the range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct GcRequest {
    /// No reader will ever need a snapshot below this.
    pub safe_point: Timestamp,
    /// The `next` of the previous answer; `None` starts a round.
    pub resume: Option<Key>,
    /// A higher safe point for the table of `resume`, or zero. With one, the page ends with that table.
    pub table_safe_point: Since<10, Timestamp>,
}

/// Raises the safe point too, and removes all versions in the range's part of a span, without a write for each.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ClearRequest {
    /// Keys that no snapshot at or above the safe point reads, and that are never written again.
    pub span: Span,
    pub safe_point: Timestamp,
    /// A higher one for the span's table, or zero.
    pub table_safe_point: Since<10, Timestamp>,
}

/// The progress of the round.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GcResponse {
    /// The first key of the next page; `None` when the round is complete.
    pub next: Option<Key>,
}
