//! Writes or removes a transaction's record, which decides whether the transaction is committed.
//! Sent to the range of the transaction's anchor key.

use super::*;
use crate::Span;
use crate::codec::{Blob, Since};

/// Changes the record of a transaction.
#[derive(Clone, Debug, Encode, Decode)]
pub struct EndTxnRequest {
    /// The transaction.
    pub anchor: TxnAnchor,
    /// The timestamp of its first intents. Garbage collection removes records below the range's
    /// safe point. So a transaction that began below it and has no record has ended: no new record
    /// is written for it, and the answer is `TxnForgotten`.
    pub begun: Timestamp,
    /// The change of the record.
    pub action: EndTxnAction,
}

/// The change of the record.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EndTxnAction {
    /// The coordinator is alive: keep or create a PENDING record with this heartbeat (an oracle
    /// timestamp).
    Heartbeat { now: Timestamp },
    /// COMMITTED at this timestamp, unless it was ABORTED. `keys` are all written keys, kept in the
    /// record until the intents are resolved; where they are too many for a record, `spans` cover
    /// them instead.
    Commit { ts: Timestamp, keys: Vec<Key>, spans: Vec<Span> },
    /// ABORTED, unless it was committed. The intents stay until [`super::resolve`] removes them.
    Abort,
    /// Removes the record once every intent is resolved.
    Forget,
    /// `Commit`, but if readers have passed `ts`, at a timestamp that the leader draws, up to the deadline.
    CommitBy { deadline: Timestamp, ts: Timestamp, keys: Vec<Key>, spans: Vec<Span> },
    /// `Heartbeat`, and for a moment later readers wait instead of passing the transaction. So it can check its reads
    /// for a timestamp, and still commit at it.
    Reserve { now: Timestamp },
    /// Keeps a PENDING record without heartbeats, until `EndPrepared` and nothing else ends it. `spans` cover the intents.
    /// The record keeps `entry` for [`super::list_prepared`].
    Prepare { spans: Vec<Span>, entry: Since<8, Blob> },
    /// With a timestamp, `CommitBy` for a prepared transaction. Without one, `Abort`, also for one that is not yet prepared.
    EndPrepared { commit: Option<Timestamp> },
}

/// The record's state afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct EndTxnResponse {
    /// The state of the transaction. A commit that gets `Aborted` has failed.
    pub status: TxnStatus,
}
