//! Writes of a large transaction that become intents while it still runs.

use super::*;

/// Checks all conditions, leaves an intent under every key, and releases the transaction's row locks there: the
/// intents take their place.
///
/// A key may have an intent of the transaction already. The sender has waited for every earlier request with that
/// key before it drew `ts`. So an intent at or above `ts` is this request's own or a later one, and stays.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SpillRequest {
    /// Where the transaction's record lives.
    pub anchor: TxnAnchor,
    /// Sorted by key, one per key. A check never replaces an intent.
    pub writes: Vec<Write>,
    /// The same in every attempt. The leader may write above it.
    pub ts: Timestamp,
    pub needs: Needs<{ Version::SPILL.0 }>,
}
