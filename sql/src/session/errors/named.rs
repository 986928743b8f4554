//! Errors about cursors, portals and prepared statements that several commands share.

use types::{SqlError, sqlstate};

pub(crate) fn duplicate_cursor(name: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists"))
}

/// The error for a portal that has failed, or whose command has run already.
pub(crate) fn portal_cannot_run(name: &str) -> SqlError {
    let message = format!("portal \"{name}\" cannot be run");
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

pub(crate) fn no_statement(name: &str) -> SqlError {
    let message = format!("prepared statement \"{name}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_PSTATEMENT, message)
}

pub(crate) fn duplicate_statement(name: &str) -> SqlError {
    let message = format!("prepared statement \"{name}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_PSTATEMENT, message)
}

/// The error for EXECUTE with too few or too many arguments.
pub(crate) fn wrong_parameter_count(name: &str, wanted: usize, given: usize) -> SqlError {
    let message = format!("wrong number of parameters for prepared statement \"{name}\"");
    let detail = format!("Expected {wanted} parameters but got {given}.");
    SqlError::new(sqlstate::SYNTAX_ERROR, message).with_detail(detail)
}
