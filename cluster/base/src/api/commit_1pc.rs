//! One-phase commit: commits a transaction whose writes all lie in one range, with one command and
//! without intents.

use super::*;
use crate::codec::Since;

/// Checks all conditions, then writes all versions at one timestamp and releases the
/// transaction's locks in the range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Commit1PcRequest {
    /// The writes, sorted by key, one per key.
    pub writes: Vec<Write>,
    /// The timestamp drawn for the commit. When the timestamp cache forbids it the leader draws a
    /// higher one (unless `exact`) and remembers `commit_ts` in the versions.
    pub commit_ts: Timestamp,
    /// SERIALIZABLE: commit at exactly `commit_ts` or fail with
    /// [`Commit1PcResponse::TooLate`]: reads were refreshed up to it and no further.
    pub exact: bool,
    /// The leader draws no timestamp above this, but answers [`Commit1PcResponse::TooLate`]: the
    /// coordinator's lease reaches no further.
    pub deadline: Timestamp,
    /// The request was sent before and may have been applied. If a version with this `commit_ts`
    /// exists, the answer is [`Commit1PcResponse::Committed`] and nothing is written twice.
    pub is_retry: bool,
    /// Written by the same command. Its ticket lies in the range.
    pub receipt: Since<7, Option<ticket::Receipt>>,
    /// `commit_ts` is an older draw that only identifies the commit, and the leader draws the timestamp. Not with `exact`.
    pub leader_draws: Since<8, bool>,
}

/// The result of a one-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Commit1PcResponse {
    /// Durable and visible at this timestamp.
    Committed(Timestamp),
    /// Nothing was written: repeat with a timestamp above this one. Either a read at this timestamp
    /// has already missed the write (with `exact`, or beyond the deadline; otherwise the leader
    /// draws a higher timestamp itself), garbage collection has passed `commit_ts`, or the leader cannot draw.
    /// A retry also gets this answer once all copies with its `commit_ts` are barred.
    TooLate(Timestamp),
}

/// Asks whether a commit has happened, after its answer was lost and its range has changed its bounds. No copy of it
/// can be applied any more, so the answer is final.
#[derive(Clone, Debug, Encode, Decode)]
pub struct QueryCommitRequest {
    /// A key to which it has given a version.
    pub key: Key,
    /// The timestamp that it has asked for.
    pub commit_ts: Timestamp,
}
