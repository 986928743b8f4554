//! Copies a key span as it was at one snapshot: pages of rows out of one range, and into another.

use super::*;
use crate::Span;
use crate::codec::Blob;

/// Exports live rows, page by page.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SnapshotRequest {
    /// The keys to export. The range exports the part that it holds.
    pub span: Span,
    /// The timestamp of the snapshot.
    pub at: Timestamp,
    /// The page ends after about this many bytes.
    pub limit_bytes: u64,
}

/// One page: rows in key order.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SnapshotResponse {
    /// The rows of this page.
    pub rows: Vec<(Key, Blob)>,
    /// The rest of the span; `None` at the end.
    pub resume: Option<Span>,
}

/// Writes rows as new versions, unconditionally, in one command.
#[derive(Clone, Debug, Encode, Decode)]
pub struct IngestRequest {
    /// Rows, sorted, all inside the range.
    pub rows: Vec<(Key, Blob)>,
    /// A fresh oracle timestamp for the new versions.
    pub ts: Timestamp,
}
