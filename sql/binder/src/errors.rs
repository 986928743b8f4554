//! Errors that several parts of the binder report, in PostgreSQL's words. The caller adds the position.

use grammar::ast::ObjectName;
use std::fmt::Display;
use types::{SqlError, SqlType, sqlstate};

#[track_caller]
pub(crate) fn syntax_error(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

/// A name as messages show it: with its schema or table in front, if it was written with one.
pub(crate) fn qualified_name(qualifier: Option<&str>, name: &str) -> String {
    qualifier.map_or_else(|| name.to_owned(), |qualifier| format!("{qualifier}.{name}"))
}

pub(crate) fn too_many_dots(name: &ObjectName) -> SqlError {
    syntax_error(format!("improper qualified name (too many dotted names): {name}"))
}

pub(crate) fn undefined_schema(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_SCHEMA, format!("schema \"{name}\" does not exist"))
}

pub(crate) fn undefined_collation(name: &str) -> SqlError {
    let message = format!("collation \"{name}\" for encoding \"UTF8\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

pub(crate) fn undefined_column(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))
}

pub(crate) fn ambiguous_column(name: &str) -> SqlError {
    SqlError::new(sqlstate::AMBIGUOUS_COLUMN, format!("column reference \"{name}\" is ambiguous"))
}

pub(crate) fn unsupported_system_column(name: &str) -> SqlError {
    SqlError::not_supported(format!("system column \"{name}\" is not supported here"))
}

/// The message for a table that is in FROM, but cannot be named at this place.
pub(crate) fn invalid_reference(table: &str) -> String {
    format!("invalid reference to FROM-clause entry for table \"{table}\"")
}

/// `within`: what leads back to the relation, its policy or its rules.
pub(crate) fn infinite_recursion(within: &str, relation: &str) -> SqlError {
    let message = format!("infinite recursion detected in {within} for relation \"{relation}\"");
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

pub(crate) fn unsupported_operator(operator: impl Display) -> SqlError {
    SqlError::not_supported(format!("operator {operator} is not supported"))
}

pub(crate) fn unsupported_argument(argument: impl Display) -> SqlError {
    SqlError::not_supported(format!("argument is not supported: {argument}"))
}

pub(crate) fn sets_not_allowed(place: &str) -> SqlError {
    SqlError::not_supported(format!("set-returning functions are not allowed in {place}"))
}

pub(crate) fn no_array_type(element: SqlType) -> SqlError {
    let message = format!("could not find array type for data type {element}");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

pub(crate) fn no_subscripts(ty: SqlType) -> SqlError {
    let ty = ty.name();
    let message = format!("cannot subscript type {ty} because it does not support subscripting");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

pub(crate) fn no_json_slices() -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, "jsonb subscript does not support slices")
}

pub(crate) fn unequal_lists() -> SqlError {
    syntax_error("VALUES lists must all be the same length")
}

/// The error for a subquery that has another number of columns than the row beside it.
pub(crate) fn subquery_width(have: usize, want: usize) -> SqlError {
    syntax_error(format!("subquery has too {} columns", few_or_many(have, want)))
}

/// The word behind "too" for a number that is not the wanted one.
pub(crate) fn few_or_many(have: usize, want: usize) -> &'static str {
    if have < want { "few" } else { "many" }
}

/// The error for any change of the rows of a foreign table.
pub fn foreign_write(table: &schema::Table) -> SqlError {
    SqlError::not_supported(format!("cannot change foreign table \"{}\"", table.name))
        .with_detail("Foreign tables can only be read.")
        .with_hint("Use dblink_exec to run the statement on the other server.")
}
