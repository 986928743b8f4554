//! The statement for an incoming TRUNCATE.

use super::statement::{name_of, only};
use crate::remote::identifier;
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
    let identity = if restarts { "RESTART" } else { "CONTINUE" };
    let truncate = format!("TRUNCATE {} {identity} IDENTITY", names.join(", "));

    // Here all checks are deferred. The publisher has completed those of these tables, or it could not have truncated them.
    match deferrable_constraints(catalog, tables).join(", ").as_str() {
        "" => truncate,
        names => {
            format!("SET CONSTRAINTS {names} IMMEDIATE; {truncate}; SET CONSTRAINTS ALL DEFERRED")
        }
    }
}

fn deferrable_constraints(catalog: &CatalogSnapshot, tables: &[Arc<Table>]) -> Vec<String> {
    let (mut names, mut tables) = (Vec::new(), tables.to_vec());
    while let Some(table) = tables.pop() {
        let schema = identifier(catalog.schema(table.schema).map_or("", |schema| &schema.name));
        let indexes = table.indexes.iter().filter(|index| index.is_deferrable);
        let triggers = table.triggers.iter().filter(|trigger| trigger.is_deferrable);
        let own = indexes.map(|index| &index.name).chain(triggers.map(|trigger| &trigger.name));
        names.extend(own.map(|name| format!("{schema}.{}", identifier(name))));
        if table.is_partitioned() {
            tables.extend(table.children.iter().filter_map(|oid| catalog.table(*oid).cloned()));
        }
    }
    names
}

fn is_emptied(catalog: &CatalogSnapshot, table: &Table, emptied: &BTreeSet<Oid>) -> bool {
    let mut children = table.children.iter().filter_map(|oid| catalog.table(*oid));
    emptied.contains(&table.oid)
        || (table.is_partitioned() && children.all(|child| is_emptied(catalog, child, emptied)))
}
