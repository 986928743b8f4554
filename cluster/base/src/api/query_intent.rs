//! Asks whether a transaction's intents exist, and prevents missing ones from being written later.

use super::*;

/// For recovery of an abandoned STAGING transaction: per key, is there an intent of `txn` at or
/// below `ts` (or a version that it left)? Where there is none, the leader's timestamp cache is
/// raised to `ts` so that a delayed prewrite at `ts` cannot succeed later.
#[derive(Clone, Debug, Encode, Decode)]
pub struct QueryIntentRequest {
    /// The transaction.
    pub txn: TxnId,
    /// The timestamp of its STAGING record.
    pub ts: Timestamp,
    /// Keys in this range.
    pub keys: Vec<Key>,
}

/// The answer of one range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct QueryIntentResponse {
    /// True when an intent or a version of the transaction exists under every key.
    pub all_present: bool,
}
