//! Reads and row locks as plain calls to a leader in the same process (`docs/design/transactions.md#local-reads`).
//!
//! A call means the same as its request, but borrows its arguments and the places for its results.

use super::ReadAt;
use super::lock::{LockStrength, LockedValue};
use crate::{Key, RangeId, RowBuffer, Span, TxnId};
use bytes::Bytes;

/// See [`super::RangeRequest`].
#[derive(Debug)]
pub struct LocalCall<'a> {
    pub range: RangeId,
    pub epoch: u64,
    pub txn: Option<TxnId>,
    pub op: LocalOp<'a>,
}

/// An operation. Its results mean nothing unless the call succeeds.
#[derive(Debug)]
pub enum LocalOp<'a> {
    /// See [`super::get`].
    Get { keys: &'a [Key], at: ReadAt, values: &'a mut [Option<Bytes>] },
    /// See [`super::scan`].
    Scan {
        span: &'a Span,
        reverse: bool,
        at: ReadAt,
        limit_rows: u64,
        limit_bytes: u64,
        rows: &'a mut RowBuffer,
        resume: &'a mut Option<Span>,
    },
    /// See [`super::lock`]. It takes all locks or none, so the keys may have any order.
    Lock {
        keys: &'a [Key],
        mode: LockMode,
        values: &'a mut [LockedValue],
        is_proposed: &'a mut bool,
    },
}

/// These fields of a [`super::lock::LockRequest`].
#[derive(Clone, Copy, Debug)]
pub struct LockMode {
    pub strength: LockStrength,
    pub rows_only: bool,
    pub accepts_proposed: bool,
    pub is_lock_only: bool,
    pub last_release: u64,
}

impl LockMode {
    /// Locks keys, whether or not they hold a row.
    pub fn keys(strength: LockStrength) -> LockMode {
        LockMode {
            strength,
            rows_only: false,
            accepts_proposed: false,
            is_lock_only: false,
            last_release: 0,
        }
    }

    /// Leaves empty keys unlocked.
    pub fn rows(strength: LockStrength) -> LockMode {
        LockMode { rows_only: true, ..LockMode::keys(strength) }
    }
}
