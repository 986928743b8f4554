//! Reads the rows of many short spans at once, such as the index entries for a batch of rows that are
//! joined with them.

use super::*;
use crate::Span;
use crate::codec::Blob;

/// Reads spans. They are in order and apart from each other, and the first begins in the range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ProbeRequest {
    /// The keys to read.
    pub spans: Vec<Span>,
    /// The snapshot to read from.
    pub at: ReadAt,
    /// The answer ends after about this many bytes.
    pub limit_bytes: u64,
}

/// The rows, or the first of them.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ProbeResponse {
    /// Rows of all spans, in the order of their keys.
    pub rows: Vec<(Key, Blob)>,
    /// Where to go on if something is unread: the answer was full, or the range ends there.
    pub resume: Option<Key>,
    /// The timestamp of the snapshot that was read.
    pub read_ts: Timestamp,
}
