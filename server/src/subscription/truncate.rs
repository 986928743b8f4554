//! The statement for an incoming TRUNCATE.

use super::statement::{name_of, only};
use catalog::{CatalogSnapshot, Oid, Table};
use std::collections::BTreeSet;
use std::sync::Arc;

/// `is_partial`: the publisher has truncated further tables, which are not to be emptied here. As in PostgreSQL, CASCADE
/// does not reach tables that only the subscriber has.
pub(super) fn statement(
    catalog: &CatalogSnapshot,
    tables: &[Arc<Table>],
    is_partial: bool,
    restarts: bool,
) -> String {
    let mut names: Vec<String> =
        tables.iter().map(|table| only(table, &name_of(catalog, table))).collect();
    let mut emptied: BTreeSet<Oid> = tables.iter().map(|table| table.oid).collect();
    let refers_to = |table: &Table, emptied: &BTreeSet<Oid>| {
        !emptied.contains(&table.oid)
            && table.foreign_keys.iter().any(|key| emptied.contains(&key.references))
    };

    // The publisher names only partitions, but the foreign key of their table counts too.
    while let Some(table) = catalog
        .tables()
        .find(|table| refers_to(table, &emptied) && is_emptied(catalog, table, &emptied))
    {
        names.push(name_of(catalog, table));
        emptied.insert(table.oid);
    }

    // A referencing table may have been copied later. Foreign keys do not hinder the DELETE of a replica.
    if is_partial && catalog.tables().any(|table| refers_to(table, &emptied)) {
        return format!("DELETE FROM {}", names.join("; DELETE FROM "));
    }
    format!(
        "TRUNCATE {} {} IDENTITY",
        names.join(", "),
        if restarts { "RESTART" } else { "CONTINUE" }
    )
}

fn is_emptied(catalog: &CatalogSnapshot, table: &Table, emptied: &BTreeSet<Oid>) -> bool {
    let mut children = table.children.iter().filter_map(|oid| catalog.table(*oid));
    emptied.contains(&table.oid)
        || (table.is_partitioned() && children.all(|child| is_emptied(catalog, child, emptied)))
}
