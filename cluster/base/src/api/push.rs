//! Asks for the state of a transaction whose intent blocks a reader or writer. Sent to the range of
//! that transaction's anchor.

use super::*;

/// Asks for the state of a transaction, and may change it.
#[derive(Clone, Debug, Encode, Decode)]
pub struct PushRequest {
    /// The transaction whose intent is in the way.
    pub anchor: TxnAnchor,
    /// The timestamp of a waiting reader. A PENDING transaction must then commit above it, so that
    /// the reader may pass. `Timestamp::ZERO` when a writer asks.
    pub push_above: Timestamp,
    /// A fresh oracle timestamp of the sender. A PENDING transaction is aborted if its last
    /// heartbeat is older than this by [`TXN_EXPIRY_MS`], or if it has no record and its intent is
    /// that old.
    pub now: Timestamp,
    /// The timestamp of the intent that blocks the sender.
    pub intent_ts: Timestamp,
}

/// A transaction without a heartbeat for this long may be aborted by any transaction that it
/// blocks. The value affects only how long others wait. It cannot cause a wrong result, as every
/// commit checks the record.
pub const TXN_EXPIRY_MS: u64 = 5_000;

/// The state of the blocking transaction, and what the sender may do.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PushResponse {
    /// Committed, or aborted: resolve the intent.
    Finished(TxnStatus),
    /// PENDING, and it will commit above `push_above` if at all: a reader there may pass; a writer
    /// has to wait.
    Pushed,
    /// The transaction is alive, perhaps STAGING: wait a little and ask again.
    Alive,
    /// STAGING without a heartbeat: its coordinator has died. Run [`super::recover`] with this
    /// record.
    Recover(super::prewrite::Staging),
}
