//! Finds the records of prepared transactions, whose entries in the catalog a recovery may have lost.

use super::*;
use crate::Span;
use crate::codec::Blob;

/// Reads one page of the transaction records from a key on.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ListPreparedRequest {
    pub from: Key,
}

/// The prepared transactions of a page.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ListPreparedResponse {
    pub records: Vec<PreparedRecord>,
    /// Where the next page begins, maybe in another range; [`Key::max`] after the last one.
    pub next: Key,
}

/// What the record of a prepared transaction says.
#[derive(Clone, Debug, Encode, Decode)]
pub struct PreparedRecord {
    pub anchor: TxnAnchor,
    /// Cover the intents.
    pub spans: Vec<Span>,
    /// A copy of its entry; empty if it was prepared before cluster version 8.
    pub entry: Blob,
}
