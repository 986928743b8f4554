//! Reads the rows of a key span at a snapshot, in key order. A plan fragment can filter, aggregate
//! or project them next to the data.

use super::*;
use crate::Span;
use crate::codec::Blob;

/// Reads one page of a span. The span may reach beyond the range: the range reads its own part.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ScanRequest {
    /// The keys to read.
    pub span: Span,
    /// Read from the end of the span to its start.
    pub reverse: bool,
    /// The snapshot to read from.
    pub at: ReadAt,
    /// Most rows to return (raw scans) or to read (fragments); 0 is no limit.
    pub limit_rows: u64,
    /// The page ends after about this many bytes of result.
    pub limit_bytes: u64,
    /// A plan fragment to run over the rows instead of returning them.
    pub fragment: Option<Blob>,
    /// Stretches into which the answer should part what is left unread, for a caller that reads on at
    /// several places at once. 0 and 1: it is not parted.
    pub parts: u32,
}

/// One page of the result.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ScanResponse {
    /// Rows in scan order; empty when a fragment ran.
    pub rows: Vec<(Key, Blob)>,
    /// The output of the fragment, encoded by the SQL layer.
    pub output: Option<Blob>,
    /// The unread rest of the span, including the part that lies in later ranges; `None` at the
    /// end. A page may be empty and still have a rest.
    pub resume: Option<Span>,
    /// Keys that part `resume` into the stretches that were asked for, ascending.
    pub cuts: Vec<Key>,
    /// True when the fragment needs no more rows although `resume` may be set.
    pub done: bool,
    /// The timestamp of the snapshot that was read.
    pub read_ts: Timestamp,
    /// Number of rows examined, for EXPLAIN ANALYZE.
    pub rows_read: u64,
}
