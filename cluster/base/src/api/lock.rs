//! Locking reads: SELECT FOR UPDATE, the read of an UPDATE or DELETE, the uniqueness check of an
//! INSERT. Locks live in the leader's memory; the commit checks that none was lost.

use super::local::LockMode;
use super::*;
use crate::codec::{Blob, Since};
use std::time::Duration;

/// The timeout of a commit that has not locked the keys of its inserts. A commit with no more than this backs off from a
/// long wait for a key that it has not locked, and so never closes a cycle.
pub const UNLOCKED_COMMIT_WAIT: Duration = Duration::from_millis(400);

/// Locks keys for the request's transaction, in the given order, and reads their newest committed
/// versions.
#[derive(Clone, Debug, Encode, Decode)]
pub struct LockRequest {
    /// Keys, sorted, all inside the range. Keys without a row can be locked too.
    pub keys: Vec<Key>,
    /// What the lock keeps others from.
    pub strength: LockStrength,
    /// The reaction to a lock that another transaction holds.
    pub wait: LockWait,
    /// Locks rows only: an empty key is answered with [`LockedValue::Empty`] and stays unlocked. So
    /// the request does not wait for a transaction that is about to insert a row there.
    pub rows_only: bool,
    /// For one row that is to be overwritten: the lock may come from a holder whose commit is only proposed, and
    /// the answer is the version that it proposes (`docs/design/transactions.md#early-lock-release`).
    pub accepts_proposed: Since<6, bool>,
    /// The lock of a query, which is not going to write the rows. An insert of their keys need not wait for it.
    pub is_lock_only: Since<8, bool>,
    /// Unless 0, at most so many are locked, as with [`LockWait::Skip`]. The keys may then have any order, and only the first
    /// ones are answered.
    pub limit: Since<8, u32>,
    /// Unless 0, the longest wait for one holder of one key. The request's own timeout limits all its waits together.
    pub lock_timeout_ms: Since<10, u32>,
    /// No release that the transaction has sent before has a higher [`UnlockRequest::number`], and each later one has.
    pub last_release: Since<10, u64>,
}

impl LockRequest {
    pub fn new(keys: Vec<Key>, mode: LockMode, wait: LockWait) -> LockRequest {
        let LockMode { strength, rows_only, accepts_proposed, is_lock_only, last_release } = mode;
        let (accepts_proposed, is_lock_only) = (Since(accepts_proposed), Since(is_lock_only));
        LockRequest {
            keys,
            strength,
            wait,
            rows_only,
            accepts_proposed,
            is_lock_only,
            limit: Since(0),
            lock_timeout_ms: Since(0),
            last_release: Since(last_release),
        }
    }

    /// The longest wait for one holder of one key.
    pub fn lock_timeout(&self) -> Option<Duration> {
        let millis = self.lock_timeout_ms.0;
        (millis > 0).then(|| Duration::from_millis(millis.into()))
    }

    pub fn mode(&self) -> LockMode {
        LockMode {
            strength: self.strength,
            rows_only: self.rows_only,
            accepts_proposed: self.accepts_proposed.0,
            is_lock_only: self.is_lock_only.0,
            last_release: self.last_release.0,
        }
    }
}

/// An exclusive lock of another transaction.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ListedLock {
    pub key: Key,
    /// Its holder may have written the key.
    pub is_writer: bool,
}

/// Strength of a lock. Each one keeps out all that the weaker ones keep out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum LockStrength {
    /// FOR KEY SHARE, foreign key checks: the row stays, and keeps its key.
    KeyShared,
    /// FOR SHARE: the row stays as it is.
    Shared,
    /// FOR NO KEY UPDATE, and an UPDATE that changes no key.
    NoKeyExclusive,
    /// FOR UPDATE, DELETE, and an UPDATE that changes a key.
    Exclusive,
}

impl LockStrength {
    /// True if two transactions cannot hold such locks on one key at the same time.
    pub fn conflicts_with(self, other: LockStrength) -> bool {
        match self.min(other) {
            // A foreign key check does not wait for an UPDATE that leaves the key as it is.
            LockStrength::KeyShared => self.max(other) == LockStrength::Exclusive,
            // Two transactions may hold FOR SHARE on one row, but neither lets an UPDATE in.
            LockStrength::Shared => self.max(other) > LockStrength::Shared,
            LockStrength::NoKeyExclusive | LockStrength::Exclusive => true,
        }
    }
}

