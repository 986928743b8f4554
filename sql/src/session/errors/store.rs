//! Errors of the store.

use super::keys::{key_exists, lock_not_available};
use super::{cancelled_by_user, concurrent_update, terminated_by_administrator};
use crate::session::view::SessionView;
use base::KvError;
use catalog::CatalogSnapshot;
use types::{Settings, SqlError, SqlState, sqlstate};

/// Translates an error of a write for the session that has asked for it.
pub(crate) fn from_write(error: KvError, view: &SessionView) -> SqlError {
    match error {
        KvError::KeyExists { key } => key_exists(&key, &view.catalog, &view.shared.settings()),
        other => from_kv(other, &view.catalog),
    }
}

/// Translates an error of the store. The catalog names tables and constraints.
pub(crate) fn from_kv(error: KvError, catalog: &CatalogSnapshot) -> SqlError {
    let message = error.to_string();

    match error {
        // In all these cases the request was not carried out, so clients may repeat it.
        KvError::NotLeader { .. }
        | KvError::StaleEpoch { .. }
        | KvError::RangeNotFound(_)
        | KvError::MetaNotLeader { .. }
        | KvError::Unreachable { maybe_sent: false, .. }
        | KvError::Unavailable(_) => unavailable(message),
        // The answer to a request was lost. Clients must look whether its changes are there.
        KvError::Ambiguous(_)
        | KvError::Unreachable { maybe_sent: true, .. }
        | KvError::TxnForgotten { .. } => ambiguous(message),
        // Clients repeat a transaction when the error is of class 40.
        error @ (KvError::WriteConflict { .. }
        | KvError::ReadConflict { .. }
        | KvError::LeaseRevoked
        | KvError::TxnAborted { .. }) => not_serializable(&error),
        // The key tells which index it is in, so the error can name the constraint.
        KvError::KeyExists { key } => key_exists(&key, catalog, &Settings::default()),
        KvError::LockNotAvailable { key } => lock_not_available(&key, catalog),
        KvError::LockTimeout { .. } => {
            SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout")
        }
        KvError::Deadlock { detail } => deadlock(detail),
        KvError::SnapshotTooOld { .. } => {
            SqlError::new(sqlstate::SNAPSHOT_TOO_OLD, "snapshot too old").with_detail(message)
        }
        KvError::DiskFull => {
            SqlError::new(sqlstate::DISK_FULL, "could not write: no space left on device")
        }
        KvError::TooLarge { .. } => {
            SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "row is too big").with_detail(message)
        }
        KvError::Sql { code, message } => of_shard(&code, message),
        KvError::Cancelled => cancelled_by_user(),
        KvError::Shutdown => terminated_by_administrator(),
        KvError::Fatal(message) => SqlError::internal(message),
    }
}

fn unavailable(detail: String) -> SqlError {
    SqlError::new(sqlstate::CANNOT_CONNECT_NOW, "the data is temporarily unavailable")
        .with_detail(detail)
        .with_hint("Nothing was changed. Try again once a majority of the nodes is up.")
}

fn ambiguous(detail: String) -> SqlError {
    let message = "the outcome of the transaction is unknown";
    SqlError::new(sqlstate::T_R_STATEMENT_COMPLETION_UNKNOWN, message)
        .with_detail(detail)
        .with_hint("The transaction may or may not have been committed.")
}

fn not_serializable(error: &KvError) -> SqlError {
    let failed = |message: &str| SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message);
    match error {
        KvError::ReadConflict { .. } => {
            failed("could not serialize access due to read/write dependencies among transactions")
                .with_detail(
                    "Reason code: Canceled on identification as a pivot, during commit attempt.",
                )
                .with_hint("The transaction might succeed if retried.")
        }
        KvError::TxnAborted { .. } | KvError::LeaseRevoked => {
            failed("could not serialize access: the transaction was aborted")
                .with_detail(error.to_string())
        }
        _ => concurrent_update(),
    }
}

fn deadlock(detail: String) -> SqlError {
    let error = SqlError::new(sqlstate::T_R_DEADLOCK_DETECTED, "deadlock detected");
    if detail.is_empty() { error } else { error.with_detail(detail) }
}

/// A shard has evaluated SQL, and its error is one of SQL already.
fn of_shard(code: &str, message: String) -> SqlError {
    SqlError::new(SqlState::from_code(code).unwrap_or(sqlstate::INTERNAL_ERROR), message)
}
