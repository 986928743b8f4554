//! Questions about the descriptor of one table that statements of several kinds ask.

use catalog::{Check, ColumnId, Oid, Relation, Table};
use sql::resolve::stored::columns_in;

/// True for any primary key, also for a deferrable one, by which rows are not stored.
pub(super) fn has_primary_key(table: &Table) -> bool {
    table.indexes.iter().any(|index| index.is_primary)
}

pub(super) fn is_in_primary_key(table: &Table, column: ColumnId) -> bool {
    table.indexes.iter().any(|index| index.is_primary && index.has_column(column))
}

/// True when the table has a foreign key to the other one.
pub(super) fn refers_to(table: &Table, other: Oid) -> bool {
    table.foreign_keys.iter().any(|key| key.references == other)
}

pub(super) fn is_default_partition(table: &Table) -> bool {
    table.bound.as_ref().is_some_and(|bound| bound.is_default)
}

pub(super) fn is_materialized_view(relation: &Relation) -> bool {
    // The catalog has a materialized view as a table with a query.
    matches!(relation, Relation::Table(table) if table.materialized.is_some())
}

/// The checks that the tables below this one have too.
pub(super) fn inheritable_checks(table: &Table) -> impl Iterator<Item = &Check> {
    table.checks.iter().filter(|check| !check.no_inherit)
}

pub(super) fn find_check_by_oid(table: &Table, oid: Oid) -> Option<&Check> {
    table.checks.iter().find(|check| check.oid == oid)
}

pub(super) fn find_check<'t>(table: &'t Table, name: &str) -> Option<&'t Check> {
    table.checks.iter().find(|check| check.name == name)
}

/// The names of columns without quotes, as messages and chosen names have them.
pub(super) fn joined_names(table: &Table, columns: &[ColumnId], separator: &str) -> String {
    let columns = columns.iter().filter_map(|id| table.column(*id));
    columns.map(|column| column.name.as_str()).collect::<Vec<_>>().join(separator)
}

/// True when `key`, a column of an index, holds an expression that reads `column`.
pub(super) fn is_computed_from(table: &Table, key: ColumnId, column: ColumnId) -> bool {
    // An index on an expression has a column of its own, computed from others.
    let own = table.column(key).filter(|own| own.is_hidden);
    let text = own.and_then(|own| own.generated.as_deref());
    text.is_some_and(|text| columns_in(text, table).contains(&column))
}

/// True for a materialized view WITH NO DATA, which no query can read.
pub(crate) fn is_unpopulated(table: &Table) -> bool {
    table.materialized.as_ref().is_some_and(|own| !own.is_populated)
}
