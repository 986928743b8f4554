//! Names that PostgreSQL chooses when the user does not.

use catalog::{CatalogSnapshot, Oid};
use grammar::ast::{Ident, ObjectName};
use std::collections::BTreeSet;

pub(super) use catalog::{free_name, object_name};

/// The first of `name`, `name1`, `name2`, … that no relation of the schema has and `also_taken`
/// does not hold.
pub(super) fn free_relation_name(
    catalog: &CatalogSnapshot,
    schema: Oid,
    also_taken: &BTreeSet<String>,
    (table, column, label): (&str, &str, &str),
) -> String {
    free_name((table, column, label), |name| {
        catalog.relation(schema, name).is_some() || also_taken.contains(name)
    })
}

/// A name of parts that are folded already.
pub(super) fn exact_name(parts: &[String]) -> ObjectName {
    // With quotes the names are found exactly as they are here.
    ObjectName::from(parts.iter().map(|part| Ident::with_quote('"', part)).collect::<Vec<_>>())
}
