//! The limit for what a transaction writes, while a statement gathers its rows.

use crate::exec::errors::ExecResult;
use crate::exec::state::Cx;
use types::{SqlError, sqlstate};

/// What the write buffer counts for an entry, besides key and value.
pub(super) const ENTRY_BYTES: usize = 64;

/// A statement that writes less does not ask the session, which checks the limit afterwards.
const SMALL_BYTES: usize = 64 << 10;

/// Fails if the transaction is too large, or will be once `gathered` bytes are written. They may replace what it has
/// written before, so the two are not added.
pub(super) fn check_size(gathered: usize, cx: &mut Cx<'_>) -> ExecResult<()> {
    let bytes = gathered.max(cx.txn.buffered_bytes());
    if bytes < SMALL_BYTES || bytes <= cx.state.room().transaction_bytes_max {
        return Ok(());
    }
    Err(transaction_too_large(bytes).into())
}

/// The error of a transaction that would write so many bytes.
pub fn transaction_too_large(bytes: usize) -> SqlError {
    SqlError::new(sqlstate::OUT_OF_MEMORY, "the transaction is too large")
        .with_detail(format!("It would write {bytes} bytes."))
        .with_hint("Write less at a time, or raise \"sharddb.transaction_bytes_max\".")
}
