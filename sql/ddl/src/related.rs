//! The objects of the catalog that are tied to a table: its family, its sequences, and the tables
//! that refer to it.

use catalog::{CatalogSnapshot, Descriptor, Object, Oid, Sequence, Table};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A table and all below it, each once.
pub(super) fn family_of(catalog: &CatalogSnapshot, table: Oid) -> Vec<Oid> {
    let (mut found, mut seen, mut at) = (vec![table], BTreeSet::new(), 0);
    while let Some(table) = found.get(at).and_then(|oid| catalog.table(*oid)) {
        found
            .extend(catalog.children(table).map(|child| child.oid).filter(|oid| seen.insert(*oid)));
        at += 1;
    }
    found
}

/// The tables that a table inherits from, or the one whose partition it is.
pub(super) fn parents_of<'c>(
    catalog: &'c CatalogSnapshot,
    table: &Table,
) -> impl Iterator<Item = &'c Arc<Table>> {
    table.parents.iter().filter_map(|oid| catalog.table(*oid))
}

/// The tables that need an object, for example by a foreign key.
pub(super) fn tables_needing(catalog: &CatalogSnapshot, oid: Oid) -> impl Iterator<Item = &Table> {
    catalog.referencing(oid).filter_map(|object| match object {
        Descriptor::Table(table) => Some(&**table),
        _ => None,
    })
}

/// The sequences that belong to columns of a table.
pub(super) fn owned_sequences(catalog: &CatalogSnapshot, table: Oid) -> Vec<&Arc<Sequence>> {
    let sequences = catalog.referencing(table).filter_map(Sequence::of);
    sequences.filter(|s| s.owned_by.is_some_and(|owner| owner.table == table)).collect()
}

/// The detail of an error about a sequence that belongs to a column of `table`.
pub(super) fn linked_to_table(
    catalog: &CatalogSnapshot,
    sequence: &Sequence,
    table: Oid,
) -> String {
    let table = catalog.table(table).map_or("", |table| &table.name);
    format!("Sequence \"{}\" is linked to table \"{table}\".", sequence.name)
}