/// The reaction to a lock that another transaction holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LockWait {
    /// Wait in the key's queue until the request's timeout, or [`LockRequest::lock_timeout_ms`].
    Block,
    /// NOWAIT: fail with [`crate::KvError::LockNotAvailable`].
    Error,
    /// SKIP LOCKED: answer [`LockedValue::Skipped`] for the key.
    Skip,
}

/// Answers in the order of the keys.
#[derive(Clone, Debug, Encode, Decode)]
pub struct LockResponse {
    /// One value for each requested key.
    pub values: Vec<LockedValue>,
    /// Earlier holders of these locks have committed at or below this, and later ones will above.
    pub since: Timestamp,
    /// The value is not committed yet, and may never be.
    pub is_proposed: Since<6, bool>,
    /// The keys that the transaction has written and spilled.
    pub stamps: Since<7, Vec<(Key, spill::WriteStamp)>>,
}

/// The value under a requested key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LockedValue {
    /// The newest committed version: its timestamp is the observed timestamp for the later write
    /// (`Timestamp::ZERO` and `None` when the key was never written; a tombstone has a timestamp
    /// and no value).
    Held { value: Option<Blob>, observed: Timestamp },
    /// Another transaction holds the lock, and the request asked to skip such keys.
    Skipped,
    /// No row is there, and the request asked for rows only. `observed` is the time of the newest
    /// tombstone, or zero.
    Empty { observed: Timestamp },
}

/// Releases the transaction's locks in one range (ROLLBACK, ROLLBACK TO SAVEPOINT), and ends its
/// requests that still wait for them.
#[derive(Clone, Debug, Encode, Decode)]
pub struct UnlockRequest {
    /// The keys; empty releases all that the transaction holds in the range.
    pub keys: Vec<Key>,
    /// The transaction has ended. A lock request that arrives later, because the network delayed
    /// it, gets no lock.
    pub is_last: bool,
    /// The transaction keeps the locks with this strength: it has taken stronger ones since a
    /// savepoint, to which it has gone back.
    pub keep: Option<LockStrength>,
    /// Unless 0, the release is refused once a later request for locks has arrived, which may have taken these again.
    pub number: Since<10, u64>,
}

/// A granted lock, on its way to the next leader of its key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GrantedLock {
    pub txn: TxnId,
    pub key: Key,
    pub strength: LockStrength,
    /// It has been held without a gap from here on.
    pub since: Timestamp,
    /// See [`LockRequest::last_release`].
    pub last_release: Since<10, u64>,
}

/// A new leader asks a node for the locks that its transactions hold (`docs/design/transactions.md#failover`).
#[derive(Clone, Debug, Encode, Decode)]
pub struct LocksInRequest {
    /// The keys of its range.
    pub spans: crate::SpanSet,
    /// The draw with which its term begins. Grants of earlier terms have a lower [`LockResponse::since`], and its own not.
    pub begun: Timestamp,
}

/// A lock as its holder's node knows it. A leader may have given it away meanwhile.
#[derive(Clone, Debug, Encode, Decode)]
pub struct ReportedLock {
    /// With the `since` of its first grant.
    pub lock: GrantedLock,
    /// The `since` of its latest grant.
    pub renewed: Timestamp,
    /// The version that came with that grant, if it was only proposed.
    pub proposed: Option<(Timestamp, Blob)>,
}

/// Asks for whom a transaction waits in a range, for `pg_blocking_pids` and `pg_locks`.
#[derive(Clone, Debug, Encode, Decode)]
pub struct BlockersRequest {
    /// The transaction that may be waiting.
    pub txn: TxnId,
}

/// The transactions that another one waits for.
#[derive(Clone, Debug, Encode, Decode)]
pub struct BlockersResponse {
    /// Holders of locks, or the ones before it in queues. Sorted.
    pub txns: Vec<TxnId>,
}

/// Asks the node of a transaction whether it still runs there. For no range: any node answers it.
#[derive(Clone, Debug, Encode, Decode)]
pub struct RunningRequest {
    /// The transaction, which holds a lock elsewhere.
    pub txn: TxnId,
}
