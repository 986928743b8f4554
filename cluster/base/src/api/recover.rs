//! Decides a STAGING transaction whose coordinator has died, after its intents were counted. Sent
//! to the anchor's range.

use super::*;

/// Commits or aborts the transaction, if its record is still STAGING at `staged_ts`.
#[derive(Clone, Debug, Encode, Decode)]
pub struct RecoverRequest {
    /// The transaction.
    pub anchor: TxnAnchor,
    /// The timestamp of the STAGING record that was examined.
    pub staged_ts: Timestamp,
    /// Were all declared intents present?
    pub all_present: bool,
}

/// The record's state afterwards; another request may have decided it first. Without a record the
/// answer is `Aborted` only if the transaction can no longer commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RecoverResponse {
    /// The state of the transaction.
    pub status: TxnStatus,
}
