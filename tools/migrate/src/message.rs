//! What format 1 stored with `bincode`. The order of fields and variants is the layout.

use crate::Result;
use crate::error::malformed;
use bincode::{Decode, Encode};
use std::collections::BTreeSet;

/// The byte in front of every message.
pub(crate) const VERSION: u8 = 1;
/// A damaged length never allocates more.
const MESSAGE_BYTES_MAX: usize = 1 << 30;

/// Decodes a message that fills the bytes.
pub(crate) fn decode<T: Decode<()>>(bytes: &[u8], what: &str) -> Result<T> {
    match decode_start(bytes, what)? {
        (message, []) => Ok(message),
        _ => Err(malformed(what)),
    }
}

/// Decodes the first fields of a message. Returns the bytes behind them, too.
pub(crate) fn decode_start<'a, T: Decode<()>>(
    bytes: &'a [u8],
    what: &str,
) -> Result<(T, &'a [u8])> {
    let body = bytes.strip_prefix(&[VERSION]).ok_or_else(|| malformed(what))?;
    let config = bincode::config::standard().with_limit::<MESSAGE_BYTES_MAX>();
    let (message, read) = bincode::decode_from_slice(body, config).map_err(|_| malformed(what))?;
    Ok((message, &body[read..]))
}

#[derive(Clone, Copy, Decode, Encode)]
pub(crate) struct Identity {
    pub(crate) cluster: u128,
    pub(crate) node: u64,
}

#[derive(Clone, PartialEq, Decode, Encode)]
pub(crate) struct Span {
    pub(crate) start: Vec<u8>,
    pub(crate) end: Vec<u8>,
}

#[derive(Clone, PartialEq, Decode, Encode)]
pub(crate) struct ReplicaDescriptor {
    pub(crate) node: u64,
    pub(crate) replica: u64,
    pub(crate) kind: ReplicaKind,
}

#[derive(Clone, PartialEq, Decode, Encode)]
pub(crate) enum ReplicaKind {
    Voter,
    Learner,
}

#[derive(Clone, Decode, Encode)]
pub(crate) struct RangeDescriptor {
    pub(crate) range: u64,
    pub(crate) span: Span,
    pub(crate) replicas: Vec<ReplicaDescriptor>,
    pub(crate) epoch: u64,
    pub(crate) next_replica: u64,
}

/// Replica ids. While `outgoing` is not empty, a commit needs a majority of both sets of voters.
#[derive(Clone, Default, Decode, Encode)]
pub(crate) struct Membership {
    pub(crate) voters: BTreeSet<u64>,
    pub(crate) outgoing: BTreeSet<u64>,
    pub(crate) learners: BTreeSet<u64>,
}

#[derive(Decode, Encode)]
pub(crate) struct ReplicaState {
    pub(crate) replica: u64,
    /// `None` while the replica waits for its first snapshot.
    pub(crate) known: Option<(RangeDescriptor, Membership)>,
}

#[derive(Decode, Encode)]
pub(crate) enum Change {
    AddLearner(u64),
    RemoveLearner(u64),
    Replace { promote: Vec<u64>, remove: Vec<u64> },
    Leave,
}

/// An entry of a range's log.
#[derive(Decode, Encode)]
pub(crate) struct Command {
    pub(crate) epoch: u64,
    pub(crate) term: u64,
    pub(crate) max_ts: u64,
    pub(crate) effects: Vec<Effect>,
    pub(crate) trigger: Option<Trigger>,
}

#[derive(Decode, Encode)]
pub(crate) struct Effect {
    pub(crate) keyspace: u8,
    pub(crate) key: Vec<u8>,
    /// `None` deletes.
    pub(crate) value: Option<Vec<u8>>,
}

/// Format 1 had a fourth variant, which it never wrote.
#[derive(Decode, Encode)]
pub(crate) enum Trigger {
    Split { left: RangeDescriptor, right: RangeDescriptor },
    SafePoint(u64),
    TruncateLog { index: u64 },
}

#[derive(Decode, Encode)]
pub(crate) struct Intent {
    pub(crate) txn: u128,
    /// The key beside which the transaction's record lies.
    pub(crate) anchor: Vec<u8>,
    pub(crate) ts: u64,
    pub(crate) op: WriteOp,
}

#[derive(Decode, Encode)]
pub(crate) enum WriteOp {
    Put(Vec<u8>),
    Delete,
    Check,
}

/// The first fields of a transaction's record. Spans may follow.
#[derive(Decode, Encode)]
pub(crate) struct TxnRecord {
    pub(crate) status: TxnStatus,
    pub(crate) heartbeat: u64,
    pub(crate) min_commit_ts: u64,
    pub(crate) keys: Vec<Vec<u8>>,
}

#[derive(Decode, Encode)]
pub(crate) enum TxnStatus {
    Pending,
    Staging(u64),
    Committed(u64),
    Aborted,
}
