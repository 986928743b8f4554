//! Errors of the store and the catalog in the words of SQL: the one place where they become
//! SQLSTATEs.

mod keys;
mod named;
mod store;
mod withheld;

pub(super) use named::{
    duplicate_cursor, duplicate_statement, no_statement, portal_cannot_run, wrong_parameter_count,
};
pub(crate) use store::{from_kv, from_write};
pub(crate) use withheld::without_values;

use catalog::{CatalogError, CatalogSnapshot, NameKind};
use types::{SqlError, sqlstate};

/// Translates an error of the catalog.
pub(crate) fn from_catalog(error: CatalogError, catalog: &CatalogSnapshot) -> SqlError {
    match error {
        CatalogError::Kv(error) => from_kv(error, catalog),
        CatalogError::Malformed(error) => {
            SqlError::new(sqlstate::DATA_CORRUPTED, error.to_string())
        }
        CatalogError::NameTaken(name) => name_taken(name.kind, &name.name),
    }
}

/// `relation "x" already exists` and its kin.
pub(crate) fn name_taken(kind: NameKind, name: &str) -> SqlError {
    let (code, what) = match kind {
        NameKind::Database => (sqlstate::DUPLICATE_DATABASE, "database"),
        NameKind::Schema => (sqlstate::DUPLICATE_SCHEMA, "schema"),
        NameKind::Relation => (sqlstate::DUPLICATE_TABLE, "relation"),
        NameKind::Role => (sqlstate::DUPLICATE_OBJECT, "role"),
        NameKind::Type => (sqlstate::DUPLICATE_OBJECT, "type"),
        NameKind::DbRoleSetting => (sqlstate::DUPLICATE_OBJECT, "settings of role"),
        NameKind::Extension => (sqlstate::DUPLICATE_OBJECT, "extension"),
        NameKind::EventTrigger => (sqlstate::DUPLICATE_OBJECT, "event trigger"),
        NameKind::Operator => (sqlstate::DUPLICATE_FUNCTION, "operator"),
        NameKind::Statistics => (sqlstate::DUPLICATE_OBJECT, "statistics object"),
        NameKind::Cast => (sqlstate::DUPLICATE_OBJECT, "cast"),
        NameKind::OperatorClass => (sqlstate::DUPLICATE_OBJECT, "operator class"),
        // Several functions may have this name, with other arguments.
        NameKind::Function => {
            let message = format!("function \"{name}\" already exists with same argument types");
            return SqlError::new(sqlstate::DUPLICATE_FUNCTION, message);
        }
    };

    SqlError::new(code, format!("{what} \"{name}\" already exists"))
}

pub(super) fn concurrent_update() -> SqlError {
    let message = "could not serialize access due to concurrent update";
    SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message)
}

pub(super) fn cancelled_by_user() -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to user request")
}

pub(super) fn terminated_by_administrator() -> SqlError {
    SqlError::new(sqlstate::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
}

/// The error for a function that the calling query cannot run.
pub(super) fn not_callable(function: &str) -> SqlError {
    SqlError::not_supported(format!("{function} cannot be called here"))
}

/// Adds a line behind those that the CONTEXT of an error has.
pub(super) fn with_context_line(mut error: SqlError, line: &str) -> SqlError {
    match error.context.take() {
        Some(inner) => error.with_context(format!("{inner}\n{line}")),
        None => error.with_context(line),
    }
}

/// True for failures that a fresh run of the statement under READ COMMITTED may avoid.
pub(crate) fn is_retryable(error: &SqlError) -> bool {
    let is_conflict =
        matches!(error.code, sqlstate::T_R_SERIALIZATION_FAILURE | sqlstate::SNAPSHOT_TOO_OLD);
    is_conflict && !error.is_raised
}

/// True if transactions wait for each other.
pub(crate) fn is_deadlock(error: &SqlError) -> bool {
    error.code == sqlstate::T_R_DEADLOCK_DETECTED && !error.is_raised
}
