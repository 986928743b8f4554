//! First phase of a commit that spans several ranges: writes intents, and on the anchor's range the
//! transaction's record.

use super::*;

/// Checks all conditions, then leaves an intent under every key.
#[derive(Clone, Debug, Encode, Decode)]
pub struct PrewriteRequest {
    /// Where the transaction's record lives.
    pub anchor: TxnAnchor,
    /// No intent of the transaction is older: see [`super::end_txn::EndTxnRequest::begun`].
    pub begun: Timestamp,
    /// The writes in this range, sorted by key, one per key. Intents of the same transaction are
    /// replaced.
    pub writes: Vec<Write>,
    /// The timestamp of the intents; the leader takes a higher one when its timestamp cache forbids
    /// it (unless `exact`).
    pub ts: Timestamp,
    /// Use `ts` itself or answer `TooLate`.
    pub exact: bool,
    /// Rather than a timestamp above this, answer `TooLate`: the coordinator's lease reaches no
    /// further, and with a STAGING record the intents themselves are the commit.
    pub deadline: Timestamp,
    /// Set on the anchor's range only, and only for the commit itself: also write the STAGING
    /// record with all keys of the transaction. Not set when a large transaction spills: then the
    /// record, if any, stays PENDING.
    pub staging: Option<Staging>,
    /// Set on the anchor's range only: claims the ticket, whose key is the anchor. There need not be any writes.
    pub receipt: crate::codec::Since<7, Option<ticket::Receipt>>,
}

/// The record of a transaction that is about to be committed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Staging {
    /// The commit timestamp, provided that all declared intents exist at or below it.
    pub ts: Timestamp,
    /// Every key the transaction writes, in all ranges.
    pub keys: Vec<Key>,
}

/// The result of a prewrite.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PrewriteResponse {
    /// All intents were written at this timestamp, which is at or above the requested one.
    Written(Timestamp),
    /// With `exact`, or beyond the deadline: a read at this timestamp has already missed the
    /// writes. Nothing was written.
    TooLate(Timestamp),
}
