//! Errors for names that find nothing.

use types::{SqlError, sqlstate};

/// `schema "s" does not exist`, with the SQLSTATE that PostgreSQL has for the kind.
pub fn missing_object(kind: &str, name: &str) -> SqlError {
    let code = match kind {
        "schema" => sqlstate::UNDEFINED_SCHEMA,
        "database" => sqlstate::UNDEFINED_DATABASE,
        "function" => sqlstate::UNDEFINED_FUNCTION,
        _ => sqlstate::UNDEFINED_OBJECT,
    };
    SqlError::new(code, format!("{kind} \"{name}\" does not exist"))
}

/// `column "c" of relation "t" does not exist`.
pub fn missing_column(column: &str, relation: &str) -> SqlError {
    let message = format!("column \"{column}\" of relation \"{relation}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
}

/// `relation "x" does not exist`.
pub fn missing_relation(schema: Option<&str>, name: &str) -> SqlError {
    let shown = match schema {
        Some(schema) => format!("{schema}.{name}"),
        None => name.to_owned(),
    };
    SqlError::new(sqlstate::UNDEFINED_TABLE, format!("relation \"{shown}\" does not exist"))
}

/// `extension "e" does not exist`, for the kinds that have no error code of their own.
pub fn no_object(kind: &str, name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("{kind} \"{name}\" does not exist"))
}
