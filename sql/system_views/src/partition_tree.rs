//! The trees of partitions and of their indexes, by OIDs.

use super::cell::array;
use catalog::{CatalogSnapshot, Oid, PartitionKeyPart, PartitionStrategy, Table};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, oid, sqlstate};

/// A table itself, or the table of an index.
pub(super) fn table_of(catalog: &CatalogSnapshot, relation: Oid) -> Option<&Arc<Table>> {
    catalog.index(relation).map(|(table, _)| table).or_else(|| catalog.table(relation))
}

/// Whether a relation belongs to such a tree.
fn is_known(catalog: &CatalogSnapshot, relation: Oid) -> bool {
    table_of(catalog, relation).is_some_and(|table| table.is_partition() || table.is_partitioned())
}

fn above(catalog: &CatalogSnapshot, relation: Oid) -> Option<Oid> {
    match catalog.index(relation) {
        Some((_, index)) => Some(index.parent).filter(|parent| *parent != 0),
        None => catalog.table(relation).filter(|t| t.is_partition())?.parents.first().copied(),
    }
}

fn below(catalog: &CatalogSnapshot, relation: Oid) -> Vec<Oid> {
    let Some(table) = table_of(catalog, relation) else { return Vec::new() };

    let children = catalog.children(table);
    if catalog.index(relation).is_none() {
        return children.map(|table| table.oid).collect();
    }

    // The counterpart of an index is found in each partition of its table.
    let attached = |table: &Arc<Table>| {
        table.indexes.iter().find(|index| index.parent == relation).map(|index| index.oid)
    };
    children.filter_map(attached).collect()
}

/// A relation and all above it.
pub(super) fn ancestors(catalog: &CatalogSnapshot, relation: Oid) -> Vec<Oid> {
    let first = Some(relation).filter(|relation| is_known(catalog, *relation));
    std::iter::successors(first, |relation| above(catalog, *relation)).collect()
}

/// A relation and all below it, level by level. Four numbers each: its OID, the OID of the one above or 0, 1
/// without partitions, and the level.
pub(super) fn tree(catalog: &CatalogSnapshot, relation: Oid) -> Vec<i64> {
    let mut out = Vec::new();

    // An unknown relation gives no rows.
    let mut level = Vec::from_iter(Some(relation).filter(|relation| is_known(catalog, *relation)));
    let mut number = 0;
    while !level.is_empty() {
        let mut next = Vec::new();
        for relation in level {
            // The indexes of partitions form a tree like that of their tables.
            let is_leaf = table_of(catalog, relation).is_some_and(|table| !table.is_partitioned());
            let parent = above(catalog, relation).unwrap_or(0);
            out.extend([i64::from(relation), i64::from(parent), i64::from(is_leaf), number]);
            next.extend(below(catalog, relation));
        }
        level = next;
        number += 1;
    }
    out
}

/// The types of the partition key of a table with PARTITION BY HASH.
pub(crate) fn hashed_types(catalog: &CatalogSnapshot, table: Oid) -> SqlResult<Datum> {
    let table = catalog
        .table(table)
        .ok_or_else(|| SqlError::internal(format!("could not open relation with OID {table}")))?;
    let key = table.partition_key.as_ref();
    let Some(key) = key.filter(|key| key.strategy == PartitionStrategy::Hash) else {
        let message = format!("\"{}\" is not a hash partitioned table", table.name);
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    };
    // The hash of a function of a user comes from outside: the number tells so.
    let ty = |part: &PartitionKeyPart| match part.hash {
        0 => Datum::Oid(part.ty.oid),
        _ => Datum::Int8(i64::from(part.ty.oid)),
    };
    let types = key.parts.iter().map(ty).collect();
    Ok(array(oid::OID, types))
}
