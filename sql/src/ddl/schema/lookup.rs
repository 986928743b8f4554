//! Existing schemas, and those in which a name is looked for.

use super::no_schema;
use crate::session::view::SessionView;
use catalog::{Oid, Schema};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

pub(in crate::ddl) fn existing_schema(view: &SessionView, name: &str) -> SqlResult<Arc<Schema>> {
    view.schema_named(name).cloned().ok_or_else(|| no_schema(name))
}

/// Fails if a name has a schema in front that does not exist.
pub(in crate::ddl) fn check_schema_exists(view: &SessionView, name: Option<&str>) -> SqlResult<()> {
    match name {
        Some(name) if view.schema_named(name).is_none() => Err(no_schema(name)),
        _ => Ok(()),
    }
}

/// The schema that stands in front of a name, or the search path. A missing schema gives none.
pub(in crate::ddl) fn searched_schemas(view: &SessionView, name: Option<&str>) -> Vec<Oid> {
    match name {
        Some(name) => view.schema_named(name).map(|schema| schema.oid).into_iter().collect(),
        None => view.path.clone(),
    }
}

/// The first schema of the search path, to which new objects go.
pub(in crate::ddl) fn default_schema(view: &SessionView) -> SqlResult<Arc<Schema>> {
    let message = "no schema has been selected to create in";
    let found = view.creation_schema().cloned();
    found.ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_SCHEMA, message))
}

/// The OID of the session's schema for temporary objects, if it has one.
pub(in crate::ddl) fn temporary_schema_oid(view: &SessionView) -> Option<Oid> {
    view.schema_named("pg_temp").map(|schema| schema.oid)
}

/// The schema, if there is one, and the plain name among the parts of a name.
pub(in crate::ddl) fn split_schema(parts: &[String]) -> SqlResult<(Option<&str>, &String)> {
    match parts {
        [schema, name] => Ok((Some(schema), name)),
        [name] => Ok((None, name)),
        _ => Err(SqlError::new(sqlstate::SYNTAX_ERROR, "improper qualified name")),
    }
}

/// True when a name with this schema in front, or with none, can mean a built-in object.
pub(in crate::ddl) fn reaches_built_in(schema: Option<&str>) -> bool {
    schema.is_none_or(|schema| schema == "pg_catalog")
}
