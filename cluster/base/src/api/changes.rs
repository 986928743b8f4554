//! Reads the versions that were committed between two timestamps.
//!
//! **The answer is final**: the request counts as a read at its upper timestamp, so no other version will ever appear
//! at or below it. That timestamp is *resolved* for the spans.

use super::*;
use crate::Span;
use crate::codec::Blob;

/// Reads one page. The spans are in order and apart from each other, and the first begins in the range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ChangesRequest {
    pub spans: Vec<Span>,
    /// Versions above this are wanted. It must not lie below the safe point.
    pub after: Timestamp,
    /// And those at or below this. It must not lie above a draw of the oracle.
    pub upto: Timestamp,
    /// Takes the place of `upto` for the key with which the first span begins.
    pub first_upto: Timestamp,
    /// Each change comes with the value that it has replaced.
    pub with_previous: bool,
    /// The page ends after about this many bytes.
    pub limit_bytes: u64,
}

/// A version of a key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Change {
    pub key: Key,
    /// The commit of its transaction. No other one has this timestamp.
    pub ts: Timestamp,
    /// `None` for a deletion.
    pub value: Option<Blob>,
    /// `None` if the key had no value, or if none was asked for.
    pub previous: Option<Blob>,
}

/// One page. It may be empty and still have a rest.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ChangesResponse {
    /// In the order of their keys; those of one key newest first.
    pub changes: Vec<Change>,
    /// Where the next page begins, and its `first_upto`.
    pub resume: Option<(Key, Timestamp)>,
}
