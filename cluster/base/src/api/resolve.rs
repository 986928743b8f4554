//! Cleans up after a transaction: turns its intents into versions if it was committed, and removes
//! them if it was aborted.

use super::*;
use crate::Span;

/// Resolves the intents of one transaction under these keys and in these spans; keys without such
/// an intent are skipped. Also releases the transaction's locks on them.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ResolveRequest {
    /// The finished transaction.
    pub txn: TxnId,
    /// `Committed` or `Aborted`.
    pub status: TxnStatus,
    /// Keys in this range.
    pub keys: Vec<Key>,
    /// Spans, cut to this range.
    pub spans: Vec<Span>,
}

/// Resolves the first intents in a span, and releases all locks of the transaction in the range. The answer says where
/// the next page begins ([`super::gc::GcResponse`]).
#[derive(Clone, Debug, Encode, Decode)]
pub struct ResolvePageRequest {
    /// The finished transaction.
    pub txn: TxnId,
    /// `Committed` or `Aborted`.
    pub status: TxnStatus,
    /// It begins in this range.
    pub span: Span,
}
