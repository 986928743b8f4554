//! The condition that the rows of a partition satisfy, by its own bounds and those of the tables
//! above it.

use super::explicit::explicit;
use catalog::{CatalogSnapshot, PartitionKeyPart, Table};
use functions::PARTITION_SEED;
use grammar::{column_reference, function_reference, renumbered};

/// The condition that the bounds of a partition, and of those that it lies in, put on its rows: a stored
/// expression over its columns.
pub(crate) fn stored_condition(catalog: &CatalogSnapshot, partition: &Table) -> Option<String> {
    condition(catalog, partition, false)
}

/// The same for a query over the rows. `satisfies_hash_partition` calls no functions of users: it gets their hashes,
/// in arrays.
pub(crate) fn checked_condition(catalog: &CatalogSnapshot, partition: &Table) -> Option<String> {
    condition(catalog, partition, true)
}

fn condition(catalog: &CatalogSnapshot, partition: &Table, is_hashed: bool) -> Option<String> {
    let mut conditions = Vec::new();
    let mut lower = partition.clone();

    // A partition can be a partition of a partition, whose bounds hold for its rows too.
    while lower.bound.is_some() {
        let parent = catalog.table(*lower.parents.first()?)?.clone();
        conditions.extend(condition_of(catalog, &parent, &lower, (partition, is_hashed)));
        lower = (*parent).clone();
    }
    (!conditions.is_empty()).then(|| conditions.join(" AND "))
}

/// The condition of one partition of a table, over the columns of `rows_of`.
pub(crate) fn condition_in(
    catalog: &CatalogSnapshot,
    parent: &Table,
    partition: &Table,
    rows_of: &Table,
) -> Option<String> {
    condition_of(catalog, parent, partition, (rows_of, false))
}

fn condition_of(
    catalog: &CatalogSnapshot,
    parent: &Table,
    partition: &Table,
    (rows_of, is_hashed): (&Table, bool),
) -> Option<String> {
    let (key, bound) = (parent.partition_key.as_ref()?, partition.bound.as_ref()?);
    let parts = key.parts.iter().map(|part| {
        let text = part_text(part, parent, rows_of)?;
        let Some(function) = catalog.function(part.hash).filter(|_| is_hashed) else {
            return Some(text);
        };

        // A hash function of a user is called in the condition, and its result has to fit.
        let function = function_reference(part.hash, &function.name);
        Some(format!("ARRAY[ {function}({text}, {PARTITION_SEED}::int8)]"))
    });
    let parts: Vec<String> = parts.collect::<Option<_>>()?;
    if !bound.is_default {
        return Some(format!("({})", explicit(parent, key, &parts, bound)));
    }

    // DEFAULT holds what no other partition does.
    let others = parent.children.iter().filter_map(|oid| catalog.table(*oid));
    let others = others.filter_map(|other| other.bound.as_ref()).filter(|bound| !bound.is_default);
    let others: Vec<String> =
        others.map(|bound| format!("({})", explicit(parent, key, &parts, bound))).collect();
    (!others.is_empty()).then(|| format!("(NOT ({}))", others.join(" OR ")))
}

/// A part of the key over the columns of another table.
fn part_text(part: &PartitionKeyPart, parent: &Table, rows_of: &Table) -> Option<String> {
    let there = |number: i16| number_in(rows_of, parent, number);
    match &part.expression {
        Some(stored) => Some(format!("({})", renumbered(stored, there)?)),
        None => Some(column_reference(there(parent.column(part.column)?.attnum)?)),
    }
}

/// The number that a column of `parent` has in another table, where it has the same name.
fn number_in(table: &Table, parent: &Table, number: i16) -> Option<i16> {
    let column = parent.columns.iter().find(|column| column.attnum == number)?;
    table.column_named(&column.name).map(|column| column.attnum)
}
