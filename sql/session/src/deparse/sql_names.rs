//! Names as the definitions of objects write them.

use crate::resolve::statement_context::StatementContext;
use catalog::{Header, Oid};

/// `public."T"`: a name with its schema.
pub fn with_schema(view: &StatementContext, schema: Oid, name: &str) -> String {
    format!("{}.{}", view.quoted(schema_name(view, schema)), view.quoted(name))
}

/// The name of a relation. For people it has its schema only where the search path leaves that out.
pub fn relation_name(view: &StatementContext, relation: &Header, is_pretty: bool) -> String {
    match is_pretty {
        true => view.display_name(relation.oid),
        false => with_schema(view, relation.schema, &relation.name),
    }
}

/// The name of a schema.
pub fn schema_name(view: &StatementContext, schema: Oid) -> &str {
    view.catalog.schema(schema).map_or("", |schema| &schema.name)
}
