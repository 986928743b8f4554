//! The errors of statements that cannot run in the state in which the transaction is.

use types::{Severity, SqlError, sqlstate};

/// Message of the warning for COMMIT and ROLLBACK outside of a block.
pub(crate) const NO_TRANSACTION: &str = "there is no transaction in progress";

/// `current transaction is aborted`.
pub(crate) fn failed_block() -> SqlError {
    SqlError::new(
        sqlstate::IN_FAILED_SQL_TRANSACTION,
        "current transaction is aborted, commands ignored until end of transaction block",
    )
}

/// `cannot execute … in a read-only transaction`.
pub(crate) fn read_only(command: &str) -> SqlError {
    SqlError::new(
        sqlstate::READ_ONLY_SQL_TRANSACTION,
        format!("cannot execute {command} in a read-only transaction"),
    )
}

pub(crate) fn warning(code: types::SqlState, message: &str) -> SqlError {
    SqlError::new(code, message).with_severity(Severity::Warning)
}

pub(crate) fn outside_block(command: &str) -> SqlError {
    SqlError::new(
        sqlstate::NO_ACTIVE_SQL_TRANSACTION,
        format!("{command} can only be used in transaction blocks"),
    )
}
