//! The statements for an incoming TRUNCATE.

use super::statement::{name_of, only};
use crate::remote::identifier;
use catalog::{CatalogSnapshot, Oid, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// `is_partial`: the publisher has truncated further tables, which are not to be emptied here. As in PostgreSQL, CASCADE
/// does not reach tables that only the subscriber has. Each statement comes with the tables that it empties.
pub(super) fn statements(
    catalog: &CatalogSnapshot,
    tables: &[Arc<Table>],
    is_partial: bool,
    restarts: bool,
) -> Vec<(String, Vec<Arc<Table>>)> {
    let mut named = tables.to_vec();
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
        named.push(table.clone());
        emptied.insert(table.oid);
    }

    // A referencing table may have been copied later. Foreign keys do not hinder the DELETE of a replica.
    if is_partial && catalog.tables().any(|table| refers_to(table, &emptied)) {
        return names
            .iter()
            .zip(named)
            .map(|(name, table)| (format!("DELETE FROM {name} WHERE true"), vec![table]))
            .collect();
    }
    let identity = if restarts { "RESTART" } else { "CONTINUE" };
    let truncate = format!("TRUNCATE {} {identity} IDENTITY", names.join(", "));

    // Here all checks are deferred. The publisher has completed those of these tables, or it could not have truncated them.
    let sql = match deferrable_constraints(catalog, tables).join(", ").as_str() {
        "" => truncate,
        names => {
            format!("SET CONSTRAINTS {names} IMMEDIATE; {truncate}; SET CONSTRAINTS ALL DEFERRED")
        }
    };
    vec![(sql, named)]
}

/// With `run_as_owner = false`: the table for whose owner a statement runs. No trigger may get another role's rights.
pub(super) fn acting_table(
    catalog: &CatalogSnapshot,
    tables: &[Arc<Table>],
) -> SqlResult<Option<Arc<Table>>> {
    let is_of_superuser =
        |table: &Table| catalog.role(table.owner).is_some_and(|role| role.is_superuser);
    let has_trigger = |table: &Arc<Table>| {
        table.triggers.iter().any(|own| own.on_truncate && own.firing.fires(true))
    };
    let with_code: Vec<_> =
        with_partitions(catalog, tables).into_iter().filter(has_trigger).collect();

    let Some(first) = with_code.iter().find(|table| !is_of_superuser(table)) else {
        return Ok(tables.first().filter(|_| tables.len() == 1).cloned());
    };
    if with_code.iter().any(|table| table.owner != first.owner) {
        return Err(SqlError::not_supported(
            "cannot fire the TRUNCATE triggers of several owners with run_as_owner = false",
        ));
    }
    Ok(Some(first.clone()))
}

fn with_partitions(catalog: &CatalogSnapshot, tables: &[Arc<Table>]) -> Vec<Arc<Table>> {
    let (mut all, mut left) = (Vec::new(), tables.to_vec());
    while let Some(table) = left.pop() {
        if table.is_partitioned() {
            left.extend(catalog.children(&table).cloned());
        }
        all.push(table);
    }
    all
}

fn deferrable_constraints(catalog: &CatalogSnapshot, tables: &[Arc<Table>]) -> Vec<String> {
    let mut names = Vec::new();
    for table in with_partitions(catalog, tables) {
        let schema = identifier(catalog.schema(table.schema).map_or("", |schema| &schema.name));
        let indexes = table.indexes.iter().filter(|index| index.is_deferrable);
        let triggers = table.triggers.iter().filter(|trigger| trigger.is_deferrable);
        let own = indexes.map(|index| &index.name).chain(triggers.map(|trigger| &trigger.name));
        names.extend(own.map(|name| format!("{schema}.{}", identifier(name))));
    }
    names
}

fn is_emptied(catalog: &CatalogSnapshot, table: &Table, emptied: &BTreeSet<Oid>) -> bool {
    let mut children = catalog.children(table);
    emptied.contains(&table.oid)
        || (table.is_partitioned() && children.all(|child| is_emptied(catalog, child, emptied)))
}
