//! Errors that statements of several kinds have in common.

use sql::access::refused;
use types::{SqlError, sqlstate};

/// `"t" is not an index`. `kind` comes with its article.
pub(super) fn not_of_kind(name: &str, kind: &str) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not {kind}"))
}

/// The error for an operation that relations of some kind do not have. `kinds` is a plural.
pub(super) fn unsupported_for(kinds: &str, message: String) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        .with_detail(format!("This operation is not supported for {kinds}."))
}

/// The message for an action of ALTER that a relation does not take.
pub(super) fn action_refused(action: &str, relation: &str) -> String {
    format!("ALTER action {action} cannot be performed on relation \"{relation}\"")
}

/// The error for a change of a built-in relation.
pub(super) fn system_catalog(name: &str) -> SqlError {
    refused(format!("permission denied: \"{name}\" is a system catalog"))
}

/// The error for the DROP of a built-in object. `object` comes with its kind: `type integer`.
pub(super) fn required_by_system(object: &str) -> SqlError {
    let message = format!("cannot drop {object} because it is required by the database system");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
}

/// `trigger "a" for table "t" does not exist`, and the same for other parts of a table.
pub(super) fn no_part_of_table(kind: &str, name: &str, table: &str) -> SqlError {
    let message = format!("{kind} \"{name}\" for table \"{table}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

pub(super) fn no_database(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_DATABASE, format!("database \"{name}\" does not exist"))
}

pub(super) fn column_named_twice(name: &str) -> SqlError {
    let message = format!("column \"{name}\" specified more than once");
    SqlError::new(sqlstate::DUPLICATE_COLUMN, message)
}

pub(super) fn conflicting_options() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "conflicting or redundant options")
}

pub(super) fn invalid_connection_limit(limit: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid connection limit: {limit}"))
}

pub(super) fn unknown_parameter(name: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("unrecognized parameter \"{name}\""))
}

/// The error for the value of an option in WITH (…). `kind` says which values the option takes.
pub(super) fn invalid_option_value(kind: &str, name: &str, value: &str) -> SqlError {
    let message = format!("invalid value for {kind} option \"{name}\": {value}");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// The error for a sequence or an identity column of a type that cannot count.
pub(super) fn needs_integer_type(what: &str) -> SqlError {
    let message = format!("{what} type must be smallint, integer, or bigint");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(super) fn syntax_error_near(text: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, format!("syntax error at or near \"{text}\""))
}

/// The error for rows that keep a unique index from being built, without their key.
pub(super) fn duplicates_in_index(index: &str) -> SqlError {
    let message = format!("could not create unique index \"{index}\"");
    SqlError::new(sqlstate::UNIQUE_VIOLATION, message).with_constraint(index)
}

/// The detail of [`duplicates_in_index`] without a key.
pub(super) const DUPLICATES_EXIST: &str = "Duplicate keys exist.";

/// The detail of [`duplicates_in_index`].
pub(super) fn duplicated_key(columns: &[String], values: &[String]) -> String {
    format!("Key ({})=({}) is duplicated.", columns.join(", "), values.join(", "))
}

/// `a table`, `an index`.
pub(super) fn with_article(word: &str) -> String {
    let article = if word.starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" };
    format!("{article} {word}")
}

/// The error for a change of a type whose values a column of a table holds.
pub(super) fn type_in_use(ty: &str, table: &str, column: &str) -> SqlError {
    let message = format!("cannot alter type \"{ty}\" because column \"{table}.{column}\" uses it");
    SqlError::not_supported(message)
}
