//! Errors that cross from ranges and meta to the coordinator. Each variant is a decision for the
//! caller: reroute, wait and retry, re-run the statement, abort, or give up.

use crate::{Key, NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, Timestamp, TxnId};
use bincode::{Decode, Encode};

/// Result of a request to a range or to meta.
pub type KvResult<T> = Result<T, KvError>;

/// An error of a request, named by the reaction that it requires.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Encode, Decode)]
pub enum KvError {
    /// Reroute: this replica does not lead; try the hinted one. Nothing was done.
    #[error("replica of {range} is not the leader")]
    NotLeader { range: RangeId, leader: Option<ReplicaDescriptor> },
    /// Reroute: the request was routed by an old descriptor. Nothing was done.
    #[error("range descriptor is stale, current epoch is {}", current.epoch)]
    StaleEpoch { current: Box<RangeDescriptor> },
    /// Reroute: the node holds no replica of this range. Nothing was done.
    #[error("range {0} is not on this node")]
    RangeNotFound(RangeId),
    /// Reroute: the meta replica is not the leader. Nothing was done.
    #[error("meta replica is not the leader")]
    MetaNotLeader { leader: Option<NodeId> },
    /// Reroute: no connection. `maybe_sent` means that the request may have taken effect.
    #[error("node {node} is unreachable")]
    Unreachable { node: NodeId, maybe_sent: bool },
    /// Wait and retry: the range has no leader, or cannot commit, or its queue is full. Nothing
    /// was done and nothing will be.
    #[error("temporarily unavailable: {0}")]
    Unavailable(String),
    /// The request was proposed but its fate is unknown (leadership lost, deadline passed).
    #[error("outcome unknown: {0}")]
    Ambiguous(String),
    /// Re-run the statement (READ COMMITTED) or fail with 40001: a version newer than the
    /// observed one exists under the key. The request did nothing.
    #[error("write conflict on {key} with version {newer}")]
    WriteConflict { key: Key, newer: Timestamp },
    /// An insert found its key taken. The request did nothing.
    #[error("key {key} exists")]
    KeyExists { key: Key },
    /// A lock could not be had at once (NOWAIT) or within the request's timeout.
    #[error("could not obtain lock on {key}")]
    LockNotAvailable { key: Key },
    /// The transaction was picked to end a deadlock. `detail` names the cycle.
    #[error("deadlock detected")]
    Deadlock { detail: String },
    /// Another transaction aborted this one, because its heartbeats stopped arriving.
    #[error("transaction {txn} was aborted")]
    TxnAborted { txn: TxnId },
    /// The snapshot is older than the versions that garbage collection has kept.
    #[error("snapshot {read_ts} is older than the oldest kept version {safe_point}")]
    SnapshotTooOld { read_ts: Timestamp, safe_point: Timestamp },
    /// The disk is full: writes are refused, reads go on.
    #[error("disk full")]
    DiskFull,
    /// The request carries more than a command may, in bytes. Nothing was done.
    #[error("a command of {bytes} bytes is too large, the most is {limit}")]
    TooLarge { bytes: u64, limit: u64 },
    /// A pushed-down plan fragment failed with an error of SQL: SQLSTATE and message.
    #[error("{message}")]
    Sql { code: String, message: String },
    /// The deadline passed or the statement was cancelled before anything was done.
    #[error("cancelled")]
    Cancelled,
    /// The process is going down. Nothing was done.
    #[error("shutting down")]
    Shutdown,
    /// The request itself is wrong, or data on disk is damaged. Retrying does not help.
    #[error("{0}")]
    Fatal(String),
    /// SERIALIZABLE: what the transaction has read has changed before its commit. Nothing was done.
    #[error("{key} was read, and has changed with version {newer}")]
    ReadConflict { key: Key, newer: Timestamp },
    /// A lock was waited for as long as the caller allows.
    #[error("the lock on {key} did not become free in time")]
    LockTimeout { key: Key },
    /// The transaction has no record, and is too old to get one. It has ended, but the range cannot
    /// tell how: others may have committed it and cleaned up.
    #[error("the record of transaction {txn} is forgotten")]
    TxnForgotten { txn: TxnId },
    /// The node's lease was revoked since the transaction has begun to rely on it. Nothing was committed.
    #[error("this node was cut off from the cluster, and has lost its locks")]
    LeaseRevoked,
    /// The commit's ticket is fenced or has expired, or another transaction has used it. Nothing was committed.
    #[error("the ticket of a forwarded transaction is no longer valid")]
    TicketRefused { is_used: bool },
    /// [`KvError::DiskFull`] that names the node.
    #[error("the disk of node {} is full", node.0)]
    NodeDiskFull { node: NodeId },
    /// Wait and retry: an intent is in the way, and the range that decides about its transaction has not answered for
    /// this long. That time counts as an outage. Nothing was done.
    #[error("the outcome of another transaction cannot be learned: {cause}")]
    RecordUnavailable { cause: String, waited_ms: u64 },
}

impl KvError {
    /// True when the request certainly did nothing and may be sent again elsewhere.
    pub fn is_reroute(&self) -> bool {
        matches!(
            self,
            KvError::NotLeader { .. }
                | KvError::StaleEpoch { .. }
                | KvError::RangeNotFound(_)
                | KvError::MetaNotLeader { .. }
                | KvError::Unreachable { maybe_sent: false, .. }
                | KvError::Unavailable(_)
                | KvError::RecordUnavailable { .. }
                | KvError::Shutdown
        )
    }

    /// True when the request may or may not have taken effect.
    pub fn is_ambiguous(&self) -> bool {
        matches!(self, KvError::Ambiguous(_) | KvError::Unreachable { maybe_sent: true, .. })
    }
}
