//! What the errors of several writes have in common.

use crate::plan::physical::WriteTarget;
use types::{SqlError, SqlState, sqlstate};

/// An error that names the written table and its schema in fields of their own.
pub(super) fn table_error(target: &WriteTarget, code: SqlState, message: String) -> SqlError {
    SqlError::new(code, message).with_table(target.schema.clone(), target.table.name.clone())
}

/// A command gets to a row that it has changed already.
pub(super) fn second_time(command: &str, hint: &str) -> SqlError {
    let message = format!("{command} command cannot affect row a second time");
    SqlError::new(sqlstate::CARDINALITY_VIOLATION, message).with_hint(hint)
}
